package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestAReaderIsToldAtItsOwnPaceAndOfChangesAtOnce(t *testing.T) {
	base := func() *state.Snapshot {
		return &state.Snapshot{
			PolicyDigest: "d1",
			Instances: []state.InstanceStatus{
				{Instance: state.Instance{ID: "shop/orders-0/pg", Declared: &state.Declared{Role: "primary"}}},
			},
			Faults:       []state.Fault{{UID: "f1", Phase: state.FaultActive, Hits: 7}},
			Capabilities: []state.Capability{{Name: "freeze", OK: true}},
		}
	}
	now := time.Now()
	var p pace
	require.True(t, p.due(base(), time.Minute, now), "the first at once")
	for name, c := range map[string]struct {
		change func(*state.Snapshot)
		due    bool
	}{
		"nothing": {func(*state.Snapshot) {}, false},
		"a figure": {
			func(s *state.Snapshot) { s.Instances[0].Resources.CPUUsage = 9; s.Time = now.Add(time.Second) }, false,
		},
		"a CPU limit":              {func(s *state.Snapshot) { s.Instances[0].Resources.CPUMillicores = 800 }, true},
		"a memory limit":           {func(s *state.Snapshot) { s.Instances[0].Resources.MemoryLimitBytes = 1 << 29 }, true},
		"a cpuset":                 {func(s *state.Snapshot) { s.Instances[0].Resources.CPUs = "0-1" }, true},
		"more hits":                {func(s *state.Snapshot) { s.Faults[0].Hits = 8 }, false},
		"hits that were none":      {func(s *state.Snapshot) { s.Faults[0].Hits = 0 }, true},
		"a phase":                  {func(s *state.Snapshot) { s.Faults[0].Phase = state.FaultEnded }, true},
		"residue":                  {func(s *state.Snapshot) { s.Faults[0].Residue = []string{"x"} }, true},
		"a fault more":             {func(s *state.Snapshot) { s.Faults = append(s.Faults, state.Fault{UID: "f2"}) }, true},
		"an instance less":         {func(s *state.Snapshot) { s.Instances = nil }, true},
		"a role":                   {func(s *state.Snapshot) { s.Instances[0].Declared = &state.Declared{Role: "replica"} }, true},
		"a placement":              {func(s *state.Snapshot) { s.Instances[0].Placement = &state.Placement{Node: 1} }, true},
		"a placement not had":      {func(s *state.Snapshot) { s.Instances[0].PlacementErr = "no room" }, true},
		"an unreadable instance":   {func(s *state.Snapshot) { s.Instances[0].Err = "gone" }, true},
		"the policy":               {func(s *state.Snapshot) { s.PolicyDigest = "d2" }, true},
		"a capability":             {func(s *state.Snapshot) { s.Capabilities[0].OK = false }, true},
		"who writes limits":        {func(s *state.Snapshot) { s.LimitsWriter = "kubelet" }, true},
		"a restarted container":    {func(s *state.Snapshot) { s.Instances[0].ContainerID = "c2" }, true},
		"something not resolved":   {func(s *state.Snapshot) { s.Unresolved = []string{"x"} }, true},
		"a lease that was renewed": {func(s *state.Snapshot) { s.Faults[0].LeaseUntil = now }, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := base()
			q := p
			c.change(s)
			require.Equal(t, c.due, q.due(s, time.Minute, now.Add(time.Second)))
		})
	}

	require.False(t, p.due(base(), 5*time.Second, now.Add(4*time.Second)))
	require.True(t, p.due(base(), 5*time.Second, now.Add(4990*time.Millisecond)), "a tick may be a little early")
	require.False(t, p.due(base(), 5*time.Second, now.Add(6*time.Second)), "counted from the last one")
}
