package rpc

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func TestThePercentileOfOneCallIsNotLongerThanThatCall(t *testing.T) {
	const bucketEnd = 1180 * time.Millisecond
	one := trend.Counts{Calls: 1, Busy: time.Second}
	step := trend.Summary{
		Start: diagnosisStart, Length: trend.Step, Statements: true, Total: one, P99: bucketEnd,
		Digests: []trend.DigestSummary{{ID: "d", Counts: one, P99: bucketEnd}},
	}

	for _, digest := range []string{"", "d"} {
		r := detailReply(trendbook.History{Points: []trend.Summary{step}}, explain.Page{From: step.Start, To: step.End()}, digest)
		require.Equal(t, time.Second, r.Digests[0].P99.AsDuration())
		require.Equal(t, time.Second, r.Steps[0].P99.AsDuration())
	}
}

func TestAStatementOutsideTheHeaviestIsUnknown(t *testing.T) {
	blocked := trend.DigestSummary{ID: "d", Load: &state.TimeSplit{Asleep: 2 * trend.Step}}
	blocked.Unfinished = 2 * trend.Step
	h := trendbook.History{Texts: map[string]string{"d": strings.Repeat("column, ", 100)}}
	end := diagnosisStart
	ten := trend.Counts{Calls: 10}
	for _, d := range []trend.DigestSummary{blocked, {ID: "all", Counts: ten}, {ID: "some"}, {ID: state.DigestOther, Counts: ten}} {
		h.Points = append(h.Points, trend.Summary{
			Start: end, Length: trend.Step, Statements: true, Total: ten, Digests: []trend.DigestSummary{d},
		})
		end = end.Add(trend.Step)
	}

	r := detailReply(h, explain.Page{From: diagnosisStart, To: end}, "d")
	require.Equal(t, h.Texts["d"], r.Digests[0].Text)
	require.Len(t, r.Steps, 2)
	require.Equal(t, 2*trend.Step, r.Steps[0].Load.Asleep.AsDuration())
	load := r.Digests[0].Trend
	require.Equal(t, []float32{2, 0, -1, -1}, []float32{load[0], load[5], load[10], load[15]})
}
