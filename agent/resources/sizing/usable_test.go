package sizing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestGrowthStaysWithinTheUsableCPUs(t *testing.T) {
	config := Config{AutoscalePolicy: state.AutoscalePolicy{ShrinkAfter: time.Hour}, Engine: state.TiDB}
	for name, c := range map[string]struct {
		sample Sample
		reason state.DemandReason
		wanted int64
	}{
		"below": {Sample{CPULimit: 700, CPUUsed: 700, CPUThrottled: 300, CPUUsable: 1000}, state.DemandThrottled, 1000},
		"at":    {Sample{CPULimit: 1000, CPUUsed: 990, CPUUsable: 1000}, state.DemandServerLimit, 0},
		"above": {Sample{CPULimit: 2000, CPUUsed: 990, CPUUsable: 1000}, state.DemandServerLimit, 0},
		"calm":  {Sample{CPULimit: 2000, CPUUsed: 400, CPUUsable: 1000}, state.DemandSteady, 0},
		"none":  {Sample{CPULimit: 2000, CPUUsed: 990}, state.DemandSteady, 0},
	} {
		var d Decision
		var h History
		c.sample.Length = time.Second
		for range 30 {
			d, h = Decide(config, h, c.sample)
		}
		require.Equal(t, c.reason, d.CPU.Reason, name)
		require.Equal(t, c.wanted, d.CPU.Wanted, name)
	}
}
