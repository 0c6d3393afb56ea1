package page_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	ordersPath = "/instances/shop/orders-0"
	markup     = `"><img src=x></script>` + "\r\u202e"
)

// blocked is a period that ends in a lock wait. Before today, it has half the calls.
func blocked(spec v1alpha1.DiagnosticQuerySpec) *query.PodPeriod {
	end := noon
	rate := 200.0
	length := time.Duration(spec.WindowSeconds) * time.Second / 30
	if spec.At != nil {
		end = spec.At.Time
	}
	if end.Day() != noon.Day() {
		rate /= 2
	}

	since := timestamppb.New(end.Add(-2 * length))
	r := &agentpb.DiagnoseReply{
		Detail: true, Load: []*agentpb.SessionLoad{{Dimension: "user", Name: markup, Sessions: 1}},
		Ended: &agentpb.EndedConnections{Clients: []*agentpb.ClientOutcome{
			{Client: "10.0.0.7", Workload: markup, Stage: "handshake", EndedBy: "client", Result: "tls_failed", Count: 360},
		}},
		Transactions: []*agentpb.TransactionLoad{{Statements: []string{"begin", markup}}},
		Explain: &agentpb.ExplainReply{
			Changes: []*agentpb.RecordedChange{{Time: since, Kind: "ddl", Detail: markup}},
			Findings: []*agentpb.Finding{{
				Severity: "critical", Title: "2 statements blocked", Since: since, Next: "end it: KILL 41",
				Evidence: []string{"blocker: session 41", "> waiting: session 42", markup}, ChainLines: 2,
				Advice: []*agentpb.AdviceStep{{Action: "end-blocker", Argument: "KILL 41"}},
				Blocking: &agentpb.Blocking{Waiting: 2, Chain: []*agentpb.ChainLink{
					{Session: &agentpb.Session{Id: 41, Application: markup, Text: markup}, EndCommand: "KILL 41"},
					{Depth: 1, Session: &agentpb.Session{Id: 42}}, {Depth: 2, Session: &agentpb.Session{Id: 43}},
				}},
			}},
		},
	}
	for i := range 30 {
		load := &agentpb.TimeSplit{Cpu: durationpb.New(length), Asleep: durationpb.New(3 * length)}
		r.Steps = append(r.Steps, &agentpb.HistoryStep{
			Start: timestamppb.New(end.Add(time.Duration(i-30) * length)), Length: durationpb.New(length), Statements: true,
			Calls: uint64(rate * length.Seconds()), Load: load, Unread: &agentpb.Unread{}, CpuLimitMillicores: 2000,
		})
		r.Digests = append(r.Digests, &agentpb.DigestLoad{
			Id: fmt.Sprint("d", i), Text: fmt.Sprint("select c", i, strings.Repeat(", more", 99), markup), LoadSplit: load,
			Load: 1 / float64(i+1), CallsPerSecond: rate * float64(i), Mean: durationpb.New(110131268 * time.Microsecond),
		})
	}

	p := &query.PodPeriod{Instance: query.InstanceState{Namespace: "shop", Pod: spec.Pod, Role: markup}}
	p.Instances = []query.Instance{{Name: spec.Pod, Diagnosis: query.Message[*agentpb.DiagnoseReply]{Value: r}}}
	return p
}

func shop(edits ...func(*query.PodPeriod, *agentpb.DiagnoseReply)) page.Source {
	return page.Source{
		Fleet: func(_ context.Context, f *page.Fleet) error {
			f.Instances = []query.InstanceState{
				{Namespace: "shop", Pod: "cache-0", Engine: "redis", Site: "east", Health: "ok"},
				{Namespace: "shop", Pod: "fresh-0", Engine: "redis", Site: "west", Role: markup},
				{Namespace: "shop", Pod: "ledger-0", Engine: "mysql", Health: "ok", Trouble: "it is not pinned"},
				{Namespace: "shop", Pod: "orders-0", Grade: "Core", Health: "critical", Trouble: "2 statements blocked"},
			}
			return nil
		},
		Queries: querytest.Func(func(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
			if spec.Type != v1alpha1.QueryPeriod {
				return nil, errors.New("the shop has no reply to this query")
			}

			p := blocked(spec)
			for _, edit := range edits {
				edit(p, p.Instances[0].Diagnosis.Value)
			}
			return p, nil
		}),
	}
}

func visit(t *testing.T, s page.Source, address string) (page.Main, int) {
	u, err := url.Parse(address)
	require.NoError(t, err)
	m, err := s.Page(t.Context(), u, noon)
	if err != nil {
		m = page.Failure(err)
	}
	return m, m.Status()
}

func textAt(t *testing.T, s page.Source, address string) string {
	m, _ := visit(t, s, address)
	return textOf(t, m)
}

func TestFleetListsSickInstancesFirstAndFilters(t *testing.T) {
	for address, want := range map[string]string{
		"/":                        "4instances2with problems.*orders-0.*Critical.*ledger-0.*Warning.*fresh-0.*Unknown.*cache-0.*OK",
		"/?q=BLOCKED+ord":          "1instance.*orders-0",
		"/?grade=Core":             "1instance.*orders-0",
		"/?engine=redis&zone=west": "1instance.*mysql.*fresh-0",
		"/?q=nothing":              "No instance matches",
	} {
		require.Regexp(t, want, textAt(t, shop(), address), address)
	}
}

func TestInstancePageStartsWithTheAnswer(t *testing.T) {
	text := textAt(t, shop(), ordersPath)
	require.Regexp(t, "Critical2 statements blocked.*Next step.*Load by wait class.*CPU limit.*11:30.*DDL.*Session 41.*select c29", text)
	require.Contains(t, text, "|asleep 75%||5.8k|110 s|–|unknown|")
	require.Equal(t, 1, strings.Count(strings.ToLower(text), "session 42"))
	require.Equal(t, 1, strings.Count(text, "KILL 41"))
	require.Regexp(t, "Zero wherever measured: [^:]*Errors per second.*Not measured: .*Replication lag", text)
	require.Regexp(t, `10\.0\.0\.7.?TLS failed.?handshake.?client.*360`, text)
}

func TestATypedFindingIsShownWhateverItsWords(t *testing.T) {
	text := textAt(t, shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		f := r.Explain.Findings[0]
		f.Digest = "00c0ffee00c0ffee"
		f.Advice = []*agentpb.AdviceStep{{Action: "end-blocker", Argument: "KILL 41"}}
		f.ChainLines = 1
		f.Evidence = []string{"in other words", "blocker: not part of the chain"}
	}), ordersPath)
	require.NotContains(t, text, "in other words")
	require.Regexp(t, "not part of the chain.*Open the statement", text)
	require.Equal(t, 1, strings.Count(text, "KILL 41"))
}

func TestAStatementInTheAdviceCanBeCopied(t *testing.T) {
	const ddl = "CREATE INDEX ON orders (customer);"
	source := shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		f := r.Explain.Findings[0]
		f.Next = "review and run " + ddl + " see its plans"
		f.Advice = []*agentpb.AdviceStep{{Action: "create-index", Argument: ddl}, {Action: "see-plan", Argument: "d0"}}
	})
	require.Contains(t, textAt(t, source, ordersPath), "Next step: review and run "+ddl+"CopySee its plans")
}

func TestVerdictClaimsOnlyWhatIsKnown(t *testing.T) {
	type reply = agentpb.DiagnoseReply
	for want, edit := range map[string]func(*query.PodPeriod, *reply){
		"OKNo problems found in this period": func(_ *query.PodPeriod, r *reply) { r.Explain.Findings[0].Severity = "notice" },
		"OKNo problems found now.*Earlier: 2 statements": func(_ *query.PodPeriod, r *reply) {
			r.Explain.Findings[0].Until = timestamppb.New(noon)
		},
		"UnknownNo measurements after 11:40:00": func(_ *query.PodPeriod, r *reply) {
			r.Explain = nil
			r.Steps = r.Steps[:20]
		},
		"UnknownNo measurements.*no agent": func(p *query.PodPeriod, _ *reply) { p.Instances[0] = query.Instance{Error: "no agent"} },
		"CriticalThe pod is not ready": func(p *query.PodPeriod, r *reply) {
			r.Explain.Findings[0].Severity = "warning"
			p.Instance.Health = "critical"
			p.Instance.Trouble = "the pod is not ready"
		},
		"UnknownStatements are not measured.*Next step: run doctor": func(_ *query.PodPeriod, r *reply) {
			r.Explain.Findings = nil
			r.Explain.Verdict = &agentpb.Verdict{Value: "unknown", Reason: "statements are not measured", Next: "run doctor"}
		},
		"OKNo problems found.*Evidence: clients are served": func(_ *query.PodPeriod, r *reply) {
			r.Explain.Findings = nil
			r.Explain.Verdict = &agentpb.Verdict{Value: "healthy", Reason: "clients are served"}
		},
		"UnknownNot diagnosed yet": func(p *query.PodPeriod, r *reply) {
			r.Explain = nil
			p.Instance.Health = "unknown"
		},
		"Errors/sunknown": func(_ *query.PodPeriod, r *reply) { r.Steps[3].Unread.Encrypted = r.Steps[3].Calls },
	} {
		require.Regexp(t, want, textAt(t, shop(edit), ordersPath))
	}
}

func TestAnOutageIsNotExportedAsHealthy(t *testing.T) {
	for want, edit := range map[string]func(*query.PodPeriod, *agentpb.DiagnoseReply){
		"UnknownNo measurements after 11:40:00": func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) { r.Steps = r.Steps[:20] },
		"Unknown.*20 min were not measured":     func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) { r.Steps = r.Steps[10:] },
		"CriticalDownNext step": func(p *query.PodPeriod, _ *agentpb.DiagnoseReply) {
			p.Others = []query.InstanceState{{Server: "orders-0", Health: "critical", Trouble: "down"}}
		},
	} {
		s := shop(edit, func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) { r.Explain = nil })
		require.Regexp(t, want, textAt(t, s, ordersPath+"?export=html&from=2026-03-01T11:00&to=2026-03-01T12:00"))
	}
}

func TestAStatementHasTheLoadOfItsRow(t *testing.T) {
	require.Contains(t, textAt(t, shop(), ordersPath+"/statements/d0"), "Average load1Calls/s0")
}

func TestAnOpenedIncidentComesFirst(t *testing.T) {
	start := noon.Add(-20 * time.Minute)
	s := shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		r.Digests[0].Id = "00c0ffee00c0ffee"
		r.Explain.Findings = append(r.Explain.Findings, &agentpb.Finding{
			Kind: "slow", Severity: "warning", Title: "slower: digest 00c0ffee00c0ffee", Since: timestamppb.New(start),
		})
	})
	require.Contains(t, textAt(t, s, fmt.Sprint(ordersPath, "?finding=slow.", start.Unix())), "ExportWarningSlower: select c0")
}

func TestComparisonWithAnEarlierPeriod(t *testing.T) {
	s := shop()
	s.Queries = besidePeriods(s, answering(slowerOrders()))
	require.Regexp(t, "Worse.*takes 9 ms.*against the week beforeOpen the comparison.*Calls/s200 .was 100..*week before",
		textAt(t, s, ordersPath+"?compare=week"))

	s.Queries = querytest.Func(func(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		if spec.At != nil {
			return nil, errors.New(noon.Sub(spec.At.Time).String() + " is too early")
		}
		return blocked(spec), nil
	})
	require.Regexp(t, "nothing to compare with: 24h0m0s is too early.*select c29", textAt(t, s, ordersPath+"?compare=day"))
}

func TestInvalidAddressesNameTheMistake(t *testing.T) {
	for parameters, want := range map[string]string{
		"since=1s": "from 30 s", "since=9999h": "to 14 d", "compare=year": "day or week", "to=2026-01-01T00:00": "Enter the start",
		"from=2026-01-02T00:00&to=2026-01-01T00:00": "ends after its start", "from=2999-01-01T00:00&to=2999-01-02T00:00": "in the past",
	} {
		m, status := visit(t, shop(), ordersPath+"?"+parameters)
		require.Equal(t, http.StatusBadRequest, status, parameters)
		require.Contains(t, textOf(t, m), want)
	}
	_, status := visit(t, shop(), "/instances//orders-0")
	require.Equal(t, http.StatusNotFound, status, "an empty namespace must not mean all")
}

func TestNamesAndTextsAreNotMarkup(t *testing.T) {
	for _, address := range []string{"/", ordersPath, ordersPath + "/statements/d0", ordersPath + "?export=html"} {
		m, _ := visit(t, shop(), address)
		var b strings.Builder
		require.NoError(t, page.Frame{}.Write(&b, m))
		require.Contains(t, b.String(), "&lt;img src=x&gt;")
		require.NotRegexp(t, "<img|\r|\u202e", b.String())
		if m.File != "" {
			require.NotRegexp(t, `(href|src|action)="|url\(`, b.String(), "an export refers to nothing else")
		}
	}
}

// besidePeriods lets others answer all queries of a source but those of type Period.
func besidePeriods(s page.Source, others querytest.Func) querytest.Func {
	periods := s.Queries.(querytest.Func)

	return func(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		if spec.Type == v1alpha1.QueryPeriod {
			return periods(ctx, namespace, spec)
		}
		return others(ctx, namespace, spec)
	}
}
