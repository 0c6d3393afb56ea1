package discovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestAServerKeepsItsIDWhileOthersComeAndGo(t *testing.T) {
	for _, restartAgent := range []bool{false, true} {
		n := newFakeNode(t, "v2")
		s := NewStandalone(n.options())
		for _, step := range []struct {
			stop, start int
			port        uint16
			want        map[int]string
		}{
			{0, 100, 5432, map[int]string{100: unit}},
			{0, 90, 5000, map[int]string{100: unit, 90: unit + ":5000"}},
			{100, 0, 0, map[int]string{90: unit + ":5000"}},
			{0, 110, 6000, map[int]string{90: unit + ":5000", 110: unit + ":6000"}},
			{110, 120, 5432, map[int]string{90: unit + ":5000", 120: unit}},
			{90, 130, 5432, map[int]string{120: unit, 130: unit + ":5432:130"}},
			{130, 0, 0, map[int]string{120: unit}},
			{120, 140, 7000, map[int]string{140: unit}},
			{140, 0, 0, map[int]string{}},
			{0, 150, 5000, map[int]string{150: unit + ":5000"}},
			{0, 160, 7000, map[int]string{150: unit + ":5000", 160: unit}},
		} {
			n.remove(step.stop)
			if step.start != 0 {
				n.add(postgres(step.start, 1, unit, step.port))
			}
			if o, saved := n.options(), s.Identities(); restartAgent {
				s = NewStandalone(o)
				s.Remember(saved)
			}

			r, err := s.Instances(t.Context())
			require.NoError(t, err)
			got := map[int]string{}
			for _, in := range r.Instances {
				got[in.MainPID] = in.ID
				require.Equal(t, len(step.want) > 1, in.Cgroup.Shared != "")
				snap := state.Snapshot{Instances: []state.InstanceStatus{{Instance: in}}}
				_, err = snap.Find(in.PortID())
				require.NoError(t, err)
				_, err = snap.Find(unit)
				require.Equal(t, in.ID == unit, err == nil, "a request for the first server must not reach another")
			}
			require.Equal(t, step.want, got)
		}
	}
}

func TestAPodKeepsItsServerWhenASecondOneStarts(t *testing.T) {
	n := newFakeNode(t, "v2").add(postgres(100, 1, groupOf(0), 5432))
	k, _ := start(t, n.options(), podWith(named("postgresql"), nil, "db"))
	before, err := k.Instances(t.Context())
	require.NoError(t, err)
	n.add(postgres(90, 1, groupOf(0), 5000)).build()
	after, err := k.Instances(t.Context())
	require.NoError(t, err)
	require.Equal(t, ids(before), ids(after))
	require.Equal(t, []int{100}, only(t, after).PIDs)
	require.Contains(t, only(t, after).Cgroup.Shared, "2 database servers")
}
