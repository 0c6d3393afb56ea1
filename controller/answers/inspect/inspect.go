// Package inspect checks and scores database clusters. An Inspector reads only the cache and the agents' last status,
// so it sends no request for the whole fleet. An Auditor also asks the agents for what they have found in the servers.
package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/pace"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

// Inspector is safe for concurrent use.
type Inspector struct {
	Cache     client.Reader
	Agents    inventory.Agents
	Inventory *inventory.Inventory
	Trends    *trends.Store
	Now       func() time.Time

	scores atomic.Pointer[[]prometheus.Metric]
}

// scope is what the clusters of one inspection have in common.
type scope struct {
	now time.Time
	// zones and labels have an entry for every node.
	zones    map[string]string
	labels   map[string]map[string]string
	policies []v1alpha1.DatabasePolicy
	// experiments is by policy.
	experiments map[client.ObjectKey][]*v1alpha1.ChaosExperiment
}

// cluster is the input of the checks.
type cluster struct {
	*scope
	inventory *inventory.Inventory
	trends    *trends.Store
	policy    *v1alpha1.DatabasePolicy
	name      string
	members   []inventory.Member
	// oneShard is true if all members are known to hold the same data.
	oneShard bool
	// obstacle is why nothing can be checked, or "".
	obstacle string
}

// Inspect scores the clusters of a policy, or of all. An empty namespace selects all.
func (x *Inspector) Inspect(ctx context.Context, namespace string, request query.PolicyRequest) (*query.Inspection, error) {
	policy := request.Policy
	out, _, err := x.collect(ctx, namespace, policy, func(*cluster) bool { return true })
	if err == nil && policy != "" && len(out.Clusters) == 0 {
		return nil, fmt.Errorf("DatabasePolicy %q not found: check the namespace, or omit --policy", policy)
	}
	return out, err
}

// collect scores the wanted clusters of a policy, or of all. It also returns them, in the order of the result.
func (x *Inspector) collect(
	ctx context.Context, namespace, policy string, wanted func(*cluster) bool,
) (*query.Inspection, []*cluster, error) {
	s, err := x.readScope(ctx, namespace)
	if err != nil {
		return nil, nil, err
	}
	scores := map[*cluster]query.InspectedCluster{}
	for i := range s.policies {
		if policy != "" && s.policies[i].Name != policy {
			continue
		}
		clusters, err := x.clustersOf(ctx, s, &s.policies[i])
		err = cmp.Or(err, pace.Question.Yield(ctx))
		if err != nil {
			return nil, nil, err
		}
		for _, c := range clusters {
			if wanted(c) {
				scores[c] = c.score()
			}
		}
	}
	all := slices.SortedFunc(maps.Keys(scores), func(a, b *cluster) int {
		return cmp.Or(cmp.Compare(scores[a].Score, scores[b].Score), cmp.Compare(scores[a].Title(), scores[b].Title()))
	})
	out := &query.Inspection{Time: s.now, Clusters: []query.InspectedCluster{}}
	for _, c := range all {
		out.Clusters = append(out.Clusters, scores[c])
		out.MissingNodes = append(out.MissingNodes, c.missingNodes()...)
	}
	slices.Sort(out.MissingNodes)

	out.MissingNodes = slices.Compact(out.MissingNodes)
	if policy == "" {
		out.Undeclared = x.undeclared(s, namespace)
	}

	return out, all, nil
}

func (x *Inspector) readScope(ctx context.Context, namespace string) (*scope, error) {
	s := &scope{
		now: x.Now(), zones: map[string]string{}, labels: map[string]map[string]string{},
		experiments: map[client.ObjectKey][]*v1alpha1.ChaosExperiment{},
	}
	nodes := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "NodeList"}}
	if err := x.Cache.List(ctx, nodes, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}

	for _, n := range nodes.Items {
		s.labels[n.Name] = n.Labels
		s.zones[n.Name] = cmp.Or(n.Labels[v1alpha1.ZoneLabel], n.Labels["failure-domain.beta.kubernetes.io/zone"])
	}

	var experiments v1alpha1.ChaosExperimentList
	if err := x.Cache.List(ctx, &experiments, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list experiments: %w", err)
	}

	for i := range experiments.Items {
		e := &experiments.Items[i]
		key := client.ObjectKey{Namespace: e.Namespace, Name: e.Spec.Target.Policy}
		s.experiments[key] = append(s.experiments[key], e)
	}

	policies, err := x.Inventory.Policies(ctx, namespace, client.UnsafeDisableDeepCopy)
	s.policies = policies
	return s, err
}

// clustersOf returns at least one cluster, so that a policy that has lost its pods stays visible.
func (x *Inspector) clustersOf(ctx context.Context, s *scope, p *v1alpha1.DatabasePolicy) (map[string]*cluster, error) {
	members, err := inventory.ListMembers(ctx, x.Cache, p, isMember)
	if err != nil {
		return nil, err
	}

	accepted := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.PolicyAccepted)
	if invalid := accepted != nil && accepted.Status == metav1.ConditionFalse; invalid || len(members) == 0 {
		c := &cluster{policy: p, name: p.Name, obstacle: "the policy selects no pod"}
		if invalid {
			c.obstacle = accepted.Message
		}
		return map[string]*cluster{p.Name: c}, nil
	}

	x.Inventory.AddProbeResults(p, members)
	// What a policy calls one cluster can be several of an operator, each with its own primary.
	first := map[string]string{}
	split := map[string]bool{}
	for _, m := range members {
		first[m.Cluster] = cmp.Or(first[m.Cluster], m.OperatorCluster)
		split[m.Cluster] = split[m.Cluster] || m.OperatorCluster != "" && m.OperatorCluster != first[m.Cluster]
	}

	clusters := map[string]*cluster{}
	for _, m := range members {
		name := m.Cluster
		obstacle := ""
		if name == "" {
			name = "(none)"
			obstacle = fmt.Sprintf("pod %q lacks the label %q", m.Pod.Name, inventory.ClusterLabel(p))
		} else if split[name] {
			name += "/" + m.OperatorCluster
		}
		if clusters[name] == nil {
			clusters[name] = &cluster{scope: s, inventory: x.Inventory, trends: x.Trends, policy: p, name: name, obstacle: obstacle}
		}
		clusters[name].members = append(clusters[name].members, m)
	}
	return clusters, nil
}

// isMember counts a failed pod as a lost member, unless it has already been replaced under another name.
func isMember(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	replaced := owner != nil && (owner.Kind == "ReplicaSet" || owner.Kind == "Job")
	return !kube.PodTerminated(pod) || pod.Status.Phase == corev1.PodFailed && !replaced
}

// missingNodes returns the nodes of the members whose agents cannot be asked.
func (c *cluster) missingNodes() (nodes []string) {
	for _, m := range c.members {
		if m.State.AgentErr != nil {
			nodes = append(nodes, m.Pod.Spec.NodeName)
		}
	}
	return nodes
}

func (x *Inspector) undeclared(s *scope, namespace string) (pods []string) {
	for node := range s.zones {
		status, err := inventory.Connected(x.Agents.Status(node))
		if err != nil {
			continue // the list is only a hint to run adopt
		}
		for _, in := range status.Reply.GetInstances() {
			visible := in.GetPod() != "" && (namespace == "" || in.GetNamespace() == namespace)
			if visible && in.GetPolicy() == "" && !state.Engine(in.GetEngine()).Gateway() {
				pods = append(pods, in.GetNamespace()+"/"+in.GetPod())
			}
		}
	}

	slices.Sort(pods)
	return slices.Compact(pods)
}
