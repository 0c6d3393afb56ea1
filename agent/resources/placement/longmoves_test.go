package placement

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/numa"
)

const gib = 1 << 30

func buffers(pageSize int64, processes int, byNode map[int]int64) pages.Footprint {
	return pages.Footprint{Regions: []pages.Region{{Bytes: byNode, PageSize: pageSize, Processes: processes}}}
}

// hasBuffers makes every instance appear to have shared buffers in ordinary pages, and 1,000 backends.
func (a *testAgent) hasBuffers(byNode map[int]int64) {
	a.placer.estimator.locate = func(context.Context, string, []int) (*pages.Footprint, error) {
		return new(buffers(4096, 1000, byNode)), nil
	}
}

// largeInstance returns an agent whose instance has the given buffers, and a reader of its cpuset files.
func largeInstance(t *testing.T, d *state.Declared, byNode map[int]int64) (*fixture, *testAgent, func(name string) string) {
	t.Helper()
	t.Setenv("TMPDIR", "/dev/shm") // a busy disk takes long for all that is synced
	f := newFixture(t)
	f.Files.Write = fakecgroup.Write
	a := f.agent(t)
	a.hasBuffers(byNode)
	startAgain(t, f, a, d)
	a.tick(t.Context())
	return f, a, func(name string) string {
		return fakenode.Read(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset."+name))
	}
}

func singleNodePolicy() *state.Declared {
	return &state.Declared{Namespace: "db", Pod: "orders", PodUID: "u1", Policy: "db/postgres", NUMA: state.NUMASingleNode}
}

func TestEstimatesGrowWithPagesAndProcesses(t *testing.T) {
	for name, c := range map[string]struct {
		pageSize  int64
		processes int
		on        int
		from, to  time.Duration
	}{
		"one process":    {4096, 1, 0, time.Minute, 3 * time.Minute},
		"1,000 backends": {4096, 1000, 0, 3 * time.Hour, 5 * time.Hour},
		"5,000 backends": {4096, 5000, 0, 15 * time.Hour, 25 * time.Hour},
		"in huge pages":  {2 << 20, 5000, 0, time.Minute, 5 * time.Minute},
		"already there":  {4096, 5000, 1, 0, 0},
	} {
		f := footprint{Footprint: buffers(c.pageSize, c.processes, map[int]int64{c.on: 100 * gib}), processes: c.processes, slowdown: 1}
		e := f.moveTo([]int{1})
		require.GreaterOrEqual(t, e.takes, c.from, name)
		require.LessOrEqual(t, e.takes, c.to, name)
		require.Equal(t, c.from > maxMoveTime, e.check() != nil, name)
	}
}

func TestALongManualPinWaitsForTheNextStart(t *testing.T) {
	for name, d := range map[string]*state.Declared{"without a policy": nil, "with a policy": singleNodePolicy()} {
		t.Run(name, func(t *testing.T) {
			f, a, cpuset := largeInstance(t, d, map[int]int64{0: 100 * gib})
			before := f.Content(t)
			for _, dryRun := range []bool{true, false} {
				out, err := a.Place(t.Context(), "orders", "", new(1), Options{DryRun: dryRun})
				require.NoError(t, err)
				require.Empty(t, out.Changes)
				require.Regexp(t, `^migrating 100Gi of memory with .* takes about 4h\d+m, more than the limit of 10m$`, out.Reasons[0])
				require.Contains(t, out.Reasons[1], "to node 1 when its container or service next restarts; to migrate now, use --force")
				require.Equal(t, before, f.Content(t))
				require.Equal(t, !dryRun, a.pins.hasPostponed(cri.Container{}))
			}
			require.False(t, a.placer.admitRestart(cri.Restart{Place: cri.Place{Mems: "0"}}), "it must not start on its old node")
			a.Close()
			a = f.agent(t)
			a.hasBuffers(map[int]int64{0: 100 * gib})
			require.Contains(t, turn(t, a).PlacementErr, "its pin to node 1 waits until")

			a.hasBuffers(map[int]int64{0: 1 << 20})
			startAgain(t, f, a, d)
			require.Empty(t, turn(t, a).PlacementErr)
			require.Equal(t, "1", cpuset("mems"))
			require.False(t, a.pins.hasPostponed(cri.Container{}))
			require.True(t, a.assignments.isManual(a.Snapshot().Instances[0].Cgroup.ID))
		})
	}
}

func TestAnotherRequestReplacesAPostponedPin(t *testing.T) {
	for name, o := range map[string]Options{"pin": {}, "unpin": {Everywhere: true}} {
		_, a, _ := largeInstance(t, nil, map[int]int64{0: 100 * gib})
		_, err := a.Place(t.Context(), "orders", "", new(1), Options{})
		require.NoError(t, err)
		_, err = a.Place(t.Context(), "orders", "", new(0), o)
		require.NoError(t, err)
		require.Empty(t, turn(t, a).PlacementErr, name)
		require.False(t, a.pins.hasPostponed(cri.Container{}), name)
	}
}

func TestAPolicyPrefersTheNodeThatHasALargeInstance(t *testing.T) {
	// The cgroup counts more on node 0, as it does for page cache on cgroup v1.
	_, a, cpuset := largeInstance(t, singleNodePolicy(), map[int]int64{0: gib, 1: 99 * gib})
	out, err := a.Place(t.Context(), "orders", "", nil, Options{DryRun: true})
	require.NoError(t, err)
	require.Contains(t, out.Reasons[0], "node 1 has its memory, and is selected instead of node 0, for which migrating 99Gi")
	require.Contains(t, out.Reasons[1], "migrating 1Gi of memory")
	require.Empty(t, turn(t, a).PlacementErr)
	require.Equal(t, "1", cpuset("mems"))
}

func TestAPolicyPlacesAScatteredInstanceAtItsNextStart(t *testing.T) {
	f, a, cpuset := largeInstance(t, singleNodePolicy(), map[int]int64{0: 50 * gib, 1: 50 * gib})
	before := f.Content(t)
	require.Contains(t, turn(t, a).PlacementErr, "it is placed when it next starts, because for node 0, migrating 50Gi")
	require.Equal(t, before, f.Content(t))
	a.hasBuffers(map[int]int64{0: 1 << 20})
	startAgain(t, f, a, singleNodePolicy())
	require.Empty(t, turn(t, a).PlacementErr)
	require.Equal(t, "0", cpuset("mems"))
}

func TestAWidenedPinIsNotRestoredByALongMigration(t *testing.T) {
	_, a, cpuset := largeInstance(t, nil, map[int]int64{0: 1 << 20})
	_, err := a.Place(t.Context(), "orders", "", new(0), Options{})
	require.NoError(t, err)
	in := turn(t, a)
	a.hasBuffers(map[int]int64{0: 50 * gib, 1: 50 * gib})
	require.True(t, a.placer.giveWay(t.Context(), in, widening{Nodes: []int{0}, Reason: "it grew", Outgrown: true}))
	require.Contains(t, turn(t, a).PlacementErr, "the agent pins it again when it next starts, because migrating 50Gi")
	require.Equal(t, "0-1", cpuset("mems"))
}

func TestThePlanMarksALongMove(t *testing.T) {
	a := overfull(t).agent(t)
	a.hasBuffers(map[int]int64{0: 100 * gib})
	m := planOf(t, a)[0]
	require.Greater(t, m.GetTakes().AsDuration(), time.Hour)
	require.Contains(t, m.GetNotNow(), "more than the limit of 10m")
}

func TestTheCPUsOfAForcedPinMoveHalfway(t *testing.T) {
	_, a, cpuset := largeInstance(t, nil, map[int]int64{0: 100 * gib})
	p, err := a.placer.beginPin(t.Context(), "orders", "", new(1), Options{Force: true})
	require.NoError(t, err)
	p.ended(t, a)
	m := p.migration
	m.halfway = func() error { return a.placer.moveCPUs(&p) }
	require.Regexp(t, `\(0% done, about 4h\d+m left\)`, m.String())
	require.NoError(t, m.advance(75*gib, m.began.Add(2*time.Hour)))
	require.Equal(t, "its memory is migrating to node 1 (25% done, about 6h0m left)", m.String())
	require.Empty(t, cpuset("cpus"))
	require.NoError(t, m.advance(50*gib, m.began.Add(4*time.Hour)))
	require.Equal(t, "2-3", cpuset("cpus"))
	require.True(t, a.pins.wrote(&p.in.Instance, "cpuset.cpus"), "uninstall can revert it")
}

func TestMemoryIsMigratedAgainAfterDeferredCPUs(t *testing.T) {
	f, a, cpuset := largeInstance(t, nil, map[int]int64{0: 100 * gib})
	var cpusAtPass []string
	a.migrator.log = slog.New(slog.NewTextHandler(hears(func(string) { cpusAtPass = append(cpusAtPass, cpuset("cpus")) }), nil))
	p, err := a.placer.beginPin(t.Context(), "orders", "", new(1), Options{Force: true})
	require.NoError(t, err)
	p.ended(t, a)
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.numa_stat"), "anon N0=0 N1=4096\nshmem N0=0 N1=0\n")
	_, err = a.placer.migrate(&p)
	require.NoError(t, err)
	require.Equal(t, []string{"", "2-3"}, cpusAtPass)
}

func TestAFailedPinLeavesTheCPUsNearTheMemory(t *testing.T) {
	for wantCPUs, moved := range map[string]int64{"0-1": 10, "2-3": 90} {
		f, a, cpuset := largeInstance(t, nil, map[int]int64{0: 100 << 20})
		_, err := a.Place(t.Context(), "orders", "", new(0), Options{})
		require.NoError(t, err)
		a.tick(t.Context())
		// The cgroup's counters never change, so the pages appear to be stuck.
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/memory.numa_stat"), "anon N0=104857600 N1=0\nshmem N0=0 N1=0\n")
		for attempt := range 2 {
			p, err := a.placer.beginPin(t.Context(), "orders", "", new(1), Options{})
			require.NoError(t, err)
			if attempt > 0 {
				require.Equal(t, wantCPUs, cpuset("cpus"), "a retry does not move them back and forth")
			}

			a.hasBuffers(map[int]int64{0: (100 - moved) << 20, 1: moved << 20})
			_, err = a.placer.finishPin(t.Context(), &p)
			a.migrations.finish(&p.in.Instance, p.migration)
			require.ErrorIs(t, err, errInUse)
			require.NotErrorIs(t, err, reject.ErrRefused)
			require.Equal(t, wantCPUs+" 0-1", cpuset("cpus")+" "+cpuset("mems"))
			goal, _ := a.assignments.unfinished(p.in.Cgroup.ID)
			require.Equal(t, numa.NewCPUSet(1).String(), goal.String())
		}
	}
}
