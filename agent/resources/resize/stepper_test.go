package resize

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestRoomIsKeptWhileAResizeWaitsForTheEndOfAFault(t *testing.T) {
	c := newCarried(t)
	now := time.Hour
	c.a.clock = func() time.Duration { return now }
	_, err := c.ask(lower(250, 768))
	require.NoError(t, err)
	c.look()
	c.a.faults["f1"] = &state.Fault{UID: "f1", Kind: "freeze", Instance: "/db/orders", Phase: state.FaultActive}
	for range 12 { // an hour, which is more than room is kept for at a time
		now += 5 * time.Minute
		c.look()
	}

	require.Contains(t, c.last().Step, "waiting for fault")
	m := c.a.capacity.Member(&state.InstanceStatus{Instance: state.Instance{ID: "/db/orders"}})
	cpu := m.ReservedCPU
	memory := m.ReservedMemory
	require.Equal(t, []int64{500, 1 << 30}, []int64{cpu, memory})
	delete(c.a.faults, "f1")
}

// carried is an instance with 500m CPU and 1 GiB that an agent resizes in steps. Each look at it is
// ten seconds after the one before, and with less CPU than it needs it is held back.
type carried struct {
	*fixture
	t     *testing.T
	a     *testAgent
	now   time.Time
	needs int64 // millicores
	// cpus are all limits that were written, in millicores.
	cpus []int64
	// The agent dies at one of its writes, 0 for none: before it, or after it took effect.
	writes, dies int
	after        bool
	full         bool // the disk
	// fits are the sizes that its server's cache was given, in MiB, if it has one.
	cache int64
	fits  []int64
}

func newCarried(t *testing.T) *carried {
	t.Setenv("TMPDIR", "/dev/shm") // a busy disk takes long for all that is synced
	c := &carried{fixture: newFixture(t), t: t, now: time.Now()}
	c.AddInstance(t, "/db/orders", "orders")
	c.Files.Write = func(fd int, file, value string) error {
		return c.dying(func() error {
			err := fakecgroup.Write(fd, file, value)
			if file == "cpu.max" {
				c.cpus = append(c.cpus, c.cpu())
			}
			return err
		})
	}
	c.start()
	return c
}

// dying does something unless the agent dies before it.
func (c *carried) dying(do func() error) error {
	c.writes++
	if c.writes == c.dies && !c.after {
		runtime.Goexit()
	}
	err := do()
	if c.writes == c.dies {
		runtime.Goexit()
	}
	return err
}

func (c *carried) start() {
	c.a = c.agent(c.t)
	s := c.a.operations
	s.now = func() time.Time { return c.now }
	c.a.measured = c.measured
	c.a.fit = c.fit
	s.write = func(path string, data []byte) error {
		if c.full {
			return errors.New("no space left on device")
		}
		return c.dying(func() error { return host.WriteState(path, data) })
	}
}

func (c *carried) cpu() int64 {
	b, err := os.ReadFile(filepath.Join(c.Root, "cgroup/db/orders/cpu.max"))
	require.NoError(c.t, err)
	if strings.HasPrefix(string(b), "max ") {
		return 4000 // all of the machine
	}
	var quota int64
	_, err = fmt.Sscan(string(b), &quota)
	require.NoError(c.t, err, string(b))
	return quota / 100
}

func (c *carried) measured(_ string, since, until time.Time) (steps []measure.Measured) {
	held := 0.0
	if c.cpu() < c.needs {
		held = 0.4
	}
	for at := since; !at.Add(10 * time.Second).After(until); at = at.Add(10 * time.Second) {
		steps = append(steps,
			measure.Measured{Start: at, Step: measure.Step{Seconds: 10, Figures: measure.Figures{measure.Waiting + "throttled": held}}})
	}
	return steps
}

func (c *carried) fit(_ context.Context, ref string, want Fit, o FitOptions) (*Fitting, error) {
	if want.Sized && !o.DryRun {
		c.cache = want.CacheBytes
		c.fits = append(c.fits, c.cache>>20)
	}
	return &Fitting{Instance: ref, Done: true, Step: "the cache fits", CacheBytes: c.cache}, nil
}

// alive has the agent do something, and the next one begin if it dies over that.
func (c *carried) alive(do func()) {
	died := true
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		do()
		died = false
	}()
	<-ended
	if died {
		require.NoError(c.t, c.a.journal.Close())
		c.start()
	}
}

func (c *carried) ask(want Spec) (*Operation, error) {
	_, r, err := c.a.stepper.Start(c.t.Context(), "r1", "orders", want, Options{})
	return r, err
}

func (c *carried) last() *Operation { return c.a.operations.of("/db/orders") }

func (c *carried) look() {
	c.now = c.now.Add(10 * time.Second)
	c.alive(func() { c.a.stepper.Advance(c.t.Context(), "/db/orders") })
}

// carry looks until the resize is over.
func (c *carried) carry() *Operation {
	percent := 0
	for range 100 {
		if r := c.last(); !r.open() {
			return r
		} else if r.State != crdtypes.TargetRollingBack {
			now := r.percent(c.now)
			require.GreaterOrEqual(c.t, now, percent)
			percent = now
		}
		c.look()
	}

	c.t.Fatalf("it goes on: %+v", c.last())
	return nil
}

func lower(cpu, memory int64) Spec {
	s := Spec{Size: cgroup.Size{CPUMillicores: &cpu}}
	if memory > 0 {
		s.Size.MemoryBytes = new(memory << 20)
	}
	return s
}

func TestResizeResumesAfterAnAgentCrash(t *testing.T) {
	for _, needs := range []int64{0, 350} {
		for _, after := range []bool{false, true} {
			// One run more than there are writes: the last one has no crash.
			for n, writes := 1, 1; n <= writes; n++ {
				t.Run(fmt.Sprintf("needs %dm, write %d, after it took effect: %t", needs, n, after), func(t *testing.T) {
					c := newCarried(t)
					c.needs = needs
					c.dies = n
					c.after = after
					c.alive(func() {
						_, err := c.ask(lower(320, 768))
						require.NoError(t, err)
					})
					if c.last() == nil { // nobody has heard that it began
						_, err := c.ask(lower(320, 768))
						require.NoError(t, err)
					}

					r := c.carry()
					if c.writes >= n {
						writes = n + 1
					}

					cpu, memory := c.limits(t)
					if needs > 0 {
						require.Equal(t, crdtypes.TargetRolledBack, r.State, r.Step)
						require.Equal(t, []string{"50000 100000\n", "1073741824\n"}, []string{cpu, memory})
						require.Regexp(t, `^/db/orders violated a guard at 0.32 CPUs, 768Mi: throttled 40% for \d0s \(limit: 10%\); rolled back to 0.5 CPUs, 1Gi$`, r.Step)
						return
					}

					require.Equal(t, crdtypes.TargetVerified, r.State, r.Step)
					require.Equal(t, 100, r.Percent)
					require.Equal(t, []string{"32000 100000\n", "805306368\n"}, []string{cpu, memory})
					require.Contains(t, r.Done, "0.4 CPUs, 768Mi passed the soak: throttled 0%, limit 10%")
					for i := 1; i < len(c.cpus); i++ {
						require.GreaterOrEqual(t, c.cpus[i], c.cpus[i-1]*80/100, "a fifth goes at a time: %v", c.cpus)
					}
				})
			}
		}
	}
}

func TestAnInstanceHasOneResizeAtATime(t *testing.T) {
	c := newCarried(t)
	_, err := c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	require.EqualValues(t, 400, c.cpu())

	_, again, err := c.a.stepper.Start(t.Context(), "r2", "orders", lower(250, 0), Options{})
	require.NoError(t, err, "whoever asks for the same takes it up")
	require.Equal(t, "r1", again.UID)
	says := `resize "/db/orders": a resize from 0.5 CPUs to 0.25 CPUs is already in progress`
	_, _, err = c.a.stepper.Start(t.Context(), "r3", "orders", lower(300, 0), Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, says)
	more := cgroup.Size{CPUMillicores: new(int64(1000))}
	_, err = c.a.Resize(t.Context(), "orders", more, Options{})
	require.ErrorContains(t, err, says)
	_, err = c.a.Fit(t.Context(), "orders", Fit{MemoryBytes: 512 << 20}, FitOptions{})
	require.ErrorIs(t, err, reject.ErrLater, "a controller waits with what it wants of the server's cache")
	require.EqualValues(t, 400, c.cpu())

	// What a controller gives back goes before it.
	_, err = c.a.Resize(t.Context(), "orders", more, Options{GivesBack: true})
	require.NoError(t, err)
	r := c.carry()
	require.Equal(t, crdtypes.TargetFailed, r.State)
	require.Equal(t, "another process changed the limits of /db/orders from 0.4 CPUs to 1 CPU, so the resize was stopped", r.Step)
	require.EqualValues(t, 1000, c.cpu())
	_, err = c.a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(500))}, Options{})
	require.NoError(t, err, "it is over")
}

func TestExternalChangeDuringAResizeIsKept(t *testing.T) {
	c := newCarried(t)
	_, err := c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	require.EqualValues(t, 400, c.cpu())
	fakenode.Write(t, c.Root+"/cgroup/db/orders/cpu.max", "50000 100000\n") // as systemd does when it reads its units again
	require.Equal(t, crdtypes.TargetFailed, c.carry().State)
	c.a.tick(t.Context())
	c.a.enforcer.EnforceSizes(t.Context(), c.a.Snapshot())
	require.EqualValues(t, 500, c.cpu())
	require.EqualValues(t, 500, *c.a.sizes.all[0].CPUMillicores, "it does not get the last step back")
}

func TestExternalChangeBeforeAStepIsKept(t *testing.T) {
	c := newCarried(t)
	c.cache = 512 << 20
	resize := lower(250, 768)
	resize.Cache = true
	_, err := c.ask(resize)
	require.NoError(t, err)
	c.a.fit = func(ctx context.Context, ref string, want Fit, o FitOptions) (*Fitting, error) {
		fakenode.Write(t, c.Root+"/cgroup/db/orders/cpu.max", "70000 100000\n")
		return c.fit(ctx, ref, want, o)
	}
	require.Equal(t, crdtypes.TargetFailed, c.carry().State)
	require.EqualValues(t, 700, c.cpu())
}

func TestAResizeCanBeAborted(t *testing.T) {
	c := newCarried(t)
	_, _, err := c.a.stepper.Abort("orders")
	require.ErrorContains(t, err, `no resize of "/db/orders" is in progress`)
	_, err = c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	require.Equal(t, []string{"/db/orders"}, c.a.InProgress())
	_, _, err = c.a.stepper.Abort("orders")
	require.NoError(t, err)
	r := c.carry()
	require.Equal(t, crdtypes.TargetRolledBack, r.State)
	require.Equal(t, "the resize was aborted; rolled back to 0.5 CPUs", r.Step)
	require.EqualValues(t, 500, c.cpu())
}

func TestAResizeWaitsForTheEndOfAFault(t *testing.T) {
	c := newCarried(t)
	_, err := c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	for _, back := range []bool{false, true} {
		if back {
			_, _, err := c.a.stepper.Abort("orders")
			require.NoError(t, err)
		}

		c.a.faults["f1"] = &state.Fault{UID: "f1", Kind: "cpu-throttle", Instance: "/db/orders", Phase: state.FaultActive}
		fakenode.Write(t, c.Root+"/cgroup/db/orders/cpu.max", "5000 100000\n")
		c.look()
		c.look()
		require.Equal(t, `waiting for fault "f1" to end`, c.last().Step)
		require.EqualValues(t, 50, c.cpu())
		fakenode.Write(t, c.Root+"/cgroup/db/orders/cpu.max", "40000 100000\n")
		delete(c.a.faults, "f1")
	}

	require.Equal(t, crdtypes.TargetRolledBack, c.carry().State)
	require.EqualValues(t, 500, c.cpu())
}

func TestAFaultThatBeginsDuringAStepIsWaitedFor(t *testing.T) {
	c := newCarried(t)
	c.cache = 512 << 20
	resize := lower(400, 768)
	resize.Cache = true
	_, err := c.ask(resize)
	require.NoError(t, err)
	c.a.fit = func(context.Context, string, Fit, FitOptions) (*Fitting, error) {
		c.a.faults["f1"] = &state.Fault{UID: "f1", Kind: "freeze", Instance: "/db/orders", Phase: state.FaultActive}
		return nil, errors.New("the server does not answer")
	}
	c.look()
	require.Equal(t, crdtypes.TargetResizing, c.last().State)
	delete(c.a.faults, "f1")
	c.a.fit = c.fit
	r := c.carry()
	require.Equal(t, crdtypes.TargetVerified, r.State, r.Step)
}

func TestTheStepInWhichAFaultEndedTakesNothingBack(t *testing.T) {
	c := newCarried(t)
	_, err := c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	require.EqualValues(t, 400, c.cpu())
	over := c.now.Add(5 * time.Second)
	c.a.faults["f1"] = &state.Fault{UID: "f1", Kind: "freeze", Instance: "/db/orders", Phase: state.FaultEnded, Ended: over}
	c.a.measured = func(id string, since, until time.Time) []measure.Measured {
		steps := c.measured(id, since, until)
		for i := range steps {
			if steps[i].Start.Before(over) {
				steps[i].Figures[measure.Waiting+"throttled"] = 0.9
			}
		}
		return steps
	}
	r := c.carry()
	require.Equal(t, crdtypes.TargetVerified, r.State, r.Step)
}

func TestAServerThatIsStartedAgainDuringAResizeHasItsFormerSize(t *testing.T) {
	c := newCarried(t)
	_, err := c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	require.EqualValues(t, 400, c.cpu())
	// Its unit has the limit that it had.
	require.NoError(t, os.Rename(filepath.Join(c.Root, "cgroup/db/orders"), filepath.Join(t.TempDir(), "gone")))
	c.Result.Instances = nil
	c.AddInstance(t, "/db/orders", "orders")
	c.a.discovery.Invalidate()
	c.a.tick(t.Context())
	c.a.enforcer.EnforceSizes(t.Context(), c.a.Snapshot())
	require.EqualValues(t, 500, c.cpu(), "nobody gives it the last step")
	r := c.carry()
	require.Equal(t, crdtypes.TargetRolledBack, r.State)
	require.Contains(t, r.Step, "the instance restarted during the resize to 0.25 CPUs")
	c.a.enforcer.EnforceSizes(t.Context(), c.a.Snapshot())
	require.EqualValues(t, 500, c.cpu())
	require.EqualValues(t, 500, *c.a.sizes.all[0].CPUMillicores)
}

func TestRestartDuringTheSoakOfAnIncreaseIsNotVerified(t *testing.T) {
	c := newCarried(t)
	want := lower(800, 0)
	want.Soak = &crdtypes.Soak{Duration: "1m", Limits: []crdtypes.GuardLimit{{MaxThrottled: "10%"}}}
	_, err := c.ask(want)
	require.NoError(t, err)
	c.look()
	require.EqualValues(t, 800, c.cpu())
	require.NoError(t, os.Rename(filepath.Join(c.Root, "cgroup/db/orders"), filepath.Join(t.TempDir(), "gone")))
	c.Result.Instances = nil
	c.AddInstance(t, "/db/orders", "orders")
	c.a.discovery.Invalidate()
	c.a.tick(t.Context())
	c.cpus = nil
	r := c.carry()
	require.Equal(t, crdtypes.TargetRolledBack, r.State, r.Step)
	c.a.enforcer.EnforceSizes(t.Context(), c.a.Snapshot())
	require.EqualValues(t, 500, c.cpu())
	require.Empty(t, c.cpus, "the restart restored the previous size, so the agent lowers no limit")
}

func TestResizeNeedsAWritableRecord(t *testing.T) {
	c := newCarried(t)
	c.full = true
	_, err := c.ask(lower(250, 0))
	require.ErrorContains(t, err, "(nothing was changed): save resize progress: no space left on device")
	require.Nil(t, c.last())
	c.full = false
	_, err = c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	c.full = true
	c.look()
	c.look()
	require.EqualValues(t, 400, c.cpu(), "it has no next step")
	require.Contains(t, c.last().Step, "no space left on device")
	c.needs = 450
	for range 3 {
		c.look()
	}
	require.EqualValues(t, 500, c.cpu(), "it is taken back all the same")
}

func TestUnmeasuredResizeIsRejectedOrRolledBack(t *testing.T) {
	c := newCarried(t)
	nothing := func(string, time.Time, time.Time) []measure.Measured { return nil }
	c.a.measured = nothing
	_, err := c.ask(lower(250, 0))
	require.ErrorContains(t, err, "no measurements from the last minute")
	c.a.measured = c.measured
	c.needs = 2000
	_, err = c.ask(lower(250, 0))
	require.ErrorContains(t, err, "already violates a guard")
	require.Empty(t, c.cpus)

	c.needs = 0
	_, err = c.ask(lower(250, 0))
	require.NoError(t, err)
	c.a.measured = nothing
	r := c.carry()
	require.Equal(t, crdtypes.TargetRolledBack, r.State)
	require.Contains(t, r.Step, "no measurements of /db/orders for 2m")
	require.EqualValues(t, 500, c.cpu())
}

func TestTheServersCacheGoesWithItsLimit(t *testing.T) {
	for memory, want := range map[int64]int64{768: 384, 2048: 1024} {
		c := newCarried(t)
		c.cache = 512 << 20
		resize := lower(500, memory)
		resize.Cache = true
		out, _, err := c.a.stepper.Start(t.Context(), "dry", "orders", resize, Options{DryRun: true})
		require.NoError(t, err)
		require.Contains(t, out.Reasons, "the cache fits")
		require.Equal(t, "resize the server's cache from 512Mi to "+units.RoundedBytes(want<<20, 2), out.Changes[0])
		require.Empty(t, c.fits)

		_, err = c.ask(resize)
		require.NoError(t, err)
		r := c.carry()
		require.Equal(t, crdtypes.TargetVerified, r.State, r.Step)
		require.Equal(t, []int64{want}, c.fits)
		require.Contains(t, strings.Join(r.Done, "\n"), "after a restart, the server uses its configured cache size")
		_, limit := c.limits(t)
		require.Equal(t, fmt.Sprintln(memory<<20), limit)
	}
}

func TestACacheThatShrankForNothingIsGivenItsSizeBack(t *testing.T) {
	c := newCarried(t)
	c.cache = 512 << 20
	resize := lower(250, 768)
	resize.Cache = true
	_, err := c.ask(resize)
	require.NoError(t, err)
	c.needs = 450
	require.Equal(t, crdtypes.TargetRolledBack, c.carry().State)
	require.Equal(t, []int64{384, 512}, c.fits)
	_, limit := c.limits(t)
	require.Equal(t, "1073741824\n", limit)
}

func TestUnlimitedSizeIsThatOfTheCpuset(t *testing.T) {
	nodes := []state.Node{{ID: 0, CPUs: "0-3", TotalBytes: 4 << 30}, {ID: 1, CPUs: "4-7", TotalBytes: 6 << 30}}
	for _, c := range []struct {
		has               state.Resources
		millicores, bytes int64
	}{
		{state.Resources{}, 8000, 10 << 30},
		{state.Resources{CPUs: "0-7", MemoryNodes: "0-1"}, 8000, 10 << 30},
		{state.Resources{CPUs: "4-7", MemoryNodes: "1"}, 4000, 6 << 30},
		{state.Resources{CPUs: "0-7", MemoryNodes: "0"}, 8000, 4 << 30},
		{state.Resources{CPUs: "0-7", MemoryNodes: "0", CPUMillicores: 1500, MemoryLimitBytes: 1 << 30}, 1500, 1 << 30},
	} {
		s, err := effectiveSize(nodes, &c.has, lower(1, 1).Size)
		require.NoError(t, err)
		require.Equal(t, []int64{c.millicores, c.bytes}, []int64{*s.CPUMillicores, *s.MemoryBytes}, "%v", c.has)
	}
}

func TestRuntimeRoundingIsNotAnExternalChange(t *testing.T) {
	r := &Operation{
		Was:   cgroup.Size{CPUMillicores: new(int64(1000))},
		Has:   cgroup.Size{CPUMillicores: new(int64(505))},
		State: crdtypes.TargetSoaking,
	}
	r.Next = r.Has
	for has, knows := range map[int64]bool{505: true, 510: true, 504: false, 506: false, 520: false} {
		require.Equal(t, knows, r.expectsSize(cgroup.Size{CPUMillicores: &has}, cgroup.Size{CPUMillicores: &has}), has)
	}
}

func TestASlowServerHoldsUpNeitherItsAbortNorOtherResizes(t *testing.T) {
	c := newCarried(t)
	c.AddInstance(t, "/db/ledger", "ledger")
	c.a.discovery.Invalidate()
	c.a.tick(t.Context())
	c.cache = 512 << 20
	resize := lower(500, 768)
	resize.Cache = true
	_, err := c.ask(resize)
	require.NoError(t, err)
	asked := make(chan struct{})
	slow := make(chan struct{})
	c.a.fit = func(ctx context.Context, ref string, want Fit, o FitOptions) (*Fitting, error) {
		close(asked)
		<-ctx.Done()
		close(slow)
		return nil, ctx.Err()
	}
	go c.a.stepper.Advance(context.Background(), "/db/orders")
	<-asked

	_, _, err = c.a.stepper.Start(t.Context(), "r2", "ledger", lower(400, 0), Options{})
	require.NoError(t, err)
	c.a.stepper.Advance(t.Context(), "/db/ledger")
	require.Equal(t, crdtypes.TargetSoaking, c.a.operations.of("/db/ledger").State)
	_, _, err = c.a.stepper.Abort("ledger")
	require.NoError(t, err)
	c.a.stepper.Advance(t.Context(), "/db/orders") // which leaves it to the step that goes on
	select {
	case <-slow:
		t.Error("the abort of another one has ended it")
	default:
	}

	_, _, err = c.a.stepper.Abort("orders")
	require.NoError(t, err)
	<-slow
	c.a.fit = c.fit
	r := c.carry()
	require.Equal(t, crdtypes.TargetRolledBack, r.State)
	require.Equal(t, "the resize was aborted; rolled back to 0.5 CPUs, 1Gi", r.Step)
}

func TestAResizeIsTakenBackWhereKubeletsBeginToWriteLimits(t *testing.T) {
	c := newCarried(t)
	in := &c.Result.Instances[0]
	in.Source = "kubernetes"
	in.Namespace = "bank"
	in.Pod = "orders-0"
	in.PodUID = "u1"
	in.Container = "server"
	c.API = &fakenode.APIServer{ServesResize: new(false)}
	c.a.Close()
	c.start()
	c.a.discovery.Invalidate()
	c.a.tick(t.Context())
	_, err := c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	require.EqualValues(t, 400, c.cpu())

	*c.API = fakenode.APIServer{} // as for an agent that was started while the API server is away
	c.look()
	require.Equal(t, "waiting for the API server to report whether the kubelet manages pod limits", c.last().Step)
	*c.API = fakenode.APIServer{ServesResize: new(true)}
	r := c.carry()
	require.Equal(t, crdtypes.TargetRolledBack, r.State, r.Step)
	require.Contains(t, r.Step, `the kubelet manages the limits of pod "bank/orders-0"`)
	require.EqualValues(t, 500, c.cpu())

	// So it is where a controller has begun it.
	less := cgroup.Size{CPUMillicores: new(int64(400))}
	_, err = c.a.Resize(t.Context(), "orders", less, Options{})
	require.ErrorContains(t, err, "the kubelet manages the limits")
	_, err = c.a.Resize(t.Context(), "orders", less, Options{GivesBack: true})
	require.NoError(t, err)
}
