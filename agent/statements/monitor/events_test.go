package monitor

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

func TestAnAbandonedStatementIsCountedAndRecordedAsSlow(t *testing.T) {
	e := auditing(t)
	s, cancel := e.records.Subscribe("a", nil)
	defer cancel()
	e.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte("select pg_sleep(9)")})
	r := probe.Record{
		ID: "a", Hash: 1, Uncounted: true, Operation: "select", Aborted: true, Abandoned: true,
		Duration: time.Second, Time: probe.TimeSplit{Asleep: time.Second},
	}
	for code, want := range map[string]string{"": record.CodeAborted, "57014": "57014"} {
		r.Code = code
		e.Record(&r)
		require.Len(t, s.C, 1)
		got := <-s.C
		require.Equal(t, []string{record.KindSlow, want}, []string{got.Kind, got.Code})
	}

	all, err := e.digests.Tick()
	require.NoError(t, err)
	require.Equal(t, uint64(2), all["a"][0].Abandoned)
	require.Equal(t, state.TimeSplit{Asleep: 2 * time.Second}, all["a"][0].Time)
}

func TestRunningStatementsAreTheOldestWithTheirText(t *testing.T) {
	e := auditing(t)
	e.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte("select " + strings.Repeat("name, ", 400) + "id from t where id = 7")})
	all := make([]probe.RunningStatement, 2*maxRunning)
	all[7] = probe.RunningStatement{Hash: 1, Age: time.Hour, Blocked: true}
	all[8] = probe.RunningStatement{Digest: probe.DigestTLS, Operation: "tls", Age: time.Minute}
	e.digests.Running("a", 0, 1, time.Hour)
	got := oldestRunning(e.digests, "a", all)
	require.Len(t, got, maxRunning)
	require.Regexp(t, `^select name, .* … from t where id = \?$`, got[0].Text)
	require.True(t, got[0].Blocked)
	require.Equal(t, state.RunningStatement{Digest: state.DigestTLS, Operation: "tls", Age: time.Minute}, got[1])
	require.Equal(t, state.DigestUnsampled, got[2].Digest)
}

func TestOnlyAWholeTextIsReadPastAnEscapedQuote(t *testing.T) {
	e := auditing(t)
	d := dialectOf(state.MySQL)
	require.NoError(t, e.digests.Watch([]digest.Server{{ID: "a", Lexer: d, WholeLexer: d.complete(), Top: 1}}))
	text := []byte(`select a from t where b = 'rock \' roll' and c = 1`)
	e.Text(&probe.Text{ID: "a", Hash: 1, Text: text})
	e.Text(&probe.Text{ID: "a", Hash: 2, Text: text, Truncated: true})
	require.Equal(t, "select a from t where b = ? and c = ?", e.digests.Running("a", 0, 1, time.Second).Text)
	require.Regexp(t, `^select a from t where b = [? ]*…$`, e.digests.Running("a", 0, 2, time.Second).Text)
}

func TestExemplarsAreTheLatestValidTracesOfSlowAndFailedStatements(t *testing.T) {
	const (
		trace = "0af7651916cd43dd8448eb211c80319c"
		span  = "b7ad6b7169203331"
	)
	e := auditing(t)
	r := probe.Record{ID: "a", Operation: "select", Slow: true, Traceparent: "00-" + trace + "-" + span + "-01"}
	for r.Duration = range 3 * maxExemplars {
		e.Record(&r)
	}

	e.Record(&probe.Record{ID: "a", Operation: "select", Slow: true, Traceparent: "hunter2"})
	e.Record(&probe.Record{ID: "a", Operation: "select", Audited: true, Traceparent: r.Traceparent})
	e.Record(&probe.Record{ID: "a", Operation: "select", Error: true, Failed: true, Traceparent: r.Traceparent})
	got := e.exemplars.of(histogramKey{"a", "select", false})
	require.Len(t, got, maxExemplars)
	require.Equal(t, state.Exemplar{TraceID: trace, SpanID: span, Duration: r.Duration}, got[maxExemplars-1])
	require.Len(t, e.exemplars.of(histogramKey{"a", "select", true}), 1)
	e.exemplars.retain([]state.Instance{{ID: "b"}})
	require.Empty(t, e.exemplars.latest)
}

func TestEnginesWithTheirOwnSchedulerArePooled(t *testing.T) {
	for engine, want := range map[state.Engine]bool{
		state.TiDB: true, state.FerretDB: true, state.OceanBase: true, state.PostgreSQL: false, state.MongoDB: false,
	} {
		require.Equal(t, want, watched(&state.Instance{Engine: engine}, state.StatementsPolicy{}).Pooled, engine)
	}
}
