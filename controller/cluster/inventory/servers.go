package inventory

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Server is an instance that an agent has found, with or without a policy, or a declared pod without one.
type Server struct {
	Pod *corev1.Pod
	// Name is the pod, with the container if the pod has several servers.
	Name string
	// Policy and Cluster are those of the pod. They are empty without a policy.
	Policy, Cluster string
	// Database, Shard and Upstream are those of the Member.
	Database, Shard, Upstream string
	// Container is the database container according to the policy, or empty.
	Container string
	// Instance is nil if the agent is unavailable or finds no server.
	Instance *agentpb.Instance
	State    State
	// absence is what is known about the clients that have left. It is nil without an instance.
	absence *absence
	// link is nil unless the pod's policy or labels make it a gateway.
	link *GatewayLink
}

// Gateway reports whether the server is a pooler or router.
func (s Server) Gateway() bool {
	return state.Engine(s.Instance.GetEngine()).Gateway() || s.Instance == nil && s.link != nil
}

// WithClients corrects the agent's verdict about the present, which cannot tell why clients have left.
func (s Server) WithClients(v *agentpb.Verdict) *agentpb.Verdict {
	if s.absence == nil {
		return v
	}
	return s.absence.judge(v, s.Pod.Namespace)
}

// Servers lists the servers of a namespace, sorted by name. It also returns all pods of the namespace.
func (inv *Inventory) Servers(ctx context.Context, namespace string) ([]Server, []corev1.Pod, error) {
	policies, err := inv.Policies(ctx, namespace, kube.NoCopy)
	if err != nil {
		return nil, nil, err
	}

	var pods corev1.PodList
	if err := inv.kube.List(ctx, &pods, client.InNamespace(namespace)); err != nil {
		return nil, nil, fmt.Errorf("list pods of namespace %q: %w", namespace, err)
	}

	members := inv.membersByPod(policies, pods.Items)
	var all []Server
	for i := range pods.Items {
		s := Server{Pod: &pods.Items[i], Name: pods.Items[i].Name}
		m := members[s.Pod.Name]
		s.Database = m.Database
		s.Shard = m.Shard
		s.Upstream = m.Upstream
		if p := m.policy; p != nil {
			s.Policy = p.Name
			s.Cluster = m.Cluster
			s.Container = cmp.Or(ServerContainer(p, s.Pod), &corev1.Container{Name: p.Spec.Container}).Name
		}

		if link := GatewayLinkOf(m.policy, s.Pod); link.Engine != "" {
			s.link = &link
		}

		s.State = inv.StateOf(s.Pod)
		found, err := inv.InstancesIn(s.Pod)
		if (err != nil || len(found) == 0) && s.Policy != "" {
			all = append(all, s)
		}

		for _, s.Instance = range found {
			if len(found) > 1 {
				s.Name = s.Pod.Name + "/" + s.Instance.GetContainer()
			}
			s.absence = new(inv.absenceAt(s.Pod, s.Instance))
			all = append(all, s)
		}
	}

	linkGateways(all)
	slices.SortFunc(all, func(a, b Server) int { return cmp.Compare(a.Name, b.Name) })
	return all, pods.Items, nil
}

// declaredMember is a member with its policy, which is nil if there is none.
type declaredMember struct {
	Member
	policy *v1alpha1.DatabasePolicy
}

func (inv *Inventory) membersByPod(policies []v1alpha1.DatabasePolicy, pods []corev1.Pod) map[string]declaredMember {
	byPod := map[string]declaredMember{}
	byPolicy := map[*v1alpha1.DatabasePolicy][]Member{}
	for i := range pods {
		pod := &pods[i]
		if p := PolicyOf(policies, pod); p != nil {
			byPolicy[p] = append(byPolicy[p], NewMember(p, pod))
		} else {
			op := operators.Of(pod)
			byPod[pod.Name] = declaredMember{Member: Member{Database: op.Database(pod.Labels), Shard: pod.Labels[op.ShardLabel]}}
		}
	}

	for p, members := range byPolicy {
		inv.AddProbeResults(p, members)
		for _, m := range members {
			byPod[m.Pod.Name] = declaredMember{m, p}
		}
	}
	return byPod
}
