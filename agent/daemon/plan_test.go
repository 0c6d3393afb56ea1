package daemon

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/rpc"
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

func planOf(t *testing.T, a *Agent) []*agentpb.PlannedMove {
	t.Helper()
	a.discovery.Invalidate()
	a.tick(t.Context())
	r, err := NewServer(a, a.log).Plan(t.Context(), &agentpb.PlanRequest{})
	require.NoError(t, err)
	return r.GetMoves()
}

func TestPlannedNodeThatDisappearsIsRejected(t *testing.T) {
	f := overfull(t)
	a := f.agent(t)
	m := planOf(t, a)[0]
	require.EqualValues(t, 1, m.GetTo())
	require.NoError(t, os.RemoveAll(filepath.Join(f.Root, "sys/devices/system/node/node1")))
	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node0/distance"), "10\n")
	before := f.Content(t)
	_, err := a.Place(t.Context(), m.GetInstance(), "", new(1), placement.Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "NUMA node 1 does not exist: this machine has only node 0")
	require.Equal(t, before, f.Content(t))
	require.Empty(t, planOf(t, a))
}

func TestPlanFollowsTheApartPolicy(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"orders-0", "orders-1"} {
		in := f.AddInstance(t, "/db/"+name, name)
		in.Namespace = "db"
		in.Declared = &state.Declared{
			Namespace: "db",
			Pod:       name,
			PodUID:    name,
			Policy:    "db/orders",
			Cluster:   "orders",
			Role:      state.RolePrimary,
			NUMA:      state.NUMASingleNode,
		}
		f.Confine(t, name, 0)
	}

	a := f.agent(t)
	require.Empty(t, planOf(t, a), "their policy does not ask for it")
	for i := range f.Result.Instances {
		d := *f.Result.Instances[i].Declared
		d.NUMA = state.NUMASpread
		f.Result.Instances[i].Declared = &d
	}

	moves := planOf(t, a)
	require.Len(t, moves, 1)
	require.Equal(t, "it is separated from other instances of its cluster", moves[0].GetGain())
}

func TestAPlanBringsNoDatabaseClusterTogether(t *testing.T) {
	f := overfull(t)
	f.AddInstance(t, "/db/orders-0", "orders-0")
	f.Confine(t, "orders-0", 1)
	for i, role := range []string{state.RoleReplica, "", state.RolePrimary} {
		if in := &f.Result.Instances[i]; role != "" {
			in.Declared = &state.Declared{Policy: "db/orders", Cluster: "orders", Role: role, NUMA: state.NUMASingleNode}
		}
	}
	moves := planOf(t, f.agent(t))
	require.Len(t, moves, 1)
	require.Equal(t, "/db/ledger", moves[0].GetInstance(), "although replicas go first")
}

func TestAPlanBringsNoNodeAboveItsBlueLine(t *testing.T) {
	f := overfull(t)
	f.AddInstance(t, "/db/archive", "archive")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/archive/memory.max"), "2147483648\n")
	f.Confine(t, "archive", 1)
	a := f.agent(t)
	require.Len(t, planOf(t, a), 1, "a node without lines")
	lines := func(digest string, blue float64) []*agentpb.PlannedMove {
		require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: digest, Lines: &pool.Rules{
			Class: "dense", CPU: pool.Default().CPU, Memory: []float64{blue, 0.8, 0.9}, From: "core",
		}}, false))
		return planOf(t, a)
	}
	require.Empty(t, lines("d1", 0.5), "node 1 is promised up to its blue line")
	require.Len(t, lines("d2", 0.75), 1)
}

func TestAPlanGivesRoomBelowABlueLineOnce(t *testing.T) {
	f := newFixture(t)
	for node, list := range map[string]string{"node0": "10 21 21\n", "node1": "21 10 21\n", "node2": "21 21 10\n"} {
		fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node", node, "distance"), list)
	}

	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/online"), "0-2\n")
	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node2/cpulist"), "4\n")
	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/cpu/online"), "0-4\n")
	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/cpu/cpu4/topology/thread_siblings_list"), "4\n")
	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node2/meminfo"),
		"Node 2 MemTotal: 4194304 kB\nNode 2 MemFree: 4000000 kB\n")
	for name, node := range map[string]int{"a": 0, "b": 0, "c": 1, "d": 1} {
		f.AddInstance(t, "/db/"+name, name)
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db", name, "memory.max"), "1825361101\n") // 1.7 GiB
		f.Confine(t, name, node)
	}

	a := f.agent(t)
	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Lines: &pool.Rules{
		Class: "standard", CPU: pool.Default().CPU, Memory: pool.Default().Memory, From: "core",
	}}, false))
	moves := planOf(t, a)
	require.Len(t, a.Snapshot().Pool.Moves, 2, "each node has one to give away, to the same one")
	require.Len(t, moves, 1)
	require.EqualValues(t, 2, moves[0].GetTo())
}

func TestPlanStartsWithThresholdMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a := crowded(t)
		week(a, 2, 4)
		moves := planOf(t, a)
		require.Len(t, moves, 1, "there is nothing to be done after it")
		m := moves[0]
		require.Equal(t, "/db/orders", m.GetInstance())
		require.Contains(t, m.GetGain(), "memory committed on node 0 falls from 100% to 50%")
		require.Equal(t, "core", m.GetNodePool())
		require.False(t, m.GetNow())
		require.Contains(t, m.GetNotNow(), "its next quiet hour starts on Saturday at 02:00 UTC")
		require.Equal(t, 2, m.GetQuietFrom().AsTime().Hour())
		pass(t, a, 3*time.Hour)
		require.True(t, planOf(t, a)[0].GetNow())
		a.Close()
	})
}

func TestAnInstanceIsPlacedNearItsDisk(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	chosen := func() string {
		out, err := a.Place(t.Context(), "orders", "", nil, placement.Options{DryRun: true})
		require.NoError(t, err)
		return out.Changes[0]
	}
	require.Contains(t, chosen(), `"0-1"`, "the CPUs of node 0, since both are alike")
	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/pci0000:80/0000:81:00.0/numa_node"), "1\n")
	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/pci0000:80/0000:81:00.0/nvme/nvme0/nvme0n1/size"), "1\n")
	require.NoError(t, os.MkdirAll(filepath.Join(f.Root, "sys/dev/block"), 0o755))
	require.NoError(t, os.Symlink("../../devices/pci0000:80/0000:81:00.0/nvme/nvme0/nvme0n1", filepath.Join(f.Root, "sys/dev/block/253:1")))
	require.Contains(t, chosen(), `"2-3"`)

	a.rereadTopology()
	a.tick(t.Context())
	pb := rpc.SnapshotToPB(a.Snapshot())
	require.Equal(t, "nvme0n1 1", pb.GetInstances()[0].GetDisk()+" "+pb.GetInstances()[0].GetDiskNodes())
}

func TestANodeSaysWhatHugePagesItHas(t *testing.T) {
	f := newFixture(t)
	pools := filepath.Join(f.Root, "sys/devices/system/node/node1/hugepages")
	for size, n := range map[string][2]string{"hugepages-1048576kB": {"0\n", "0\n"}, "hugepages-2048kB": {"500\n", "120\n"}} {
		fakenode.Write(t, filepath.Join(pools, size, "nr_hugepages"), n[0])
		fakenode.Write(t, filepath.Join(pools, size, "free_hugepages"), n[1])
	}

	nodes := rpc.SnapshotToPB(f.agent(t).Snapshot()).GetNodes()
	require.Empty(t, nodes[0].GetHugePages())
	require.Len(t, nodes[1].GetHugePages(), 2)
	require.True(t,
		proto.Equal(&agentpb.HugePages{PageBytes: 2 << 20, TotalBytes: 1000 << 20, FreeBytes: 240 << 20}, nodes[1].GetHugePages()[0]))
	require.EqualValues(t, 1<<30, nodes[1].GetHugePages()[1].GetPageBytes())
}

func TestNodeReportsFreeCapacity(t *testing.T) {
	f := overfull(t)
	a := f.agent(t)
	nodes := rpc.SnapshotToPB(a.Snapshot()).GetNodes()
	require.EqualValues(t, 2, nodes[0].GetCores())
	require.Equal(t, []string{"0-1"}, nodes[0].GetCaches())
	require.Zero(t, nodes[0].GetRoomMillicores(), "more was promised than there is")
	require.EqualValues(t, 2000, nodes[1].GetRoomMillicores())
	require.EqualValues(t, 4194304-193304, nodes[1].GetRoomBytes()>>10, "all that others do not use, with what can be reclaimed")

	before := a.Snapshot()
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/cpu.max"), "50000 100000\n")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/ledger/cpu.max"), "50000 100000\n")
	a.tick(t.Context())
	require.EqualValues(t, 1000, a.Snapshot().Nodes[0].RoomMillicores)
	require.Zero(t, before.Nodes[0].RoomMillicores, "a snapshot does not change")
}
