package trend

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestSuppliesOfSteps(t *testing.T) {
	sample := func(free int64, server ...state.Supply) *Sample {
		data := state.Directory{Name: "data", SizeBytes: 2e12, UsedBytes: 1e12 - free, AvailableBytes: free}
		log := data
		log.Name = "log"
		return new(SampleOf(&state.Snapshot{}, &state.InstanceStatus{
			Usage:  &state.Usage{Survey: &state.Survey{Directories: []state.Directory{data, log}}},
			Active: &state.Active{Supplies: server},
		}))
	}
	refused := func(n uint64) state.Supply { return state.Supply{Kind: state.SupplyConnections, Overflows: n} }
	samples := []*Sample{sample(9), sample(9, refused(100)), sample(9, refused(103)), sample(9, refused(107)), sample(5)}
	var steps []Summary
	for i := range samples[1:] {
		steps = append(steps, Between(samples[i], samples[i+1], 0))
	}

	require.Equal(t, []state.Supply{
		{Kind: state.SupplySpace, Name: "data", Used: 1e12 - 5, Limit: 1e12}, {Kind: state.SupplyInodes, Name: "data"},
		refused(7),
	}, Merge(steps, 0).Supplies)
	require.Contains(t, steps[2].Supplies, refused(4), "merging must not change a step")
}

func TestCephFSHasNoInodeLimit(t *testing.T) {
	survey := &state.Survey{Directories: []state.Directory{{SizeBytes: 1e9, Inodes: 5000, FreeInodes: -1}}}
	all := suppliesOf(&state.Snapshot{}, &state.InstanceStatus{Usage: &state.Usage{Survey: survey}})
	require.Contains(t, all, state.Supply{Kind: state.SupplyInodes})
}
