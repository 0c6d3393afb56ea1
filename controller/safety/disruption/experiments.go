package disruption

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// reasonClusterBusy means that another experiment runs in or waits for the database cluster.
	reasonClusterBusy = "ClusterBusy"
	// reasonInLine means that a node fault is queued behind another experiment. In this state, the node
	// fault does not delay experiments of other policies.
	reasonInLine = "InLine"
	// reasonOneNode means that a node fault waits for another one.
	reasonOneNode = "OneNode"
	// reasonTooManyAffected means that a database cluster would lose more members than its budget allows.
	reasonTooManyAffected = "TooManyAffected"
)

// CheckClustersLater is CheckClusters for an experiment that does not exist yet and starts at another time.
func (ch *Checker) CheckClustersLater(
	ctx context.Context, reader client.Reader, e *v1alpha1.ChaosExperiment, p *Claim,
) (*kube.Rejection, error) {
	p.later = true
	return ch.CheckClusters(ctx, reader, e, p)
}

// CheckClusters rejects a claim while other experiments run in or wait for its database clusters, if a cluster
// would lose too many members, or if a need of the fault is not met.
// It reads experiments, and the pods on the node of a node fault, through reader.
func (ch *Checker) CheckClusters(
	ctx context.Context, reader client.Reader, e *v1alpha1.ChaosExperiment, p *Claim,
) (no *kube.Rejection, err error) {
	others, err := ch.active.liveExperiments(ctx, reader, e)
	if err != nil {
		return nil, err
	}
	p.removes = faultspec.Removes(&e.Spec.Fault)
	if lifecycle.NodeFault(&e.Spec.Fault) {
		p.Colocated, no, err = ch.checkNode(ctx, reader, e, p, others)
		if no != nil || err != nil {
			return no, err
		}
	}

	no, err = ch.checkUnoccupied(ctx, e, p, others)
	if no != nil || err != nil {
		return no, err
	}

	no, err = ch.checkAvailability(ctx, reader, e, p, others)
	if err != nil {
		return nil, err
	}

	if site := e.Spec.Target.Site; site != nil && no != nil && no.Reason == reasonTooManyAffected && !no.Busy {
		no.Message += fmt.Sprintf("; a site drill affects every instance in %s: to allow it, raise spec.chaos.maxAffected in policy %q, "+
			"and set spec.chaos.allowQuorumLoss if the site has the majority",
			site, p.Policy.Name)
	}
	return no, nil
}

// checkAvailability checks the budget with all the evidence that there is, and then what else the fault needs.
func (ch *Checker) checkAvailability(
	ctx context.Context, reader client.Reader, e *v1alpha1.ChaosExperiment, p *Claim, others []v1alpha1.ChaosExperiment,
) (*kube.Rejection, error) {
	if err := ch.addRecoveries(ctx, reader, p); err != nil {
		return nil, err
	}
	if no := ch.checkBudget(p, others); no != nil {
		return no, nil
	}
	no, err := ch.checkCoordinators(ctx, p, others)
	if no != nil || err != nil {
		return no, err
	}
	return ch.checkNeeds(ctx, e, p, others)
}

// checkNode applies the policies and budgets of all instances on the node of a node fault, in any namespace. Only one
// node fault runs at a time.
func (ch *Checker) checkNode(
	ctx context.Context, reader client.Reader, e *v1alpha1.ChaosExperiment, own *Claim, others []v1alpha1.ChaosExperiment,
) ([]*Claim, *kube.Rejection, error) {
	chosen := own.Selected
	if site := e.Spec.Target.Site; site != nil && len(chosen) != 1 {
		return nil, kube.Reject(reasonOneNode, "site %s has %d instances, but only one node fault can run at a time: "+
			"use a fault on instances, such as networkPartition or podKill", site, len(chosen)), nil
	}
	if len(chosen) != 1 {
		return nil, kube.Reject(reasonOneNode,
			"the target selects %d instances, but only one node fault can run at a time: set spec.target.count to 1", len(chosen)), nil
	}
	for i := range others {
		if o := &others[i]; lifecycle.NodeFault(&o.Spec.Fault) && !own.later {
			return nil, kube.RejectBusy(reasonOneNode,
				"experiment %q is already running a node fault, and only one can run at a time: wait until it finishes",
				o.Namespace+"/"+o.Name), nil
		}
	}
	if !lifecycle.Admitted(e) && !own.later {
		waiting, err := ch.ahead(ctx, e)
		if err != nil {
			return nil, nil, err
		}
		if i := slices.IndexFunc(waiting, func(o v1alpha1.ChaosExperiment) bool { return waitsForNode(&o) }); i >= 0 {
			return nil, kube.RejectBusy(reasonOneNode, "experiment %q is also waiting to run a node fault and is ahead in the queue",
				waiting[i].Namespace+"/"+waiting[i].Name), nil
		}
	}
	node := chosen[0].Pod.Spec.NodeName
	var pods corev1.PodList
	if err := reader.List(ctx, &pods, client.MatchingFields{kube.PodsByNode: node}); err != nil {
		return nil, nil, fmt.Errorf("list pods of node %q: %w", node, err)
	}
	c, err := kube.ChaosConfig(ctx, ch.kube)
	if err != nil {
		return nil, nil, err
	}
	plans := map[types.NamespacedName]*Claim{}
	var all []*Claim
	for i := range pods.Items {
		pod := &pods.Items[i]
		policies, err := ch.inventory.Policies(ctx, pod.Namespace, kube.NoCopy)
		if err != nil {
			return nil, nil, err
		}
		policy := inventory.PolicyOf(policies, pod)
		no := (*kube.Rejection)(nil)
		if policy == nil {
			no = ch.checkUndeclared(policies, pod)
		} else {
			no, err = ch.checkNodeAllowed(ctx, &c, e, policy, pod)
		}
		if no != nil || err != nil {
			return nil, no, err
		}
		if policy == nil {
			continue
		}
		name := types.NamespacedName{Namespace: policy.Namespace, Name: policy.Name}
		p := plans[name]
		if p == nil {
			p = &Claim{Policy: policy, removes: true, later: own.later}

			p.Members, err = inventory.ListMembers(ctx, reader, policy, func(pod *corev1.Pod) bool {
				return pod.Status.Phase != corev1.PodSucceeded
			})
			if err != nil {
				return nil, nil, err
			}

			ch.inventory.AddProbeResults(policy, p.Members)
			p.Members = inventory.WithMissing(policy, p.Members)
			plans[name] = p
			all = append(all, p)
		}
		m := inventory.NewMember(policy, pod)
		if at := slices.IndexFunc(p.Members, func(m inventory.Member) bool { return m.Pod.UID == pod.UID }); at >= 0 {
			m = p.Members[at] // with its shard
		}
		p.Selected = append(p.Selected, m)
	}
	if no := ch.checkOutsidePods(node); no != nil {
		return nil, no, nil
	}
	no, err := ch.checkRequester(ctx, e, all)
	if no != nil || err != nil {
		return nil, no, err
	}
	for _, p := range all {
		there, err := ch.active.liveExperiments(ctx, reader,
			&v1alpha1.ChaosExperiment{ObjectMeta: metav1.ObjectMeta{Namespace: p.Policy.Namespace, UID: e.UID}})
		if err != nil {
			return nil, nil, err
		}
		if no, err := ch.checkUnoccupied(ctx, e, p, there); no != nil || err != nil {
			return nil, no, err
		}
		no, err := ch.checkAvailability(ctx, reader, e, p, there)
		if no != nil {
			no.Message = fmt.Sprintf("the fault affects every instance on node %q: %s", node, no.Message)
		}
		if no != nil || err != nil {
			return nil, no, err
		}
		for _, text := range p.Remarks {
			own.remark(text)
		}
	}
	return all, nil, nil
}

// checkUnoccupied rejects a claim if another experiment is running in one of its database clusters or is
// ahead in the queue.
func (ch *Checker) checkUnoccupied(
	ctx context.Context, e *v1alpha1.ChaosExperiment, p *Claim, others []v1alpha1.ChaosExperiment,
) (*kube.Rejection, error) {
	if p.later {
		return nil, nil
	}

	joins := false
	for i := range others {
		o := &others[i]
		cluster, there := ch.affectedCluster(o, p)
		switch {
		case !there, lifecycle.Admitted(e) && !admittedBefore(o, e):
		case together(o, e):
			joins = true
		default:
			return kube.RejectBusy(reasonClusterBusy, "experiment %q is in progress in database cluster %q: wait until it finishes",
				o.Namespace+"/"+o.Name, cluster), nil
		}
	}
	if joins || lifecycle.Admitted(e) {
		return nil, nil
	}
	return ch.checkQueue(ctx, e, p)
}

// checkQueue rejects a claim that would overtake a waiting experiment.
func (ch *Checker) checkQueue(ctx context.Context, e *v1alpha1.ChaosExperiment, p *Claim) (*kube.Rejection, error) {
	all, err := ch.ahead(ctx, e)
	if err != nil {
		return nil, err
	}
	nodes := p.Policy.Spec.Chaos.AllowNode
	reason := reasonClusterBusy
	if lifecycle.NodeFault(&e.Spec.Fault) {
		reason = reasonInLine
	}
	own := slices.DeleteFunc(slices.Clone(p.Members), func(m inventory.Member) bool { return kube.PodTerminated(m.Pod) })
	for i := range all {
		o := &all[i]
		policy := p.Policy
		theirs := own
		if !p.samePolicy(o) {
			if !nodes || !waitsForNode(o) {
				continue
			}
			var no *kube.Rejection

			policy, theirs, no, err = ch.inventory.AcceptedPolicy(ctx, o.Namespace, o.Spec.Target.Policy)
			if err != nil {
				return nil, err
			} else if no != nil {
				continue // this experiment is about to be rejected
			}
		}
		chosen, _, err := ch.inventory.Targets(ctx, o, policy, theirs) // empty if the experiment is about to be rejected
		if err != nil {
			return nil, err
		}
		for _, m := range chosen {
			if cluster, there := p.shares(o, m.Cluster, m.Pod.Spec.NodeName); there {
				return kube.RejectBusy(reason, "experiment %q is also waiting for database cluster %q and is ahead in the queue",
					o.Namespace+"/"+o.Name, cluster), nil
			}
		}
	}
	return nil, nil
}

// ahead lists the waiting experiments of all namespaces that precede e. The result is in queue order,
// which keeps status messages stable.
func (ch *Checker) ahead(ctx context.Context, e *v1alpha1.ChaosExperiment) ([]v1alpha1.ChaosExperiment, error) {
	all, err := lifecycle.RecentExperiments(ctx, ch.kube, metav1.NamespaceAll, ch.now())
	if err != nil {
		return nil, err
	}

	first := slices.DeleteFunc(ch.active.withReserved(e, all), func(o v1alpha1.ChaosExperiment) bool {
		first := queued(&o) && Precedes(&o, e) || claims(&o, e)
		return o.UID == e.UID || o.Spec.DryRun || !first || together(&o, e) || ch.term.CheckExperiment(&o) != nil
	})
	slices.SortFunc(first, func(a, b v1alpha1.ChaosExperiment) int {
		if Precedes(&a, &b) {
			return -1
		}
		return 1
	})
	return first, nil
}

// waitsForNode reports whether e is a node fault that waits only for other experiments or has not been
// checked yet. A node fault that waits for anything else, such as an unready pod, must not delay
// experiments of other policies.
func waitsForNode(e *v1alpha1.ChaosExperiment) bool {
	c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.TargetsResolved)
	return lifecycle.NodeFault(&e.Spec.Fault) && (c == nil || c.Reason == reasonOneNode || c.Reason == reasonClusterBusy)
}

// affectedCluster returns one of the claim's database clusters in which experiment o is active.
func (ch *Checker) affectedCluster(o *v1alpha1.ChaosExperiment, p *Claim) (cluster string, there bool) {
	for i := range o.Status.Targets {
		t := &o.Status.Targets[i]
		if lifecycle.TargetEnded(t) && !lifecycle.MayResume(o, t, ch.now()) {
			continue
		}

		cluster, there = p.shares(o, t.Cluster, t.Node)
		if there {
			return cluster, true
		}
	}
	return "", false
}

func (p *Claim) samePolicy(o *v1alpha1.ChaosExperiment) bool {
	return o.Namespace == p.Policy.Namespace && o.Spec.Target.Policy == p.Policy.Name
}

// shares returns one of the claim's database clusters that a target of experiment o also affects.
// cluster and node identify where that target runs.
func (p *Claim) shares(o *v1alpha1.ChaosExperiment, cluster, node string) (string, bool) {
	for _, m := range p.Selected {
		onNode := func(x inventory.Member) bool { return x.Cluster == m.Cluster && x.Pod.Spec.NodeName == node }
		if p.samePolicy(o) && m.Cluster == cluster || lifecycle.NodeFault(&o.Spec.Fault) && slices.ContainsFunc(p.Members, onNode) {
			return m.Cluster, true
		}
	}
	return "", false
}

// together reports whether two experiments belong to the same workflow. Such experiments run
// concurrently only if they belong to the same step.
func together(a, b *v1alpha1.ChaosExperiment) bool {
	x := metav1.GetControllerOf(a)
	y := metav1.GetControllerOf(b)
	return x != nil && y != nil && x.Kind == "ChaosWorkflow" && x.Kind == y.Kind && x.UID == y.UID
}

// admittedBefore reports whether a was admitted before b. The order resolves a conflict between admitted
// experiments, which occurs only if a previous leader admitted one of them after it was replaced.
func admittedBefore(a, b *v1alpha1.ChaosExperiment) bool {
	return cmp.Or(lifecycle.AdmittedAt(a).Compare(lifecycle.AdmittedAt(b)), cmp.Compare(a.UID, b.UID)) < 0
}

// queued reports whether an experiment has been checked and waits to start.
func queued(e *v1alpha1.ChaosExperiment) bool {
	c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.TargetsResolved)
	return c != nil && c.Status == metav1.ConditionFalse &&
		!lifecycle.Finished(e.Status.Phase) && !e.Spec.Suspend && !e.Spec.Abort && e.DeletionTimestamp == nil
}

// claims reports whether o has precedence over e because of their workflow steps. That is the case if o
// is pending in a step that another workflow has started, and e has not been created yet.
func claims(o, e *v1alpha1.ChaosExperiment) bool {
	by := metav1.GetControllerOf(o)
	return e.UID == "" && by != nil && by.Kind == "ChaosWorkflow" && !together(o, e) && !lifecycle.Admitted(o) &&
		!lifecycle.Finished(o.Status.Phase) && !o.Spec.Suspend && !o.Spec.Abort && o.DeletionTimestamp == nil
}

// Precedes reports whether a precedes b in the queue. An experiment that does not exist yet has no creation time.
func Precedes(a, b *v1alpha1.ChaosExperiment) bool {
	if a.Spec.Priority != b.Spec.Priority {
		return a.Spec.Priority > b.Spec.Priority
	}
	if b.CreationTimestamp.IsZero() {
		return true
	}
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.UID, b.UID)) < 0
}
