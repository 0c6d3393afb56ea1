package placement

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAnInstanceKeepsBothNodesWhileMuchIsLeftOnTheOld(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	m, err := a.migrator.startMove(in, 1)
	require.NoError(t, err)
	a.assignments.want(in.Cgroup.ID, new(1))
	before := f.Content(t)
	_, err = a.placer.endPin(pinning{in: &state.InstanceStatus{Instance: *in}, migration: m}, 100<<20, nil)
	require.ErrorContains(t, err, "100Mi of its memory has not migrated to node 1")
	require.ErrorContains(t, err, "the agent will retry")
	require.Equal(t, before, f.Content(t))
	_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
	require.True(t, unfinished)
	a.tick(t.Context())
	require.Equal(t, "its memory is migrating to node 1 (0% done)", a.Snapshot().Instances[0].PlacementErr)
	_, err = a.migrator.startMove(in, 0)
	require.ErrorContains(t, err, "is already being pinned")
	a.migrations.finish(in, m)
}

func TestAnInstanceThatWasGivenBackIsNotConfinedAgain(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	m, err := a.migrator.startMove(in, 1)
	require.NoError(t, err)
	defer a.migrations.finish(in, m)
	_, err = a.placer.beginPin(t.Context(), "orders", "", nil, Options{Everywhere: true})
	require.NoError(t, err)
	_, err = a.placer.endPin(pinning{in: &state.InstanceStatus{Instance: *in}, migration: m, out: &writer.Outcome{}}, 0, nil)
	require.ErrorIs(t, err, errUnpinned)

	before := f.Content(t)
	_, err = a.place(t.Context(), &a.Snapshot().Instances[0], new(1))
	require.ErrorIs(t, err, errUnpinned, "whoever waited for its turn to go on with the pin finds none")
	require.Equal(t, before, f.Content(t))
}

func TestAPinIsRefusedWhoseMemoryWouldFillTheNode(t *testing.T) {
	f := newFixture(t)
	dir := filepath.Join(f.Root, "cgroup", f.AddInstance(t, "/db/orders", "orders").ID)
	fakenode.Write(t, filepath.Join(dir, "memory.max"), "max\n")
	fakenode.Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=419430400 N1=0\nshmem N0=0 N1=0\n")
	a := f.agent(t)
	a.capabilities = []state.Capability{{Name: "pin", OK: true}}
	free := func(mib int) {
		fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node1/meminfo"),
			fmt.Sprintf("Node 1 MemTotal: 4194304 kB\nNode 1 MemFree: %d kB\n", mib<<10))
		a.tick(t.Context())
	}
	for _, dryRun := range []bool{true, false} {
		free(450)
		before := f.Content(t)
		_, err := a.placer.beginPin(t.Context(), "orders", "", new(1), Options{DryRun: dryRun})
		require.ErrorIs(t, err, reject.ErrRefused)
		require.ErrorContains(t, err, "only 50Mi would remain free on node 1")
		require.Equal(t, before, f.Content(t))
	}

	free(550)
	_, err := a.placer.beginPin(t.Context(), "orders", "", new(1), Options{DryRun: true})
	require.NoError(t, err)
}

func TestHugePagesTakeRoomUnlessTheyAreFreeThere(t *testing.T) {
	f := newFixture(t)
	fakenode.Write(t, filepath.Join(f.Root, "cgroup", f.AddInstance(t, "/db/orders", "orders").ID, "memory.max"), "max\n")
	a := f.agent(t)
	fakenode.Write(t, filepath.Join(f.Root, "proc/4242/status"), "HugetlbPages:\t819200 kB\n")
	a.migrator.huge = func(_ string, pid int) (map[int]int64, error) {
		require.Equal(t, 4242, pid)
		return map[int]int64{0: 700 << 20, 1: 100 << 20}, nil
	}
	node := filepath.Join(f.Root, "sys/devices/system/node/node1")
	fakenode.Write(t, filepath.Join(node, "meminfo"), "Node 1 MemTotal: 4194304 kB\nNode 1 MemFree: 819200 kB\n")
	pin := func(free int) error { // of 2 MiB each
		fakenode.Write(t, filepath.Join(node, "hugepages/hugepages-2048kB/nr_hugepages"), "500\n")
		fakenode.Write(t, filepath.Join(node, "hugepages/hugepages-2048kB/free_hugepages"), fmt.Sprintln(free))
		_, err := a.Place(t.Context(), "orders", "", new(1), Options{DryRun: true})
		return err
	}
	require.NoError(t, pin(350))
	require.NoError(t, pin(115), "the kernel makes 470 MiB of them, and 200 MiB of other memory come, too")
	err := pin(100)
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err,
		"node 1 would need 500Mi of huge pages in addition to its free ones: only 100Mi would remain free on node 1")
}

func TestANodeWithoutRoomForHugePagesIsNotChosen(t *testing.T) {
	f := newFixture(t)
	fakenode.Write(t, filepath.Join(f.Root, "cgroup", f.AddInstance(t, "/db/orders", "orders").ID, "memory.max"), "max\n")
	for node, free := range []int{900, 3000} { // MiB; the first is the better fit, as long as it has room
		fakenode.Write(t, filepath.Join(f.Root, fmt.Sprintf("sys/devices/system/node/node%d/meminfo", node)),
			fmt.Sprintf("Node %d MemTotal: 4194304 kB\nNode %d MemFree: %d kB\n", node, node, free<<10))
	}

	a := f.agent(t)
	in, err := a.Snapshot().Find("orders")
	require.NoError(t, err)
	in.Resources.NodeBytes = nil
	a.migrator.huge = func(string, int) (map[int]int64, error) { return map[int]int64{2: 1 << 30}, nil }
	for _, step := range []struct{ status, node string }{
		{"HugetlbPages:\t0 kB\n", "0"},
		{"HugetlbPages:\t1048576 kB\n", "1"},
	} {
		fakenode.Write(t, filepath.Join(f.Root, "proc/4242/status"), step.status)
		p, err := a.scheduler.choose(a.Snapshot(), in, "single-node", nil, false)
		require.NoError(t, err)
		require.Equal(t, step.node, fmt.Sprint(p.Node))
	}
}

func TestAPinThatGoesOnCanBeRolledBack(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	dir := filepath.Join(f.Root, "cgroup", in.ID)
	cpus := filepath.Join(dir, "cpuset.cpus")
	mems := filepath.Join(dir, "cpuset.mems")
	a := f.agent(t)
	a.capabilities = []state.Capability{{Name: "pin", OK: true}}
	// It was pinned to node 0, and then to node 1, which an agent did not finish.
	pinTo := func(cpuList, node string) {
		tx := a.writer.Lock()
		defer tx.Unlock()
		require.NoError(t, a.pins.record(in, []change.FileChange{
			{Path: cpus, CgroupID: in.Cgroup.ID, New: cpuList}, {Path: mems, CgroupID: in.Cgroup.ID, New: node},
		}, false))
	}
	k := &fakeCpuset{t: t, dir: dir}
	pinTo("0-1", "0")
	fakenode.Write(t, cpus, "0-1\n")
	fakenode.Write(t, mems, "0\n")
	pinTo("2-3", "1")
	a.assignments.want(in.Cgroup.ID, new(1))
	fakenode.Write(t, cpus, "2-3\n")
	fakenode.Write(t, mems, "0-1\n")
	k.set("2-3", "0-1")
	for range 2 { // attempts
		a.tick(t.Context())
		p, err := a.placer.beginPin(t.Context(), "orders", "", new(1), Options{})
		require.NoError(t, err)
		require.Empty(t, p.widen, "all is in place")
		_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
		require.True(t, unfinished)
		a.migrations.finish(in, p.migration)
	}

	p, err := a.placer.beginPin(t.Context(), "orders", "", new(1), Options{})
	require.NoError(t, err)
	defer a.migrations.finish(in, p.migration)
	fakenode.Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=419430400 N1=0\nshmem N0=0 N1=0\n")
	k.set("0-1", "0") // as it will be
	err = a.placer.rollBack(&p, pages.ErrFull)
	require.ErrorIs(t, err, reject.ErrRefused)
	require.EqualError(t, err, `pin "/db/orders" to node 1: the NUMA node is full`)
	fakenode.RequireFile(t, cpus, "0-1")
	b, err := os.ReadFile(mems)
	require.NoError(t, err)
	require.Equal(t, "0", strings.Fields(string(b))[0], "a plain file keeps what is not written over")
	_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
	require.False(t, unfinished, "it is not tried without end")
}

func TestOnlyASmallInstanceIsLeftToTheKernel(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	group, err := a.host.Open(in)
	require.NoError(t, err)
	for name, tt := range map[string]struct {
		stray       int64
		files, huge int // in KiB
		small       bool
	}{
		"little of everything": {10 << 20, 30 << 10, 0, true},
		"much of its own":      {65 << 20, 0, 0, false},
		"much of files":        {0, 65 << 10, 0, false},
		"much in huge pages":   {0, 30 << 10, 64 << 10, false},
	} {
		t.Run(name, func(t *testing.T) {
			fakenode.Write(t, filepath.Join(f.Root, "proc/4242/status"),
				fmt.Sprintf("Name:\tpostgres\nVmRSS:\t900000 kB\nRssFile:\t%d kB\nHugetlbPages:\t%d kB\n", tt.files, tt.huge))
			p := pinning{group: group, migration: &migration{}}
			p.migration.all.Store(tt.stray)
			require.Equal(t, tt.small, a.migrator.canSkipMigration(&p))
		})
	}
}

// hears is told each line of a log.
type hears func(line string)

func (h hears) Write(line []byte) (int, error) {
	h(string(line))
	return len(line), nil
}

// TestRemainingPagesGetAnotherPass has one pass leave 100 MiB of 100 GiB behind: a
// trifle, and too much for the kernel to move at once.
func TestRemainingPagesGetAnotherPass(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	lies := func(left int) {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.numa_stat"),
			fmt.Sprintf("anon N0=%d N1=%d\nshmem N0=0 N1=0\n", left, 100<<30))
	}
	lies(100 << 20)
	a := f.agent(t)
	group, err := a.host.Open(in)
	require.NoError(t, err)
	m, err := a.migrator.startMove(in, 1)
	require.NoError(t, err)
	defer a.migrations.finish(in, m)
	passes := 0
	a.migrator.log = slog.New(slog.NewTextHandler(hears(func(line string) {
		if strings.Contains(line, "memory migrated") {
			passes++
			lies(0) // by the next one
		}
	}), nil))
	left, err := a.migrator.migrate(in, group, m)
	require.NoError(t, err)
	require.Zero(t, left)
	require.Equal(t, 2, passes)
}

func TestInvalidPlacementIsRejected(t *testing.T) {
	const (
		node1  = "sys/devices/system/node/node1"
		orders = "cgroup/db/orders"
	)
	for name, row := range map[string]struct {
		change func(*testing.T, string)
		node   *int
		says   string
	}{
		"all CPUs of the node are offline": {func(t *testing.T, root string) {
			fakenode.Write(t, filepath.Join(root, node1, "cpulist"), "\n")
		}, new(1), "node 1 has no CPUs"},
		"the node has no free memory": {func(t *testing.T, root string) {
			fakenode.Write(t, filepath.Join(root, node1, "meminfo"), "Node 1 MemTotal: 4194304 kB\nNode 1 MemFree: 0 kB\n")
		}, new(1), "node 1 lacks 824Mi of memory"},
		"the node is gone": {func(t *testing.T, root string) {
			require.NoError(t, os.RemoveAll(filepath.Join(root, node1)))
			fakenode.Write(t, filepath.Join(root, "sys/devices/system/node/node0/distance"), "10\n")
		}, new(1), "NUMA node 1 does not exist"},
		"no node has as many CPUs": {func(t *testing.T, root string) {
			fakenode.Write(t, filepath.Join(root, orders, "cpu.max"), "300000 100000\n")
		}, nil, "node 0 lacks 1000m CPU, node 1 lacks 1000m CPU"},
		"no node has as much memory": {func(t *testing.T, root string) {
			fakenode.Write(t, filepath.Join(root, orders, "memory.max"), "6442450944\n")
		}, nil, "node 0 lacks 2Gi of memory, node 1 lacks 2Gi of memory"},
		"the instance ended": {func(t *testing.T, root string) {
			require.NoError(t, os.RemoveAll(filepath.Join(root, orders)))
		}, nil, "cgroup is gone"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			in := f.AddInstance(t, "/db/orders", "orders")
			a := f.agent(t)
			row.change(t, f.Root)
			a.tick(t.Context())
			before := f.Content(t)
			for _, dryRun := range []bool{true, false} {
				_, err := a.Place(t.Context(), "orders", "", row.node, Options{DryRun: dryRun})
				require.ErrorIs(t, err, reject.ErrRefused)
				require.ErrorContains(t, err, row.says)
			}

			require.Equal(t, before, f.Content(t))
			require.Nil(t, a.migrations.of(in.Cgroup.ID))
			require.NoFileExists(t, filepath.Join(a.cfg.StateDir, PinsFile))
		})
	}
}
