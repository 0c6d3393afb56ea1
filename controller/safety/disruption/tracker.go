package disruption

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

// cacheLag is how long a write may be missing from the cache.
const cacheLag = 10 * time.Second

// tracker finds the work that is in progress. It adds recent admissions to what the cache and the agents report.
type tracker struct {
	kube   *kube.Client
	agents Agents
	now    func() time.Time

	mu sync.Mutex
	// started has the admission times of the last hour. The experiments themselves may have been deleted.
	started map[types.UID]time.Time
	// nodeFault is the node fault that was admitted last.
	nodeFault   *v1alpha1.ChaosExperiment
	nodeFaultAt time.Time
	// reserved are the experiments that workflow steps are about to create.
	reserved []v1alpha1.ChaosExperiment
}

func (tr *tracker) recordExperiment(e *v1alpha1.ChaosExperiment) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	maps.DeleteFunc(tr.started, func(_ types.UID, at time.Time) bool { return tr.now().Sub(at) >= time.Hour })
	tr.started[e.UID] = tr.now()
	if lifecycle.NodeFault(&e.Spec.Fault) {
		tr.nodeFault = e.DeepCopy()
		tr.nodeFaultAt = tr.now()
	}
}

func (tr *tracker) reserve(all []*v1alpha1.ChaosExperiment) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	for _, e := range all {
		c := *e.DeepCopy()
		c.UID = inventory.SelectionSeed(e)
		c.CreationTimestamp = metav1.NewTime(tr.now())
		tr.reserved = append(tr.reserved, c)
	}
}

func (tr *tracker) expireReservations() {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.reserved = slices.DeleteFunc(tr.reserved, func(c v1alpha1.ChaosExperiment) bool {
		return tr.now().Sub(c.CreationTimestamp.Time) > lifecycle.StartGrace
	})
}

// withReserved appends the reserved experiments that are missing from all. Reservations block only
// workflow steps, so nothing is appended if e already exists.
func (tr *tracker) withReserved(e *v1alpha1.ChaosExperiment, all []v1alpha1.ChaosExperiment) []v1alpha1.ChaosExperiment {
	if e.UID != "" {
		return all
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	for _, c := range tr.reserved {
		if !slices.ContainsFunc(all, func(o v1alpha1.ChaosExperiment) bool { return o.Name == c.Name && together(&o, &c) }) {
			all = append(all, c)
		}
	}
	return all
}

func (tr *tracker) startedRecently() map[types.UID]bool {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	lately := map[types.UID]bool{}
	for uid, at := range tr.started {
		lately[uid] = tr.now().Sub(at) < time.Hour
	}
	return lately
}

// liveExperiments lists the other experiments in e's namespace that may be active or have just killed a
// server. It also lists the node faults of other namespaces.
func (tr *tracker) liveExperiments(
	ctx context.Context, reader client.Reader, e *v1alpha1.ChaosExperiment,
) ([]v1alpha1.ChaosExperiment, error) {
	recent, err := lifecycle.RecentExperiments(ctx, reader, e.Namespace, tr.now())
	if err != nil {
		return nil, err
	}

	elsewhere, err := tr.nodeExperiments(ctx, reader, e.Namespace)
	if err != nil {
		return nil, err
	}

	return slices.DeleteFunc(append(recent, elsewhere...), func(o v1alpha1.ChaosExperiment) bool {
		killed := func(t v1alpha1.ChaosTargetStatus) bool { return tr.justKilled(t.Reason, kube.TimeOf(t.EndedAt)) }
		return o.UID == e.UID || !lifecycle.Admitted(&o) ||
			lifecycle.Finished(o.Status.Phase) && !slices.ContainsFunc(o.Status.Targets, killed)
	}), nil
}

// nodeExperiments lists the node faults of all other namespaces.
func (tr *tracker) nodeExperiments(ctx context.Context, reader client.Reader, namespace string) ([]v1alpha1.ChaosExperiment, error) {
	all, err := lifecycle.RecentExperiments(ctx, reader, metav1.NamespaceAll, tr.now())
	if err != nil {
		return nil, err
	}

	tr.mu.Lock()
	n := tr.nodeFault
	at := tr.nodeFaultAt
	tr.mu.Unlock()
	if n != nil && tr.now().Sub(at) < cacheLag {
		// The cache may not have this experiment or its admission yet.
		if !slices.ContainsFunc(all, func(e v1alpha1.ChaosExperiment) bool { return e.UID == n.UID && lifecycle.Admitted(&e) }) {
			all = append(all, *n)
		}
	}
	return slices.DeleteFunc(all, func(e v1alpha1.ChaosExperiment) bool {
		return e.Namespace == namespace || !lifecycle.NodeFault(&e.Spec.Fault) || !tr.stillActive(&e, lifecycle.PowerOnTimeout)
	}), nil
}

// stillActive reports whether an unfinished experiment is really active. Either an agent must report one
// of its faults, or its duration plus the grace period lately must not have elapsed since admission. The
// phase alone is not trusted, because a forged status could block experiments in other namespaces.
func (tr *tracker) stillActive(e *v1alpha1.ChaosExperiment, lately time.Duration) bool {
	if lifecycle.Finished(e.Status.Phase) || !lifecycle.Admitted(e) || lifecycle.Forged(e) != "" {
		return false
	}

	for i := range e.Status.Targets {
		x := &e.Status.Targets[i]
		s, err := inventory.Connected(tr.agents.Status(x.Node))
		if err != nil {
			continue // the deadline decides
		}
		if f := lifecycle.FindFault(s.Reply, x.FaultUID); f != nil && f.GetPhase() != "ended" {
			return true
		}
	}

	since := tr.now().Sub(lifecycle.AdmittedAt(e))
	return since >= -lifecycle.MaxClockSkew && since < e.Spec.Duration.Duration+faultspec.StartAllowance+lately
}

// justKilled reports whether a fault killed a server so recently that the server may still be
// recovering. The pod can be ready during that time.
func (tr *tracker) justKilled(reason string, ended time.Time) bool {
	return reason == lifecycle.EndDone && tr.now().Sub(ended).Abs() < report.BackWithin
}

// faulted returns the UIDs of the pods that a fault affects or has just killed. It checks the other
// experiments and the agents' status, which also lists faults that were started directly on a node.
func (tr *tracker) faulted(p *Claim, others []v1alpha1.ChaosExperiment) map[types.UID]bool {
	hit := map[types.UID]bool{}
	for i := range others {
		for _, t := range others[i].Status.Targets {
			if t.FaultUID != "" && (!lifecycle.TargetEnded(&t) || lifecycle.MayResume(&others[i], &t, tr.now()) ||
				tr.justKilled(t.Reason, kube.TimeOf(t.EndedAt))) {
				hit[types.UID(t.UID)] = true
				if lifecycle.NodeFault(&others[i].Spec.Fault) {
					p.hitAllOn(t.Node, hit)
				}
			}
		}
	}

	asked := map[string]bool{}
	for _, m := range p.Members {
		node := m.Pod.Spec.NodeName
		if node == "" || asked[node] {
			continue
		}

		asked[node] = true
		s, err := inventory.Connected(tr.agents.Status(node))
		if err != nil {
			continue // the experiments' status and the member's state still count
		}

		pods := map[string]string{}
		for _, in := range s.Reply.GetInstances() {
			pods[in.GetId()] = in.GetPodUid()
		}

		for _, f := range s.Reply.GetFaults() {
			if f.GetPhase() == "ended" && !tr.justKilled(f.GetReason(), f.GetEnded().AsTime()) {
				continue
			}
			if pods[f.GetInstance()] != "" {
				hit[types.UID(pods[f.GetInstance()])] = true
			}
			if k, err := chaos.Find(f.GetKind()); err == nil && k.WholeNode() {
				p.hitAllOn(node, hit)
			}
		}
	}
	return hit
}

// resizesInProgress returns the wanted resizes of a namespace that are in progress, sorted by name.
func resizesInProgress(
	ctx context.Context, reader client.Reader, namespace string, wanted func(*v1alpha1.InstanceResize) bool,
) (running []*v1alpha1.InstanceResize, _ error) {
	unfinished, err := lifecycle.UnfinishedResizes(ctx, reader, namespace)
	if err != nil {
		return nil, err
	}

	for i := range unfinished {
		z := &unfinished[i]
		if lifecycle.ResizeInProgress(z) && wanted(z) {
			running = append(running, z)
		}
	}

	slices.SortFunc(running, func(a, b *v1alpha1.InstanceResize) int { return cmp.Compare(a.Name, b.Name) })
	return running, nil
}

// runningResize names a resize in progress in one of the given database clusters. It ignores those that can run
// alongside next, which may be nil.
func (tr *tracker) runningResize(
	ctx context.Context, reader client.Reader, namespace, policy string, clusters []string, next *v1alpha1.InstanceResize,
) (name, cluster string, err error) {
	running, err := resizesInProgress(ctx, reader, namespace, func(z *v1alpha1.InstanceResize) bool {
		return z.Spec.Target.Policy == policy
	})
	if err != nil {
		return "", "", err
	}

	for _, z := range running {
		if next != nil && lifecycle.RunsAlongside(next, z) {
			continue
		}
		for _, c := range tr.clustersOf(ctx, z) {
			if slices.Contains(clusters, c) {
				return z.Name, c, nil
			}
		}
	}
	return "", "", nil
}

// clustersOf returns the database clusters of a resize's targets. An unknown cluster is "".
func (tr *tracker) clustersOf(ctx context.Context, z *v1alpha1.InstanceResize) []string {
	var p v1alpha1.DatabasePolicy
	known := tr.kube.Get(ctx, types.NamespacedName{Namespace: z.Namespace, Name: z.Spec.Target.Policy}, &p) == nil
	var all []string
	for _, x := range z.Status.Targets {
		var pod corev1.Pod
		cluster := ""
		if known && tr.kube.Get(ctx, types.NamespacedName{Namespace: z.Namespace, Name: x.Pod}, &pod) == nil {
			cluster = inventory.NewMember(&p, &pod).Cluster
		}
		if !slices.Contains(all, cluster) {
			all = append(all, cluster)
		}
	}
	return all
}
