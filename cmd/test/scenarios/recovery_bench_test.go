//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// A recoveryLoad uses the share baseLoad of a CPU limit, and then rises fivefold.
type recoveryLoad struct {
	name, script, flags string
	// scale is the size of pgbench's tables, or 0 without them.
	scale      int
	millicores int64
	baseLoad   float64
	// podWeight is the CPU weight of all pods, in CPUs. The clients and the control plane together have 1.
	podWeight   int64
	peakSeconds int
}

const (
	// Latency has recovered after the last statement that takes longer than this.
	recoveredLatency = 250 * time.Millisecond

	quietSeconds    = 8
	decreaseSeconds = 130
)

// TestBenchRecovery measures how long PostgreSQL is slow after its load rises fivefold. The agent writes the limits.
// "contended" is "long" on a node without idle CPU, where no limit helps. It has no goal.
// MOORING_TEST_CHART names an SVG file for a longer run that includes the decrease.
func TestBenchRecovery(t *testing.T) {
	for _, l := range []recoveryLoad{
		{"short", "SELECT count(*) FROM generate_series(1, 2000)", "-c 4", 0, 200, 0.5, 256, 30},
		{"long", "SELECT count(*) FROM generate_series(1, 20000)", "-c 4", 0, 200, 0.5, 1, 40},
		{"contended", "SELECT count(*) FROM generate_series(1, 20000)", "-c 4", 0, 200, 0.5, 1, 40},
		{"select", "", "-c 8 -S", 1, 300, 0.4, 1, 20},
		{"tpcb", "", "-c 8", 4, 300, 0.4, 1, 20},
		{"tls", "", "-c 8 sslmode=require", 4, 300, 0.4, 1, 20},
		{"hotrow", "", "-c 32", 1, 300, 0.4, 1, 20},
		{"report", "SELECT sum(abalance) FROM pgbench_accounts", "-c 8", 1, 300, 0.4, 1, 20},
	} {
		t.Run(l.name, func(t *testing.T) { testbed.Run(t, testbed.Options{Kubelet: "v1.32.0", Alone: true}, l.measure) })
	}
}

// prepare starts the server, and returns the statements per second of the base load.
func (l recoveryLoad) prepare(b *testbed.Bed) (db *testbed.Database, rate float64) {
	b.SetPodWeight(l.podWeight)
	db = b.Postgres("orders-0", testbed.Spec{CPU: fmt.Sprint(l.millicores, "m"), Args: "-c synchronous_commit=off"})
	if l.scale > 0 {
		require.NoError(b.T, b.Command(fmt.Sprintf("pgbench -i -q -s %d -h %s", l.scale, db.IP())).Run())
	}
	if l.name == "tls" {
		db.Query("COPY (SELECT WHERE false) TO PROGRAM " +
			"'openssl req -new -x509 -nodes -subj /CN=db.invalid -keyout server.key -out server.crt';" +
			"ALTER SYSTEM SET ssl = on; SELECT pg_reload_conf()")
		b.Until("the server offers TLS", func() bool { return db.Query("SHOW ssl") == "on" })
	}

	used := db.CPUTime()
	stop := l.start(b, db, "")
	time.Sleep(4 * time.Second)
	calls := len(stop())
	return db, float64(calls) / float64((db.CPUTime() - used).Milliseconds()) * l.baseLoad * float64(l.millicores)
}

func (l recoveryLoad) measure(b *testbed.Bed) {
	db, rate := l.prepare(b)
	policy := fmt.Sprintf("engine: postgresql, autoscale: {shrinkAfter: 30s, cpu: {min: %dm, max: 1500m}", l.millicores)
	b.Policy("orders", policy+"}")
	start := time.Now()
	stopBase := l.start(b, db, fmt.Sprint("-R ", rate))
	var limits, usage []float64
	observe := func(seconds int) {
		for range seconds {
			used := db.CPUTime()
			limits = append(limits, float64(db.Millicores())/1000)
			time.Sleep(time.Until(start.Add(time.Duration(len(limits)) * time.Second)))
			usage = append(usage, (db.CPUTime() - used).Seconds())
		}
	}
	// Bursts of the base load also call for growth at times, which must not give Mooring a head start.
	for observe(quietSeconds); !strings.Contains(growthStatus(b, db.Name), "Steady"); observe(1) {
		require.Less(b.T, len(limits), 600, "the base load never fits the limit")
	}

	quiet := len(limits)
	rise := time.Now()
	initial := db.Millicores()
	stopPeak := l.start(b, db, fmt.Sprint("-R ", 4*rate))
	b.Declare("DatabasePolicy", "orders", "selector: {matchLabels: {app: orders}}, "+policy+", mode: Auto}")
	if cpus := runtime.NumCPU(); l.name == "contended" {
		b.StartPod("busy", fmt.Sprint("sysbench cpu run --time=0 --threads=", 2*cpus), testbed.Spec{CPU: fmt.Sprint(3 * cpus)})
	}
	observe(l.peakSeconds)
	answers := stopPeak()
	chart := os.Getenv("MOORING_TEST_CHART")
	b.T.Log(growthStatus(b, db.Name))
	if chart != "" {
		observe(decreaseSeconds)
	}
	answers = append(answers, stopBase()...)
	b.T.Logf("%.0f statements a second for %d s\nlimits %v\nusage %.2f", rate, quiet, limits, usage)

	var figures lab.Figures
	figures.Equal(l.name+": CPU limit when the load rises", float64(initial)/1000, "CPUs", float64(l.millicores)/1000)
	if name, slow := l.name+": time until latency recovers", l.slowUntil(answers, rise); l.name == "contended" {
		figures.Noted(name, "s", slow.Seconds())
	} else {
		figures.AtMost(name, slow.Seconds(), "s", 5)
	}
	figures.Noted(l.name+": highest CPU limit", "CPUs", slices.Max(limits))
	figures.Noted(l.name+": median CPU usage at the peak", "CPUs", usage[quiet:][:l.peakSeconds]...)
	require.NoError(b.T, figures.PrintJSON(os.Stderr))
	if chart != "" {
		require.NoError(b.T, os.WriteFile(chart, drawChart(start, answers, limits), 0o644))
	}
	require.True(b.T, figures.OK(), "a goal was missed")
}

// An answer is one statement as its client measured it. The latency includes the time in the client's queue.
type answer struct {
	at      time.Time
	latency time.Duration
}

// start runs pgbench. The result stops it, and fails if a statement has failed.
func (l recoveryLoad) start(b *testbed.Bed, db *testbed.Database, flags string) func() []answer {
	if l.script != "" {
		flags += " -f - <<<'" + l.script + "'"
	}

	log := fmt.Sprint("/tmp/answers-", time.Now().UnixNano())
	p := b.Background(fmt.Sprintf("exec pgbench -n -T 86400 -l --log-prefix=%s -h %s %s %s", log, db.IP(), flags, l.flags))
	return func() (answers []answer) {
		require.NoError(b.T, p.Signal(syscall.SIGALRM), p.Tail()) // as at the end of -T
		require.NoError(b.T, p.Wait(b.T.Context()), p.Tail())
		text, err := b.Command("cat " + log + ".*").Output()
		require.NoError(b.T, err)
		for line := range strings.Lines(string(text)) {
			var skip, latency, second, microsecond int64
			_, err := fmt.Sscan(line, &skip, &skip, &latency, &skip, &second, &microsecond)
			require.NoError(b.T, err, line)
			answers = append(answers, answer{time.Unix(second, 1000*microsecond), time.Duration(latency) * time.Microsecond})
		}
		return answers
	}
}

// slowUntil returns how long after the rise the last slow statement of the peak ended.
func (l recoveryLoad) slowUntil(answers []answer, rise time.Time) (last time.Duration) {
	for _, a := range answers {
		if at := a.at.Sub(rise); a.latency > recoveredLatency && (at-a.latency).Seconds() < float64(l.peakSeconds) {
			last = max(last, at)
		}
	}
	return last
}
