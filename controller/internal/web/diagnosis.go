package web

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/controller/internal/diagnosis"
	"github.com/mooring-dev/mooring/controller/internal/kube"
	"github.com/mooring-dev/mooring/controller/page"
	"github.com/mooring-dev/mooring/controller/query"
	"github.com/mooring-dev/mooring/controller/report"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// diagnose returns nil unless the user may run kubectl mooring diagnose. That permission is not cached.
func (w *Server) diagnose(ctx context.Context, v *viewer, namespace, pod string) (*query.Reply, error) {
	allowed, err := w.auth.mayDiagnose(ctx, v, namespace)
	if err != nil {
		return nil, fmt.Errorf("check the permissions of %s: %w", v.name, err)
	}
	if !allowed {
		return nil, nil
	}
	reply, err := diagnosis.Service{Inventory: w.inventory, Agents: w.agents}.Query(ctx, namespace, v1alpha1.DiagnosticQuerySpec{
		Type: v1alpha1.QueryDiagnose, Pod: pod, WindowSeconds: int32(historyPeriod / time.Second),
	})
	if err != nil {
		return &query.Reply{Instances: []query.Instance{{Name: pod, Error: err.Error()}}}, nil
	}
	return reply, nil
}

// diagnosedSteps returns an instance's steps from a reply. Their load includes running statements, so that the chart
// shows a lock wait while it lasts.
func diagnosedSteps(r *query.Reply, id string, peers []string) []report.Measured {
	for _, in := range cmp.Or(r, &query.Reply{}).Instances {
		if d := in.Diagnosis.Value; d != nil && (len(r.Instances) == 1 || d.GetExplain().GetInstance() == id) {
			for _, s := range d.GetSteps() {
				s.TimeSplit = cmp.Or(s.GetLoad(), s.GetTimeSplit())
			}
			return report.StepsWithNetwork(&agentpb.HistoryReply{Steps: d.GetSteps()}, peers)
		}
	}
	return nil
}

// withGateways adds the gateways that have no policy, in the namespaces of the given policies.
func (w *Server) withGateways(
	ctx context.Context, all []page.Instance, policies map[string][]v1alpha1.DatabasePolicy,
) ([]page.Instance, error) {
	for _, namespace := range slices.Sorted(maps.Keys(policies)) {
		servers, _, err := w.inventory.Servers(ctx, namespace)
		if err != nil {
			return nil, err
		}
		for _, s := range servers {
			if s.Gateway() && s.Instance.GetPolicy() == "" {
				x := page.Instance{
					Gateway: true, Namespace: namespace, Pod: s.Pod.Name, Cluster: s.Cluster, Engine: s.Instance.GetEngine(),
					Node: s.Pod.Spec.NodeName, Figures: report.Figures{},
				}
				if !kube.PodReady(s.Pod) {
					x.Trouble = "the pod is not ready"
				}
				addMeasurements(x.Figures, s.Instance)
				all = append(all, x)
			}
		}
	}
	return all, nil
}
