package diagnose_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/diagnose"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// run answers with a blocked orders-0 that has 70 calls per second. Without a pod, it adds an unreachable instance.
func run(t *testing.T, line string) (out string, sent v1alpha1.DiagnosticQuerySpec, err error) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	var second int64
	c.Diagnose = func(spec v1alpha1.DiagnosticQuerySpec) query.Reply {
		sent = spec
		second = second + 5
		in := query.Instance{Name: "orders-0"}
		in.Diagnosis.Value = &agentpb.DiagnoseReply{
			Explain: &agentpb.ExplainReply{
				Findings: []*agentpb.Finding{{Severity: "critical", Title: "a lock\x1b[2J"}}, NotMeasured: []string{"fsync"},
			},
			Incidents: &agentpb.Incidents{Items: []*agentpb.Incident{{
				Finding:  &agentpb.Finding{Severity: "critical", Title: "a lock\x1b[2J", Until: &timestamppb.Timestamp{Seconds: 45}},
				Blocking: &agentpb.Blocking{Chain: []*agentpb.ChainLink{{Session: &agentpb.Session{Application: "payroll\x7f"}}}},
			}}},
			CountersBefore: &agentpb.CountersReply{Instances: []*agentpb.Counters{{Id: "shop/orders-0/pg", Statements: true}}},
			Digests:        []*agentpb.DigestLoad{{Id: "00c0ffee", Text: "update balances\x1b[2J"}},
			Counters: &agentpb.CountersReply{Time: &timestamppb.Timestamp{Seconds: second}, Instances: []*agentpb.Counters{
				{Id: "shop/orders-0/pg", Statements: true, Total: &agentpb.CountedCalls{Calls: uint64(70 * second)}},
			}},
		}
		in.Sessions.Value = &agentpb.SessionsReply{Blocking: &agentpb.Blocking{Chain: []*agentpb.ChainLink{
			{Session: &agentpb.Session{User: "alice\x1b[2J", Workload: "job/settlement"}},
		}}}
		if spec.Pod != "" {
			return query.Reply{Instances: []query.Instance{in}}
		}

		return query.Reply{
			Instances: []query.Instance{in, {Name: "orders-1", Error: "no agent"}},
			Layers: []query.Message[*agentpb.Layers]{{Value: &agentpb.Layers{
				Gateways: []*agentpb.LayerMember{{Name: "pooler"}}, Findings: []*agentpb.Finding{{Title: "pool exhausted"}},
			}}},
		}
	}
	out, _, err = c.Run(t.Context(), strings.Fields(line)...)
	require.NotContains(t, out, "\x1b")
	return out, sent, err
}

func TestOutputAndMissingInstances(t *testing.T) {
	for line, want := range map[string]string{
		"sessions":                  `alice.*job/settlement`,
		"sessions -o json":          `"workload": "job/settlement"`,
		"incidents --since 7d":      `45\S* ?s +orders-0 +critical +payroll.*a lock`,
		"incidents -o yaml":         `"payroll\\x7F"`,
		"top --at 2d":               `orders-0 +70.0 `,
		"diagnose -o wide":          `(?s)CRITICAL a lock.*alice.*update balances.*Not measured:\n  fsync`,
		"top --once --interval 2ms": `(?s)^namespace shop .*orders-0 +70.0 `,
	} {
		out, _, err := run(t, line+" pod/orders-0")
		require.NoError(t, err)
		require.Regexp(t, want, out)

		out, _, err = run(t, line)
		require.Regexp(t, want, out)
		require.EqualError(t, err, "orders-1: no agent")
		require.Equal(t, 1, plugintest.ExitStatus(err))
	}
}

func TestTopOnceWaitsOnlyIfItHasTo(t *testing.T) {
	for _, x := range []struct {
		line       string
		hasEarlier bool
		windows    []int32
	}{
		{"top --once", true, []int32{30}},
		{"top -o json", true, []int32{30}},
		{"top --once", false, []int32{30, 0}},
		{"top --once --interval 4s", true, []int32{0, 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			reading := func(second int64) *agentpb.CountersReply {
				return &agentpb.CountersReply{Time: &timestamppb.Timestamp{Seconds: second}, Instances: []*agentpb.Counters{
					{Id: "shop/orders-0/pg", Statements: true, Total: &agentpb.CountedCalls{Calls: uint64(70 * second)}},
				}}
			}

			var windows []int32
			c := plugintest.NewCluster(t, interceptor.Funcs{})
			c.Diagnose = func(spec v1alpha1.DiagnosticQuerySpec) query.Reply {
				windows = append(windows, spec.WindowSeconds)

				in := query.Instance{Name: "orders-0"}
				in.Diagnosis.Value = &agentpb.DiagnoseReply{Counters: reading(time.Now().Unix())}
				if x.hasEarlier {
					in.Diagnosis.Value.CountersBefore = reading(time.Now().Unix() - 4)
				}
				return query.Reply{Instances: []query.Instance{in}}
			}

			start := time.Now()
			out, _, err := c.Run(t.Context(), strings.Fields(x.line)...)
			require.NoError(t, err)
			require.Regexp(t, `orders-0 +70.0 |"calls": 70,`, out)
			require.Equal(t, x.windows, windows, x.line)
			require.Equal(t, len(windows) == 1, time.Since(start) < time.Second, x.line)
		})
	}
}

func TestDiagnoseOfAPolicyInThePast(t *testing.T) {
	out, sent, _ := run(t, "diagnose --policy orders --at 2001-09-09T01:46:40Z --since 15m")
	require.Regexp(t, `(?s)pooler.*pool exhausted.*1 critical in these .*\(1 not measured`, out)
	require.NotContains(t, out, "00c0ffee")
	require.Equal(t, []any{"orders", int64(1e9), int32(900)}, []any{sent.Policy, sent.At.Unix(), sent.WindowSeconds})
}

func TestInvalidInputSendsNoQuery(t *testing.T) {
	for _, line := range []string{
		"diagnose --at yesterday", "diagnose --at 2999-01-01T00:00:00Z", "diagnose --since 1s", "diagnose --since 15d",
		"incidents --since 1w", "top --since 1s", "top --at soon",
		"sessions -A", "sessions shop/orders-0", "sessions pod/", "top --interval 0", "top --sort size", "top --digests -1",
	} {
		_, sent, err := run(t, line)
		require.Equal(t, 2, plugintest.ExitStatus(err), line)
		require.Empty(t, sent.Type)
	}
}

func TestErrorsNameTheNextStep(t *testing.T) {
	for want, cause := range map[string]error{
		"bind the ClusterRole mooring-diagnose with a RoleBinding in shop": plugintest.Forbidden(v1alpha1.GroupName, "diagnosticqueries",
			"create"),
		"apply the CRDs of this release": &meta.NoKindMatchError{},
	} {
		c := plugintest.NewCluster(t, interceptor.Funcs{
			Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error { return cause },
		})
		_, _, err := c.Run(t.Context(), "sessions")
		require.Regexp(t, want+"$", err.Error())
	}
}

func TestParseAt(t *testing.T) {
	now := time.Date(2026, 3, 1, 1, 0, 0, 0, time.FixedZone("", 8*3600))
	for text, minutes := range map[string]float64{
		"00:15": 45, "23:30:00": 90, "2h": 120, "2026-02-28 23:00": 120, "2026-02-28T16:00:00Z": 60,
	} {
		at, err := diagnose.ParseAt(text, now)
		require.NoError(t, err)
		require.Equal(t, minutes, now.Sub(at.Time).Minutes(), text)
	}
}
