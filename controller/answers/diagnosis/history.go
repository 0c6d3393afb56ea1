package diagnosis

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// period is the part of a namespace's history that a query covers. It is zero for a query of live data.
type period struct {
	since, until time.Time
	// created is that of the namespace. Earlier history belongs to a namespace that was deleted.
	created time.Time
	// noText has the policies that hide statement texts. A node that a pod has left does not receive them.
	noText map[string]bool
	// engines is by policy.
	engines map[string]state.Engine
	// detail requests the form that the web UI shows.
	detail bool
	// outages are the incidents that the controller has recorded in the period.
	outages []outage
	stays   []stay
	shards  []storedShard
}

func (s Service) periodOf(ctx context.Context, namespace string, spec question) (p period, err error) {
	if spec.Type == v1alpha1.QuerySessions || spec.Type == v1alpha1.QueryTop && spec.At == nil {
		return p, nil
	}
	p.until = cmp.Or(spec.At, new(metav1.Now())).Time
	p.noText = map[string]bool{}

	p.created, err = s.Inventory.NamespaceCreated(ctx, namespace)
	if err != nil {
		return p, err
	}

	p.since = slices.MaxFunc([]time.Time{p.until.Add(-window(spec)), p.created}, time.Time.Compare)
	policies, err := s.Inventory.Policies(ctx, namespace, kube.NoCopy)
	p.engines = map[string]state.Engine{}
	for i := range policies {
		p.engines[policies[i].Name] = state.Engine(policies[i].Spec.Engine)
		p.addOutages(&policies[i])
		p.addStays(&policies[i])
		for j := range policies[i].Status.ShardStates {
			p.shards = append(p.shards, storedShard{&policies[i].Status.ShardStates[j], &policies[i]})
		}
		if st := policies[i].Spec.Statements; st != nil && st.Text == v1alpha1.TextOff {
			p.noText[policies[i].Name] = true
		}
	}
	return p, err
}

// formerServers returns the servers that ran in the period and have exited, moved or been deleted. Each has a
// stand-in for its pod, on the node that has its history.
func (s Service) formerServers(
	ctx context.Context, namespace string, current []inventory.Server, p period,
) (former []inventory.Server, _ error) {
	if p.until.IsZero() {
		return nil, nil
	}

	byNode, err := s.Inventory.FormerInstances(ctx, namespace)
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		for _, in := range byNode[node] {
			if !in.GetUntil().AsTime().After(p.since) || !in.GetSince().AsTime().Before(p.until) {
				continue
			}

			x := formerServer(namespace, in.GetPod(), node, strings.TrimPrefix(in.GetPolicy(), namespace+"/"))
			x.Instance = &agentpb.Instance{Id: in.GetId()}
			if i := slices.IndexFunc(current, func(c inventory.Server) bool { return c.Pod.Name == in.GetPod() }); i >= 0 {
				if current[i].Instance == nil && current[i].Pod.Spec.NodeName == node {
					continue // the pod's own entry finds this history
				}
				x.Policy = cmp.Or(current[i].Policy, x.Policy)
				x.Database = current[i].Database
			}
			former = append(former, x)
		}
	}

	former = s.withSilentNodes(namespace, p, p.withLostServers(namespace, current, former))
	for i := range former {
		former[i].Database = cmp.Or(former[i].Database, p.databaseOfPod(former[i].Pod.Name))
	}
	return former, err
}

func formerServer(namespace, pod, node, policy string) inventory.Server {
	return inventory.Server{
		Pod:  &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: pod}, Spec: corev1.PodSpec{NodeName: node}},
		Name: pod + " (earlier, on " + node + ")", Policy: policy,
	}
}
