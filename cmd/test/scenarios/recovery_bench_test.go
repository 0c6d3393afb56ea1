//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/internal/figure"
	"github.com/mooring-dev/mooring/cmd/test/internal/testbed"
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

	quietSeconds, decreaseSeconds = 8, 200
)

// TestBenchRecovery measures how long PostgreSQL is slow after its load rises fivefold. The agent writes the limits.
// MOORING_TEST_CHART names an SVG file for a longer run that includes the decrease.
func TestBenchRecovery(t *testing.T) {
	for _, l := range []recoveryLoad{
		{"short", "SELECT count(*) FROM generate_series(1, 2000)", "-c 4", 0, 200, 0.5, 256, 30},
		{"long", "SELECT count(*) FROM generate_series(1, 20000)", "-c 4", 0, 200, 0.5, 1, 40},
		{"select", "", "-c 8 -S", 1, 300, 0.4, 1, 20},
		{"tpcb", "", "-c 8", 4, 300, 0.4, 1, 20},
		{"hotrow", "", "-c 32", 1, 300, 0.4, 1, 20},
		{"report", "SELECT sum(abalance) FROM pgbench_accounts", "-c 8", 1, 300, 0.4, 1, 20},
	} {
		t.Run(l.name, func(t *testing.T) { testbed.Run(t, testbed.Options{Kubelet: "v1.32.0", Alone: true}, l.measure) })
	}
}

func (l recoveryLoad) measure(b *testbed.Bed) {
	b.SetPodWeight(l.podWeight)
	db := b.Postgres("orders-0", testbed.Spec{CPU: fmt.Sprint(l.millicores, "m"), Args: "-c synchronous_commit=off"})
	if l.scale > 0 {
		require.NoError(b.T, b.Command(fmt.Sprintf("pgbench -i -q -s %d -h %s", l.scale, db.IP())).Run())
	}
	policy := fmt.Sprintf("engine: postgresql, autoscale: {shrinkAfter: 30s, cpu: {min: %dm, max: 1500m}", l.millicores)
	used := db.CPUTime()
	calls := len(l.start(b, db, "-T 4")())
	rate := float64(calls) / float64((db.CPUTime() - used).Milliseconds()) * l.baseLoad * float64(l.millicores)
	b.Policy("orders", policy+"}")
	awaitGrowthStatus(b, db.Name, "Steady")

	chart, seconds := os.Getenv("MOORING_TEST_CHART"), quietSeconds+l.peakSeconds
	if chart != "" {
		seconds += decreaseSeconds
	}
	start := time.Now()
	base := l.start(b, db, fmt.Sprintf("-T %d -R %f", seconds, rate))
	var peak func() []answer
	var limits, usage []float64
	for second := range seconds {
		used = db.CPUTime()
		limits = append(limits, float64(db.Millicores())/1000)
		switch second {
		case quietSeconds - 3: // the logins at the start must not cause growth ahead of the load
			b.Policy("orders", policy+", mode: Auto}")
		case quietSeconds:
			peak = l.start(b, db, fmt.Sprintf("-T %d -R %f", l.peakSeconds, 4*rate))
		}
		time.Sleep(time.Until(start.Add(time.Duration(second+1) * time.Second)))
		usage = append(usage, (db.CPUTime() - used).Seconds())
	}
	answers := append(base(), peak()...)
	b.T.Logf("%.0f statements a second at first\nlimits %v\nusage %.2f", rate, limits, usage)

	var figures figure.Set
	slow := l.slowUntil(answers, start.Add(quietSeconds*time.Second))
	figures.Equal(l.name+": CPU limit when the load rises", limits[quietSeconds], "CPUs", float64(l.millicores)/1000)
	figures.AtMost(l.name+": time until latency recovers", slow.Seconds(), "s", 5)
	figures.Noted(l.name+": highest CPU limit", "CPUs", slices.Max(limits))
	figures.Noted(l.name+": median CPU usage at the peak", "CPUs", usage[quietSeconds:][:l.peakSeconds]...)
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

// start runs pgbench. The result waits for it, and fails if a statement has failed.
func (l recoveryLoad) start(b *testbed.Bed, db *testbed.Database, flags string) func() []answer {
	if l.script != "" {
		flags += " -f - <<<'" + l.script + "'"
	}
	p := b.Background(fmt.Sprintf("cd $(mktemp -d) && pgbench -n -l -h %s %s %s >/dev/null && cat *", db.IP(), l.flags, flags))
	return func() (answers []answer) {
		require.NoError(b.T, p.Wait(b.T.Context()), p.Tail())
		text, err := p.Output()
		require.NoError(b.T, err)
		for line := range strings.Lines(text) {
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
