package collect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestThrottlingOfThePodCountsOnce(t *testing.T) {
	const ms = time.Millisecond
	var throttled throttledTime

	for _, c := range []struct {
		name      string
		container time.Duration
		pod       *time.Duration
		want      time.Duration
	}{
		{"the pod has the time of earlier containers", 100 * ms, new(time.Hour), 0},
		{"only the container", 800 * ms, new(time.Hour), 700 * ms},
		{"only the pod", 800 * ms, new(time.Hour + 600*ms), 1300 * ms},
		{"both", 1500 * ms, new(time.Hour + 1300*ms), 2000 * ms},
		{"the pod is not read", 1600 * ms, nil, 2100 * ms},
		{"the pod is read again", 1700 * ms, new(2 * time.Hour), 2200 * ms},
	} {
		r := state.Resources{CPUThrottled: c.container, PodCPUThrottled: c.pod}
		throttled.combine(&r)
		require.Equal(t, c.want, r.CPUThrottled, c.name)
	}
}

func TestThrottlingWithoutAPodIsTheKernelsCounter(t *testing.T) {
	var throttled throttledTime

	for _, counter := range []time.Duration{time.Hour, 2 * time.Hour, time.Second} {
		r := state.Resources{CPUThrottled: counter}
		throttled.combine(&r)
		require.Equal(t, counter, r.CPUThrottled)
	}
}
