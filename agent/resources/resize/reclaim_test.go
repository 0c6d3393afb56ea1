package resize

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// cached is an instance of 900 MiB, of which 700 are page cache, with a kernel that takes as
// much of that as it is asked for.
type cached struct {
	t       *testing.T
	dir     string
	charged int64
	// back is the share of what is taken that the server reads again.
	back     float64
	readBack int64
	// stalls is how long it waits for memory in each step.
	stalls, stalled time.Duration
	// asked are the steps in MiB, at when they were taken.
	asked []int64
	at    []time.Time
}

func (c *cached) write() {
	fakenode.Write(c.t, c.dir+"/memory.current", fmt.Sprintln(c.charged))
	fakenode.Write(c.t, c.dir+"/memory.stat", fmt.Sprintf("anon 209715200\nworkingset_refault_file %d\n", c.readBack/4096))
	fakenode.Write(c.t, c.dir+"/memory.pressure",
		fmt.Sprintf("some avg10=0.00 avg60=0.00 avg300=0.00 total=%d\n", c.stalled.Microseconds()))
}

func (c *cached) reclaim(_ *cgroup.Group, bytes int64, _ time.Duration) error {
	c.asked = append(c.asked, bytes>>20)
	c.at = append(c.at, time.Now())
	time.Sleep(10 * time.Millisecond)
	again := int64(c.back * float64(bytes))
	c.charged = c.charged - bytes
	c.readBack = c.readBack + again
	c.stalled = c.stalled + c.stalls
	c.write()
	time.AfterFunc(10*time.Millisecond, func() { c.charged += again; c.write() })
	return nil
}

func TestReclaimAdaptsToServerLatency(t *testing.T) {
	for name, tt := range map[string]struct {
		cached
		check func(t *testing.T, c *cached, took time.Duration, err error)
	}{
		"that does not need it": {check: func(t *testing.T, c *cached, took time.Duration, err error) {
			require.NoError(t, err)
			require.EqualValues(t, 64, slices.Max(c.asked))
			require.EqualValues(t, 64, c.asked[len(c.asked)-2])
			require.Less(t, took, time.Second)
		}},
		"that reads some of it again": {cached: cached{back: 0.3}, check: func(t *testing.T, c *cached, _ time.Duration, err error) {
			require.NoError(t, err)
			require.Equal(t, []int64{64, 32, 16, 8, 4, 4}, c.asked[:6])
		}},
		"that reads all of it again": {cached: cached{back: 1}, check: func(t *testing.T, c *cached, took time.Duration, err error) {
			require.ErrorContains(t, err,
				"the server refills the page cache as fast as it is reclaimed: memory usage is 900Mi, and the target is 512Mi")
			require.InDelta(t, reclaimProgressTimeout, took, float64(time.Second))
		}},
		"that waits for memory": {cached: cached{stalls: 5 * time.Millisecond},
			check: func(t *testing.T, c *cached, _ time.Duration, err error) {
				require.NoError(t, err)
				require.Equal(t, []int64{64, 32, 16, 8, 4, 4}, c.asked[:6])
			}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				in := f.AddInstance(t, "/db/orders", "orders")
				c := tt.cached
				c.t = t
				c.dir = f.Root + "/cgroup/db/orders"
				c.charged = 900 << 20
				c.write()
				a := f.agent(t)
				a.fitter.reclaim = c.reclaim
				g, err := a.host.Open(in)
				require.NoError(t, err)
				began := time.Now()
				err = a.fitter.reclaimPageCache(t.Context(), &fitAttempt{want: Fit{MemoryBytes: 512 << 20}}, in, g)
				tt.check(t, &c, time.Since(began), err)
			})
		})
	}
}

// TestReclaimHasADeadline has servers that read back what is taken, wait for
// memory and save their data, some of them for ever. What they do follows from the number of the test.
func TestReclaimHasADeadline(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				draw := rand.New(rand.NewPCG(seed, 0))
				f := newFixture(t)
				f.AddInstance(t, "/db/orders", "orders").Engine = state.Redis
				if seed == 5 {
					f.AddChild(t, "server", "redis-rdb-bgsave")
				}

				c := &cached{t: t, dir: f.Root + "/cgroup/db/orders", charged: 900 << 20}
				c.back = []float64{0, 0.5, 1}[seed%3]
				c.stalls = time.Duration(draw.IntN(20)) * time.Millisecond
				c.write()
				a := f.agent(t)
				a.fitter.reclaim = c.reclaim
				began := time.Now()
				want := Fit{MemoryBytes: int64(300+draw.IntN(500)) << 20}
				now, err := a.Fit(t.Context(), "orders", want, FitOptions{})
				for err == nil && !now.Done {
					require.Less(t, time.Since(began), fitTimeout+time.Minute, now.Step)
					now, err = a.Fit(t.Context(), "orders", want, FitOptions{})
				}

				synctest.Wait()
				require.True(t, err != nil || c.charged <= want.MemoryBytes, "%+v", now)
				t.Logf("%v: %d MiB, %v", time.Since(began), c.charged>>20, err)
			})
		})
	}
}

func TestPageCacheIsLeftAloneWhileStatementsTakeLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		in := f.AddInstance(t, "/db/orders", "orders")
		c := &cached{t: t, dir: f.Root + "/cgroup/db/orders", charged: 900 << 20}
		c.write()
		s := &suffering{testAgent: f.agent(t), mean: 2 * time.Millisecond}
		s.fitter.reclaim = c.reclaim
		s.next = state.InstanceStatus{
			Instance:   *in,
			Operations: make([]state.Operation, 1),
			Usage:      &state.Usage{Group: &state.GroupUsage{Pressure: &state.Pressure{}}},
		}
		s.look()
		g, err := s.host.Open(in)
		require.NoError(t, err)
		ended := make(chan error, 1)
		go func() {
			ended <- s.fitter.reclaimPageCache(t.Context(), &fitAttempt{want: Fit{MemoryBytes: 512 << 20}}, in, g)
		}()
		time.Sleep(50 * time.Millisecond)
		s.mean = 40 * time.Millisecond
		s.look()
		time.Sleep(time.Second)
		synctest.Wait()
		steps := len(c.asked)
		time.Sleep(time.Second)
		synctest.Wait()
		require.Len(t, c.asked, steps, "nothing is taken")
		for range 2 {
			s.look()
			time.Sleep(time.Second)
		}

		require.NoError(t, <-ended)
		require.Greater(t, len(c.asked), steps)
	})
}

// TestCancelledRequestStopsReclaim has a controller give up on a server that saves its
// data, and say nothing.
func TestCancelledRequestStopsReclaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders").Engine = state.Redis
		f.AddChild(t, "server", "redis-rdb-bgsave")
		c := &cached{t: t, dir: f.Root + "/cgroup/db/orders", charged: 900 << 20}
		c.write()
		a := f.agent(t)
		a.fitter.reclaim = c.reclaim
		ask := func() *Fitting {
			now, err := a.Fit(t.Context(), "orders", Fit{MemoryBytes: 512 << 20}, FitOptions{})
			require.NoError(t, err)
			return now
		}
		require.Contains(t, ask().Step, "waiting: a snapshot is being saved")
		time.Sleep(fitIdleTimeout)
		fakenode.Write(t, c.dir+"/cgroup.procs", "4242\n")
		time.Sleep(time.Minute)
		require.Empty(t, c.asked)
		require.True(t, ask().Done, "who asks again has another attempt")
		time.Sleep(time.Second)
	})
}

// TestReclaimFallsBackToATemporaryLimit has a kernel before 5.19, and an agent
// that dies at any write.
func TestReclaimFallsBackToATemporaryLimit(t *testing.T) {
	for dies := range 4 {
		f := newFixture(t)
		in := f.AddInstance(t, "/db/orders", "orders")
		c := &cached{t: t, dir: f.Root + "/cgroup/db/orders", charged: 900 << 20}
		c.write()
		fakenode.Write(t, c.dir+"/memory.high", "max\n")
		fakenode.Write(t, c.dir+"/memory.swap.max", "0\n")
		writes := 0
		f.Files.Write = func(fd int, file, value string) error {
			if to := fakenode.LimitOf(value); to < c.charged {
				c.asked = append(c.asked, (c.charged-to)>>20)
				c.charged = to
				c.write()
			}
			err := fakecgroup.Write(fd, file, value)

			writes++
			if writes == dies {
				runtime.Goexit()
			}

			return err
		}
		a := f.agent(t)
		g, err := a.host.Open(in)
		require.NoError(t, err)
		var run sync.WaitGroup
		run.Go(func() {
			err = a.fitter.reclaimPageCache(t.Context(), &fitAttempt{want: Fit{MemoryBytes: 768 << 20}}, in, g)
		})
		run.Wait()
		require.NoError(t, err)
		if dies == 0 {
			require.Equal(t, []int64{64, 64, 28}, c.asked)
		} else {
			require.NoError(t, a.journal.Close())
			a = f.agent(t)
		}
		require.Equal(t, "max\n", f.Content(t)[c.dir+"/memory.high"], "dies at write %d", dies)
		records, err := a.journal.Records()
		require.NoError(t, err)
		require.Empty(t, records)
	}
}
