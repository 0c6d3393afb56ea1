package injector

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// nothing carries out changes without a kernel.
type nothing struct{ applied, reverted int }

func (*nothing) Prepare(*change.Change) error { return nil }

func (n *nothing) Apply(change.Change) error { n.applied++; return nil }

func (n *nothing) Revert(change.Change) error { n.reverted++; return nil }

// leased is an agent whose file faults do nothing, on a clock of the test.
func leased(t *testing.T, f *fixture) (*testAgent, *nothing) {
	t.Helper()
	a := f.agent(t)
	h := &nothing{}
	a.faults.executor = executor.New(map[change.Class]change.Handler{change.IO: h}, a.journal)
	begun := time.Now()
	a.clock = func() time.Duration { return time.Hour + time.Since(begun) }
	return a, h
}

func ioFault(uid string, d time.Duration) chaos.Spec {
	return chaos.Spec{UID: uid, Kind: "io-error", Instance: "orders", Duration: d}
}

// faultNamed is what the agent says of it.
func (a *testAgent) faultNamed(t *testing.T, uid string) state.Fault {
	t.Helper()
	var s state.Snapshot
	require.NoError(t, a.faults.Report(&s))
	for _, f := range s.Faults {
		if f.UID == uid {
			return f
		}
	}
	require.Fail(t, "no fault", uid)
	return state.Fault{}
}

func TestALeasedFaultLivesAsLongAsItIsAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders")
		a, h := leased(t, f)
		end := time.Now().Add(time.Minute)
		begun := time.Now()
		for range 5 {
			// What is left is shorter each time, the end the same.
			got, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Until(end)), Options{NotAfter: end, Lease: 15 * time.Second})
			require.NoError(t, err)
			require.Equal(t, state.FaultActive, got.Phase)
			require.Equal(t, begun, got.Started)
			require.Equal(t, time.Now().Add(15*time.Second), got.LeaseUntil)
			time.Sleep(5 * time.Second)
		}
		require.Equal(t, 1, h.applied)
		time.Sleep(9 * time.Second)
		require.Equal(t, state.FaultActive, a.faultNamed(t, "f1").Phase)
		time.Sleep(1001 * time.Millisecond)
		got := a.faultNamed(t, "f1")
		require.Equal(t, state.FaultEnded, got.Phase)
		require.Equal(t, "lease", got.Reason)
		require.Equal(t, begun.Add(35*time.Second), got.Ended, "fifteen seconds after it was last asked for")
		require.True(t, got.Verified)
		require.Empty(t, got.Residue)
		require.Equal(t, 1, h.reverted)

		again, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Until(end)), Options{NotAfter: end, Lease: 15 * time.Second})
		require.NoError(t, err)
		require.Equal(t, state.FaultEnded, again.Phase, "asking again does not begin it again")
		require.Equal(t, 1, h.applied)
	})
}

// unreachable is a server that no connection reaches.
type unreachable struct{ tried time.Time }

func (u *unreachable) dial(context.Context, activeprobe.Target) (net.Conn, error) {
	u.tried = time.Now()
	return nil, net.ErrClosed
}

func TestAServerIsAskedWhenItsFaultEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		in := f.AddInstance(t, "/db/orders", "orders")
		a, _ := leased(t, f)
		u := &unreachable{}
		prober := activeprobe.New(fakenode.Secrets{}, u.dial)
		a.attach(prober)
		prober.Set([]activeprobe.Target{
			{ID: in.ID, Engine: state.PostgreSQL, PID: 1, Spec: state.ProbeSpec{Secret: "s", Read: 24 * time.Hour, TLS: state.TLSDisable}},
		})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- prober.Run(ctx) }()
		_, _, err := a.faults.Start(t.Context(), ioFault("f1", 10*time.Minute), Options{})
		require.NoError(t, err)
		time.Sleep(time.Hour)
		cancel()
		require.NoError(t, <-ended)
		require.Equal(t, a.faultNamed(t, "f1").Ended, u.tried)
	})
}

func TestALeaseEndsAtTheDeadlineAtTheLatest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders")
		a, _ := leased(t, f)
		begun := time.Now()
		o := Options{Lease: 10 * time.Second}
		for range 4 {
			_, _, err := a.faults.Start(t.Context(), ioFault("f1", 30*time.Second), o)
			require.NoError(t, err)
			time.Sleep(8 * time.Second)
		}

		got := a.faultNamed(t, "f1")
		require.Equal(t, "deadline", got.Reason)
		require.Equal(t, begun.Add(30*time.Second), got.Ended)
	})
}

func TestARepeatWithoutALeaseChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders")
		a, _ := leased(t, f)
		first, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{Lease: 5 * time.Second})
		require.NoError(t, err)
		time.Sleep(3 * time.Second)
		second, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{})
		require.NoError(t, err)
		require.Equal(t, first.LeaseUntil, second.LeaseUntil)
		_, _, err = a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{Lease: 5 * time.Second, DryRun: true})
		require.NoError(t, err)
		time.Sleep(2001 * time.Millisecond)
		require.Equal(t, "lease", a.faultNamed(t, "f1").Reason)
	})
}

func TestALeaseThatHasRunOutIsNotRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders")
		a, _ := leased(t, f)
		_, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{Lease: 5 * time.Second})
		require.NoError(t, err)
		// The machine slept: timers stood still, the boot clock did not.
		clock := a.clock
		a.clock = func() time.Duration { return clock() + 10*time.Second }
		got, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{Lease: 5 * time.Second})
		require.NoError(t, err)
		require.Equal(t, state.FaultEnded, got.Phase)
		require.Equal(t, "lease", got.Reason)
	})
}

func TestASleepOfTheMachineIsNoticedWithinASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders")
		a, _ := leased(t, f)
		_, _, err := a.faults.Start(t.Context(), ioFault("f1", 10*time.Minute), Options{})
		require.NoError(t, err)
		a.faults.mu.Lock()
		clock := a.clock
		a.clock = func() time.Duration { return clock() + 20*time.Minute }
		a.faults.mu.Unlock()
		time.Sleep(1001 * time.Millisecond)
		require.Equal(t, "deadline", a.faultNamed(t, "f1").Reason)
	})
}

// restarted gives an instance another container, as a kubelet does.
func (f *fixture) restarted(t *testing.T, path, name string) {
	t.Helper()
	dir := filepath.Join(f.Root, "cgroup", path)
	// The new directory is made before the old one goes: it must not get the same number.
	require.NoError(t, os.Rename(dir, dir+".old"))
	f.Result.Instances = slices.DeleteFunc(f.Result.Instances, func(in state.Instance) bool { return in.ID == path })
	f.AddInstance(t, path, name)
	require.NoError(t, os.RemoveAll(dir+".old"))
}

func TestAFaultEndsWithItsContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders")
		a, h := leased(t, f)
		_, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{})
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		require.Equal(t, state.FaultActive, a.faultNamed(t, "f1").Phase)

		f.restarted(t, "/db/orders", "orders")
		_, _, err = a.faults.Start(t.Context(), ioFault("f2", time.Minute), Options{})
		require.ErrorIs(t, err, reject.ErrRefused, "nobody has looked at the node since")
		require.ErrorContains(t, err, "has just stopped or restarted")
		require.Equal(t, 1, h.applied)
		time.Sleep(1001 * time.Millisecond)
		got := a.faultNamed(t, "f1")
		require.Equal(t, state.FaultEnded, got.Phase)
		require.Equal(t, "container ended", got.Reason)
		require.True(t, got.Verified)
		require.Equal(t, 1, h.reverted)

		a.tick(t.Context())
		again, _, err := a.faults.Start(t.Context(), ioFault("f2", time.Minute), Options{})
		require.NoError(t, err)
		require.Equal(t, state.FaultActive, again.Phase)
		time.Sleep(5 * time.Second)
		require.Equal(t, state.FaultActive, a.faultNamed(t, "f2").Phase, "it is on the new one")
	})
}

func TestPodFaultSurvivesContainerRestarts(t *testing.T) {
	f := newFixture(t)
	in := *f.AddInstance(t, "/db/orders", "orders")
	a, _ := leased(t, f)
	one := func(c change.Change) *activeFault {
		return &activeFault{target: in, op: &change.Operation{Changes: []change.Change{c}}}
	}
	file := one(change.Change{Class: change.IO, IO: &change.IORule{CgroupID: in.Cgroup.ID}})
	pod := one(change.Change{Class: change.IO, IO: &change.IORule{CgroupID: in.Cgroup.ID + 1}})
	volume := one(change.Change{Class: change.Table, Table: &change.TableSwap{}})
	require.False(t, a.faults.goneWithContainer(file))
	f.restarted(t, "/db/orders", "orders")
	require.True(t, a.faults.goneWithContainer(file))
	require.False(t, a.faults.goneWithContainer(pod), "start-denied is for all that starts in the pod")
	require.False(t, a.faults.goneWithContainer(volume))
}

func TestLeasesAndRepeatsThatAreRefused(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a, h := leased(t, f)
	for _, d := range []time.Duration{-time.Second, time.Second, 2999 * time.Millisecond, 10*time.Minute + 1} {
		_, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{Lease: d})
		require.ErrorIs(t, err, reject.ErrInvalid, d)
		require.ErrorContains(t, err, "between 3s and 10m0s")
	}

	require.Zero(t, h.applied)
	end := time.Now().Add(time.Minute)
	_, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{NotAfter: end})
	require.NoError(t, err)
	for name, c := range map[string]struct {
		spec chaos.Spec
		o    Options
	}{
		"another end":      {ioFault("f1", 50*time.Second), Options{NotAfter: end.Add(time.Second)}},
		"no end":           {ioFault("f1", 50*time.Second), Options{}},
		"another kind":     {chaos.Spec{UID: "f1", Kind: "freeze", Instance: "orders", Duration: time.Minute}, Options{NotAfter: end}},
		"another instance": {chaos.Spec{UID: "f1", Kind: "io-error", Instance: "ledger", Duration: time.Minute}, Options{NotAfter: end}},
		"another parameter": {
			chaos.Spec{UID: "f1", Kind: "io-error", Instance: "orders", Duration: time.Minute, Params: map[string]string{"percent": "1"}},
			Options{NotAfter: end},
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := a.faults.Start(t.Context(), c.spec, c.o)
			require.ErrorIs(t, err, reject.ErrInvalid)
			require.ErrorContains(t, err, "is already used by")
		})
	}
}

func TestAFaultThatEndedIsNotBegunAgainByTheNextAgent(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a, _ := leased(t, f)
	end := time.Now().Add(time.Minute)
	o := Options{NotAfter: end, Lease: 15 * time.Second}
	_, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), o)
	require.NoError(t, err)
	a.Close()
	require.Equal(t, "agent stopped", a.faultNamed(t, "f1").Reason)

	b, h := leased(t, f)
	got, lines, err := b.faults.Start(t.Context(), ioFault("f1", 50*time.Second), o)
	require.NoError(t, err)
	require.Equal(t, state.FaultEnded, got.Phase)
	require.Equal(t, "agent stopped", got.Reason)
	require.True(t, got.Verified)
	require.Empty(t, lines)
	require.Zero(t, h.applied)
	_, _, err = b.faults.Start(t.Context(), ioFault("f1", 50*time.Second), Options{})
	require.ErrorIs(t, err, reject.ErrInvalid, "it is still another fault")
	b.Close()

	require.NoError(t, os.WriteFile(filepath.Join(f.Root, "state", "faults.json"), []byte("{"), 0o600))
	require.ErrorContains(t, f.agent(t).recoverErr, "the fault history is corrupted")
}

func TestAFaultWhoseEndWasNotWrittenDownIsNotBegunAgain(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a, _ := leased(t, f)
	o := Options{NotAfter: time.Now().Add(time.Minute)}
	_, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), o)
	require.NoError(t, err)
	file := filepath.Join(f.Root, "state", "faults.json")
	then, err := os.ReadFile(file)
	require.NoError(t, err)
	a.Close()
	// As a process leaves it that is killed once the journal has let go of the fault.
	require.NoError(t, os.WriteFile(file, then, 0o600))

	b, h := leased(t, f)
	got, _, err := b.faults.Start(t.Context(), ioFault("f1", time.Minute), o)
	require.NoError(t, err)
	require.Equal(t, state.FaultEnded, got.Phase)
	require.Equal(t, "recovered", got.Reason)
	require.False(t, got.Verified)
	require.Contains(t, got.Err, "killed")
	require.Zero(t, h.applied)
}

func TestAFaultThatEndedAfterTheClockWasSetBackIsNotBegunAgain(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	var all []historyEntry
	for i := range keepEnded {
		all = append(all,
			historyEntry{Fault: state.Fault{UID: fmt.Sprint("old", i), Phase: state.FaultEnded, Ended: time.Now().Add(24 * time.Hour)}})
	}

	data, err := json.Marshal(all)
	require.NoError(t, err)
	fakenode.Write(t, filepath.Join(f.Root, "state", "faults.json"), string(data))
	a, h := leased(t, f)
	for range 2 {
		got, _, err := a.faults.Start(t.Context(), ioFault("f1", time.Minute), Options{})
		require.NoError(t, err)
		require.Equal(t, 1, h.applied)
		_, err = a.faults.Stop(got.UID)
		require.NoError(t, err)
	}
	require.NotContains(t, a.faults.faults, "old0", "the oldest is forgotten")
}

func TestFaultHistoryIsBounded(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a, _ := leased(t, f)
	for i := range keepEnded + 5 {
		uid := "f" + string(rune('a'+i/26)) + string(rune('a'+i%26))
		_, _, err := a.faults.Start(t.Context(), ioFault(uid, time.Minute), Options{})
		require.NoError(t, err)
		_, err = a.faults.Stop(uid)
		require.NoError(t, err)
	}

	require.Len(t, a.faults.faults, keepEnded)
	a.Close()
	b, _ := leased(t, f)
	require.Len(t, b.faults.faults, keepEnded)
	require.NotContains(t, b.faults.faults, "faa")
}
