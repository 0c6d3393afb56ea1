package placement

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/numa"
)

// neighbour adds an instance that is confined to a node and has some of its CPUs.
func (f *fixture) neighbour(t *testing.T, name string, node, cpus int) {
	t.Helper()
	f.AddInstance(t, "/db/"+name, name)
	dir := filepath.Join(f.Root, "cgroup/db", name)
	fakenode.Write(t, filepath.Join(dir, "cpu.max"), fmt.Sprintf("%d00000 100000\n", cpus))
	(&fakeCpuset{t: t, dir: dir}).set(fmt.Sprintf("%d-%d", 2*node, 2*node+1), fmt.Sprint(node))
}

func TestAPinToSeveralNodesGoesOnWithTheNextAgent(t *testing.T) {
	f, in := fourNodes(t, "")
	f.SetMemoryByNode(t, 300, 0, 100, 0)
	a := f.agent(t)
	p, err := a.placer.beginPin(t.Context(), "orders", state.NUMAMinimalNodes, nil, Options{})
	require.NoError(t, err)
	finish := p.ended(t, a)
	require.Equal(t, "its memory is migrating to nodes 0-1 (0% done)", p.migration.String())
	finish()
	a.Close()
	// An agent that knows of one node alone finds nothing to go on with.
	var old []struct {
		Unfinished *int
		Files      []pinFile
	}
	b, err := os.ReadFile(filepath.Join(a.cfg.StateDir, PinsFile))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(b, &old))
	require.Nil(t, old[0].Unfinished)
	require.Len(t, old[0].Files, 2)

	a = f.agent(t)
	begun, unfinished := a.assignments.unfinished(in.Cgroup.ID)
	require.True(t, unfinished)
	require.Equal(t, "0-1", begun.String())
	require.Equal(t, "it is not placed yet", a.Snapshot().Instances[0].PlacementErr)
	f.SetMemoryByNode(t, 200, 200, 0, 0)
	out, err := a.place(t.Context(), &a.Snapshot().Instances[0], nil)
	require.NoError(t, err)
	require.Contains(t, out.Reasons, "resuming its pin to nodes 0-1")
	require.Equal(t, "0-1", out.Resources.MemoryNodes)
	pins, err := readPins(a.cfg.StateDir)
	require.NoError(t, err)
	require.Zero(t, pins[0].goal().Len())
}

func TestAPolicyForOneNodeDoesNotGoOnWithAPinToSeveral(t *testing.T) {
	f, in := fourNodes(t, state.NUMAMinimalNodes)
	a := f.agent(t)
	a.assignments.setGoal(in.Cgroup.ID, numa.NewCPUSet(0, 1))
	where, err := a.scheduler.resumed(a.Snapshot(), &state.InstanceStatus{Instance: *in}, nil, true)
	require.NoError(t, err)
	require.Equal(t, []int{0, 1}, where.Mems)
	in.Declared.NUMA = state.NUMASingleNode
	where, err = a.scheduler.resumed(a.Snapshot(), &state.InstanceStatus{Instance: *in}, nil, true)
	require.NoError(t, err)
	require.Nil(t, where)
}

func TestNodesThatServeAPolicyAreKept(t *testing.T) {
	for name, c := range map[string]struct {
		size       int
		cpus, mems string
		inPlace    bool
	}{
		"as few as will do":            {4, "0-3", "0-1", true},
		"one where one will do":        {1, "0-1", "0", true},
		"more, since it was larger":    {4, "0-5", "0-2", true},
		"outgrown":                     {4, "0-1", "0", false},
		"everywhere":                   {4, "0-7", "0-3", false},
		"everywhere, and needs that":   {7, "0-7", "0-3", true},
		"larger than the machine":      {9, "0-7", "0-3", false},
		"CPUs of another node":         {4, "0-5", "0-1", false},
		"memory of a node without any": {4, "0-3", "0-2", false},
	} {
		t.Run(name, func(t *testing.T) {
			f, _ := fourNodes(t, state.NUMAMinimalNodes)
			f.SetCPULimit(t, c.size)
			f.SetCpuset(t, c.cpus, c.mems)
			a := f.agent(t)
			in := &a.Snapshot().Instances[0]
			require.Equal(t, c.inPlace, in.PlacementErr == "", in.PlacementErr)
			if c.inPlace {
				require.Equal(t, c.mems, numa.NewCPUSet(in.Placement.Nodes()...).String())
			}
		})
	}
}

func TestAnInstanceOnSeveralNodesStaysThereUntilItOutgrowsThem(t *testing.T) {
	f, in := fourNodes(t, state.NUMAMinimalNodes)
	f.SetCpuset(t, "4-7", "2-3")
	a := f.agent(t)
	places := 0
	a.place = func(_ context.Context, in *state.InstanceStatus, node *int) (result, error) {
		places++
		require.Nil(t, node)
		p, err := a.scheduler.choose(a.Snapshot(), in, placementPolicy(in), nil, false)
		require.NoError(t, err)
		r := state.Resources{CPUs: p.CPUs.String(), MemoryNodes: numa.NewCPUSet(p.Mems...).String()}
		f.SetCpuset(t, r.CPUs, r.MemoryNodes)
		return result{&writer.Outcome{Instance: in.ID, Resources: r}, numa.NewCPUSet(p.Mems...)}, nil
	}
	require.Empty(t, turn(t, a).PlacementErr)
	require.Zero(t, places, "nodes 0-1 would be as good")
	f.SetCpuset(t, "0-7", "0-3")
	require.Equal(t, []int{2, 3}, turn(t, a).Placement.Nodes(), "back to where its memory is")
	f.SetCPULimit(t, 6)
	require.Equal(t, []int{0, 2, 3}, turn(t, a).Placement.Nodes())
	require.Equal(t, 1, a.tracker.byInstance["/db/orders"].conflict.Count(), "that it grew is nobody's writing")
	f.SetCPULimit(t, 2)
	require.Equal(t, []int{0, 2, 3}, turn(t, a).Placement.Nodes())
	require.Equal(t, 2, places)

	tx := a.writer.Lock()
	require.NoError(t, a.pins.forget(in))
	tx.Unlock()
	f.SetCpuset(t, "0-7", "0-3")
	require.Len(t, turn(t, a).Placement.Nodes(), 1, "given back all nodes, it is placed anew")
}

func TestAnInstanceLeavesANodeThatIsSmallerThanOthersWhenItOutgrowsThat(t *testing.T) {
	f, _ := fourNodes(t, state.NUMAMinimalNodes)
	f.SetCPULimit(t, 1)
	f.SetCpuset(t, "0-1", "0")
	fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node0/meminfo"),
		"Node 0 MemTotal: 1048576 kB\nNode 0 MemFree: 900000 kB\n")
	a := f.agent(t)
	require.Empty(t, a.Snapshot().Instances[0].PlacementErr)
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.max"), "2147483648\n")
	a.tick(t.Context())
	in := &a.Snapshot().Instances[0]
	require.Equal(t, "it is not placed yet", in.PlacementErr)
	p, err := a.scheduler.choose(a.Snapshot(), in, placementPolicy(in), nil, false)
	require.NoError(t, err)
	require.NotContains(t, p.Mems, 0)
}

func TestNewInstanceDoesNotDisplaceOthers(t *testing.T) {
	f, _ := fourNodes(t, state.NUMAMinimalNodes)
	f.SetCpuset(t, "4-7", "2-3")
	f.SetMemoryByNode(t, 0, 0, 200, 200)
	a := f.agent(t)
	require.Empty(t, turn(t, a).PlacementErr)
	f.neighbour(t, "ledger", 2, 2)
	a.discovery.Invalidate()
	f.SetCpuset(t, "0-7", "0-3")
	require.Equal(t, []int{2, 3}, turn(t, a).Placement.Nodes(), "others have more room, and none of its memory")
}

func TestPlacementFallsBackToAllNodes(t *testing.T) {
	f, _ := fourNodes(t, state.NUMAMinimalNodes)
	for n := range 4 { // one CPU is left on each
		f.neighbour(t, fmt.Sprintf("other-%d", n), n, 1)
	}
	a := f.agent(t)
	in, err := a.Snapshot().Find("orders")
	require.NoError(t, err)
	require.Equal(t, "it is not placed yet", in.PlacementErr)
	in = turn(t, a)
	require.Empty(t, in.PlacementErr)
	require.Equal(t, []int{0, 1, 2, 3}, in.Placement.Nodes())

	// Fewer have room by now, which is no reason to move its memory.
	f.Result.Instances = f.Result.Instances[:1]
	f.staysWithTheNextAgent(t, a)
}

func TestAnInstanceIsWhereItWasWhenItsPolicyChanges(t *testing.T) {
	f, in := fourNodes(t, state.NUMAMinimalNodes)
	f.SetCpuset(t, "4-7", "2-3")
	f.SetMemoryByNode(t, 0, 0, 200, 200)
	a := f.agent(t)
	require.Empty(t, turn(t, a).PlacementErr)
	single := *in.Declared
	single.NUMA = state.NUMASingleNode
	for _, d := range []*state.Declared{nil, &single} {
		f.Result.Instances[0].Declared = d
		a.discovery.Invalidate()
		a.tick(t.Context())
		require.Equal(t, []int{2, 3}, a.Snapshot().Instances[0].Placement.Nodes())
	}
	require.NotEmpty(t, a.Snapshot().Instances[0].PlacementErr, "it is not on one")
	f.SetCPULimit(t, 1)
	a.tick(t.Context())
	p, err := a.scheduler.choose(a.Snapshot(), &a.Snapshot().Instances[0], state.NUMASingleNode, nil, false)
	require.NoError(t, err)
	require.Equal(t, 2, p.Node, "half of its memory is there")

	f.SetCPULimit(t, 4)
	f.neighbour(t, "ledger", 0, 1)
	a.discovery.Invalidate()
	a.tick(t.Context())
	ledger, err := a.Snapshot().Find("ledger")
	require.NoError(t, err)
	_, err = a.scheduler.choose(a.Snapshot(), ledger, "", new(2), false)
	require.ErrorContains(t, err, "requested NUMA node 2", "its processors are promised")
}

func TestOverwrittenCpusetIsNotRecordedAsPlacement(t *testing.T) {
	f, in := fourNodes(t, state.NUMAMinimalNodes)
	a := f.agent(t)
	everywhere := state.Resources{CPUs: "0-7", MemoryNodes: "0-3"}
	a.place = func(context.Context, *state.InstanceStatus, *int) (result, error) {
		return result{&writer.Outcome{Resources: everywhere}, numa.NewCPUSet(0, 1)}, nil
	}
	require.Equal(t, "it is not placed yet", turn(t, a).PlacementErr)
	require.Equal(t, "0-1", a.assignments.home(in.Cgroup.ID).String())
}

func TestMinimalNodesNeedsAMemoryLimit(t *testing.T) {
	f, _ := fourNodes(t, state.NUMAMinimalNodes)
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.max"), "max\n")
	a := f.agent(t)
	before := f.Content(t)
	require.Contains(t, turn(t, a).PlacementErr, `"/db/orders" has no memory limit`)
	require.Equal(t, before, f.Content(t))
	f.SetCpuset(t, "0-3", "0-1")
	require.Contains(t, turn(t, a).PlacementErr, "has no memory limit", "a container after it is not to be made there")
}

func TestAnInstanceThatNeededAllNodesStaysThere(t *testing.T) {
	f, _ := fourNodes(t, state.NUMAMinimalNodes)
	f.SetCPULimit(t, 8)
	a := f.agent(t)
	require.Empty(t, turn(t, a).PlacementErr)
	f.SetCPULimit(t, 4)
	require.Empty(t, turn(t, a).PlacementErr)
	f.staysWithTheNextAgent(t, a)
}

func (f *fixture) staysWithTheNextAgent(t *testing.T, a *testAgent) {
	t.Helper()
	a.Close()
	a = f.agent(t)
	a.place = func(context.Context, *state.InstanceStatus, *int) (result, error) {
		t.Error("it is placed anew")
		return result{}, reject.ErrClosing
	}
	in := turn(t, a)
	require.Empty(t, in.PlacementErr)
	require.Equal(t, []int{0, 1, 2, 3}, in.Placement.Nodes())
}

func TestAPolicyForOneNodeIsNeverServedBySeveral(t *testing.T) {
	f, _ := fourNodes(t, state.NUMASingleNode)
	f.SetCpuset(t, "0-3", "0-1")
	a := f.agent(t)
	in := &a.Snapshot().Instances[0]
	require.Nil(t, in.Placement)
	require.NotEmpty(t, in.PlacementErr)
	before := f.Content(t)
	_, err := a.Place(t.Context(), "orders", state.NUMAMinimalNodes, nil, Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, `its DatabasePolicy "db/postgres" requires one`)
	require.Equal(t, before, f.Content(t))
}

func TestExternallyPinnedInstanceIsNotPlaced(t *testing.T) {
	for _, wants := range []string{"", state.NUMANone} {
		f, in := fourNodes(t, wants)
		f.SetCpuset(t, "0-3", "0-1")
		a := f.agent(t)
		require.Nil(t, a.Snapshot().Instances[0].Placement)
		a.assignments.setManual(in.Cgroup.ID, true)
		a.tick(t.Context())
		require.Equal(t, []int{0, 1}, a.Snapshot().Instances[0].Placement.Nodes())
	}
}

func TestANodeWithoutCPUsOrMemoryIsNotLeftOut(t *testing.T) {
	f, _ := fourNodes(t, state.NUMAMinimalNodes)
	f.SetCpuset(t, "0-5", "0-2")
	a := f.agent(t)
	in := &a.Snapshot().Instances[0]
	nodes := slices.Clone(a.Snapshot().Nodes)
	require.NotNil(t, a.assignments.placement(nodes, in))
	nodes[3].CPUs = ""
	require.Nil(t, a.assignments.placement(nodes, in), "these are all that it could be confined to")
	nodes[3].CPUs = "6-7"
	nodes[3].TotalBytes = 0
	require.Nil(t, a.assignments.placement(nodes, in))
}

func TestMemoryFollowsToTheNodeWithTheMostRoom(t *testing.T) {
	f, _ := fourNodes(t, "")
	a := f.agent(t)
	for n, mib := range []int{300, 1000, 600, 100} {
		f.SetFree(t, n, mib)
	}

	to, err := a.migrator.mostAvailableNode(numa.NewCPUSet(0, 1, 2, 3), 0)
	require.NoError(t, err)
	require.Equal(t, 1, to)
	to, err = a.migrator.mostAvailableNode(numa.NewCPUSet(0, 2), 0)
	require.NoError(t, err)
	require.Equal(t, 2, to)
	// Each keeps 128 MiB free.
	_, err = a.migrator.mostAvailableNode(numa.NewCPUSet(0, 2, 3), (300-128+600-128)<<20)
	require.NoError(t, err)
	_, err = a.migrator.mostAvailableNode(numa.NewCPUSet(0, 2, 3), (300-128+600-128+1)<<20)
	require.ErrorIs(t, err, pages.ErrFull)
	_, err = a.migrator.mostAvailableNode(numa.NewCPUSet(3), 0)
	require.ErrorIs(t, err, pages.ErrFull)
}

func TestAPinToSeveralFullNodesIsRolledBack(t *testing.T) {
	f, in := fourNodes(t, "")
	f.SetCpuset(t, "0-7", "0-3")
	f.SetMemoryByNode(t, 100, 100, 100, 100)
	a := f.agent(t)
	p, err := a.placer.beginPin(t.Context(), "orders", state.NUMAMinimalNodes, nil, Options{})
	require.NoError(t, err)
	defer a.migrations.finish(in, p.migration)
	fakenode.RequireFile(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus"), "0-3")
	err = a.placer.rollBack(&p, pages.ErrFull)
	require.EqualError(t, err, `pin "/db/orders" to nodes 0-1: the NUMA node is full`)
	require.ErrorIs(t, err, errMovedBack)
	require.Equal(t, "nodes 0-1 are full, so its memory is migrating back", p.migration.String())
	fakenode.RequireFile(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus"), "0-7")
	fakenode.RequireFile(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset.mems"), "0-3")
	_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
	require.False(t, unfinished)
}

func TestAddingNodesMigratesNoMemory(t *testing.T) {
	f, in := fourNodes(t, "")
	a := f.agent(t)
	group, err := a.host.Open(in)
	require.NoError(t, err)
	fakenode.Write(t, filepath.Join(f.Root, "proc/4242/status"), "RssFile:\t900000 kB\n")
	for had, small := range map[string]bool{"0": true, "0-1": true, "0,2": false} {
		p := pinning{group: group, previousMems: had, migration: &migration{nodes: numa.NewCPUSet(0, 1)}}
		require.Equal(t, small, a.migrator.canSkipMigration(&p), had)
	}

	for _, byHand := range []bool{false, true} {
		p := pinning{group: group, previousMems: "1", manual: byHand, migration: &migration{nodes: numa.NewCPUSet(1)}}
		require.Equal(t, !byHand, a.migrator.canSkipMigration(&p), "other CPUs of its node")
	}
}
