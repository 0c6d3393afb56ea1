package snapshot

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func nodeOf(first state.InstanceStatus, instances int) *state.Snapshot {
	s := &state.Snapshot{Instances: make([]state.InstanceStatus, instances)}
	s.Instances[0] = first
	for i := range s.Instances {
		s.Instances[i].ID = strconv.Itoa(i)
	}
	return s
}

func never(string) bool { return false }

func TestDepthFollowsTheInstance(t *testing.T) {
	now := time.Now()
	for want, cases := range map[Depth]map[string]state.InstanceStatus{
		OnlyTotals: {
			"busy":          {Interval: state.Interval{Length: time.Second, HasCgroup: true, CPU: time.Second, Calls: 9000}},
			"full cache":    {Resources: state.Resources{MemoryLimitBytes: 1000, MemoryUsageBytes: 1000}},
			"ended finding": {Diagnosis: &state.Diagnosis{Findings: []state.Finding{{Until: now}}}},
		},
		Changes: {
			"autoscaled": {Autoscale: &state.Autoscale{}},
		},
		Everything: {
			"fault":          {Interval: state.Interval{Disturbance: state.DisturbedByFault}},
			"resize":         {Interval: state.Interval{Disturbance: state.DisturbedByResize}},
			"throttled":      {Interval: state.Interval{ThrottledTime: time.Second}, Autoscale: &state.Autoscale{}},
			"starved":        {Interval: state.Interval{Length: time.Second, HasCgroup: true, RunDelay: time.Second}},
			"full memory":    {Resources: state.Resources{MemoryLimitBytes: 1000, MemoryInUseBytes: 950}},
			"long statement": {Statements: &state.Statements{Running: []state.RunningStatement{{}}}},
			"neighbor":       {Isolation: &state.Isolation{Neighbors: []state.NoisyNeighbor{{}}}},
			"finding":        {Diagnosis: &state.Diagnosis{Findings: []state.Finding{{}}}},
		},
	} {
		for name, in := range cases {
			var p Lanes
			p.Update(nodeOf(in, SmallNode+1), now, false, never)
			assert.Equal(t, want, p.Of("0"), name)
			assert.Equal(t, OnlyTotals, p.Of("1"), name)
		}
	}
}

func TestStepsRequestsAndGuardsGetDetails(t *testing.T) {
	var p Lanes
	node := nodeOf(state.InstanceStatus{}, SmallNode+1)
	now := time.Now()
	depths := func() []Depth { return []Depth{p.Of("0"), p.Of("1"), p.Of("2"), p.Of("new")} }

	p.Watch("0", now)
	p.Update(node, now, false, func(id string) bool { return id == "1" })
	assert.Equal(t, []Depth{Everything, Changes, OnlyTotals, Everything}, depths())

	p.Update(node, now.Add(attention), true, never)
	assert.Equal(t, []Depth{Changes, Changes, Changes, Everything}, depths())

	p.Update(nodeOf(state.InstanceStatus{}, SmallNode), now.Add(attention), false, never)
	assert.Equal(t, []Depth{Everything, Everything, Everything, Everything}, depths())
}
