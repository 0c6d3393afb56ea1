package overview

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxMetricsPeriod is the limit of a HistoryRequest.
const maxMetricsPeriod = 6 * time.Hour

// Period returns a pod's present state with a part of its history.
func (r Reader) Period(ctx context.Context, namespace string, request query.PeriodRequest) (*query.PodPeriod, error) {
	if request.Pod == "" {
		return nil, errors.New("a query of type Period requires spec.pod")
	}

	found, err := r.instances(ctx, namespace, request.Pod)
	if err != nil {
		return nil, err
	}

	// A deleted pod still has a history.
	p := &query.PodPeriod{Instance: query.InstanceState{Namespace: namespace, Pod: request.Pod, Trouble: "no server is known in this pod"}}
	if len(found) > 0 {
		p.Instance = found[0]
		p.Others = found[1:]
		p.Peers = r.Inventory.PolicyAddresses(ctx, namespace, p.Instance.Policy)
	}

	p.Reply, p.Incidents, err = diagnosis.Service{Inventory: r.Inventory, Agents: r.Agents}.Period(ctx, namespace, request)

	return p, err
}

// PeriodMetrics is Period for a user who may only view the namespace. It returns nil if the pod has no server.
func (r Reader) PeriodMetrics(ctx context.Context, namespace string, request query.PeriodRequest, now time.Time) (*query.PodPeriod, error) {
	found, err := r.instances(ctx, namespace, request.Pod)
	if len(found) == 0 {
		return nil, err
	}

	return &query.PodPeriod{
		Instance:   found[0],
		Instances:  []query.Instance{r.metrics(ctx, &found[0], request, now)},
		Peers:      r.Inventory.PolicyAddresses(ctx, namespace, found[0].Policy),
		Restricted: true,
	}, nil
}

// metrics returns the steps and findings in the agent's memory, which have no statement texts, users or clients.
func (r Reader) metrics(ctx context.Context, x *query.InstanceState, spec query.PeriodRequest, now time.Time) (out query.Instance) {
	until := now
	length := time.Duration(spec.WindowSeconds) * time.Second
	if spec.At != nil {
		until = spec.At.Time
	}

	request := &agentpb.HistoryRequest{
		Instance: x.Namespace + "/" + x.Pod, // a bare name could match an instance of another namespace
		Since:    timestamppb.New(until.Add(-min(length, maxMetricsPeriod))), Until: timestamppb.New(until),
	}
	status, err := inventory.Connected(r.Agents.Status(x.Node))
	if err != nil {
		return query.Instance{Error: fleet.Text(err)}
	}

	for _, in := range status.Reply.GetInstances() {
		if in.GetNamespace() == x.Namespace && in.GetPod() == x.Pod && (x.Policy == "" || in.GetPolicy() != "") {
			request.Instance = in.GetId()
		}
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	h, err := r.Agents.History(ctx, x.Node, request)
	if err != nil {
		return query.Instance{Error: fleet.Text(err)}
	}

	out.Diagnosis.Value = &agentpb.DiagnoseReply{Steps: h.GetSteps(), Explain: &agentpb.ExplainReply{Findings: h.GetFindings()}}
	return out
}
