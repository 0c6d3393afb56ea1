//go:build kernel

package daemon

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestAFloodOfDistinctTexts has a client that never says the same twice, a million
// times where the CPU is not an emulated one, and drops a table now and then. Each
// statement has one digest in the end, what was not told is counted, nothing grows, and
// the audit has each of the tables.
func TestAFloodOfDistinctTexts(t *testing.T) {
	n := 1_000_000
	if os.Getenv("VMTEST") != "" {
		n = 10_000
	}
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer l.Close()
	log := &fakenode.Log{}
	kept := &fakenode.Log{}
	cfg := digestsOnly()
	cfg.Statements.Audit = state.AuditDDL
	a := withProbe(t, cfg, kept, slog.New(slog.NewTextHandler(log, nil)))
	require.NoError(t, a.statements.Watch([]state.Instance{
		{ID: "a", Engine: state.PostgreSQL, PIDs: []int{os.Getpid()}, Ports: []uint16{uint16(l.Addr().(*net.TCPAddr).Port)}},
	}))
	defer func() { require.NoError(t, a.probe.Close()) }()
	ctx, cancel := context.WithCancel(t.Context())
	var ended sync.WaitGroup
	ended.Go(func() { a.records.Run(ctx) })
	defer func() { cancel(); ended.Wait() }()

	before := heap()
	began := time.Now()
	patient, done := context.WithTimeout(t.Context(), 15*time.Minute)
	defer done()
	c, err := wire.Open(patient, l, wire.RecvSend)
	require.NoError(t, err)
	reply := append(wire.PG('C', "SELECT 1\x00"), wire.PG('Z', "I")...)
	next := time.Now()
	dropped := 0
	// A digest takes its count with it if a dominant one displaces it, so the counts are kept here.
	byID := map[string]uint64{}
	tick := func() (sum uint64) {
		all, err := a.probe.Digests().Tick()
		require.NoError(t, err)
		for _, d := range all["a"] {
			byID[d.ID] = d.Duration.Count
		}
		for _, count := range byID {
			sum += count
		}
		return sum
	}
	for i := range n {
		text := fmt.Sprintf("SELECT c%d FROM t%d WHERE name = 'hunter2'\x00", i, i)
		if i%(n/50) == n/100 {
			text = fmt.Sprintf("DROP TABLE t%d\x00", dropped)
			dropped++
		}
		require.NoError(t, c.Ask(wire.PG('Q', text), reply))
		if now := time.Now(); now.After(next) {
			tick()
			next = now.Add(time.Second)
		}
	}
	took := time.Since(began)
	require.NoError(t, c.Close())
	require.Eventually(t, func() bool { return tick() == uint64(n) }, 45*time.Second, 100*time.Millisecond,
		"each statement has one digest: %v", byID)
	for i := range dropped {
		require.Eventually(t, func() bool { return strings.Contains(kept.String(), fmt.Sprintf(`"statement":"drop table t%d"`, i)) },
			20*time.Second, 100*time.Millisecond, "the audit has each dropped table")
	}
	grown := int64(heap()) - int64(before)
	lost, err := a.probe.Timer().Lost()
	require.NoError(t, err)
	stats := a.probe.Digests().Stats()
	t.Logf("%d texts in %v (%s); unsampled %d, other %d; heap grew by %d KiB; lost %v; %+v", n, took, a.probe.Status().Mode,
		byID[state.DigestUnsampled], byID[state.DigestOther], grown>>10, lost, stats)
	require.Less(t, grown, int64(16<<20))
	require.LessOrEqual(t, stats.Numbers, 1000)
	require.GreaterOrEqual(t, lost["budget"]+lost["texts"]+lost["records"]+lost["preempted"], byID[state.DigestUnsampled],
		"what is unsampled was lost for a reason")
	require.Zero(t, lost["audit"])
	require.Empty(t, log.String())

	// Those that are on their way when the agent is stopped are still written.
	c, err = wire.Open(patient, l, wire.RecvSend)
	require.NoError(t, err)
	// By system calls each CPU has a buffer, and a record could come before its text.
	runtime.LockOSThread() // the thread ends with the test
	var one unix.CPUSet
	one.Set(0)
	require.NoError(t, unix.SchedSetaffinity(0, &one))
	a.probe.Digests().Numbers("a", func(string) bool { // the reader waits meanwhile
		for i := 0; i < 20 && ctx.Err() == nil; i++ {
			require.NoError(t, c.Ask(wire.PG('Q', fmt.Sprintf("DROP TABLE last%d\x00", i)), reply))
		}
		cancel()
		return false
	})
	ended.Wait()
	require.NoError(t, c.Close())
	require.Equal(t, 20, strings.Count(kept.String(), `"statement":"drop table last`))
	runtime.KeepAlive(a)
}

// heap is what is in use after a collection.
func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// withProbe returns an agent that has only the statement components, with the probe attached. The caller closes it.
func withProbe(t *testing.T, cfg Config, sink io.WriteCloser, log *slog.Logger) *Agent {
	t.Helper()
	a := &Agent{
		cfg:    cfg,
		log:    log,
		host:   newHost(&cfg, nil, "now", environment{clock: kernel.BootTime}),
		probe:  monitor.NewProbe(),
		trends: trendbook.NewBook(),
	}
	a.records = monitor.NewRecords(a.probe, "n1", sink, "", log)
	a.statements = monitor.NewMonitor(a.host, a.probe, a.records, cfg.Statements, log)
	capabilities := a.probe.Open(t.Context(), cfg.Probe)
	require.NotNil(t, a.probe.Timer(), "%v", capabilities)
	return a
}

// readEvents processes the probe's events until the returned function is called.
func (a *Agent) readEvents() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var reader sync.WaitGroup
	reader.Go(func() { a.records.Run(ctx) })
	return func() { cancel(); reader.Wait() }
}

// digestsOnly is the configuration of an agent that counts digests and records no slow statements.
func digestsOnly() Config {
	cfg := Default()
	cfg.Statements = state.StatementsPolicy{Set: true, Top: digest.DefaultTop}
	return cfg
}
