//go:build drivers

package drivers

import (
	"fmt"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// These checks apply to several engines. The numbers are those of the clients in testdata.

// calls expects, for each pattern, digests with exactly these call counts in ascending order.
type calls map[string][]int

func (want calls) check(t *assert.CollectT, r result) {
	for pattern, counts := range want {
		assert.Equal(t, counts, r.calls(pattern), "calls of the digests that match %q", pattern)
	}
}

// codes expects exactly these error codes.
type codes map[string]int

func (want codes) check(t *assert.CollectT, r result) {
	assert.Equal(t, map[string]int(want), r.codes, "error codes")
	for _, rec := range r.records {
		if rec.Kind == "failed" {
			assert.Contains(t, want, rec.Code, "code of a failed record")
		}
	}
}

func all(checks ...check) check {
	return func(t *assert.CollectT, r result) {
		for _, c := range checks {
			c(t, r)
		}
	}
}

// longSQL expects pairs of statements of equal length that differ only after 600 bytes, 9 KiB and 15 KiB.
// Their texts must keep the beginning, the table and the condition.
func longSQL(firstColumn string) check {
	want := calls{}
	for _, size := range []int{600, 9216, 15360} {
		want[fmt.Sprintf(`^select .*%s.* from long_%d where a = \?`, firstColumn, size)] = []int{7}
		want[fmt.Sprintf(`^select .*%s.* from long_%d where b = \?`, firstColumn, size)] = []int{11}
	}
	return want.check
}

// abandoned expects two statements whose client left, and on which the server spent at least atLeast seconds each.
func abandoned(pattern string, atLeast float64) check {
	return func(t *assert.CollectT, r result) {
		d := r.only(t, pattern)
		assert.Equal(t, 2, d.calls())
		assert.EqualValues(t, 2, d.Abandoned)
		assert.Equal(t, 2, r.abandoned, "abandoned statements of the instance")
		assert.GreaterOrEqual(t, d.seconds(), 2*atLeast)
		records := r.recordsOf(d)
		assert.Len(t, records, 2)
		for _, rec := range records {
			assert.True(t, rec.Abandoned, "%+v", rec)
			assert.Equal(t, d.Text, rec.Statement)
			assert.GreaterOrEqual(t, rec.DurationSeconds, atLeast)
			if d.Errors == 0 {
				assert.Equal(t, "slow", rec.Kind)
			}
		}
	}
}

// idle is for clients that wait 5 seconds for an event and then leave. That wait is not a statement.
func idle(t *assert.CollectT, r result) {
	assert.NotEmpty(t, r.digests)
	assert.Zero(t, r.abandoned)
	for _, rec := range r.records {
		assert.False(t, rec.Abandoned, "%+v", rec)
		assert.Less(t, rec.DurationSeconds, 4.5, "%+v", rec)
	}
}

// finished expects the statement that was shown as running to be counted once, with its whole duration.
func finished(pattern string) check {
	return func(t *assert.CollectT, r result) {
		d := r.only(t, pattern)
		assert.Equal(t, 1, d.calls())
		assert.Zero(t, d.Abandoned)
		assert.GreaterOrEqual(t, d.seconds(), 1.0)
	}
}

const (
	// rounds is how many pipelines a client sends. Each has one statement that sleeps for 50 ms.
	rounds = 20
	slept  = rounds * 0.05
)

// exactPipeline expects the time under the slow member and the errors under the failing one.
func exactPipeline(slow, failing, fast, code string) check {
	return func(t *assert.CollectT, r result) {
		s := r.only(t, slow)
		f := r.only(t, failing)
		q := r.only(t, fast)
		assert.Equal(t, []int{rounds, rounds, rounds}, []int{s.calls(), f.calls(), q.calls()}, "calls")
		assert.Equal(t, []count{0, rounds, 0}, []count{s.Errors, f.Errors, q.Errors}, "errors")
		assert.Equal(t, []count{0, 0, 0}, []count{s.Batched, f.Batched, q.Batched}, "batched calls")
		assert.GreaterOrEqual(t, s.seconds(), slept)
		assert.LessOrEqual(t, s.seconds()+f.seconds()+q.seconds(), r.measured.Elapsed)
		codes{code: rounds}.check(t, r)
	}
}

// batchPipeline expects each member's calls under its own digest, and the time under a batch that names them all.
func batchPipeline(members ...string) check {
	return func(t *assert.CollectT, r result) {
		batch := r.only(t, "^batch: ")
		assert.Equal(t, rounds, batch.calls())
		assert.GreaterOrEqual(t, batch.seconds(), slept)
		assert.LessOrEqual(t, batch.seconds(), r.measured.Elapsed)
		for _, member := range members {
			d := r.only(t, "^"+member)
			assert.Equal(t, rounds, d.calls(), member)
			assert.EqualValues(t, rounds, d.Batched, member)
			assert.Zero(t, d.seconds(), member)
			assert.Regexp(t, "(?i)[:;] "+member, batch.Text)
		}
	}
}

func errorsOf(pattern string, want int) check {
	return func(t *assert.CollectT, r result) {
		assert.EqualValues(t, want, r.only(t, pattern).Errors, "errors of %q", pattern)
	}
}

// taggedStatements expects n statements with a different comment each under one digest.
func taggedStatements(pattern string, n int) check {
	return func(t *assert.CollectT, r result) {
		assert.Equal(t, []int{n}, r.calls(pattern))
		for _, d := range r.digests {
			assert.NotEqual(t, "unsampled", d.ID, "%v", d)
		}
	}
}

// traceparent is the trace context that the clients derive from a number.
func traceparent(n int) string { return fmt.Sprintf("00-%032x-%016x-01", 0xabc000+n, 0xdef000+n) }

// traced expects three slow and three failed statements, with a leading comment, a trailing one,
// and a trailing one behind 2 KiB of text.
func traced(t *assert.CollectT, r result) {
	// The failed statements name an unknown column, so only their keyword is shown.
	texts := map[string]string{"slow": "as traced", "failed": "select …"}

	got := map[string][]string{}
	for _, rec := range r.records {
		if strings.Contains(rec.Statement, texts[rec.Kind]) {
			got[rec.Kind] = append(got[rec.Kind], rec.Traceparent)
		}
	}
	assert.ElementsMatch(t, []string{traceparent(1), traceparent(2), traceparent(3)}, got["slow"])
	assert.ElementsMatch(t, []string{traceparent(4), traceparent(5), traceparent(6)}, got["failed"])

	var exemplars []string
	for line := range strings.Lines(r.agent.metrics(t)) {
		if _, exemplar, ok := strings.Cut(line, " # "); ok && strings.HasPrefix(line, "db_server_operation_duration_seconds_bucket") {
			exemplars = append(exemplars, exemplar)
		}
	}
	// A bucket keeps one exemplar.
	assert.Regexp(t, `trace_id="0{26}abc00[123]"`, strings.Join(exemplars, ""), "exemplar of a slow statement")
	assert.Regexp(t, `trace_id="0{26}abc00[456]"`, strings.Join(exemplars, ""), "exemplar of a failed statement")
}

// fetched expects the rows of a cursor and at least this much time under its query.
func fetched(pattern string, rows int, atLeast float64) check {
	return func(t *assert.CollectT, r result) {
		d := r.only(t, pattern)
		assert.EqualValues(t, rows, d.Rows)
		assert.GreaterOrEqual(t, d.seconds(), atLeast)
		assert.LessOrEqual(t, d.seconds(), r.measured.Elapsed)
		assert.Empty(t, r.matching(`^(fetch|getMore)`))
	}
}

// dominant expects a new heavy statement on the list within 5 seconds, although lighter ones have filled it.
func dominant(t *assert.CollectT, r result) {
	d := r.only(t, "as dominant")
	require.NotZero(t, r.measured.Started)
	assert.LessOrEqual(t, float64(d.Since.UnixMilli())/1000-r.measured.Started, 5.0)
}
