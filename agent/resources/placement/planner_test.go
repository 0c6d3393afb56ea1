package placement

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// overfull is a node with two instances on NUMA node 0, which together may use three CPUs there
// and have two.
func overfull(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	for _, name := range []string{"orders", "ledger"} {
		f.AddInstance(t, "/db/"+name, name)
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db", name, "cpu.max"), "150000 100000\n")
		f.Confine(t, name, 0)
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db", name, "memory.numa_stat"), "anon N0=419430400 N1=0\nshmem N0=0 N1=0\n")
	}
	return f
}

func TestPlannedMovesAreAcceptedByPin(t *testing.T) {
	f := overfull(t)
	a := f.agent(t)
	before := f.Content(t)
	moves := planOf(t, a)
	require.Len(t, moves, 1, "one of them is enough")
	m := moves[0]
	require.Equal(t, "0", m.GetFrom())
	require.EqualValues(t, 1, m.GetTo())
	require.Contains(t, m.GetGain(), "1000m CPU is no longer overcommitted")
	require.EqualValues(t, 400<<20, m.GetBytes())
	takes := m.GetTakes().AsDuration()
	require.Positive(t, takes)
	require.Empty(t, m.GetNodePool())
	_, err := a.Place(t.Context(), m.GetInstance(), "", new(int(m.GetTo())), Options{DryRun: true})
	require.NoError(t, err)
	require.Equal(t, before, f.Content(t))

	a.moves.recordDuration(estimate{bytes: 63 << 20, takes: time.Second}, time.Minute)
	a.moves.recordDuration(estimate{bytes: 1 << 30, takes: 2 * time.Second}, 8*time.Second)
	a.Close()
	require.InEpsilon(t, 2*takes, planOf(t, f.agent(t))[0].GetTakes().AsDuration(), 0.001, "the next agent corrects its estimates")
}

func TestPlanSkipsUnpinnableInstances(t *testing.T) {
	for why, change := range map[string]func(f *fixture, a *testAgent){
		"others have the memory of node 1": func(f *fixture, _ *testAgent) {
			fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node1/meminfo"),
				"Node 1 MemTotal: 4194304 kB\nNode 1 MemFree: 500000 kB\n")
		},
		"the kubelet has placed both": func(f *fixture, _ *testAgent) {
			for i := range f.Result.Instances {
				f.Result.Instances[i].Source = "kubernetes"
				f.Result.Instances[i].PodUID = "u1"
			}
			fakenode.Write(t, filepath.Join(f.Root, "proc/1/root", fakenode.MemoryManagerState),
				`{"policyName":"Static","entries":{"u1":{"db":[{"numaAffinity":[0],"type":"memory","size":1}]}},"checksum":4}`)
		},
		"their memory is on its way": func(f *fixture, a *testAgent) {
			for _, in := range f.Result.Instances {
				a.assignments.want(in.Cgroup.ID, new(0))
			}
		},
	} {
		t.Run(why, func(t *testing.T) {
			f := overfull(t)
			a := f.agent(t)
			change(f, a)
			require.Empty(t, planOf(t, a))
		})
	}
}
