// Package diagnosis collects the counters, sessions and findings of one namespace from the agents, for the kubectl
// plugin and the web UI. It reads nothing of other namespaces. Callers authorize the user.
package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// These limit the memory for one reply. Counters are much larger than findings.
const (
	maxServers    = 512
	maxTopServers = 64
)

// maxFetches limits the requests to agents that one query has in progress.
const maxFetches = 64

// ErrNoInstance means that a query selects nothing.
var ErrNoInstance = errors.New("no database instance is known")

var errNotScheduled = errors.New("the pod is not scheduled yet")

// Agents sends read-only requests to the node agents.
type Agents interface {
	Diagnose(ctx context.Context, node string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error)
	PodCounters(ctx context.Context, node string, r *agentpb.PodCountersRequest) (*agentpb.PodCountersReply, error)
	ListIncidents(ctx context.Context, node string, r *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error)
	ReadTimeline(ctx context.Context, node string, r *agentpb.TimelineRequest) (*agentpb.Timeline, error)
	Sessions(ctx context.Context, node string, r *agentpb.SessionsRequest) (*agentpb.SessionsReply, error)
	History(ctx context.Context, node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error)
	QueryPlan(ctx context.Context, node string, r *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error)
	SearchRecords(ctx context.Context, node string, r *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error)
}

// Service answers queries of type Top, Sessions, Diagnose, Incidents, Period and Plan.
type Service struct {
	Inventory *inventory.Inventory
	Agents    Agents
}

func (s Service) query(ctx context.Context, namespace string, spec question, detail bool) (*query.Reply, error) {
	all, pods, err := s.Inventory.Servers(ctx, namespace)
	if err != nil {
		return nil, err
	}

	// A named pod may have a server that has exited, or an agent that is down.
	for i := range pods {
		if pod := &pods[i]; pod.Name == spec.Pod && !slices.ContainsFunc(all, func(x inventory.Server) bool { return x.Pod == pod }) {
			all = append(all, inventory.Server{Pod: pod, Name: pod.Name})
		}
	}

	p, err := s.periodOf(ctx, namespace, spec)
	if err != nil {
		return nil, err
	}

	p.detail = detail
	former, err := s.formerServers(ctx, namespace, all, p)
	if err != nil {
		return nil, err
	}

	selected := selectServers(slices.Concat(all, former), spec.Selection)
	summed := p.summedDatabases(all, selected, spec)
	listed := listedServers(selected, summed, spec)
	if err := checkSelection(len(selected), len(listed), namespace, spec); err != nil {
		return nil, err
	}

	reply := &query.Reply{Instances: s.fetchAll(ctx, listed, spec, p)}
	reply.MissingNodes = s.missingNodes(spec.Selection, selected, pods)
	s.comparePlans(ctx, all, p, reply)
	if spec.Type == v1alpha1.QueryPlan {
		return reply, nil
	}

	p.addStates(spec, all, selected, reply)
	if spec.Type == v1alpha1.QueryDiagnose && spec.At == nil {
		s.addOutgrown(ctx, namespace, listed, reply)
	}

	clients := indexClients(pods)
	for _, in := range reply.Instances {
		clients.resolve(in.Sessions.Value)
		clients.resolvePeriod(in.Diagnosis.Value)
	}

	compares := spec.Type == v1alpha1.QueryDiagnose || spec.Type == v1alpha1.QueryPeriod && spec.Digest == ""
	if compares && window(spec) <= maxComparedWindow {
		selected = slices.DeleteFunc(selected, func(x inventory.Server) bool { return slices.Contains(former, x) })
		reply.Layers = s.layers(ctx, all, selected, p)
		preferContinuous(reply, all, spec.At == nil)
		retireComparisons(reply, spec.At == nil)
	}
	return reply, s.addDatabases(ctx, namespace, spec, summed, former, reply)
}

// fetchAll omits a node that has no history of the period, if another node has that of the same pod.
func (s Service) fetchAll(
	ctx context.Context, servers []inventory.Server, spec question, p period,
) (all []query.Instance) {
	results := make([]query.Instance, len(servers))
	errs := make([]error, len(servers))
	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()

	var allowance kube.Allowance
	kube.ParallelizeUpTo(maxFetches, len(servers), func(i int) {
		var in query.Instance
		errs[i] = s.fetch(ctx, servers[i], spec, p, &in)

		size := proto.Size(in.Diagnosis.Value) + proto.Size(in.Sessions.Value) + proto.Size(in.Plan.Value)
		if err := allowance.Take(size); err != nil {
			errs[i] = err
			return
		}
		results[i] = in
	})

	answeredBy := map[string]string{}
	for i, x := range servers {
		if errs[i] == nil {
			answeredBy[x.Pod.Name] = x.Pod.Spec.NodeName
		}
	}
	for i, x := range servers {
		node, answered := answeredBy[x.Pod.Name]
		if spec.At != nil && answered && node != x.Pod.Spec.NodeName && status.Code(errs[i]) == codes.FailedPrecondition {
			continue
		}

		results[i].Name = x.Name
		if errs[i] != nil {
			results[i].Error = errorText(errs[i])
		}

		results[i].Termination = terminationOf(x, spec, p)
		all = append(all, results[i])
	}
	return all
}

// selectServers also takes the name of a database for that of a policy, because a database can need several.
func selectServers(all []inventory.Server, spec query.Selection) []inventory.Server {
	if spec.Database != "" {
		all = membersOf(all, spec.Database)
	}
	return slices.DeleteFunc(all, func(x inventory.Server) bool {
		return spec.Pod != "" && x.Pod.Name != spec.Pod || !slices.Contains([]string{"", x.Policy, x.Database}, spec.Policy)
	})
}

func checkSelection(selected, listed int, namespace string, spec question) error {
	scope := fmt.Sprintf("namespace %q", namespace)
	limit := maxServers
	if spec.Database != "" {
		scope = fmt.Sprintf("database %q of %s", spec.Database, scope)
	}
	if spec.Policy != "" {
		scope = fmt.Sprintf("policy %q of %s", spec.Policy, scope)
	}
	if spec.Pod != "" {
		scope = fmt.Sprintf("pod %q of %s", spec.Pod, scope)
	}

	if spec.Type == v1alpha1.QueryTop && listed > maxTopServers {
		limit = maxTopServers
	}

	switch {
	case selected == 0:
		return fmt.Errorf("%w in %s: list them with `kubectl mooring instances -n %s`", ErrNoInstance, scope, namespace)
	case selected > limit:
		return fmt.Errorf("%s has %d instances, and the limit is %d: select a smaller policy or a pod", scope, selected, limit)
	}
	return nil
}

func window(spec question) time.Duration {
	return cmp.Or(time.Duration(spec.WindowSeconds)*time.Second, explain.DefaultSince)
}

// fetch fills in what it gets, even if it returns an error.
func (s Service) fetch(
	ctx context.Context, x inventory.Server, spec question, p period, out *query.Instance,
) (err error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	node := x.Pod.Spec.NodeName
	if node == "" {
		return errNotScheduled
	}

	// Without an instance, Sessions fails with the reason. No instance has an ID without a container.
	sessions := &agentpb.SessionsRequest{Instance: cmp.Or(x.Instance.GetId(), x.Pod.Namespace+"/"+x.Pod.Name)}
	if spec.Type == v1alpha1.QuerySessions {
		out.Sessions.Value, err = s.Agents.Sessions(ctx, node, sessions)
		return err
	}
	if spec.Type == v1alpha1.QueryPlan {
		out.Plan.Value, err = s.plan(ctx, x, p, spec.Digest, true)
		return err
	}

	r := diagnoseRequest(x, spec, p)
	if spec.Database != "" && spec.Pod == "" {
		r.Digest = "" // it restricts only the sums
	}

	out.Diagnosis.Value, err = s.diagnose(ctx, node, r, spec)
	if err == nil && r.Detail && spec.Type != v1alpha1.QueryTop && agentpb.IsStatement(spec.Digest) {
		out.Plan.Value = s.planForPage(ctx, x, p, spec.Digest)
	}
	if spec.Type == v1alpha1.QueryTop || spec.Type == v1alpha1.QueryIncidents || spec.At != nil {
		return err
	}

	// The findings already name lasting blockers, and say if sessions are not measured.
	current, _ := s.Agents.Sessions(ctx, node, sessions)
	if current.GetBlocking() != nil {
		out.Sessions.Value = &agentpb.SessionsReply{Time: current.GetTime(), Blocking: current.GetBlocking()}
	}
	return err
}

func diagnoseRequest(x inventory.Server, spec question, p period) *agentpb.DiagnoseRequest {
	r := &agentpb.DiagnoseRequest{
		Namespace: x.Pod.Namespace, Pod: x.Pod.Name, Instance: x.Instance.GetId(),
		Since: durationpb.New(window(spec)), NotBefore: timestamppb.New(p.created), NoText: p.hidesTexts(x),
		Detail: p.detail, Digest: spec.Digest,
	}
	if spec.At != nil {
		r.Until = timestamppb.New(spec.At.Time)
	}
	return r
}

// askAgent calls the method that answers a question about the window of r.
func (s Service) askAgent(ctx context.Context, node string, r *agentpb.DiagnoseRequest, spec question) (*agentpb.DiagnoseReply, error) {
	switch spec.Type {
	case v1alpha1.QueryTop:
		read, err := s.Agents.PodCounters(ctx, node, &agentpb.PodCountersRequest{Window: r.Window(), Earlier: spec.WindowSeconds > 0})
		return &agentpb.DiagnoseReply{Counters: read.GetCounters(), CountersBefore: read.GetBefore()}, err
	case v1alpha1.QueryIncidents:
		// The web UI polls for the titles, which need no texts.
		incidents, err := s.Agents.ListIncidents(ctx, node, &agentpb.ListIncidentsRequest{Window: r.Window(), WithoutTexts: r.Detail})
		return &agentpb.DiagnoseReply{Incidents: incidents}, err
	}
	return s.Agents.Diagnose(ctx, node, r)
}

// diagnose asks an agent. For a question about many instances, it removes what would be most of the answer.
func (s Service) diagnose(ctx context.Context, node string, r *agentpb.DiagnoseRequest, spec question) (*agentpb.DiagnoseReply, error) {
	brief := spec.Pod == ""

	reply, err := s.askAgent(ctx, node, r, spec)
	if err != nil {
		return nil, err
	}
	explain.RaiseSlowShards(reply.GetExplain().GetFindings())
	if brief {
		reply.Steps = nil
	}
	for _, in := range reply.GetIncidents().GetItems() {
		in.Finding = cmp.Or(in.Finding, &agentpb.Finding{})
		if brief {
			in.Finding.Evidence = nil
		}
		if chain := in.GetBlocking().GetChain(); brief && len(chain) > 1 {
			in.Blocking.Chain = chain[:1]
		}
	}
	if all := reply.GetIncidents(); all != nil {
		all.Items = explain.JoinShardIncidents(all.Items)
	}
	return reply, nil
}

func errorText(err error) string {
	var unsent *fleet.Error
	switch code := status.Code(err); {
	case errors.As(err, &unsent):
		return unsent.Error()
	case code == codes.InvalidArgument: // the agent's message is meant for the node's administrator
		return "the agent finds no database server in the pod now"
	case code == codes.DeadlineExceeded:
		return "the agent did not respond in time"
	}
	return fleet.Text(err)
}
