package page_test

import (
	"context"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// slowerOrders has markup in every text that a client chooses.
func slowerOrders() *query.Comparison {
	planOf := func(operator string) query.Message[*agentpb.ExecutionPlan] {
		return query.Message[*agentpb.ExecutionPlan]{
			Value: &agentpb.ExecutionPlan{Fingerprint: operator, Root: &agentpb.PlanNode{Operator: operator, Table: markup}},
		}
	}

	primary := query.Group{Role: "primary"}
	before := query.Span{From: noon.Add(-time.Hour), To: noon.Add(-30 * time.Minute)}
	after := query.Span{From: noon.Add(-29 * time.Minute), To: noon}
	return &query.Comparison{
		Namespace:     "shop",
		Database:      "orders",
		Verdict:       query.Worse,
		Reason:        "a statement takes 9 ms " + markup,
		Change:        before.To,
		Before:        before,
		After:         after,
		Checks:        []query.Check{{Name: "latency", Verdict: query.Worse, Message: markup}},
		Changes:       []query.Change{{Time: before.To, Kind: "setting", Member: "orders-0", Detail: markup}},
		Interruptions: []query.Interruption{{Group: primary, LostSeconds: 12}},
		Statements: []query.StatementChange{{
			Digest:       "00c0ffee00c0ffee",
			Text:         markup,
			FormerDigest: "00c0ffee00c0ff00",
			FormerText:   markup,
			Trend:        query.TrendSlower,
			Groups:       []query.Group{primary},
			Before:       query.Cost{OwnSeconds: 0.001},
			After:        query.Cost{OwnSeconds: 0.009},
			Cause:        "cpu",
			PlanBefore:   planOf("Index Scan"),
			PlanAfter:    planOf("Seq Scan"),
		}},
		Errors:  []query.ErrorChange{{Code: markup, After: 7}},
		Clients: []query.MissingClient{{Address: "10.0.0.2", Workload: "deployment/batch", Running: true}},
		Copies:  []query.LostCopy{{Pod: "orders-2", Reason: "it does not replicate"}},
		Series:  []query.Point{{Span: before, CallsPerSecond: 9, OwnSeconds: 0.001}, {Span: after, CallsPerSecond: 9, OwnSeconds: 0.009}},
	}
}

func TestAnExportedComparisonHasEveryPart(t *testing.T) {
	var b strings.Builder
	require.NoError(t, page.ExportComparison(&b, slowerOrders(), noon))

	assert.NotContains(t, b.String(), markup)
	assert.NotContains(t, b.String(), "href=", "the file stands alone")
	for _, part := range []string{
		"Worse", "about 12 s are missing", "Own time per call", "9×", "Index Scan", "Seq Scan", "deployment/batch", "orders-2",
		"New errors",
	} {
		assert.Contains(t, b.String(), part)
	}
}

func TestAChangeMarkLeadsToItsComparison(t *testing.T) {
	at := noon.Add(-10 * time.Minute)
	s := shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		r.Explain.Changes = []*agentpb.RecordedChange{{Time: timestamppb.New(at), Kind: "setting", Detail: "work_mem changed"}}
	})

	var asked v1alpha1.DiagnosticQuerySpec
	s.Queries = besidePeriods(s, func(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		asked = spec
		return slowerOrders(), nil
	})

	var b strings.Builder
	m, _ := visit(t, s, ordersPath)
	require.NoError(t, m.Render(&b))
	links := regexp.MustCompile(`href="([^"]*/compare\?[^"]*)"`).FindAllStringSubmatch(b.String(), -1)
	require.Len(t, links, 2, "the mark and the row")

	assert.Regexp(t, "Is it as good as before.*Worse.*Plan before.*Plan after", textAt(t, s, "/"+html.UnescapeString(links[0][1])))
	assert.Equal(t, "orders-0", asked.Pod)
	assert.Equal(t, "setting", asked.Compare.Kind)
	assert.True(t, asked.Compare.Change.Time.Equal(at))
}

func TestWrongInputKeepsTheComparisonsForm(t *testing.T) {
	s := page.Source{Queries: answering(slowerOrders())}
	for parameters, message := range map[string]string{
		"change=yesterday": "is not a time",
		"since=5":          "needs a unit",
		"guards=max-p99=x": "nvalid limit",
		"beforeFrom=10:00": "all four times",
	} {
		m, status := visit(t, s, "/databases/shop/orders/compare?"+parameters)
		assert.Equal(t, http.StatusBadRequest, status, parameters)
		assert.Contains(t, textOf(t, m), message)
	}
}
