package page_test

import (
	"context"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// searchRecords returns a page or a file, and its query. Each name in the reply is markup.
func searchRecords(t *testing.T, address string) (body string, sent v1alpha1.DiagnosticQuerySpec) {
	s := shop()
	s.Namespace = "shop"
	s.Queries = besidePeriods(s, func(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		r := query.Record{Member: "orders-0", Shard: markup, Probable: true}
		r.Record.Value = &agentpb.Record{
			Pod: "orders-0", Time: timestamppb.New(noon.Add(-1500 * time.Microsecond)), Duration: durationpb.New(time.Second),
			User: markup, Application: markup, Statement: markup, Tables: []string{markup}, Tags: map[string]string{"route": markup},
			TimeSplit: &agentpb.TimeSplit{Cpu: durationpb.New(250 * time.Millisecond), Asleep: durationpb.New(750 * time.Millisecond)},
		}
		sent = spec
		return &query.Records{
			Matched: 2, Records: []query.Record{r}, GroupBy: spec.Records.GroupBy,
			Groups:  []query.Message[*agentpb.RecordGroup]{{Value: &agentpb.RecordGroup{Keys: []string{markup}}}},
			Path:    &query.Path{Steps: []query.Record{r}, Unknown: []query.UnknownStep{{Name: "shard s2", Reason: "no record"}}},
			Members: []query.SearchedMember{{Name: "orders-1", Error: markup, Notes: []string{markup}}},
		}, nil
	})
	u, err := url.Parse(address)
	require.NoError(t, err)
	m, err := s.Page(t.Context(), u, noon)
	require.NoError(t, err)
	var b strings.Builder
	require.NoError(t, page.Frame{}.Write(&b, m))
	if m.File == "" {
		require.NotRegexp(t, "<img|\u202e", b.String())
	}
	return b.String(), sent
}

func TestRecordsAreSearchedAndLeadToTheirExecution(t *testing.T) {
	body, spec := searchRecords(t, "/records?database=orders&min=500ms&user=ann&tag=route%3D/pay&order=slowest&since=6h")
	require.Equal(t, v1alpha1.DiagnosticQuerySpec{
		Type:          v1alpha1.QueryRecords,
		Database:      "orders",
		At:            &metav1.Time{Time: noon.Local()},
		WindowSeconds: 6 * 3600,
		Records: &v1alpha1.RecordSearch{
			MinMicroseconds: 500_000, User: "ann", Tags: []string{"route=/pay"}, Slowest: true,
		},
	}, spec)
	require.Regexp(t, `orders-1 was not searched.*2 records.*records\?execution=[^"]*59.9985Z&amp;namespace=shop&amp;pod=orders-0`, body)

	body, spec = searchRecords(t, "/records?pod=orders-0&execution=2026-03-01T11:59:59.9985Z")
	require.Equal(t, 998500000, spec.Records.Execution.Nanosecond())
	require.Regexp(t, `250 ms</b> on CPU.*750 ms</b> asleep.*probable.*shard s2.*Unknown`, body)

	_, spec = searchRecords(t, "/records?trace="+strings.Repeat("a", 32))
	require.EqualValues(t, 14*24*3600, spec.WindowSeconds)
	body, _ = searchRecords(t, "/records?group=tag:route")
	require.Contains(t, body, "in=tag%253Aroute%3D")
}

func TestABadSearchKeepsItsFormAndSendsNothing(t *testing.T) {
	for parameter, hint := range map[string]string{"min=5": "needs a unit", "digest=select+1": "not SQL", "client=a": "IP address"} {
		body, spec := searchRecords(t, "/records?user=ann&"+parameter)
		require.Regexp(t, `value="ann".*`+hint, body)
		require.Empty(t, spec.Type)
	}
}

func recordLinks(body string) string {
	return strings.Join(regexp.MustCompile(`href="records[^<]*`).FindAllString(body, -1), "\n")
}

func TestStatementsAndIncidentsLinkToTheirSlowestExecutions(t *testing.T) {
	body, _ := searchRecords(t, ordersPath+"/statements/00c0ffee00c0ffee")
	require.Contains(t, recordLinks(body), `records?digest=00c0ffee00c0ffee&amp;namespace=shop&amp;order=slowest&amp;pod=orders-0`)
	body, _ = searchRecords(t, ordersPath)
	require.Regexp(t, `order=slowest&amp;pod=orders-0&amp;since=8m" class="button">Slowest executions`, recordLinks(body))
}

func TestASearchByTraceIDDoesNotInheritAPeriod(t *testing.T) {
	trace := "/records?trace=" + strings.Repeat("a", 32)
	for _, period := range []string{"&since=15m", "&from=2026-03-01T11:00:00Z&to=2026-03-01T11:15:00Z"} {
		body, spec := searchRecords(t, trace+period)
		require.EqualValues(t, 14*24*3600, spec.WindowSeconds)
		require.Contains(t, body, "narrowed=1")

		_, spec = searchRecords(t, trace+period+"&narrowed=1")
		require.EqualValues(t, 15*60, spec.WindowSeconds)
	}
}

func TestAnIncidentOpensTheRulesThatItCounts(t *testing.T) {
	s := shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		f := r.Explain.Findings[0]
		f.Kind = "sensitive-access"
		f.Evidence = []string{
			`4 times, last at 11:58:00: rule others, user "ann"`,
			`once, last at 11:58:30: rule loans, user "x: rule quiet, "`,
		}
	})

	u, err := url.Parse(ordersPath)
	require.NoError(t, err)
	m, err := s.Page(t.Context(), u, noon)
	require.NoError(t, err)

	var b strings.Builder
	require.NoError(t, page.Frame{}.Write(&b, m))
	require.Contains(t, recordLinks(b.String()), "rule=loans%2Cothers&")
}
