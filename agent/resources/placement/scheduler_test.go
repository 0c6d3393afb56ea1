package placement

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestOnlyOnePolicyPlacesOnSeveralNodes(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.max"), "6442450944\n") // of nodes with 4 GiB each
	a := f.agent(t)
	in, err := a.Snapshot().Find("orders")
	require.NoError(t, err)
	p, err := a.scheduler.choose(a.Snapshot(), in, "minimal-nodes", nil, false)
	require.NoError(t, err)
	require.Equal(t, []int{0, 1}, p.Mems)
	_, err = a.scheduler.choose(a.Snapshot(), in, "single-node", nil, false)
	require.ErrorIs(t, err, reject.ErrRefused)
	in.Declared = &state.Declared{Policy: "db/postgres", NUMA: state.NUMASpread}
	_, err = a.scheduler.choose(a.Snapshot(), in, "minimal-nodes", nil, false)
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, `no single NUMA node has capacity for "/db/orders"`)
	require.ErrorContains(t, err, "chose nodes 0-1")
}

func TestARunningInstanceHasRoomForWhatItHasAlready(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	dir := filepath.Join(f.Root, "cgroup/db/orders")
	fakenode.Write(t, filepath.Join(dir, "memory.max"), "3221225472\n")
	fakenode.Write(t, filepath.Join(dir, "memory.stat"),
		"anon 3145728000\nfile 0\nshmem 0\nkernel_stack 0\npagetables 0\nslab_unreclaimable 0\nsock 0\n")
	fakenode.Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=1572864000 N1=1572864000\nshmem N0=0 N1=0\n")
	for _, n := range []string{"0", "1"} {
		fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node"+n, "meminfo"),
			"Node "+n+" MemTotal: 4194304 kB\nNode "+n+" MemFree: 2400000 kB\n")
	}

	a := f.agent(t)
	in, err := a.Snapshot().Find("orders")
	require.NoError(t, err)
	_, err = a.scheduler.choose(a.Snapshot(), in, "single-node", nil, false)
	require.NoError(t, err)
}

func TestThePlacerKnowsClustersAndRoles(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/new", "new").Declared = &state.Declared{Cluster: "orders", Role: "primary"}
	f.AddInstance(t, "/db/sister", "sister").Declared = &state.Declared{Cluster: "orders", Role: "primary"}
	f.AddInstance(t, "/db/large", "large")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/sister/cpuset.mems.effective"), "0\n")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/large/cpuset.mems.effective"), "1\n")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/large/memory.max"), "2147483648\n")
	a := f.agent(t)
	in, err := a.Snapshot().Find("new")
	require.NoError(t, err)
	p, err := a.scheduler.choose(a.Snapshot(), in, "spread", nil, false)
	require.NoError(t, err)
	require.Equal(t, 1, p.Node, "node 0 is emptier, and holds another primary of the cluster")

	in.Namespace = "elsewhere"
	p, err = a.scheduler.choose(a.Snapshot(), in, "spread", nil, false)
	require.NoError(t, err)
	require.Equal(t, 0, p.Node, "a cluster of another namespace is another one")
}

func TestThePlacerCountsAnInstanceWhereItsMemoryIsToFollow(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/new", "new")
	moving := f.AddInstance(t, "/db/moving", "moving").Cgroup.ID
	for _, name := range []string{"new", "moving"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db", name, "memory.max"), "3221225472\n") // of nodes with 4 GiB each
	}

	a := f.agent(t)
	in, err := a.Snapshot().Find("new")
	require.NoError(t, err)
	for node := range 2 {
		a.assignments.want(moving, &node)
		p, err := a.scheduler.choose(a.Snapshot(), in, "single-node", nil, false)
		require.NoError(t, err)
		require.Equal(t, 1-node, p.Node)
	}
}

func TestApartPolicySeparatesClusterMembers(t *testing.T) {
	f := newFixture(t)
	for i, role := range []string{state.RolePrimary, state.RoleReplica, state.RoleReplica} {
		name := fmt.Sprintf("orders-%d", i)
		f.AddInstance(t, "/db/"+name,
			name).Declared = &state.Declared{Policy: "db/orders", Cluster: "orders", Role: role, NUMA: state.NUMAApart}
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db", name, "cpuset.mems.effective"), []string{"0", "1", "0-1"}[i]+"\n")
	}

	a := f.agent(t)
	in, err := a.Snapshot().Find("orders-2")
	require.NoError(t, err)
	for _, policy := range []string{state.NUMAApart, state.NUMASingleNode} { // the second is asked for by hand
		_, err = a.scheduler.choose(a.Snapshot(), in, policy, nil, false)
		require.ErrorIs(t, err, reject.ErrRefused)
		require.ErrorContains(t, err,
			"node 0 already hosts /db/orders-0 of the same cluster, node 1 already hosts /db/orders-1 of the same cluster")
	}

	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders-1/cpuset.mems.effective"), "0-1\n")
	p, err := a.scheduler.choose(a.Snapshot(), in, state.NUMAApart, nil, false)
	require.NoError(t, err)
	require.Equal(t, 1, p.Node)
}

// TestANewcomerGoesWhereItStaysBelowTheBlueLine is on a machine of two nodes with 4 GiB each.
func TestANewcomerGoesWhereItStaysBelowTheBlueLine(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/new", "new")
	ledger := f.AddInstance(t, "/db/ledger", "ledger").Cgroup.ID
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/ledger/memory.max"), "2147483648\n")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/ledger/cpuset.mems.effective"), "0\n")
	a := f.agent(t)
	chosen := func() int {
		in, err := a.Snapshot().Find("new")
		require.NoError(t, err)
		p, err := a.scheduler.choose(a.Snapshot(), in, state.NUMASingleNode, nil, false)
		require.NoError(t, err)
		return p.Node
	}
	require.Equal(t, 0, chosen(), "the best fit")
	a.cfg.Pool.Class = "dedicated"
	require.Equal(t, 1, chosen(), "with 3 of 4 GiB, node 0 would be above 70 %")
	a.assignments.want(ledger, new(1))
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/ledger/cpuset.mems.effective"), "0-1\n")
	require.Equal(t, 0, chosen(), "the memory of ledger is on its way to node 1")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/new/memory.max"), "3221225472\n")
	a.tick(t.Context())
	require.Equal(t, 0, chosen(), "nobody is refused for a line")
}

func TestMigratingHugePagesReserveCapacity(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/new", "new")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/new/memory.max"), "1610612736\n")
	moving := f.AddInstance(t, "/db/moving", "moving").Cgroup.ID
	fakenode.Write(t, filepath.Join(f.Root, "proc/4242/status"), "HugetlbPages:\t1048576 kB\n")
	a := f.agent(t)
	a.migrator.huge = func(string, int) (map[int]int64, error) { return map[int]int64{2: 1 << 30}, nil }
	in, err := a.Snapshot().Find("new")
	require.NoError(t, err)
	a.assignments.want(moving, new(0))
	p, err := a.scheduler.choose(a.Snapshot(), in, state.NUMASingleNode, nil, false)
	require.NoError(t, err)
	require.Equal(t, 1, p.Node, "of 4 GiB on node 0, moving will have two")
}

func TestAFullDiskLeavesAPlacementAsItIs(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.journal = fakenode.FullDisk{}
	a := f.agent(t)
	before := f.Content(t)
	_, err := a.Place(t.Context(), "orders", "", new(1), Options{})
	require.ErrorIs(t, err, unix.ENOSPC)
	require.Equal(t, before, f.Content(t))
}
