//go:build kernel

package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/servercache"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const (
	fittedDir  = "/sys/fs/cgroup/fitted"
	fittedData = "/scratch/fitted/data"
	fullPool   = 128 << 20
	largeLimit = 512 << 20
	smallLimit = 192 << 20
)

// startFitted starts the server, or with kept starts it again.
func startFitted(t *testing.T, port int, kept bool) *dbserver.Server {
	s, err := dbserver.StartMariaDB(t.Context(), dbserver.Options{
		// On a disk: what is written to memory would be charged to it as its own.
		Dir: fittedData, Kept: kept, Address: "127.0.0.1", Port: port, Cgroup: fittedDir,
		// Its files are in the page cache too.
		Args: []string{fmt.Sprintf("--innodb-buffer-pool-size=%d", fullPool), "--innodb-flush-method=fsync"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Stop() }) // a part of the test kills it
	return s
}

// fitted is an agent with a MariaDB whose buffer pool is full.
func fitted(t *testing.T) (*Agent, *dbserver.Server, *state.Instance) {
	require.NoError(t, os.Mkdir(fittedDir, 0o755))
	t.Cleanup(func() {
		require.Eventually(t, func() bool { return os.Remove(fittedDir) == nil }, 45*time.Second, 50*time.Millisecond)
	})
	require.NoError(t, os.WriteFile(filepath.Join(fittedDir, "memory.max"), fmt.Append(nil, largeLimit), 0))
	t.Cleanup(func() { _ = os.RemoveAll(fittedData) })
	s := startFitted(t, int(dbserver.Port(t)), false)
	// The agent uses TCP if a slow machine takes too long to reach the unix socket, so dba exists for both.
	_, err := s.Query(t.Context(), "FLUSH PRIVILEGES; CREATE USER root@'127.0.0.1'; GRANT ALL ON *.* TO root@'127.0.0.1'; "+
		"CREATE USER dba@localhost IDENTIFIED BY 'pass word', dba@'127.0.0.1' IDENTIFIED BY 'pass word'; "+
		"GRANT SUPER ON *.* TO dba@localhost, dba@'127.0.0.1'; "+
		"CREATE DATABASE big; CREATE TABLE big.t (id int PRIMARY KEY, pad varchar(8000)) ENGINE=InnoDB CHARSET latin1; INSERT INTO big.t SELECT seq, REPEAT('x', 7500) FROM big.seq_1_to_18000")
	require.NoError(t, err)

	var st syscall.Stat_t
	require.NoError(t, syscall.Stat(fittedDir, &st))
	f := &fixture{}
	f.Result.Instances = []state.Instance{{
		ID:      "/fitted",
		Name:    "fitted",
		Engine:  state.MariaDB,
		Source:  "standalone",
		MainPID: s.PID,
		PIDs:    []int{s.PID},
		Ports:   []uint16{uint16(s.Port)},
		Cgroup:  state.Cgroup{Version: 2, Path: "/fitted", ID: st.Ino},
	}}
	cfg := Default()
	cfg.NodeName = "n1"
	cfg.Probe = "off"
	cfg.StateDir = t.TempDir()
	cfg.ProbeLogins = filepath.Join(t.TempDir(), "logins")
	require.NoError(t, os.WriteFile(cfg.ProbeLogins, []byte(`{"/fitted": {"username": "dba", "password": "pass word"}}`), 0o600))
	a, err := New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(a.Close)
	a.discoverFrom(f)
	a.capabilities = []state.Capability{{Name: "resize", OK: true}}
	a.tick(t.Context())
	// Its probe finds out whether the login is right.
	ctx, cancel := context.WithCancel(t.Context())
	probed := make(chan error, 1)
	go func() { probed <- a.probes.Prober().Run(ctx) }()
	t.Cleanup(func() { cancel(); require.NoError(t, <-probed) })
	require.Eventually(t, func() bool {
		_, err = a.probes.Prober().Lend(ctx, s.PID)
		return err == nil
	}, time.Minute, 100*time.Millisecond, "%v", err)
	return a, s, &f.Result.Instances[0]
}

// fitUntilDone asks until the instance fits.
func fitUntilDone(t *testing.T, a *Agent, limit, cache int64) {
	t.Helper()
	for steps := ""; ; {
		f, err := a.Fit(t.Context(), "/fitted", resize.Fit{MemoryBytes: limit, CacheBytes: cache, Sized: true}, resize.FitOptions{})
		require.NoError(t, err, steps)
		if f.Step != "" && !strings.HasSuffix(steps, f.Step) {
			steps += "; " + f.Step
		}
		if f.Done {
			t.Log(steps)
			return
		}
	}
}

func resizeMemory(t *testing.T, a *Agent, limit int64) error {
	t.Helper()
	a.tick(t.Context())
	_, err := a.Resize(t.Context(), "/fitted", cgroup.Size{MemoryBytes: &limit}, resize.Options{})
	return err
}

// TestADatabaseWithAFullCacheShrinksAndServes gives a MariaDB whose buffer pool is full
// less memory than it has in use, and shows what the same limit does that comes alone.
func TestADatabaseWithAFullCacheShrinksAndServes(t *testing.T) {
	a, s, in := fitted(t)
	kills := func() string {
		b, err := os.ReadFile(filepath.Join(fittedDir, "memory.events"))
		require.NoError(t, err)
		_, n, _ := strings.Cut(string(b), "oom_kill ")
		return strings.Fields(n)[0]
	}
	require.ErrorContains(t, resizeMemory(t, a, smallLimit), "would be OOM-killed at a limit of 192Mi", "the limit alone is refused")

	t.Run("its cache first, then its limit", func(t *testing.T) {
		var wg sync.WaitGroup
		stop := make(chan struct{})
		served := 0
		var failed error
		wg.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				if _, err := s.Query(t.Context(), "SELECT COUNT(*) FROM big.t WHERE id < 50 AND pad LIKE 'x%'"); err != nil {
					failed = err
				}
				served++
			}
		})
		fitUntilDone(t, a, smallLimit, fullPool/8)
		require.NoError(t, resizeMemory(t, a, smallLimit))
		close(stop)
		wg.Wait()
		require.NoError(t, failed)
		require.Positive(t, served)
		require.Equal(t, "0", kills())
		b, err := os.ReadFile(filepath.Join(fittedDir, "memory.max"))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(smallLimit), strings.TrimSpace(string(b)))
	})
	_, err := a.KeepCache("/fitted", fullPool, fullPool/8, resize.FitOptions{})
	require.NoError(t, err)
	require.NoError(t, s.Stop())
	s = startFitted(t, s.Port, true)
	t.Run("started again, it gets that cache back", func(t *testing.T) {
		in.MainPID = s.PID
		in.PIDs = []int{s.PID}
		a.discovery.Invalidate()
		require.Eventually(t, func() bool {
			a.tick(t.Context())
			a.resizes.RestoreCaches(t.Context(), a.Snapshot())
			return !a.resizes.CachePending(in)
		}, 3*time.Minute, time.Second)
		out, err := s.Query(t.Context(), "SELECT @@innodb_buffer_pool_size; SELECT SUM(LENGTH(pad)) > 0 FROM big.t")
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(fullPool/8), strings.Fields(out)[0])
		require.Equal(t, "0", kills())
	})
	t.Run("and back: its limit first, then its cache", func(t *testing.T) {
		require.NoError(t, resizeMemory(t, a, largeLimit))
		fitUntilDone(t, a, largeLimit, fullPool)
		out, err := s.Query(t.Context(), "SELECT @@innodb_buffer_pool_size; SELECT SUM(LENGTH(pad)) > 0 FROM big.t")
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(fullPool), strings.Fields(out)[0])
	})
	t.Run("the limit that comes alone kills it", func(t *testing.T) {
		require.Equal(t, "0", kills())
		// A writer that gets a signal, as those of Go do, returns before anybody is killed (memory_max_write in mm/memcontrol.c).
		require.Eventually(t, func() bool {
			return os.WriteFile(filepath.Join(fittedDir, "memory.max"), fmt.Append(nil, smallLimit), 0) == nil && kills() != "0"
		}, 45*time.Second, 50*time.Millisecond)
	})
}

// TestFullCacheUsesThePredictedMemory doubles a buffer pool and then fills it.
func TestFullCacheUsesThePredictedMemory(t *testing.T) {
	a, s, in := fitted(t)
	fitUntilDone(t, a, largeLimit, 2*fullPool)
	g, err := a.host.Open(in)
	require.NoError(t, err)
	before, err := g.Stat()
	require.NoError(t, err)
	loan, err := a.probes.Prober().Lend(t.Context(), in.MainPID)
	require.NoError(t, err)
	defer loan.Wipe()
	loan.ProcRoot = a.cfg.ProcRoot
	server, err := loan.Open(t.Context())
	require.NoError(t, err)
	c, err := servercache.Read(server, in.Engine)
	require.NoError(t, errors.Join(err, server.Close()))
	full := c.Full(before.MemoryInUseBytes, c.Bytes)
	require.ErrorContains(t, resizeMemory(t, a, full), "the server's cache can grow to 256Mi")

	_, err = s.Query(t.Context(),
		"INSERT INTO big.t SELECT seq, REPEAT('x', 7500) FROM big.seq_20001_to_40000; SELECT SUM(LENGTH(pad)) FROM big.t")
	require.NoError(t, err)
	after, err := g.Stat()
	require.NoError(t, err)
	t.Logf("in use: %d MiB, then %d, foretold %d; %+v", before.MemoryInUseBytes>>20, after.MemoryInUseBytes>>20, full>>20, c)
	require.Greater(t, after.MemoryInUseBytes, before.MemoryInUseBytes+fullPool/2)
	require.InEpsilon(t, full, after.MemoryInUseBytes, 0.15)
	require.Less(t, after.MemoryInUseBytes, cgroup.MemoryFloor(cgroup.Stat{MemoryInUseBytes: full}))
}

func TestPageCacheIsTakenBackAheadOfALimit(t *testing.T) {
	a, s, in := fitted(t)
	_, err := s.Query(t.Context(), "SELECT SUM(LENGTH(pad)) FROM big.t") // which reads all of its file
	require.NoError(t, err)
	g, err := a.host.Open(in)
	require.NoError(t, err)
	before, err := g.Stat()
	require.NoError(t, err)
	limit := (before.MemoryUsageBytes + cgroup.MemoryFloor(before)) / 2
	require.Less(t, limit, before.MemoryUsageBytes-(4<<20), "there is page cache to take back: %+v", before)
	for done := false; !done; {
		f, err := a.Fit(t.Context(), "/fitted", resize.Fit{MemoryBytes: limit}, resize.FitOptions{})
		require.NoError(t, err)
		done = f.Done
	}

	high, err := os.ReadFile(filepath.Join(fittedDir, "memory.high")) // which does it before Linux 5.19
	require.NoError(t, err)
	require.Equal(t, "max\n", string(high))
	after, err := g.Stat()
	require.NoError(t, err)
	require.Less(t, after.MemoryUsageBytes, limit)
	require.Zero(t, after.OOMKills)
}
