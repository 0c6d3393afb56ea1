package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/internal/bed"
)

func TestWaitOverlappingAPinIsCounted(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	before, during := split([]bed.Sample{
		{Began: at(1), Took: 3 * time.Second},
		{Began: at(2), Took: time.Second},
		{Began: at(9), Took: 2 * time.Second},  // under way at the beginning
		{Began: at(19), Took: 9 * time.Second}, // and at the end
		{Began: at(21), Took: time.Hour},
	}, at(10), at(20))
	require.Equal(t, bed.Durations{time.Second, 3 * time.Second}, before)
	require.Equal(t, bed.Durations{2 * time.Second, 9 * time.Second}, during)
}

func TestHostScaleUsesTheSmallestRatio(t *testing.T) {
	here := costs{2 * time.Millisecond, 30 * time.Millisecond, 5 * time.Millisecond, time.Millisecond}
	var host costs
	require.NoError(t, host.Set(""))
	require.InDelta(t, 1, here.comparedTo(host), 0, "its own times count where the host was not measured")
	require.NoError(t, host.Set("100µs,10ms,500µs,50µs"))
	require.InDelta(t, 3, here.comparedTo(host), 0)
	var again costs
	require.NoError(t, again.Set(host.String()))
	require.Equal(t, host, again)
	require.Error(t, again.Set("100µs"))
	require.Error(t, again.Set("1,2,3,4"))
}
