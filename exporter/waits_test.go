package exporter

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTheDigestsSplitUsesWhatIsLeftOfTheScrape(t *testing.T) {
	for instances, complete := range map[int]bool{10: true, 26: false} {
		body := get(t, New(hold(full(instances, 100)), usualBounds()).Handler(), "/metrics", "").Body.String()
		require.LessOrEqual(t, strings.Count(body, "\n")-strings.Count(body, "\n#")-1, 30_000)
		require.Equal(t, 100*instances, strings.Count(body, "\ndb_query_digest_info{"))
		require.Equal(t, complete, strings.Count(body, "\ndb_query_digest_time_seconds_total{") == 2*100*instances)
		require.Equal(t, 2*instances,
			strings.Count(body, `time_seconds_total{container="postgres",db_system_name="postgresql",digest="00c0ffee00c0ffee"`),
			"every instance has its heaviest digest")
	}
}

func TestExemplarsAreInTheFormatsThatCarryThem(t *testing.T) {
	snap := snapshot()
	snap.Instances[0].Operations[0].Exemplars = []state.Exemplar{
		{TraceID: "old", SpanID: "1", Duration: 2 * time.Millisecond, Time: taken()},
		{TraceID: "new", SpanID: "2", Duration: 10 * time.Millisecond, Time: taken()},
		{TraceID: "long", SpanID: "3", Duration: time.Minute, Time: taken()},
	}
	h := New(hold(snap), bounds()).Handler()
	open := get(t, h, "/metrics", "application/openmetrics-text; version=1.0.0").Body.String()
	require.Contains(t, open, `le="0.01"} 9 # {trace_id="new",span_id="2"} 0.01 `)
	require.Contains(t, open, `le="+Inf"} 10 # {trace_id="long",span_id="3"} 60.0 `)
	plain := get(t, h, "/metrics", "").Body.String()
	require.NotContains(t, plain, `trace_id="`)
	require.Equal(t, strings.Count(get(t, fixed().Handler(), "/metrics", "").Body.String(), "+Inf"), strings.Count(plain, "+Inf"))
	native := 0
	for _, mf := range decode(t, get(t, h, "/metrics", protobufFormat).Body) {
		for _, m := range mf.GetMetric() {
			native += len(m.GetHistogram().GetExemplars())
		}
	}
	require.Equal(t, 3, native)
}

func TestHeaviestDigestsKeepWaitClassesOnLargeNode(t *testing.T) {
	body := get(t, New(hold(full(110, 25)), usualBounds()).Handler(), "/metrics", "").Body.String()
	require.Equal(t, 110*10, strings.Count(body, "\ndb_query_digest_info{"))
	require.Equal(t, 110*minDetailed*2, strings.Count(body, "\ndb_query_digest_time_seconds_total{"))
}
