package node

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// twoNodes is an agent on a machine with an instance that outgrew its node, one
// that is beside it, and one that may be anywhere.
type twoNodes struct{ fakeAgent }

func (*twoNodes) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	const gib = int64(1) << 30
	node := int32(0)
	instance := func(name, role string, on *int32, memory int64, where map[int32]int64) *agentpb.Instance {
		return &agentpb.Instance{Id: "/db/" + name, Name: name, Role: role, NumaNode: on, Resources: &agentpb.Resources{
			CpuMillicores: 2000, MemoryLimitBytes: memory * gib, NodeBytes: where,
		}, Disk: "nvme0n1"}
	}
	orders := instance("orders", "primary", &node, 48, map[int32]int64{0: 40 * gib})
	orders.DiskNodes = "1"
	replica := instance("copy", "replica", &node, 24, map[int32]int64{0: 10 * gib})
	replica.OwnCpus = "2-3"
	return &agentpb.StatusReply{
		Nodes: []*agentpb.NumaNode{
			{
				Id: 0, Cpus: "0-7", TotalBytes: 64 * gib, FreeBytes: 4 * gib, Distances: []int32{10, 21},
				Cores: 4, Caches: []string{"0-1,4-5", "2-3,6-7"}, Interfaces: []string{"eth0", "eth1"}, RoomMillicores: 4000, Reserved: "0",
			},
			{
				Id:             1,
				Cpus:           "8-15",
				TotalBytes:     64 * gib,
				FreeBytes:      60 * gib,
				Distances:      []int32{21, 10},
				Cores:          4,
				Caches:         []string{"8-15"},
				RoomMillicores: 8000,
				RoomBytes:      60 * gib,
			},
		},
		Instances: []*agentpb.Instance{
			orders,
			replica,
			instance("cache", "", nil, 8, map[int32]int64{1: 2 * gib}),
			{Id: "/mixed", Name: "mixed", Shared: "its cgroup also holds sshd", NumaNode: &node},
		},
	}, nil
}

func TestNumaShowsPlacements(t *testing.T) {
	socket := serve(t, &twoNodes{})
	code, stdout, stderr := ctl(socket, "numa")
	require.Zero(t, code, stderr)
	require.Equal(t,
		`NUMA node 0, CPUs 0-7: 4 cores, last-level caches on CPUs 0-1,4-5 and 2-3,6-7, CPUs 0 reserved for the system, network eth0 eth1
  CPU     [####################....................] 4 of 8 CPUs allocated
  memory  [###############################++++++...] 50Gi instances (#), 10Gi other processes and cache (+), 4Gi free of 64Gi
  spare   4 CPUs and 0 for new instances, of which 4 CPUs and 0 are stranded
  INSTANCE  ID          ROLE     CPU  MEMORY HERE  PINNED TO              DISK
  orders    /db/orders  primary  2    40Gi         0                      nvme0n1, node 1
  copy      /db/copy    replica  2    10Gi         0, dedicated CPUs 2-3  nvme0n1, node unknown

NUMA node 1, CPUs 8-15: 4 cores
  CPU     [........................................] 0 of 8 CPUs allocated
  memory  [#+......................................] 2Gi instances (#), 2Gi other processes and cache (+), 60Gi free of 64Gi
  spare   8 CPUs and 60Gi for new instances, of which 2 CPUs and 36Gi are stranded
  INSTANCE  ID         ROLE  CPU  MEMORY HERE  PINNED TO  DISK
  cache     /db/cache  -     2    2Gi          any        nvme0n1, node unknown

`, stdout)
}

func (*twoNodes) Where(_ context.Context, r *agentpb.WhereRequest) (*agentpb.WhereReply, error) {
	return &agentpb.WhereReply{
		Instance:   "/db/" + r.GetInstance(),
		Name:       r.GetInstance(),
		Shares:     map[int32]float64{1: 0.0213, 0: 0.9787},
		LocalShare: new(0.9787),
	}, nil
}

func TestNumaShowsWhereTheMemoryOfAnInstanceLies(t *testing.T) {
	code, stdout, stderr := ctl(serve(t, &twoNodes{}), "numa", "orders")
	require.Zero(t, code, stderr)
	require.Equal(t, `NUMA NODE  SHARE OF MEMORY
0          97.9%
1          2.1%
97.9% is on the NUMA nodes that orders is pinned to.
`, stdout)
}

func TestAnInstanceOnSeveralNodesIsShownOnEach(t *testing.T) {
	s, err := (&twoNodes{}).Status(t.Context(), nil)
	require.NoError(t, err)
	s.Instances = s.Instances[:1]
	s.Instances[0].NumaNode = nil
	s.Instances[0].NumaNodes = "0-1"
	nodes, err := viewNodes(s)
	require.NoError(t, err)
	for _, n := range nodes {
		require.EqualValues(t, 1000, n.SetAsideMillicores, "half of its CPU")
		require.Equal(t, "0-1", n.Instances[0].Confined)
	}
}

func TestNumaAsJSON(t *testing.T) {
	var view struct{ Nodes []numaNodeView }
	code, stdout, stderr := ctl(serve(t, &twoNodes{}), "numa", "-o", "json")
	require.Zero(t, code, stderr)
	require.NoError(t, json.Unmarshal([]byte(stdout), &view))
	require.Len(t, view.Nodes, 2)
	require.Equal(t, "/db/copy", view.Nodes[0].Instances[1].ID)
}

func TestUsageBar(t *testing.T) {
	require.Equal(t, "........................................", bar(0, 1, 1))
	require.Equal(t, "#+......................................", bar(1000, 1, 1))
	require.Equal(t, "########################################", bar(10, 30, 5), "more than there is")
}

type noTopology struct{ fakeAgent }

func (*noTopology) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	return &agentpb.StatusReply{Collectors: []*agentpb.Collector{{Name: "topology", Error: "no CPU is online"}}}, nil
}

func TestNumaReportsAnUnreadableTopology(t *testing.T) {
	for _, args := range [][]string{{"numa"}, {"numa", "-o", "json"}} {
		code, _, stderr := ctl(serve(t, &noTopology{}), args...)
		require.NotZero(t, code)
		require.Contains(t, stderr, "cannot read the NUMA topology: no CPU is online")
	}
}
