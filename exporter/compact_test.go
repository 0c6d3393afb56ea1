package exporter

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/deploy/monitoring"
)

// sumOf adds up the series of a scrape that start with a match of pattern.
func sumOf(t *testing.T, e *Exporter, pattern string) (sum float64, series int) {
	t.Helper()
	body := get(t, e.Handler(), "/metrics", "").Body.String()
	for _, m := range regexp.MustCompile(`(?m)^`+pattern+`.* (\S+)$`).FindAllStringSubmatch(body, -1) {
		v, err := strconv.ParseFloat(m[1], 64)
		require.NoError(t, err)
		sum = sum + v
		series = series + 1
	}
	return sum, series
}

func TestCompactSetHasWhatRulesAndDashboardsRead(t *testing.T) {
	files, err := monitoring.Files()
	require.NoError(t, err)
	used := map[string]bool{}
	for _, f := range families(bounds(), 0) {
		for _, m := range f.metrics {
			for path, content := range files {
				require.False(t, m.omitted && strings.Contains(string(content), m.name), "%s reads %s", path, m.name)
			}
			for _, pattern := range append(compactOmitted, compactSparse...) {
				used[pattern] = used[pattern] || matchesAny([]string{pattern}, m.name)
			}
		}
	}

	for pattern, ok := range used {
		require.True(t, ok, "%s matches no metric", pattern)
	}
}

func TestCompactSetKeepsTotals(t *testing.T) {
	src := hold(full(2, 100))
	whole := New(src, usualBounds())
	compact := New(src, usualBounds(), WithCompact(true))
	const statements = `db_server_operation_duration_seconds`
	for _, pattern := range []string{
		statements + `_count`, statements + `_sum.*name="(?:copy|ddl|bulk)"`,
		statements + `_bucket.*name="(?:select|insert|update|delete|call|txn|set|other|interactive)".*le="(?:0.0005|0.1)"`,
		`db_query_digest_duration_seconds_sum`, `db_query_digest_errors_total`, `db_server_load_seconds_total`,
		`mooring_instance_fsync_duration_seconds_bucket.*le="0.025"`, `node_cpu_seconds_total.*mode="user"`,
		`db_server_logins_total.*failed`,
	} {
		got, series := sumOf(t, compact, pattern)
		want, _ := sumOf(t, whole, pattern)
		require.Positive(t, series, pattern)
		require.InDelta(t, want, got, 1e-6, pattern)
	}

	complete, all := sumOf(t, compact, "mooring_exporter_success")
	require.EqualValues(t, all, complete)
	_, few := sumOf(t, compact, `\w.*pod="pg-0"`)
	_, many := sumOf(t, whole, `\w.*pod="pg-0"`)
	require.Less(t, few, many/5)
	_, perCPU := sumOf(t, compact, `node_.*cpu="`)
	require.Zero(t, perCPU)
}

func TestSparseCounterShowsItsFirstIncrease(t *testing.T) {
	snap := full(1, 1)
	now := taken()
	e := New(hold(snap), usualBounds(), WithCompact(true), WithClock(func() time.Time { return now }))
	for _, step := range []struct{ actual, series, served uint64 }{{0, 0, 0}, {7, 1, 0}, {7, 1, 0}, {8, 1, 8}} {
		snap.Instances[0].Statements.Abandoned = step.actual
		now = now.Add(15 * time.Second)
		served, series := sumOf(t, e, "db_server_abandoned_statements_total")
		require.EqualValues(t, step.series, series)
		require.EqualValues(t, step.served, served)
	}
}

func TestSparseHistogramAppearsWithItsFirstObservation(t *testing.T) {
	const fsyncs = "mooring_instance_fsync_duration_seconds_count"
	snap := full(1, 1)
	e := New(hold(snap), usualBounds(), WithCompact(true))
	usage := snap.Instances[0].Usage
	used := usage.IO
	usage.IO = []state.Operation{{Name: "fsync", Classic: make([]uint64, len(used[0].Classic))}}
	_, series := sumOf(t, e, fsyncs)
	require.Zero(t, series)
	usage.IO = used
	served, _ := sumOf(t, e, fsyncs)
	require.Positive(t, served)
}

func TestCompactSetHasPeriodsOnceOneIsThrottled(t *testing.T) {
	const periods = "container_cpu_cfs_periods_total"
	snap := full(1, 1)
	e := New(hold(snap), usualBounds(), WithCompact(true))
	cpu := &snap.Instances[0].Usage.Group.CPU
	cpu.Periods = 500
	cpu.ThrottledPeriods = 0
	_, series := sumOf(t, e, periods)
	require.Zero(t, series)
	cpu.ThrottledPeriods = 1
	served, _ := sumOf(t, e, periods)
	require.EqualValues(t, 500, served, "a start at zero would count all earlier periods as new")
}
