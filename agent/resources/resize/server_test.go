package resize

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// The server has 400 MiB in use, and the agent has no login.
func TestShrinkNeedsACacheThatIsKnownToFit(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders").Engine = state.MariaDB
	a := f.agent(t)
	before := f.Content(t)
	requireUnknown := func(mib int64, message string) {
		t.Helper()
		err := shrunk(t, a, mib, Options{})
		require.ErrorIs(t, err, reject.ErrRefused)
		require.ErrorContains(t, err, message)
		_, err = a.Fit(t.Context(), "orders", Fit{MemoryBytes: mib << 20}, FitOptions{DryRun: true})
		require.ErrorContains(t, err, message)
		soon(t, func() bool {
			_, err = a.Fit(t.Context(), "orders", Fit{MemoryBytes: mib << 20, CheckCache: true}, FitOptions{})
			return err != nil
		})
		require.ErrorContains(t, err, message)
		for _, o := range []Options{{AcceptUnknownCache: true}, {Force: true}, {GivesBack: true}} {
			o.DryRun = true
			require.NoError(t, shrunk(t, a, mib, o))
		}
	}
	requireUnknown(900, "cache is unknown: the agent has no database login, and its arguments cannot be read")
	require.ErrorContains(t, shrunk(t, a, 256, Options{}), "below what the database has in use")
	require.NoError(t, shrunk(t, a, 2048, Options{DryRun: true}))

	fakenode.Write(t, f.Root+"/proc/4242/cmdline", "mariadbd\x00--no-defaults\x00--innodb-buffer-pool-size=512M\x00")
	require.ErrorContains(t, shrunk(t, a, 512, Options{AcceptUnknownCache: true}), "the server's cache can grow to 512Mi")
	requireUnknown(976, "the size of its mappings cannot be read")

	hasMapped := func(mib int64) {
		status := fmt.Sprintf("RssAnon:\t307200 kB\nVmData:\t%d kB\nVmSwap:\t102400 kB\n", mib<<10)
		fakenode.Write(t, f.Root+"/proc/4242/status", status)
	}
	hasMapped(936) // after SET GLOBAL
	requireUnknown(976, "needs up to 1000Mi with a full cache: it starts with a cache of 512Mi")

	hasMapped(700)
	requireUnknown(900, "needs up to 976Mi with a full cache: it starts with a cache of 512Mi")
	require.Equal(t, before, f.Content(t))
	require.NoError(t, shrunk(t, a, 976, Options{}))
}

func TestSettingsDoNotProveThatACacheFits(t *testing.T) {
	for engine, command := range map[state.Engine]string{
		state.Redis:   "redis-server --maxmemory 512mb",
		state.Valkey:  "valkey-server --maxmemory 512mb",
		state.MongoDB: "mongod --wiredTigerCacheSizeGB=0.5",
	} {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders").Engine = engine
		fakenode.Write(t, f.Root+"/proc/4242/cmdline", strings.ReplaceAll(command, " ", "\x00"))
		a := f.agent(t)

		err := shrunk(t, a, 1000, Options{})
		require.ErrorIs(t, err, reject.ErrRefused, engine)
		require.ErrorContains(t, err, "no database login, and a client may have raised the 512Mi with which the server starts")

		accepted := Options{AcceptUnknownCache: true}
		require.ErrorContains(t, shrunk(t, a, 512, accepted), "the server's cache can grow to 512Mi")
		require.NoError(t, shrunk(t, a, 1000, accepted))
	}
}

// shrunk asks for less memory than the 1 GiB that an instance of a fixture has.
func shrunk(t *testing.T, a *testAgent, mib int64, o Options) error {
	t.Helper()
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(mib << 20)}, o)
	return err
}

// TestMemoryShrinkDoesNotSwap has 400 MiB in use and 476 MiB charged.
func TestMemoryShrinkDoesNotSwap(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	dir := f.Root + "/cgroup/db/orders/"
	fakenode.Write(t, dir+"memory.swap.max", "max\n")
	fakenode.Write(t, dir+"memory.swap.current", "0\n")
	swaps := func(lines string) {
		fakenode.Write(t, f.Root+"/proc/swaps", "Filename\tType\tSize\tUsed\tPriority\n"+lines)
	}
	a := f.agent(t)
	swaps("/dev/sda2 partition 8388604 0 -2\n")
	before := f.Content(t)
	for _, dry := range []bool{true, false} {
		err := shrunk(t, a, 470, Options{DryRun: dry})
		require.ErrorIs(t, err, reject.ErrRefused)
		require.ErrorContains(t, err,
			"memory usage is 476Mi including page cache, and the kernel might swap the server out to get below 470Mi")
	}
	require.Equal(t, before, f.Content(t))
	require.NoError(t, shrunk(t, a, 480, Options{DryRun: true}), "which takes nothing from it")
	require.NoError(t, shrunk(t, a, 470, Options{DryRun: true, Force: true}))

	fakenode.Write(t, dir+"memory.reclaim", "")
	require.NoError(t, shrunk(t, a, 470, Options{DryRun: true}), "this kernel can take page cache alone")
	require.ErrorContains(t, shrunk(t, a, 470, Options{}), "memory usage is 476Mi", "and has not found any")
	require.NoError(t, os.Remove(dir+"memory.reclaim"))

	fakenode.Write(t, f.Root+"/proc/sys/vm/swappiness", "0\n")
	require.NoError(t, shrunk(t, a, 470, Options{DryRun: true}))
	fakenode.Write(t, f.Root+"/proc/sys/vm/swappiness", "60\n")
	require.Error(t, shrunk(t, a, 470, Options{DryRun: true}))
	fakenode.Write(t, f.Root+"/cgroup/db/memory.swap.max", "0\n")
	require.NoError(t, shrunk(t, a, 470, Options{DryRun: true}), "the cgroup above keeps it from swapping")
	require.NoError(t, os.Remove(f.Root+"/cgroup/db/memory.swap.max"))
	swaps("")
	require.NoError(t, shrunk(t, a, 470, Options{DryRun: true}))

	fakenode.Write(t, dir+"memory.swap.current", "104857600\n")
	require.ErrorContains(t, shrunk(t, a, 512, Options{}), "(500Mi, 100Mi of it swapped out) plus headroom (64Mi)", "it wants that back")
}

func TestShrinkWaitsForABusyServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders").Engine = state.Redis
		f.AddChild(t, "server", "redis-rdb-bgsave")
		a := f.agent(t)
		ask := func() *Fitting {
			now, err := a.Fit(t.Context(), "orders", Fit{MemoryBytes: 512 << 20}, FitOptions{})
			require.NoError(t, err)
			return now
		}
		for range 3 {
			now := ask()
			require.False(t, now.Done)
			require.Equal(t, `waiting: a snapshot is being saved (process 4243, "redis-rdb-bgsave")`, now.Step)
		}

		fakenode.Write(t, f.Root+"/cgroup/db/orders/cgroup.procs", "4242\n")
		require.True(t, ask().Done)
	})
}

// TestServerRetainsFreedCacheMemory is about one that says that its cache is smaller.
func TestServerRetainsFreedCacheMemory(t *testing.T) {
	for name, frees := range map[string]time.Duration{"for a while": 20 * time.Second, "for good": time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				in := f.AddInstance(t, "/db/orders", "orders")
				stat := f.Root + "/cgroup/db/orders/memory.stat"
				fakenode.Write(t, stat, "anon 943718400\nfile 0\nshmem 0\n")
				fakenode.Write(t, f.Root+"/cgroup/db/orders/memory.current", "943718400\n")
				a := f.agent(t)
				g, err := a.host.Open(in)
				require.NoError(t, err)
				before := f.Content(t)
				began := time.Now()
				ended := make(chan error, 1)
				attempt := &fitAttempt{want: Fit{MemoryBytes: 512 << 20, CacheBytes: 256 << 20, Sized: true}}
				go func() { ended <- a.fitter.reclaimPageCache(t.Context(), attempt, in, g) }()
				time.Sleep(10 * time.Second)
				attempt.update(func(now *Fitting) {
					require.Equal(t, "waiting for the server to release memory: 900Mi in use", now.Step)
				})
				if frees < memoryReleaseTimeout {
					time.Sleep(frees)
					synctest.Wait() // or the files are read as they change
					fakenode.Write(t, stat, "anon 209715200\nfile 0\nshmem 0\n")
					fakenode.Write(t, f.Root+"/cgroup/db/orders/memory.current", "209715200\n")
					require.NoError(t, <-ended)
					return
				}

				require.ErrorContains(t, <-ended, "memory limit 512Mi is below what the database has in use (900Mi) plus headroom (64Mi)")
				require.InDelta(t, memoryReleaseTimeout, time.Since(began), float64(time.Second))
				require.Equal(t, before, f.Content(t), "the limit is never written")
				require.ErrorContains(t, shrunk(t, a, 512, Options{}), "(900Mi)")
			})
		})
	}
}

func TestLimitCoversFullPostgresSharedMemory(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	// 300 and 100 MiB, 20 of which are of its cache. The others are files in memory.
	fakenode.Write(t, f.Root+"/cgroup/db/orders/memory.stat", "anon 314572800\nshmem 104857600\n")
	a := f.agent(t)
	shares := func(mib int64) {
		area := fmt.Sprintf("10000000-%x", 0x10000000+mib<<20)
		fakenode.Write(t, f.Root+"/proc/4242/maps", area+" rw-s 00000000 00:01 1029 /dev/zero (deleted)\n")
		fakenode.Write(t, f.Root+"/proc/4242/map_files/"+area, strings.Repeat("x", 20<<20))
	}
	shares(500)
	before := f.Content(t)
	for _, dry := range []bool{true, false} {
		err := shrunk(t, a, 943, Options{DryRun: dry})
		require.ErrorIs(t, err, reject.ErrRefused)
		require.ErrorContains(t, err,
			"the server's cache can grow to 500Mi, so the server needs 944Mi including headroom and would be OOM-killed at a limit of 943Mi")
	}

	_, err := a.Fit(t.Context(), "orders", Fit{MemoryBytes: 512 << 20}, FitOptions{DryRun: true})
	require.ErrorContains(t, err, "can grow to 500Mi")
	require.Equal(t, before, f.Content(t))
	for _, o := range []Options{{Force: true}, {GivesBack: true}} {
		o.DryRun = true
		require.NoError(t, shrunk(t, a, 600, o))
	}

	out, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(int64(944) << 20)}, Options{DryRun: true})
	require.NoError(t, err)
	require.Equal(t, []string{
		"400Mi in use + 64Mi headroom = 464Mi, the current minimum memory limit", "944Mi with a full server cache of 500Mi",
	}, out.Reasons)
	shares(128)
	require.NoError(t, shrunk(t, a, 600, Options{DryRun: true}))
}

func TestLimitCheckUsesCurrentUsage(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	stat := f.Root + "/cgroup/db/orders/memory.stat"
	fakenode.Write(t, stat, "anon 838860800\n")
	fakenode.Write(t, f.Root+"/proc/4242/maps",
		fmt.Sprintf("10000000-%x rw-s 00000000 00:01 1029 /dev/zero (deleted)\n", 0x10000000+100<<20))
	a := f.agent(t)
	require.ErrorContains(t, shrunk(t, a, 512, Options{DryRun: true}), "needs 964Mi")
	fakenode.Write(t, stat, "anon 209715200\n") // since the last snapshot
	require.NoError(t, shrunk(t, a, 512, Options{DryRun: true}))
	fakenode.Write(t, f.Root+"/cgroup/db/orders/memory.swap.current", "209715200\n")
	require.ErrorContains(t, shrunk(t, a, 512, Options{DryRun: true}), "needs 564Mi", "it wants that back")
}

// pretended is a Redis that lets in whoever asks, unless it refuses, and says whether it still reads
// its data and how much it may hold, 0 for anything.
type pretended struct {
	reads, refuses, saves atomic.Bool
	most, refused         atomic.Int64
}

func (p *pretended) listen(t *testing.T) uint16 {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go p.serve(c)
		}
	}()
	return uint16(l.Addr().(*net.TCPAddr).Port)
}

func (p *pretended) serve(c net.Conn) {
	defer c.Close()
	for lines := bufio.NewScanner(c); lines.Scan(); {
		switch strings.ToUpper(lines.Text()) {
		case "PING":
			if p.reads.Load() {
				fmt.Fprint(c, "-LOADING Redis is loading the dataset in memory\r\n")
				continue
			}
			fmt.Fprint(c, "+PONG\r\n")
		case "AUTH":
			if p.refuses.Load() {
				p.refused.Add(1)
				fmt.Fprint(c, "-WRONGPASS invalid username-password pair or user is disabled.\r\n")
				continue
			}
			fmt.Fprint(c, "+OK\r\n")
		case "ROLE":
			fmt.Fprint(c, "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n")
		case "CLUSTER": // INFO
			fmt.Fprint(c, "$19\r\ncluster_enabled:0\r\n\r\n")
		case "MEMORY", "PERSISTENCE", "REPLICATION": // INFO
			info := fmt.Sprintf("maxmemory:%d\r\nmaxmemory_policy:allkeys-lru\r\n", p.most.Load())
			if p.saves.Load() {
				info += "rdb_bgsave_in_progress:1\r\n"
			}
			fmt.Fprintf(c, "$%d\r\n%s\r\n", len(info), info)
		}
	}
}

// soon waits until something is so: a busy machine may take longer than a server has to answer.
func soon(t *testing.T, done func() bool) {
	t.Helper()
	require.Eventually(t, done, 5*time.Minute, 20*time.Millisecond)
}

// asked is a server that its active probe has logged in to. That has no other turn for an hour.
func (p *pretended) asked(t *testing.T) (*fixture, *testAgent) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	in.Engine = state.Redis
	in.MainPID = os.Getpid()
	in.Ports = []uint16{p.listen(t)}
	for _, dir := range []string{"self", strconv.Itoa(in.MainPID)} {
		require.NoError(t, os.Symlink(filepath.Join("/proc", dir), filepath.Join(f.Root, "proc", dir)))
	}

	a := f.agent(t)
	prober := activeprobe.New(fakenode.Secrets{}, activeprobe.Dialer(a.host.ProcRoot()))
	a.servers.logins = prober
	prober.Set([]activeprobe.Target{
		{
			ID:     in.ID,
			Engine: in.Engine,
			PID:    in.MainPID,
			Ports:  in.Ports,
			Spec:   state.ProbeSpec{Secret: "s", Read: time.Hour, TLS: state.TLSDisable},
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- prober.Run(ctx) }()
	t.Cleanup(func() { cancel(); require.NoError(t, <-ended) })
	soon(t, func() bool {
		found := prober.Results()[in.ID]
		if found == nil || found.Up == nil || !*found.Up { // not yet, or too late an answer
			prober.Soon(in.ID)
			return false
		}
		return found.Role == state.RolePrimary
	})
	return f, a
}

func TestACacheThatCannotShrinkWhileItsServerSavesIsWaitedFor(t *testing.T) {
	var s pretended
	s.most.Store(512 << 20)
	s.saves.Store(true)
	_, a := s.asked(t)
	var err error
	soon(t, func() bool {
		_, err = a.Fit(t.Context(), "orders", Fit{MemoryBytes: 768 << 20, CacheBytes: 384 << 20, Sized: true}, FitOptions{DryRun: true})
		return err != nil && strings.Contains(err.Error(), "the cache cannot shrink now: a background save is running")
	})
	require.ErrorIs(t, err, reject.ErrLater)
}

func TestProbedServerMustRespond(t *testing.T) {
	var s pretended
	f, a := s.asked(t)
	refuses := func(o Options, says string) bool {
		err := shrunk(t, a, 512, o)
		return errors.Is(err, reject.ErrRefused) && strings.Contains(err.Error(), says)
	}
	soon(t, func() bool { return refuses(Options{}, "maxmemory is not set") })
	s.most.Store(256 << 20)
	soon(t, func() bool { return shrunk(t, a, 512, Options{DryRun: true}) == nil })

	s.most.Store(768 << 20)
	soon(t, func() bool { return refuses(Options{}, "the server's cache can grow to 768Mi") })
	soon(t, func() bool { // the cache gets smaller with the limit
		now, err := a.Fit(t.Context(), "orders", Fit{MemoryBytes: 512 << 20, CacheBytes: 256 << 20, Sized: true}, FitOptions{DryRun: true})
		return err == nil && now.CacheBytes == 768<<20
	})

	soon(t, func() bool { // with 400 MiB in use it would fit, but it has not filled that one yet
		_, err := a.Fit(t.Context(), "orders", Fit{MemoryBytes: 512 << 20, CacheBytes: 480 << 20, Sized: true}, FitOptions{DryRun: true})
		return err != nil && strings.Contains(err.Error(), "with a full cache of 480Mi: memory limit 512Mi is below")
	})

	s.reads.Store(true)
	before := f.Content(t)
	soon(t, func() bool { return refuses(Options{}, "LOADING") })
	soon(t, func() bool {
		_, err := a.Fit(t.Context(), "orders", Fit{MemoryBytes: 512 << 20}, FitOptions{DryRun: true})
		return err != nil && strings.Contains(err.Error(), "LOADING")
	})
	require.Equal(t, before, f.Content(t))
	require.NoError(t, shrunk(t, a, 2048, Options{DryRun: true}), "it may have more")
	require.NoError(t, shrunk(t, a, 512, Options{DryRun: true, Force: true}))
}

// TestAWrongPasswordIsTriedOnceAndNothingIsResized has the account get another password after the
// probe was let in.
func TestAWrongPasswordIsTriedOnceAndNothingIsResized(t *testing.T) {
	follows := Fit{MemoryBytes: 512 << 20, CacheBytes: 256 << 20, Sized: true}
	for name, resize := range map[string]func(a *testAgent) error{
		"the limit alone": func(a *testAgent) error { return shrunk(t, a, 512, Options{}) },
		"its rehearsal": func(a *testAgent) error {
			_, err := a.Fit(t.Context(), "orders", Fit{MemoryBytes: 512 << 20}, FitOptions{DryRun: true})
			return err
		},
		"with its cache": func(a *testAgent) error { _, err := a.Fit(t.Context(), "orders", follows, FitOptions{}); return err },
		"the rehearsal of both": func(a *testAgent) error {
			_, err := a.Fit(t.Context(), "orders", follows, FitOptions{DryRun: true})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			var s pretended
			s.most.Store(300 << 20)
			f, a := s.asked(t)
			before := f.Content(t)
			s.refuses.Store(true)
			wrong := func() bool {
				err := resize(a)
				return errors.Is(err, reject.ErrRefused) && strings.Contains(err.Error(), "correct the secret")
			}
			soon(t, wrong)
			for range 3 {
				require.True(t, wrong())
			}
			require.EqualValues(t, 1, s.refused.Load(), "one more may lock the account")
			require.Equal(t, before, f.Content(t))
			require.EqualValues(t, 300<<20, s.most.Load())

			require.NoError(t, shrunk(t, a, 2048, Options{DryRun: true}), "more is no matter of the cache")
			for _, o := range []Options{{Force: true}, {GivesBack: true}} {
				require.NoError(t, shrunk(t, a, 512, o))
			}
			require.EqualValues(t, 1, s.refused.Load())
		})
	}
}
