package placement

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/numa"
)

// fakeCpuset stands for the cpuset of one instance of a fixture.
type fakeCpuset struct {
	t   *testing.T
	dir string
	// asked are the nodes that were asked for, -1 for any; err is the answer.
	asked []int
	err   error
}

// set makes the kernel report other CPUs and memory nodes.
func (k *fakeCpuset) set(cpus, mems string) {
	fakenode.Write(k.t, filepath.Join(k.dir, "cpuset.cpus.effective"), cpus+"\n")
	fakenode.Write(k.t, filepath.Join(k.dir, "cpuset.mems.effective"), mems+"\n")
}

func (k *fakeCpuset) place(_ context.Context, in *state.InstanceStatus, node *int) (result, error) {
	id := in.ID
	n := -1
	if node != nil {
		n = *node
	}

	k.asked = append(k.asked, n)
	if k.err != nil {
		return result{}, k.err
	}

	n = max(n, 0)
	k.set([]string{"0-1", "2-3"}[n], strconv.Itoa(n))
	return result{
		&writer.Outcome{Instance: id, Resources: state.Resources{CPUs: []string{"0-1", "2-3"}[n], MemoryNodes: strconv.Itoa(n)}},
		numa.NewCPUSet(n),
	}, nil
}

// heldInstance returns an agent with one declared instance, and its kernel.
func heldInstance(t *testing.T, wants string) (*fixture, *testAgent, *fakeCpuset) {
	t.Helper()
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	in.Declared = &state.Declared{Namespace: "db", Pod: "orders", PodUID: "u1", Policy: "db/postgres", NUMA: wants}
	a := f.agent(t)
	k := &fakeCpuset{t: t, dir: filepath.Join(f.Root, "cgroup/db/orders")}
	a.place = k.place
	return f, a, k
}

// turn is one tick and what follows it.
func turn(t *testing.T, a *testAgent) *state.InstanceStatus {
	t.Helper()
	a.tick(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cancelled := a.place
	a.place = func(c context.Context, in *state.InstanceStatus, node *int) (result, error) {
		out, err := cancelled(c, in, node)
		if err == nil {
			cancel() // nobody serves Look here
		}
		return out, err
	}
	a.reconciler.Reconcile(ctx, a.Snapshot())
	a.place = cancelled
	a.tick(t.Context())
	in, err := a.Snapshot().Find("/db/orders")
	require.NoError(t, err)
	return in
}

func TestPolicyPlacementIsAppliedAndKept(t *testing.T) {
	_, a, k := heldInstance(t, state.NUMASingleNode)
	in, err := a.Snapshot().Find("/db/orders")
	require.NoError(t, err)
	require.Equal(t, "it is not placed yet", in.PlacementErr)
	in = turn(t, a)
	require.Equal(t, []int{-1}, k.asked)
	require.Empty(t, in.PlacementErr)
	require.Equal(t, 0, in.Placement.Node)
	turn(t, a)
	require.Len(t, k.asked, 1)
}

func TestInstanceWithoutAPolicyIsNotPlaced(t *testing.T) {
	t.Run("numa none", func(t *testing.T) {
		_, a, k := heldInstance(t, state.NUMANone)
		require.Empty(t, turn(t, a).PlacementErr)
		k.set("0-1", "0")
		require.Empty(t, turn(t, a).PlacementErr)
		require.Empty(t, k.asked)
	})
	t.Run("not declared", func(t *testing.T) {
		f, a, k := heldInstance(t, state.NUMASingleNode)
		f.Result.Instances[0].Declared = nil
		a.discovery.Invalidate()
		require.Empty(t, turn(t, a).PlacementErr)
		require.Empty(t, k.asked)
	})
	t.Run("a machine of one node", func(t *testing.T) {
		f, a, k := heldInstance(t, state.NUMASingleNode)
		require.NoError(t, os.RemoveAll(filepath.Join(f.Root, "sys/devices/system/node/node1")))
		fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node0/cpulist"), "0-3\n")
		fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node0/distance"), "10\n")
		a.rereadTopology()
		require.Empty(t, turn(t, a).PlacementErr)
		require.Len(t, a.Snapshot().Nodes, 1, a.Snapshot().Collectors)
		require.Empty(t, k.asked)
	})
}

func TestAnInstanceThatIsConfinedAlreadyIsNotMoved(t *testing.T) {
	_, a, k := heldInstance(t, state.NUMASingleNode)
	k.set("3", "1")
	require.Empty(t, turn(t, a).PlacementErr)
	require.Empty(t, k.asked)
	k.set("0-3", "0-1")
	turn(t, a)
	require.Equal(t, []int{1}, k.asked, "back to where it was")
}

func TestCPUsOfAnotherNodeAreNotItsPlace(t *testing.T) {
	_, a, k := heldInstance(t, state.NUMASingleNode)
	k.set("0-3", "1")
	turn(t, a)
	require.Len(t, k.asked, 1)
}

func TestRejectedPlacementBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, k := heldInstance(t, state.NUMASingleNode)
		k.err = reject.Refused(errors.New("no NUMA node fits"))
		var waits []time.Duration
		last := time.Now()
		for len(k.asked) < 9 {
			before := len(k.asked)
			require.Equal(t, "no NUMA node fits", turn(t, a).PlacementErr)
			if len(k.asked) > before {
				waits = append(waits, time.Since(last).Round(time.Second))
				last = time.Now()
			}
			time.Sleep(time.Second)
		}
		require.Equal(t, []time.Duration{
			0, 10 * time.Second, 20 * time.Second, 40 * time.Second, 80 * time.Second, 160 * time.Second, 300 * time.Second,
			300 * time.Second, 300 * time.Second,
		}, waits)

		a.tracker.byInstance["/db/orders"].policy = "db/before"
		turn(t, a)
		require.Len(t, k.asked, 10, "another policy is tried at once")
		k.err = nil
		time.Sleep(time.Minute)
		require.Empty(t, turn(t, a).PlacementErr)
	})
}

func TestFailedMigrationBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, k := heldInstance(t, state.NUMASingleNode)
		k.err = fmt.Errorf("100 MiB stay: %w", errInUse)
		var waits []time.Duration
		for n := range 16 {
			require.Contains(t, turn(t, a).PlacementErr, "100 MiB stay: the pages were busy during every migration attempt")
			require.Len(t, k.asked, n+1)
			waits = append(waits, time.Until(a.tracker.byInstance["/db/orders"].next))
			time.Sleep(waits[n])
		}

		require.Equal(t, 10*time.Second<<13, waits[13])
		require.Equal(t, []time.Duration{writer.MaxSuspension, writer.MaxSuspension}, waits[14:])
		require.Contains(t, turn(t, a).PlacementErr, "; next attempt at 2000-01-0")
		k.err = nil
		time.Sleep(writer.MaxSuspension)
		require.Empty(t, turn(t, a).PlacementErr)
	})
}

func TestMemoryThatMovedInVainStaysForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, k := heldInstance(t, state.NUMASingleNode)
		k.err = reject.Mark(errMovedBack, reject.Refused(pages.ErrFull))
		require.Equal(t, "the NUMA node is full; placement is suspended until 2000-01-01 01:00 UTC", turn(t, a).PlacementErr)
		time.Sleep(writer.MinSuspension - time.Second)
		turn(t, a)
		require.Len(t, k.asked, 1)
		time.Sleep(time.Second)
		require.Contains(t, turn(t, a).PlacementErr, "until 2000-01-01 03:00 UTC")
		require.Len(t, k.asked, 2)
	})
}

func TestAContainerMadeAgainIsPlacedAnew(t *testing.T) {
	_, a, k := heldInstance(t, state.NUMASingleNode)
	turn(t, a)
	a.tracker.byInstance["/db/orders"].cgroupID++
	k.set("0-3", "0-1")
	turn(t, a)
	require.Equal(t, []int{-1, -1}, k.asked, "where its former container was does not bind it")
}

func TestRepeatedOverwritesStopPlacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, k := heldInstance(t, state.NUMASingleNode)
		require.Empty(t, turn(t, a).PlacementErr)
		for range writer.MaxRewrites {
			time.Sleep(10 * time.Second)
			k.set("0-3", "0-1")
			require.Empty(t, turn(t, a).PlacementErr)
		}
		require.Equal(t, []int{-1, 0, 0, 0}, k.asked)
		k.set("0-3", "0-1")
		require.Contains(t, turn(t, a).PlacementErr, "an unknown process writes its cpuset (4 times in 10m0s")
		require.Contains(t, turn(t, a).PlacementErr, "placement is suspended until 2000-01-01 01:00 UTC")
		time.Sleep(writer.MinSuspension - time.Minute)
		require.Contains(t, turn(t, a).PlacementErr, "an unknown process writes its cpuset")
		require.Len(t, k.asked, 4)
		k.set("0-1", "0")
		require.Empty(t, turn(t, a).PlacementErr, "it is where it is to be, whoever did it")
		k.set("0-3", "0-1")
		require.Contains(t, turn(t, a).PlacementErr, "an unknown process writes its cpuset")
		require.Len(t, k.asked, 4)
		time.Sleep(time.Minute)
		require.Empty(t, turn(t, a).PlacementErr, "it is tried again")

		// The next ones last longer, until there was none for a day.
		for _, pause := range []time.Duration{
			2 * time.Hour, 4 * time.Hour, 8 * time.Hour, 16 * time.Hour, writer.MaxSuspension, writer.MaxSuspension, 0,
		} {
			if pause == 0 {
				pause = writer.MinSuspension
				time.Sleep(writer.MaxSuspension)
			}
			for range writer.MaxRewrites + 1 {
				k.set("0-3", "0-1")
				turn(t, a)
			}
			require.Equal(t, pause, time.Until(a.tracker.byInstance["/db/orders"].conflict.Until()))
			time.Sleep(pause)
			require.Empty(t, turn(t, a).PlacementErr)
		}
	})
}

func TestOccasionalOverwritesAreRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, k := heldInstance(t, state.NUMASingleNode)
		turn(t, a)
		for range 20 {
			time.Sleep(4 * time.Minute)
			k.set("0-3", "0-1")
			require.Empty(t, turn(t, a).PlacementErr)
		}
		require.Len(t, k.asked, 21)
	})
}

func TestAnInstanceIsNotMovedUnderAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, k := heldInstance(t, state.NUMASingleNode)
		for _, phase := range []state.Phase{state.FaultActive, state.FaultStuck} {
			a.faults["f1"] = &state.Fault{UID: "f1", Kind: "freeze", Instance: "/db/orders", Phase: phase}
			require.Equal(t, `waiting for fault "f1" to end`, turn(t, a).PlacementErr)
		}
		require.Empty(t, k.asked)
		a.faults["f1"].Phase = state.FaultEnded
		time.Sleep(time.Second)
		require.Empty(t, turn(t, a).PlacementErr)
	})
}

func TestPlacementFailureHasAReason(t *testing.T) {
	f, a, k := heldInstance(t, state.NUMASingleNode)
	f.Result.Instances[0].Cgroup.Shared = "its cgroup also holds process 77"
	a.discovery.Invalidate()
	a.place = func(ctx context.Context, in *state.InstanceStatus, node *int) (result, error) {

		return a.placer.place(ctx, in.ID, "single-node", node, Options{})
	}
	require.Contains(t, turn(t, a).PlacementErr, "its cgroup also holds process 77")
	require.Empty(t, k.asked)
}

func TestAPolicySaysHowTheNodeIsChosen(t *testing.T) {
	for wants, node := range map[string]int{state.NUMASingleNode: 0, state.NUMAPack: 0, state.NUMASpread: 1} {
		f, a, _ := heldInstance(t, wants)
		f.Result.Instances[0].Declared.Cluster = "orders"
		f.Result.Instances[0].Declared.Role = "primary"
		other := f.AddInstance(t, "/db/orders-b", "orders-b")
		other.Declared = f.Result.Instances[0].Declared
		(&fakeCpuset{t: t, dir: filepath.Join(f.Root, "cgroup/db/orders-b")}).set("0-1", "0")
		a.discovery.Invalidate()
		a.tick(t.Context())
		snap, in, err := a.snapshots.Target("/db/orders", "")
		require.NoError(t, err)
		got, err := a.scheduler.choose(snap, in, placementPolicy(in), nil, false)
		require.NoError(t, err)
		require.Equal(t, wants, got.Policy)
		require.Equal(t, node, got.Node, wants)
		placed, err := snap.Find("/db/orders-b")
		require.NoError(t, err)
		require.Equal(t, &state.Placement{Policy: wants, Node: 0}, placed.Placement)
	}
	require.Equal(t, numa.SingleNode, placementPolicy(&state.InstanceStatus{}), "a pin by hand goes on")
}

func TestNewInstanceDoesNotBlockRepinning(t *testing.T) {
	f, a, k := heldInstance(t, state.NUMASingleNode)
	f.AddInstance(t, "/db/ledger", "ledger")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/ledger/cpu.max"), "200000 100000\n")
	(&fakeCpuset{t: t, dir: filepath.Join(f.Root, "cgroup/db/ledger")}).set("0-1", "0")
	a.discovery.Invalidate()
	choose := func(mems string) error {
		k.set("0-3", mems)
		a.tick(t.Context())
		in, err := a.Snapshot().Find("orders")
		require.NoError(t, err)
		_, err = a.scheduler.choose(a.Snapshot(), in, "", new(0), false)
		return err
	}
	require.NoError(t, choose("0"), "the kubelet wrote its CPUs alone")
	require.ErrorIs(t, choose("1"), reject.ErrRefused)
	require.ErrorIs(t, choose("0-1"), reject.ErrRefused)
}

func TestTheLoopPlacesWithoutHoldingUpTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, k := heldInstance(t, state.NUMASingleNode)
		begun := make(chan struct{})
		goOn := make(chan struct{})
		a.place = func(ctx context.Context, in *state.InstanceStatus, node *int) (result, error) {

			close(begun)
			<-goOn
			return k.place(ctx, in, node)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go a.reconcile(ctx)
		go a.snapshots.Run(ctx, a.cfg.Tick, a.tick)
		<-begun
		at := a.Snapshot().Time
		time.Sleep(3 * a.cfg.Tick)
		ticked := a.Snapshot().Time.Sub(at)
		close(goOn)
		require.GreaterOrEqual(t, ticked, 2*a.cfg.Tick)
		time.Sleep(2 * a.cfg.Tick)
		in, err := a.Snapshot().Find("/db/orders")
		require.NoError(t, err)
		require.Empty(t, in.PlacementErr)
		cancel()
		synctest.Wait()
	})
}

func TestALongPlacementHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a, k := heldInstance(t, state.NUMASingleNode)
		other := f.AddInstance(t, "/db/ledger", "ledger")
		other.Declared = f.Result.Instances[0].Declared
		a.discovery.Invalidate()
		goOn := make(chan struct{})
		var placed []string
		a.place = func(ctx context.Context, in *state.InstanceStatus, node *int) (result, error) {
			if in.ID == "/db/ledger" {
				placed = append(placed, in.ID)
				return result{}, reject.Refused(errors.New("no room"))
			}
			<-goOn
			return k.place(ctx, in, node)
		}
		a.tick(t.Context())
		a.reconciler.Reconcile(t.Context(), a.Snapshot())
		require.Equal(t, []string{"/db/ledger"}, placed)
		a.reconciler.Reconcile(t.Context(), a.Snapshot())
		require.Empty(t, k.asked, "it is not begun twice")
		close(goOn)
		synctest.Wait()
		require.Empty(t, turn(t, a).PlacementErr)
		require.Equal(t, []int{-1}, k.asked)
	})
}

func TestAPinThatWasNotFinishedIsFinishedAndThenLeftAlone(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	mems := filepath.Join(f.Root, "cgroup/db/orders/cpuset.mems")
	tx := a.writer.Lock()
	require.NoError(t, a.pins.record(in, []change.FileChange{{Path: mems, CgroupID: in.Cgroup.ID, New: "1"}}, false))
	require.NoError(t, a.noteUnfinished(in, new(1)))
	tx.Unlock()
	a.Close()

	k := &fakeCpuset{t: t, dir: filepath.Dir(mems)}
	k.set("0-1", "0") // the pin before
	a = f.agent(t)
	a.place = func(ctx context.Context, in *state.InstanceStatus, node *int) (result, error) {
		tx := a.writer.Lock()
		defer tx.Unlock()
		require.NoError(t, a.noteUnfinished(&in.Instance, nil))
		return k.place(ctx, in, node)
	}
	require.Equal(t, "it is not placed yet", a.Snapshot().Instances[0].PlacementErr)
	require.Empty(t, turn(t, a).PlacementErr)
	require.Equal(t, []int{1}, k.asked)
	k.set("0-3", "0-1")
	require.Empty(t, turn(t, a).PlacementErr)
	require.Equal(t, []int{1}, k.asked, "no policy wants it there")
}

func TestAPinThatWasFinishedButNotNotedSoIsLeftAlone(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	dir := filepath.Join(f.Root, "cgroup/db/orders")
	tx := a.writer.Lock()
	require.NoError(t,
		a.pins.record(in, []change.FileChange{{Path: filepath.Join(dir, "cpuset.mems"), CgroupID: in.Cgroup.ID, New: "1"}}, false))
	require.NoError(t, a.noteUnfinished(in, new(1)))
	tx.Unlock()
	a.Close()

	k := &fakeCpuset{t: t, dir: dir}
	k.set("2-3", "1")
	fakenode.Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=0 N1=419430400\nshmem N0=0 N1=0\n")
	a = f.agent(t)
	a.place = k.place
	require.Empty(t, turn(t, a).PlacementErr)
	pins, err := readPins(a.cfg.StateDir)
	require.NoError(t, err)
	require.Len(t, pins, 1, "it can still be given back")
	require.Nil(t, pins[0].Unfinished)
	k.set("0-3", "0-1")
	require.Empty(t, turn(t, a).PlacementErr)
	require.Empty(t, k.asked, "no policy wants it there")
}

func TestANodeKeepsSomeMemoryFree(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	require.NoError(t, a.migrator.checkNodeMemory(1, 0))
	meminfo := filepath.Join(f.Root, "sys/devices/system/node/node1/meminfo")
	const text = "Node 1 MemTotal: 4194304 kB\nNode 1 MemFree: %d kB\nNode 1 Active(file): 1024 kB\nNode 1 Inactive(file): 1024 kB\n"
	fakenode.Write(t, meminfo, fmt.Sprintf(text, 126<<10))
	require.NoError(t, a.migrator.checkNodeMemory(1, 0), "page cache gives way")
	fakenode.Write(t, meminfo, fmt.Sprintf(text, 125<<10))
	require.ErrorIs(t, a.migrator.checkNodeMemory(1, 0), pages.ErrFull)
	fakenode.Write(t, meminfo, fmt.Sprintf(text, 326<<10))
	require.NoError(t, a.migrator.checkNodeMemory(1, 200<<20))
	require.ErrorIs(t, a.migrator.checkNodeMemory(1, 201<<20), pages.ErrFull)
	fakenode.Write(t, meminfo, "Node 1 MemFree: much kB\n")
	require.ErrorContains(t, a.migrator.checkNodeMemory(1, 0), "much")
}

// otherWriter is one that writes an instance's cpuset again and again, after each of its pauses in turn.
type otherWriter struct {
	pauses []time.Duration
	write  func(n int)
	next   time.Time
	n      int
}

// TestADayBesideOtherWriters has those write an instance's cpuset that do on real nodes, for a
// day each. In the end it is where it is to be, or says until when it was given up; and it is never
// sent from one node to the other.
func TestADayBesideOtherWriters(t *testing.T) {
	const day = 24 * time.Hour
	every := func(pauses ...time.Duration) []time.Duration { return pauses }
	for name, row := range map[string]struct {
		oldKubelet, kubelet, other, restarts []time.Duration
		givenUp                              bool
		anew                                 bool // the kubelet had no static policy when the agent began
	}{
		"kubelet to 1.21, static policy: every 10 s":     {oldKubelet: every(10 * time.Second), givenUp: true},
		"kubelet from 1.22, static policy: as pods come": {kubelet: every(2 * time.Hour)},
		"kubelet that is given a static policy":          {kubelet: every(2 * time.Hour), anew: true},
		"five pods with CPUs of their own in ten minutes": {
			kubelet: every(2*time.Hour, 2*time.Minute, 2*time.Minute, 2*time.Minute, 2*time.Minute),
		},
		"systemd that reloads its units":                    {other: every(12 * time.Hour)},
		"containerd, with each change of a pod's resources": {other: every(25 * time.Minute)},
		"another agent, every minute":                       {other: every(time.Minute), givenUp: true},
		"a container that is made again":                    {restarts: every(3 * time.Hour)},
		"all at once": {oldKubelet: every(10 * time.Second),
			kubelet:  every(2*time.Hour, 2*time.Minute),
			other:    every(time.Minute, 25*time.Minute),
			restarts: every(9 * time.Hour),
			givenUp:  true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a, k := heldInstance(t, state.NUMASingleNode)
				f.Result.Instances[0].Source = "kubernetes"
				a.discovery.Invalidate()
				shared := "0-3"
				shares := func(n int) {
					shared = []string{"0-3", "0-2", "0-1,3", "0,2-3", "0,3"}[n%5]
					fakenode.Write(t, filepath.Join(f.Root, "proc/1/root", fakenode.CPUManagerState),
						fmt.Sprintf(`{"policyName":"static","defaultCpuSet":%q}`, shared))
					fakenode.Write(t, filepath.Join(k.dir, "cpuset.cpus.effective"), shared+"\n")
				}
				if !row.anew {
					shares(0)
				}

				require.Empty(t, turn(t, a).PlacementErr)
				writers := []*otherWriter{
					{
						pauses: row.oldKubelet,
						write:  func(int) { fakenode.Write(t, filepath.Join(k.dir, "cpuset.cpus.effective"), shared+"\n") },
					},
					{pauses: row.kubelet, write: shares},
					{pauses: row.other, write: func(int) { k.set("0-3", "0-1") }},
					{pauses: row.restarts, write: func(int) { a.tracker.byInstance["/db/orders"].cgroupID++; k.set("0-3", "0-1") }},
				}
				writers = slices.DeleteFunc(writers, func(w *otherWriter) bool { return w.pauses == nil })
				writes := 0
				for end := time.Now().Add(day); time.Now().Before(end); writes++ {
					w := slices.MinFunc(writers, func(a, b *otherWriter) int { return a.next.Compare(b.next) })
					time.Sleep(time.Until(w.next))
					w.write(w.n)
					w.next = time.Now().Add(w.pauses[w.n%len(w.pauses)])
					w.n++
					time.Sleep(time.Second)
					turn(t, a)
					// What happens while it is left alone changes nothing.
					time.Sleep(min(time.Until(end), time.Until(a.tracker.byInstance["/db/orders"].conflict.Until())))
				}

				in := turn(t, a)
				if row.givenUp {
					require.Contains(t, in.PlacementErr, "so placement is suspended until")
					require.Less(t, len(k.asked), 24*writer.MaxRewrites, "a few an hour")
				} else {
					require.Empty(t, in.PlacementErr)
					require.Len(t, k.asked, 1+writes)
				}

				for _, node := range k.asked {
					require.LessOrEqual(t, node, 0, "any node at first, then the one that it was")
				}
			})
		})
	}
}
