package daemon

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// TestARaiseAboveRedIsRefusedWithWhatFits is on a machine of four CPUs and 8 GiB, on
// which each of three instances has half a CPU and 1 GiB.
func TestARaiseAboveRedIsRefusedWithWhatFits(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.AddInstance(t, "/db/ledger", "ledger")
	f.AddInstance(t, "/db/free", "free")
	fakenode.Write(t, f.Root+"/cgroup/db/free/cpu.max", "max 100000\n")
	a := f.agent(t)
	setSize := func(ref string, cpu, memory *int64, o resize.Options) error {
		o.DryRun = true
		_, err := a.Resize(t.Context(), ref, cgroup.Size{CPUMillicores: cpu, MemoryBytes: memory}, o)
		return err
	}
	require.Nil(t, a.Snapshot().Pool)
	require.NoError(t, setSize("orders", new(int64(4000)), new(int64(8)<<30), resize.Options{}), "without a class there are no lines")

	a.cfg.Pool.Class = "dedicated"
	a.tick(t.Context())
	require.Len(t, a.Snapshot().Pool.Places, 6)
	require.Equal(t, state.PoolPlace{
		Node:      state.AllNodes,
		Resource:  state.PoolCPU,
		Committed: 1000,
		Capacity:  4000,
		Blue:      0.6,
		Yellow:    0.75,
		Red:       0.9,
		Level:     state.PoolFree,
	}, a.Snapshot().Pool.Places[0])
	pb := rpc.SnapshotToPB(a.Snapshot()).GetPool()
	require.Nil(t, pb.GetPlaces()[0].NumaNode)
	require.EqualValues(t, 1, pb.GetPlaces()[5].GetNumaNode())

	// 90 % of four CPUs without the other's half.
	require.NoError(t, setSize("orders", new(int64(3100)), nil, resize.Options{}))
	err := setSize("orders", new(int64(3101)), nil, resize.Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "the maximum is 3.1 CPUs")
	require.ErrorContains(t, err, "--above-red")
	require.ErrorIs(t, setSize("orders", new(int64(3101)), nil, resize.Options{Force: true, Raw: true}), reject.ErrRefused,
		"nothing else allows it")
	require.NoError(t, setSize("orders", new(int64(3101)), nil, resize.Options{AboveRed: true}))
	require.ErrorContains(t, setSize("orders", nil, new(int64(6)<<30), resize.Options{}), "the maximum is 5160Mi")
	require.NoError(t, setSize("free", new(int64(4000)), nil, resize.Options{}), "who had no limit has less now")

	// Somebody else has taken the room since the last look.
	fakenode.Write(t, f.Root+"/cgroup/db/ledger/cpu.max", "350000 100000\n")
	require.ErrorContains(t, setSize("orders", new(int64(600)), nil, resize.Options{}), "it cannot grow beyond its current 0.5 CPUs")
	require.NoError(t, setSize("orders", new(int64(400)), nil, resize.Options{}), "less is always possible")
	fakenode.Write(t, f.Root+"/cgroup/db/ledger/memory.max", fmt.Sprintln(int64(8)<<30))
	require.ErrorContains(t, setSize("orders", nil, new(int64(1)<<30+int64(os.Getpagesize())), resize.Options{}),
		"it cannot grow beyond its current 1Gi")
	require.NoError(t, setSize("orders", nil, new(int64(1)<<30+int64(os.Getpagesize())-1), resize.Options{}),
		"which is what the kernel makes of it")
}

// TestGrowthIsLimitedByTheNUMANode is on a machine of two nodes with two CPUs and 4 GiB each.
func TestGrowthIsLimitedByTheNUMANode(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	k := &fakeCpuset{t: t, dir: f.Root + "/cgroup/db/orders"}
	a := f.agent(t)
	setSize := func(cpu, memory int64) error {
		_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: &cpu, MemoryBytes: &memory},
			resize.Options{DryRun: true, AboveRed: true})
		return err
	}
	require.NoError(t, setSize(3000, 6<<30), "it may use both")
	k.set("2-3", "1")
	for _, class := range []string{"", "dense"} {
		a.cfg.Pool.Class = class
		a.tick(t.Context())
		require.NoError(t, setSize(2000, 4<<30))
		err := setSize(2001, 4<<30)
		require.ErrorIs(t, err, reject.ErrRefused)
		require.Equal(t, codes.OutOfRange, status.Code(rpc.StatusOf(err)), "controllers go by it")
		require.ErrorContains(t, err, "a limit of 2.001 CPUs exceeds the 2 CPUs of NUMA node 1, where it is")
		require.ErrorContains(t, err, "`mooringctl pin --node all`", "the instance is in no pod")
		require.ErrorContains(t, err, "minimal-nodes")
		require.ErrorContains(t, setSize(2000, 5<<30), "a limit of 5Gi exceeds the 4Gi")
	}
	// What is above the node's red line as well is refused for that: controllers go by it.
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(int64(5) << 30)}, resize.Options{DryRun: true})
	require.ErrorContains(t, err, "would put NUMA node 1 above its red line")
	require.ErrorIs(t, err, reject.ErrNoRoom)
	require.ErrorIs(t, setSize(2000, 9<<30), reject.ErrNoRoom)
	fakenode.Write(t, k.dir+"/memory.max", fmt.Sprintln(int64(6)<<30))
	require.NoError(t, setSize(2000, 5<<30), "less than it has is always possible")
	fakenode.Write(t, k.dir+"/memory.max", fmt.Sprintln(int64(1)<<30))

	in.Declared = &state.Declared{Policy: "db/large", NUMA: state.NUMAMinimalNodes}
	a.discovery.Invalidate()
	a.tick(t.Context())
	require.NoError(t, setSize(3000, 6<<30), "it is placed on both then")
}

func TestRejectedGrowthSuggestsAnotherNUMANode(t *testing.T) {
	f := newFixture(t)
	for name, bytes := range map[string]int64{"orders": 1 << 30, "ledger": 5 << 29} {
		f.AddInstance(t, "/db/"+name, name)
		k := &fakeCpuset{t: t, dir: f.Root + "/cgroup/db/" + name}
		k.set("2-3", "1")
		fakenode.Write(t, k.dir+"/memory.max", fmt.Sprintln(bytes))
	}

	a := f.agent(t)
	a.cfg.Pool.Class = "standard"
	a.tick(t.Context())
	setSize := func(memory int64) error {
		_, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: &memory}, resize.Options{DryRun: true})
		return err
	}
	require.ErrorContains(t, setSize(2<<30),
		"would put NUMA node 1 above its red line threshold of 88%: the maximum is 1044Mi; NUMA node 0 has enough capacity; see")
	require.NotContains(t, setSize(3<<30).Error(), "has enough capacity", "it would be above its blue line there")
}

// TestPreviousSizeCanBeRestored is on the same machine: a pod's limits may be above what its node
// has. The agent writes them here, and is what could refuse them.
func TestPreviousSizeCanBeRestored(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	k := &fakeCpuset{t: t, dir: f.Root + "/cgroup/db/orders"}
	fakenode.Write(t, k.dir+"/cpu.max", "500000 100000\n")
	fakenode.Write(t, k.dir+"/memory.max", fmt.Sprintln(int64(16)<<30))
	k.set("2-3", "1")
	a := f.agent(t)
	setSize := func(cpu, memory int64, back bool) error {
		_, err := NewServer(a, a.log).Apply(t.Context(), &agentpb.ApplyRequest{
			Instance:  "orders",
			AboveRed:  true,
			GivesBack: back,
			Desired:   &agentpb.ApplyRequest_Size{Size: &agentpb.Size{CpuMillicores: &cpu, MemoryBytes: &memory}},
		})
		return err
	}
	for _, class := range []string{"", "dense"} {
		a.cfg.Pool.Class = class
		a.tick(t.Context())
		require.NoError(t, setSize(1000, 2<<30, false))
		require.ErrorContains(t, setSize(1000, 6<<30, false), "a limit of 6Gi exceeds the 4Gi of NUMA node 1")
		require.ErrorContains(t, setSize(5000, 2<<30, false), "more than this machine has")
		require.NoError(t, setSize(5000, 16<<30, true))
		a.tick(t.Context())
		in, err := a.Snapshot().Find("orders")
		require.NoError(t, err)
		require.EqualValues(t, 16<<30, in.Resources.MemoryLimitBytes)
		require.Error(t, setSize(0, 16<<30, true), "nobody had that")
	}
}

func TestNodePoolThresholdsOverrideFlagsAndPersist(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	a.cfg.Pool.Class = "dense"
	lines := pool.Rules{Class: "standard", Overcommit: 2, CPU: []float64{0.5, 0.6, 0.7}, Memory: []float64{0.5, 0.6, 0.7}, From: "core"}
	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Lines: &lines}, false))
	for range 2 {
		a.tick(t.Context())
		p := a.Snapshot().Pool
		require.Equal(t, "core", p.NodePool)
		require.Equal(t, "standard", p.Class)
		require.EqualValues(t, 8000, p.Places[0].Capacity, "four CPUs, each promised twice")
		require.InDelta(t, 0.7, p.Places[0].Red, 0)
		require.Equal(t, "core", rpc.SnapshotToPB(a.Snapshot()).GetPool().GetNodePool())
		a.Close()
		a = f.agent(t)
		a.cfg.Pool.Class = "dense"
	}
	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d2"}, false))
	a.tick(t.Context())
	require.Equal(t, "dense", a.Snapshot().Pool.Class, "without a NodePool the flags hold")
	require.Empty(t, a.Snapshot().Pool.NodePool)

	// What this agent cannot follow is said, and its own lines hold meanwhile.
	for name, bad := range map[string]pool.Rules{
		"cosy":             {Class: "cosy", CPU: lines.CPU, Memory: lines.Memory},
		"no density class": {CPU: lines.CPU, Memory: lines.Memory},
		"overcommit 101":   {Class: "dense", Overcommit: 101, CPU: lines.CPU, Memory: lines.Memory},
	} {
		require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d3", Lines: &bad}, false))
		a.tick(t.Context())
		require.Equal(t, "dense", a.Snapshot().Pool.Class)
		require.Equal(t, "d3"+agentpb.Partial, a.Snapshot().PolicyDigest)
		require.Contains(t, strings.Join(a.Snapshot().Unresolved, "\n"), name)
	}
}

func TestUndeclaredPodUsesNoCapacity(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/service", "service")
	f.AddInstance(t, "/kubepods/burstable/pod1/a", "orders").Declared = &state.Declared{Policy: "db/postgres"}
	f.AddInstance(t, "/kubepods/burstable/pod2/a", "stranger")
	committed := func(kubernetes bool, listen string) int64 {
		f.configure = func(c *Config) {
			c.Pool.Class = "dedicated"
			c.Kubernetes = kubernetes
			c.Listen = listen
		}
		a := f.agent(t)
		defer a.Close()
		return a.Snapshot().Pool.Places[0].Committed
	}
	require.EqualValues(t, 1500, committed(false, ""), "without Kubernetes nobody declares any")
	require.EqualValues(t, 1500, committed(true, ""), "nor without a controller")
	require.EqualValues(t, 1000, committed(true, ":9751"))
}

func TestAdviceRespectsTheRedThreshold(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.AddInstance(t, "/db/ledger", "ledger")
	fakenode.Write(t, f.Root+"/cgroup/db/ledger/cpu.max", "200000 100000\n")
	a := f.agent(t)
	a.cfg.Pool.Class = "dedicated"
	a.tick(t.Context())
	orders, err := a.Snapshot().Find("orders")
	require.NoError(t, err)
	live(a, *orders, 3)
	r, err := NewServer(a, a.log).Advise(t.Context(), &agentpb.AdviseRequest{Instance: "orders", Early: true})
	require.NoError(t, err)
	require.Equal(t, "cpu", r.GetAdvice()[0].GetResource())
	require.Contains(t, r.GetAdvice()[0].GetEvidence(), "at most 1.6 CPUs fits below the red threshold of this machine")
}

func TestInvalidThresholdsAreUsageErrors(t *testing.T) {
	c := Default()
	c.Pool.CPU = []float64{0.9, 0.75, 0.6}
	require.ErrorContains(t, c.Validate(), "require --pool-class")
	c.Pool.Class = "standard"
	require.ErrorContains(t, c.Validate(), "0 < blue < yellow < red <= 1")
	c.Pool.Class = "cosy"
	require.ErrorContains(t, c.Validate(), `"cosy"`)
}
