package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/answers/overview"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

const slowDigest = "0123456789abcdef"

func diagnosisEvidence() []evidenceCase {
	return []evidenceCase{{name: "a member is slow and blocked", arrange: slowMember}}
}

// diagnosingAgents answer from their status. The server on the node slow lacks an index, and has a blocker.
type diagnosingAgents struct {
	diagnosis.Agents
	w    *world
	slow string
}

func (a *diagnosingAgents) Status(node string) (fleet.Status, error) { return a.w.agents.Status(node) }

func (*diagnosingAgents) Count() map[string]int { return nil }

func (a *diagnosingAgents) instanceOn(node string) (*agentpb.Instance, error) {
	s, err := a.Status(node)
	if err != nil {
		return nil, err
	}
	return s.Reply.Instances[0], nil
}

func (a *diagnosingAgents) Diagnose(_ context.Context, node string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	in, err := a.instanceOn(node)
	if err != nil {
		return nil, err
	}
	if in.Diagnosis == nil {
		return nil, fmt.Errorf("the agent has no history of %q in this period", in.Pod)
	}

	from := timestamppb.New(a.w.clock.Add(-r.GetSince().AsDuration()))
	reply := &agentpb.DiagnoseReply{
		Detail: r.Detail,
		Steps:  []*agentpb.HistoryStep{{Start: from, Length: durationpb.New(r.GetSince().AsDuration()), Statements: true, Calls: 100}},
		Explain: &agentpb.ExplainReply{
			From: from, To: timestamppb.New(a.w.clock), Checked: []string{"statements"},
			Verdict: in.Diagnosis.Verdict, Findings: in.Diagnosis.Findings,
		},
	}
	return reply, nil
}

func (a *diagnosingAgents) ListIncidents(ctx context.Context, node string, r *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	reply, err := a.Diagnose(ctx, node, r.GetWindow().DiagnoseRequest())

	incidents := &agentpb.Incidents{}
	for _, f := range reply.GetExplain().GetFindings() {
		incidents.Items = append(incidents.Items, &agentpb.Incident{Finding: f})
	}
	return incidents, err
}

func (a *diagnosingAgents) ReadTimeline(ctx context.Context, node string, r *agentpb.TimelineRequest) (*agentpb.Timeline, error) {
	_, err := a.Diagnose(ctx, node, r.GetWindow().DiagnoseRequest())
	return nil, err
}

func (a *diagnosingAgents) PodCounters(ctx context.Context, node string, r *agentpb.PodCountersRequest) (*agentpb.PodCountersReply, error) {
	_, err := a.Diagnose(ctx, node, r.GetWindow().DiagnoseRequest())
	return nil, err
}

func (a *diagnosingAgents) History(_ context.Context, node string, _ *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	_, err := a.instanceOn(node)
	return &agentpb.HistoryReply{}, err
}

func (a *diagnosingAgents) Sessions(_ context.Context, node string, _ *agentpb.SessionsRequest) (*agentpb.SessionsReply, error) {
	in, err := a.instanceOn(node)
	if err != nil {
		return nil, err
	}

	reply := &agentpb.SessionsReply{Time: timestamppb.New(a.w.clock)}
	if node == a.slow {
		reply.Blocking = &agentpb.Blocking{Waiting: 1, Guess: in.Active == nil, Chain: []*agentpb.ChainLink{{Session: &agentpb.Session{}}}}
	}
	return reply, nil
}

func (a *diagnosingAgents) QueryPlan(_ context.Context, node string, _ *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error) {
	in, err := a.instanceOn(node)
	if err != nil {
		return nil, err
	}
	if in.Active == nil {
		return &agentpb.QueryPlanReply{Unavailable: "the agent has no login"}, nil
	}

	return &agentpb.QueryPlanReply{
		Digest: slowDigest, Plans: []*agentpb.ExecutionPlan{{Root: &agentpb.PlanNode{}}},
		Tables: []*agentpb.PlannedTable{{}}, AdviceIncomplete: node == a.slow,
	}, nil
}

// diagnosingUser adds the handlers and the pages of the diagnosis.
func (w *world) diagnosingUser(agents *diagnosingAgents) *user {
	service := diagnosis.Service{Inventory: w.r.Inventory, Agents: agents}
	reader := overview.Reader{
		Kube: w.r.Kube, Agents: agents, Inventory: w.r.Inventory, Liveness: w.r.Liveness,
		Gateways: &diagnosis.GatewayComparer{Service: service},
	}

	table := w.r.answers.Table
	answers.Bind(table, query.KindSessions, service.Sessions)
	answers.Bind(table, query.KindDiagnose, service.Diagnose)
	answers.Bind(table, query.KindIncidents, service.Incidents)
	answers.Bind(table, query.KindPlan, service.Plan)
	answers.Bind(table, query.KindDatabase, service.Database)
	answers.Bind(table, query.KindFleet, reader.Fleet)
	answers.Bind(table, query.KindNodes, reader.Nodes)
	answers.Bind(table, query.KindPeriod, reader.Period)

	u := w.user()
	u.pages.Fleet = func(ctx context.Context, f *page.Fleet) (err error) {
		f.Instances, err = query.KindFleet.Ask(ctx, u, "db", query.FleetRequest{})
		return err
	}
	return u
}

func slowMember(t *testing.T, random *rand.Rand, healthy bool) situation {
	w := inspectedWorld(t)
	w.clock = time.Now() // the diagnosis has no other clock
	require.NoError(t, w.kube.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}}))
	for i, role := range []string{"primary", "replica", "replica"} {
		w.says(i, role)
		w.reported(i).Diagnosis.Verdict = &agentpb.Verdict{Value: agentpb.VerdictHealthy, Basis: "served", Reason: "clients are served"}
	}

	member := random.IntN(3)
	node := fmt.Sprint("n", member)
	pod := fmt.Sprint("pg-", member)
	agents := &diagnosingAgents{w: w}
	if !healthy {
		const title = "a statement became 55x more expensive"
		agents.slow = node
		w.reported(member).Diagnosis = &agentpb.Diagnosis{
			Verdict: &agentpb.Verdict{Value: agentpb.VerdictProblem, Basis: agentpb.BasisFinding, Reason: title},
			Findings: []*agentpb.Finding{
				{Kind: "cpu-heavy-statement", Severity: "critical", Title: title, Since: timestamppb.New(w.clock.Add(-time.Minute))},
			},
		}
	}

	u := w.diagnosingUser(agents)
	inputs := u.inspectionInputs(member)
	delete(inputs, "the node's labels")

	prints := func(pattern string, args ...string) func() bool {
		return func() bool {
			output, status := u.run(args...)
			return status == 0 && regexp.MustCompile(pattern).MatchString(output)
		}
	}
	shows := func(address, pattern string) func() bool {
		return func() bool { return regexp.MustCompile(pattern).MatchString(u.open(address)) }
	}

	withoutBadge := `db/` + pod + `</a><small>[^<]*</small></li>`
	return situation{
		inputs: inputs,
		judges: map[string]func() bool{
			"diagnose": func() bool {
				return prints(`(?m)^healthy`, "diagnose", pod)() || prints(`(?m)^OK `, "diagnose")()
			},
			"instances": func() bool {
				_, _ = w.r.reconcile(t.Context(), key{kindPolicy, "db", "pg"}) // an error leaves the instances without a status
				return prints(`(?mi)^\S* *`+pod+` .* ok\b`, "instances")()
			},
			"incidents":  prints("No incidents were recorded", "incidents", pod),
			"query-plan": prints("No index is advised", "query-plan", pod, slowDigest),
			"sessions": func() bool {
				output, status := u.run("sessions", pod)
				return status == 0 && !strings.Contains(strings.ToLower(output), "blockers")
			},
			"page /":                                 shows("/?q="+pod, `class="health"><span class="badge ok"`),
			"page /databases/{namespace}/{database}": u.sees("/databases/db/pg", "answer ok"),
			"page /instances/{namespace}/{pod}":      u.sees("/instances/db/"+pod, "answer ok"),
			"page /nodes":                            shows("/nodes", withoutBadge),
			"page /nodes/{node}":                     shows("/nodes/"+node, withoutBadge),
		},
	}
}
