package placement

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// pairs is a machine with two NUMA nodes of two cores with two threads each.
func pairs(t *testing.T) *fixture {
	t.Helper()
	t.Setenv("TMPDIR", "/dev/shm") // a busy disk takes long for all that is synced
	f := newFixture(t)
	f.Files.Write = fakecgroup.Write
	for n, cpus := range []string{"0-3", "4-7"} {
		fakenode.Write(t, filepath.Join(f.Root, fmt.Sprintf("sys/devices/system/node/node%d/cpulist", n)), cpus+"\n")
	}

	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/cpu/online"), "0-7\n")
	for cpu := range 8 {
		fakenode.Write(t, filepath.Join(f.Root, fmt.Sprintf("sys/devices/system/cpu/cpu%d/topology/thread_siblings_list", cpu)),
			fmt.Sprintf("%d-%d\n", cpu&^1, cpu|1))
	}

	for _, dir := range []string{"", "db"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup", dir, "cpuset.cpus.effective"), "0-7\n")
	}
	return f
}

// begins starts a container with a CPU limit, 0 for none, and little memory on node 0.
func (f *fixture) begins(t *testing.T, name string, cpus int, d *state.Declared) {
	t.Helper()
	dir := filepath.Join(f.Root, "cgroup/db", name)
	f.AddInstance(t, "/db/"+name, name).Declared = d
	f.mayHave(t, name, cpus)
	fakenode.Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=41943040 N1=0\nshmem N0=0 N1=0\n")
	for file, list := range map[string]string{"cpuset.cpus": "0-7", "cpuset.mems": "0-1"} {
		fakenode.Write(t, filepath.Join(dir, file), list+"\n")
		require.NoError(t, os.Remove(filepath.Join(dir, file+".effective")))
		require.NoError(t, os.Symlink(file, filepath.Join(dir, file+".effective")))
	}
}

func (f *fixture) mayHave(t *testing.T, name string, cpus int) {
	t.Helper()
	limit := "max 100000\n"
	if cpus > 0 {
		limit = fmt.Sprintf("%d00000 100000\n", cpus)
	}
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db", name, "cpu.max"), limit)
}

func (f *fixture) runsOn(t *testing.T, name, cpus string) {
	t.Helper()
	require.Equal(t, cpus, fakenode.Read(t, filepath.Join(f.Root, "cgroup/db", name, "cpuset.cpus")), name)
}

func TestOthersLeaveTheCoresThatAnInstanceHasAlone(t *testing.T) {
	f := pairs(t)
	f.begins(t, "ledger", 1, nil)
	f.begins(t, "orders", 2, nil)
	a := f.agent(t)
	_, err := a.Place(t.Context(), "ledger", "", new(0), Options{})
	require.NoError(t, err)
	a.tick(t.Context())
	f.runsOn(t, "ledger", "0-3")
	_, err = a.Place(t.Context(), "orders", "", new(0), Options{Cores: "own"})
	require.NoError(t, err)
	in := turn(t, a)
	require.Equal(t, "0-1", in.OwnCPUs)
	require.Empty(t, in.CoresErr)
	f.runsOn(t, "orders", "0-1")
	f.runsOn(t, "ledger", "2-3")

	a.Close()
	a = f.agent(t)
	turn(t, a)
	f.runsOn(t, "orders", "0-1")
	f.runsOn(t, "ledger", "2-3")

	// Who needs more has it, and gives it back.
	f.mayHave(t, "ledger", 3)
	in = turn(t, a)
	require.Equal(t, "node 0 lacks 1000m CPU", in.CoresErr)
	turn(t, a)
	f.runsOn(t, "orders", "0-3")
	f.runsOn(t, "ledger", "0-3")
	f.mayHave(t, "ledger", 2)
	turn(t, a)
	in = turn(t, a)
	require.Empty(t, in.CoresErr)
	f.runsOn(t, "orders", "0-1")
	f.runsOn(t, "ledger", "2-3")

	// So does whoever is started again, and nobody is kept off the cores of one that is gone.
	gone := f.Result.Instances[1]
	f.Result.Instances = f.Result.Instances[:1]
	require.NoError(t, os.RemoveAll(filepath.Join(f.Root, "cgroup", gone.ID)))
	a.discovery.Invalidate()
	a.tick(t.Context())
	a.reconciler.Reconcile(t.Context(), a.Snapshot())
	f.runsOn(t, "ledger", "0-3")
	f.begins(t, "orders", 2, nil)
	a.discovery.Invalidate()
	turn(t, a)
	turn(t, a)
	f.runsOn(t, "orders", "0-1")
	f.runsOn(t, "ledger", "2-3")

	_, err = a.Place(t.Context(), "orders", "", new(0), Options{Cores: CoresShared})
	require.NoError(t, err)
	require.Empty(t, turn(t, a).Cores)
	f.runsOn(t, "orders", "0-3")
	f.runsOn(t, "ledger", "0-3")
}

func TestExclusiveCoresLeaveEnoughForOthers(t *testing.T) {
	for name, tt := range map[string]struct {
		own, other int // CPU limits
		says       string
	}{
		"there is room":                  {2, 2, ""},
		"others need more than would be": {2, 3, "node 0 lacks 1000m CPU"},
		"it needs more than there is":    {5, 1, "node 0 lacks 2000m CPU and 1 CPUs in dedicated cores"},
		"nobody knows what others need":  {2, 0, "2 CPUs in dedicated cores (/db/ledger can use all cores because no CPU limit is set)"},
		"nobody knows what it needs":     {0, 2, "no CPU limit"},
	} {
		t.Run(name, func(t *testing.T) {
			f := pairs(t)
			f.begins(t, "ledger", tt.other, nil)
			f.begins(t, "orders", tt.own, nil)
			a := f.agent(t)
			_, err := a.Place(t.Context(), "ledger", "", new(0), Options{})
			require.NoError(t, err)
			a.tick(t.Context())
			before := f.Content(t)
			_, err = a.Place(t.Context(), "orders", "", new(0), Options{Cores: "own"})
			if tt.says == "" {
				require.NoError(t, err)
				return
			}

			require.ErrorIs(t, err, reject.ErrRefused)
			require.ErrorContains(t, err, tt.says)
			require.Equal(t, before, f.Content(t))
		})
	}
}

func TestInstanceSharesCPUsUntilCoresAreFree(t *testing.T) {
	f := pairs(t)
	f.begins(t, "ledger", 0, nil)
	f.begins(t, "orders", 1, &state.Declared{
		Namespace: "db",
		Pod:       "orders",
		PodUID:    "u1",
		Policy:    "db/postgres",
		NUMA:      state.NUMASingleNode,
		Cores:     "one-thread",
	})
	a := f.agent(t)
	for node := range 2 { // it may run on both
		_, err := a.Place(t.Context(), "ledger", "", &node, Options{})
		require.NoError(t, err)
	}
	turn(t, a)
	in := turn(t, a)
	require.Empty(t, in.PlacementErr)
	require.Equal(t, "0", in.OwnCPUs, "its memory is there, and ledger is on the other node")
	f.runsOn(t, "orders", "0")

	_, err := a.Place(t.Context(), "ledger", "", new(0), Options{})
	require.NoError(t, err)
	f.runsOn(t, "ledger", "2-3")

	// Whoever writes its list has it as written.
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus"), "1-2\n")
	turn(t, a)
	in = turn(t, a)
	require.Contains(t, in.CoresErr, "another process set its CPU list")
	f.runsOn(t, "orders", "1-2")
	turn(t, a)
	f.runsOn(t, "ledger", "0-3")
}

func TestFaultLimitDoesNotReduceAssignedCPUs(t *testing.T) {
	f := pairs(t)
	f.begins(t, "ledger", 3, nil)
	f.begins(t, "orders", 2, nil)
	a := f.agent(t)
	_, err := a.Place(t.Context(), "ledger", "", new(0), Options{})
	require.NoError(t, err)
	f.mayHave(t, "ledger", 1)
	a.faults["f1"] = &state.Fault{UID: "f1", Kind: "cpu-throttle", Instance: "/db/ledger", Phase: state.FaultActive}
	a.tick(t.Context())
	_, err = a.Place(t.Context(), "orders", "", new(0), Options{Cores: "own"})
	require.ErrorContains(t, err, "waiting for a fault on /db/ledger to end")
	a.assignments.setCores(f.Result.Instances[1].Cgroup.ID, coreAllocation{requested: "own"}) // as of a policy
	_, err = a.Place(t.Context(), "orders", "", new(0), Options{})
	require.NoError(t, err)
	turn(t, a)
	f.runsOn(t, "ledger", "0-3")
	f.runsOn(t, "orders", "0-3")
}

func TestCoresAskedForByHandStayWhenAContainerOfAPolicyIsStartedAgain(t *testing.T) {
	f := pairs(t)
	d := &state.Declared{Namespace: "db", Pod: "orders", PodUID: "u1", Policy: "db/postgres", NUMA: state.NUMASingleNode}
	f.begins(t, "orders", 1, d)
	a := f.agent(t)
	_, err := a.Place(t.Context(), "orders", "", new(0), Options{Cores: "own"})
	require.NoError(t, err)
	require.Equal(t, "0-1", turn(t, a).OwnCPUs)
	f.ends(t, filepath.Join(f.Root, "cgroup/db/orders"))
	f.begins(t, "orders", 1, d)
	a.discovery.Invalidate()
	turn(t, a)
	in := turn(t, a)
	require.Equal(t, "own", in.Cores)
	require.Equal(t, "0-1", in.OwnCPUs)
	f.runsOn(t, "orders", "0-1")
}
