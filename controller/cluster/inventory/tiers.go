package inventory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// The tiers of a distributed database have separate policies, or none, but each depends on the others.

// ImpliedPolicy returns a policy with the default limits for the cluster of a pod that has none. It is nil unless an
// operator's labels show that the pod is part of the quorum of a distributed database.
func ImpliedPolicy(pod *corev1.Pod) *v1alpha1.DatabasePolicy {
	op, engine := operators.ByLabels(pod.Labels)
	if t := engine.Traits(); !t.Coordinator && !t.Sharded || op.Cluster(pod.Labels) == "" {
		return nil
	}

	p := &v1alpha1.DatabasePolicy{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: op.Cluster(pod.Labels)}}
	p.Spec.Engine = v1alpha1.Engine(engine)
	p.Spec.Selector.MatchLabels = map[string]string{}
	for _, key := range op.ClusterLabels {
		if value, ok := pod.Labels[key]; ok {
			p.Spec.Selector.MatchLabels[key] = value
		}
	}
	return p
}

// Tier returns the members of a database that run an engine, in any policy, including the missing ones. Each
// pod has its State.
func (inv *Inventory) Tier(ctx context.Context, namespace, database string, engine state.Engine) ([]Member, error) {
	policies, err := inv.Policies(ctx, namespace, kube.NoCopy)
	if err != nil {
		return nil, err
	}

	var pods corev1.PodList
	if err := inv.kube.List(ctx, &pods, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list pods of namespace %q: %w", namespace, err)
	}

	var all []Member
	exists := map[string]bool{}
	clusters := map[[2]string]bool{}
	for i := range pods.Items {
		pod := &pods.Items[i]
		exists[pod.Name] = true
		p := cmp.Or(PolicyOf(policies, pod), ImpliedPolicy(pod))
		if p != nil && state.Engine(p.Spec.Engine) == engine && DatabaseOf(p, pod) == database {
			m := NewMember(p, pod)
			m.State = inv.StateOf(pod)
			clusters[[2]string{p.Name, m.Cluster}] = true
			all = append(all, m)
		}
	}

	for i := range policies {
		p := &policies[i]
		if state.Engine(p.Spec.Engine) != engine {
			continue
		}
		for _, m := range WithMissing(p, nil) {
			if !exists[m.Pod.Name] && (clusters[[2]string{p.Name, m.Cluster}] || DatabaseOf(p, m.Pod) == database) {
				all = append(all, m)
			}
		}
	}

	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.Pod.Name, b.Pod.Name) })
	return all, nil
}

// Stores reads the health of a database's TiKV stores from PD. If PD requires TLS, it uses the login of a TiDB server.
func (inv *Inventory) Stores(ctx context.Context, namespace, database string) (*agentpb.Stores, error) {
	why := fmt.Sprintf("database %q has no PD or TiDB server that its agent can ask", database)
	for _, engine := range []state.Engine{state.PD, state.TiDB} {
		tier, err := inv.Tier(ctx, namespace, database, engine)
		if err != nil {
			return nil, err
		}

		// Each server has the same answer, and a second attempt would only add its timeout.
		for _, m := range slices.DeleteFunc(tier, Member.Unavailable) {
			found, _ := inv.InstancesIn(m.Pod)
			i := slices.IndexFunc(found, func(in *agentpb.Instance) bool {
				return in.GetEngine() == string(engine) && (engine == state.PD || PassesProbe(in))
			})
			if i < 0 {
				continue
			}

			stores := inv.askStores(ctx, m.Pod.Spec.NodeName, found[i].GetId())
			if stores.GetError() == "" {
				return stores, nil
			}

			why = fmt.Sprintf("pod %q: %s", m.Pod.Name, kube.Clip(stores.GetError()))
			break
		}
	}
	return nil, errors.New(why)
}

func (inv *Inventory) askStores(ctx context.Context, node, instance string) *agentpb.Stores {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	stores, err := inv.agents.ReadStores(ctx, node, &agentpb.InstanceRequest{Instance: instance})
	if err != nil {
		return &agentpb.Stores{Error: fleet.Text(err)}
	}
	return stores
}

// WithStores returns all, with the copies of like's database as the stores report them. An unhealthy store that has
// no pod gets a stand-in in like's cluster.
func WithStores(all []Member, like Member, stores *agentpb.Stores) []Member {
	all = slices.Clone(all)
	for i := range all {
		if m := &all[i]; m.Database == like.Database && m.Copy == v1alpha1.CopyAssumed {
			m.Copy = v1alpha1.CopyCurrent
		}
	}

	for _, s := range stores.GetUnhealthy() {
		host, _, _ := net.SplitHostPort(s.GetAddress())
		name := cmp.Or(shortHost(host, like.Pod.Namespace), "a store")
		// Pods on the host's network can share an address, and then any of them may be the store.
		matched := false
		mark := func(m *Member) {
			m.Copy = v1alpha1.CopyRecovering
			m.CopyNote = "is not up according to PD"
			matched = true
			if s.GetUp() {
				m.CopyNote = "has pending or down peers according to PD"
			}
		}
		for i := range all {
			if m := &all[i]; m.Pod.Name == name || m.Database == like.Database && slices.Contains(kube.AllPodIPs(m.Pod), name) {
				mark(m)
			}
		}

		if !matched {
			m := standIn(like.Pod.Namespace, name, "")
			m.Database = like.Database
			m.Cluster = like.Cluster
			m.OperatorCluster = like.OperatorCluster
			mark(&m)
			all = append(all, m)
		}
	}
	return all
}
