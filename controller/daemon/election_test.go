package daemon

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

func TestEpochsGrow(t *testing.T) {
	made := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct{ earlier, later uint64 }{
		"with each takeover":                 {epochOf(made, 1), epochOf(made, 2)},
		"when the Lease was made again":      {epochOf(made, 1<<20-1), epochOf(made.Add(time.Second), 0)},
		"from a controller that leads alone": {epochOf(made, 0), epochOf(made.Add(time.Minute), 0)},
	} {
		t.Run(name, func(t *testing.T) { require.Less(t, c.earlier, c.later) })
	}
	require.Equal(t, uint64(made.Unix())<<20|5, epochOf(made, 5))
}

// candidate is a controller that runs for leader with leases kept in memory.
type candidate struct {
	*Controller
	stop func()
}

func newCandidate(t *testing.T, name string, leases *fake.Clientset, change ...func(*Controller)) *candidate {
	t.Helper()
	o := testOptions("http://127.0.0.1:1")
	o.Identity = name
	c, err := New(o)
	require.NoError(t, err)
	c.r.Kube.Client = fixture.NewClientBuilder(wiring.NewScheme()).Build()
	c.r.Kube.Live = c.r.Kube.Client
	for _, apply := range change {
		apply(c)
	}

	out := &candidate{Controller: c}
	lock := &resourcelock.LeaseLock{
		LeaseMeta: metav1.ObjectMeta{Namespace: "mooring-system", Name: leaseName},
		Client:    leases.CoordinationV1(), LockConfig: resourcelock.ResourceLockConfig{Identity: name},
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			_ = c.term(ctx, lock, leases.CoordinationV1())
		}
	}()
	out.stop = func() { cancel(); <-done; c.queues.ShutDown() }
	return out
}

// leadsUnder is the epoch that the fleet was given, 0 when not leading.
func (c *candidate) leadsUnder() uint64 {
	if !c.source.Leading.Load() {
		return 0
	}
	return c.fleet.Epoch()
}

func TestOneControllerLeads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases := fake.NewClientset()
		a := newCandidate(t, "a", leases)
		time.Sleep(2 * time.Second)
		first := a.leadsUnder()
		require.NotZero(t, first)

		b := newCandidate(t, "b", leases)
		time.Sleep(30 * time.Second)
		require.Zero(t, b.leadsUnder())
		require.Equal(t, first, a.leadsUnder())

		a.stop()
		require.Zero(t, a.leadsUnder())
		time.Sleep(3 * time.Second)
		require.Greater(t, b.leadsUnder(), first, "handed over at once, under a later epoch")
		b.stop()
	})
}

// datedLeases are kept by an API server that notes when each was created.
func datedLeases() *fake.Clientset {
	leases := fake.NewClientset()
	leases.PrependReactor("create", "leases", func(a ktesting.Action) (bool, runtime.Object, error) {
		made, err := meta.Accessor(a.(ktesting.CreateAction).GetObject())
		made.SetCreationTimestamp(metav1.Now())
		return false, nil, err
	})
	return leases
}

func TestALeaseThatWasDeletedGivesALaterEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases := datedLeases()
		a := newCandidate(t, "a", leases)
		time.Sleep(2 * time.Second)
		first := a.leadsUnder()
		require.NotZero(t, first)
		time.Sleep(time.Minute)
		require.Equal(t, first, a.leadsUnder())
		require.NoError(t, leases.CoordinationV1().Leases("mooring-system").Delete(t.Context(), leaseName, metav1.DeleteOptions{}))
		time.Sleep(leaseCheckInterval + 2*time.Second)
		require.Greater(t, a.leadsUnder(), first)
		a.stop()
	})
}

func TestNewLeaderKnowsTheVacancyDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const weekend = 63 * time.Hour
		leases := datedLeases()
		alone := func(c *candidate) time.Duration {
			require.NotZero(t, c.leadsUnder())
			return c.r.Term.Vacancy().Round(time.Minute)
		}
		a := newCandidate(t, "a", leases)
		time.Sleep(20 * time.Second)
		a.stop()
		b := newCandidate(t, "b", leases)
		time.Sleep(10 * time.Second)
		require.Zero(t, alone(b), "it was handed over")
		b.stop()
		time.Sleep(weekend)
		c := newCandidate(t, "c", leases)
		time.Sleep(10 * time.Second)
		require.Equal(t, weekend, alone(c))
		// Whoever leads goes on under a new Lease where somebody deletes it.
		require.NoError(t, leases.CoordinationV1().Leases("mooring-system").Delete(t.Context(), leaseName, metav1.DeleteOptions{}))
		time.Sleep(10 * time.Second)
		require.Zero(t, alone(c))
		c.stop()
	})
}

func TestALostLeaseStopsTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases := fake.NewClientset()
		var away atomic.Bool
		leases.PrependReactor("*", "leases", func(ktesting.Action) (bool, runtime.Object, error) {
			return away.Load(), nil, errors.New("connection refused")
		})
		a := newCandidate(t, "a", leases)
		time.Sleep(2 * time.Second)
		first := a.leadsUnder()
		require.NotZero(t, first)
		// The API server goes away.
		away.Store(true)
		time.Sleep(renewDeadline + 2*time.Second)
		require.Zero(t, a.leadsUnder(), "before the lease could be taken by another")
		time.Sleep(time.Hour)
		require.Zero(t, a.leadsUnder())
		away.Store(false)
		time.Sleep(10 * time.Second)
		require.GreaterOrEqual(t, a.leadsUnder(), first, "it leads again, without a restart of the process")
		a.stop()
	})
}
