package history

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// workload generates a busy instance: 30 digests with random counters and texts of 300 bytes, 120 more outside the
// top list, and 22 names.
type workload struct {
	random  *rand.Rand
	in      state.InstanceStatus
	digests [30]state.Digest
	total   state.Operation
	time    state.TimeSplit
}

func (w *workload) snapshot(now time.Time, instances int) *state.Snapshot {
	some := func() time.Duration { return time.Duration(w.random.Int64N(1e9)) }
	for i := range w.digests {
		d := &w.digests[i]
		calls := 1 + w.random.Uint64N(5000)
		if d.ID == "" {
			d.ID = hashOf(fmt.Sprint(i))
			d.Text = strings.Repeat("column, ", 38)
		}

		t := state.TimeSplit{CPU: some(), RunQueue: some(), Disk: some(), Asleep: some(), Queued: some(), DiskReadBytes: calls << 13}
		d.Time = d.Time.Plus(t)
		d.Rows = d.Rows + 3*calls
		w.time = w.time.Plus(t)
		d.Duration = state.Distribution{Count: d.Calls() + calls, Sum: d.Time.Total(), Native: map[int]uint64{-i: d.Calls() + calls}}
		w.total.Count = w.total.Count + calls
		w.total.Sum = w.time.Total()
	}

	in := &w.in
	digests := w.digests
	in.Resources.MemoryInUseBytes = int64(some())
	in.Resources.CPUUsage = w.time.CPU
	in.Operations = []state.Operation{w.total}
	in.Sessions = &state.Sessions{}
	in.Statements = &state.Statements{
		Digests: digests[:],
		Time:    w.time,
		Errors:  []state.ErrorCount{{Code: "23505", Count: w.total.Count / 999}},
	}
	in.Statements.Unlisted = &state.Unlisted{Until: now, Digests: make([]state.UnlistedDigest, 120)}
	for i := range in.Statements.Unlisted.Digests {
		in.Statements.Unlisted.Digests[i] = state.UnlistedDigest{
			ID:    fmt.Sprint(i),
			First: now,
			Calls: 9,
			Rows:  99,
			Busy:  some(),
			CPU:   some(),
		}
	}

	for dimension, names := range map[string]int{"user": 3, "database": 2, "application": 4, "client": 10, "wait": 3} {
		for i := range names {
			in.Sessions.Sampled = append(in.Sessions.Sampled,
				state.NamedLoad{Dimension: dimension, Name: fmt.Sprint(dimension, i), Time: some()})
		}
	}

	snap := &state.Snapshot{Time: now, Instances: make([]state.InstanceStatus, instances)}
	for i := range snap.Instances {
		in.ID = fmt.Sprint("db-", i)
		snap.Instances[i] = *in
	}
	return snap
}

// cpuTime returns the CPU time that the process uses during f.
func cpuTime(f func()) time.Duration {
	read := func() time.Duration {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // the arguments are valid
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := read()
	f()
	return read() - before
}

func liveHeap() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// generate stores the full retention of one instance, and copies its files for the others.
func (n *node) generate(w *workload, instances int) {
	for end := n.now.Add(Retention + 20*time.Hour + 30*time.Minute); n.now.Before(end); n.now = n.now.Add(trend.MaxGap) {
		n.cfg.Book.Add(w.snapshot(n.now, 1))
		// The minutes that remain are written one by one, because that determines the size of their files.
		if n.now.Second() == 0 && (n.now.Minute()%20 == 0 || end.Sub(n.now) < day+minutesFile.span()) {
			n.round(n.now, true)
		}
	}

	x := n.Identities()[0]
	for i, source := 1, os.DirFS(n.disk.dirOf(x.Key)); i < instances; i++ {
		x.ID = fmt.Sprint("db-", i)
		x.Key = fmt.Sprint("db-", i)
		require.NoError(n.t, os.CopyFS(n.disk.dirOf(x.Key), source))
		require.NoError(n.t, n.catalog.save(n.disk.dirOf(x.Key), x))
	}
}

// BenchmarkHistory prints one JSON line per result. Run it once, with make bench-history.
func BenchmarkHistory(b *testing.B) {
	const (
		instances = 100
		measured  = 10 * time.Minute
	)
	report := func(name string, value float64, unit string, goal float64) {
		fmt.Printf(`{"name":"history/%s","value":%.3g,"unit":%q,"goal":%g,"ok":%t}`+"\n", name, value, unit, goal, value <= goal)
	}
	defer syscall.Umask(syscall.Umask(0o077))
	n := newNode(b, b.TempDir())
	w := &workload{random: rand.New(rand.NewPCG(1, 1))}
	n.generate(w, instances)
	report("size", float64(n.diskUsage()>>20), "MiB", 1024)
	report("start", cpuTime(func() { n.start(n.cfg) }).Seconds(), "CPU s", 1)

	q := Query{Identity: n.Identities()[0], From: n.now.Add(-day), To: n.now}
	report("diagnose-day", cpuTime(func() {
		p, err := n.Read(b.Context(), q)
		require.NoError(b, err)
		require.Greater(b, p.covered(), day)
		explain.Explain(p.History, explain.Options{Now: n.now, Since: day})
	}).Seconds(), "CPU s", 0.3)
	q.From = n.now.Add(-Retention)
	p, err := n.Read(b.Context(), q)
	require.NoError(b, err)
	require.Greater(b, p.covered(), Retention)

	empty := liveHeap()
	for at := n.now.Add(-5*time.Hour - 20*time.Minute); at.Before(n.now); at = at.Add(trend.Step) {
		n.cfg.Book.Add(w.snapshot(at, instances))
	}
	report("restore", cpuTime(func() {
		for range instances { // each call restores at least one
			require.NoError(b, n.restore(n.cfg.Book.Identities()))
		}
	}).Seconds(), "CPU s", 10)
	n.cfg.Book.Add(w.snapshot(n.now, instances)) // this expires the restored steps
	n.round(n.now, true)
	require.Len(b, n.cfg.Book.Days("db-0"), trendbook.ProfileDays)
	report("heap", (liveHeap()-empty)/1e6, "MB", 25)
	var used time.Duration
	for i := range int(measured / roundInterval) {
		n.now = n.now.Add(roundInterval)
		n.cfg.Book.Add(w.snapshot(n.now, instances))
		used += cpuTime(func() { n.round(n.now, i%flushRounds == 0) })
	}
	n.restart()
	merging := cpuTime(func() { n.wait(minutesFile.span()) })
	require.NoError(b, n.Err())
	report("cpu", used.Seconds()/measured.Seconds()+merging.Seconds()/minutesFile.span().Seconds(), "cores", 0.02)
}
