package disruption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

const (
	// readinessGrace is how long a pod or a node may be unready, because readiness can flap.
	readinessGrace = 15 * time.Second
	// recoveryGrace applies instead if a failover is expected, in which an operator may restart the other members.
	// It also applies to failed probes, because the agent backs off and reports a recovery late.
	recoveryGrace = report.BackWithin

	reasonNodeNotReady = "NodeNotReady"
)

// MemberStatuses returns the members of the database clusters that the claim affects, for CheckRunning.
func (p *Claim) MemberStatuses() (all []v1alpha1.ChaosMemberStatus) {
	for _, c := range p.affected() {
		for _, m := range c.Members {
			if slices.ContainsFunc(c.Selected, func(t inventory.Member) bool { return c.sameCluster(t, m) }) {
				all = append(all, v1alpha1.ChaosMemberStatus{
					Namespace: c.Policy.Namespace, Policy: c.Policy.Name, Cluster: m.Cluster, Shard: m.Shard, Pod: m.Pod.Name,
					Target:      c.targets(m),
					AlreadyDown: lostCopy(m),
				})
			}
		}
	}
	return all
}

func lostCopy(m inventory.Member) bool { return m.Unavailable() || m.OutOfSync() }

// sameCluster reports whether checkBudget counts two members together.
func (p *Claim) sameCluster(a, b inventory.Member) bool {
	return a.Cluster == b.Cluster || p.countsByOperator() && a.OperatorCluster != "" && a.OperatorCluster == b.OperatorCluster
}

// CheckRunning rejects an active experiment if maintenance has started, or if a member that no experiment targets has
// lost its node, or has failed so that its database cluster exceeds the budget or cannot commit.
// It updates status.members of e, which is all the state
// that it needs. An error means that there is no rejection and that the check was incomplete.
func (ch *Checker) CheckRunning(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	var errs []error
	for rest := e.Status.Members; len(rest) > 0; {
		n := 1
		for n < len(rest) && sameClaim(rest[0], rest[n]) {
			n++
		}
		no, err := ch.checkMembers(ctx, e, rest[:n])
		if no != nil {
			return no, nil
		}
		errs = append(errs, err)
		rest = rest[n:]
	}
	return nil, errors.Join(errs...)
}

func sameClaim(a, b v1alpha1.ChaosMemberStatus) bool {
	return a.Namespace == b.Namespace && a.Policy == b.Policy
}

// checkMembers is CheckRunning for the recorded members of one policy.
func (ch *Checker) checkMembers(
	ctx context.Context, e *v1alpha1.ChaosExperiment, recorded []v1alpha1.ChaosMemberStatus,
) (*kube.Rejection, error) {
	policy, own, no, err := ch.inventory.AcceptedPolicy(ctx, recorded[0].Namespace, recorded[0].Policy)
	if err != nil {
		return nil, err
	}
	if no != nil {
		return nil, errors.New(no.Message)
	}
	p := &Claim{
		Policy:    policy,
		Members:   currentMembers(recorded, own),
		tolerated: map[string]bool{},
		removes:   faultspec.Removes(&e.Spec.Fault),
	}
	for i := range recorded {
		if recorded[i].Target {
			p.Members[i].Role = "" // a deposed primary that keeps its label does not make this a multi-primary cluster
			p.Selected = append(p.Selected, p.Members[i])
		}
	}

	var unread error
	if !faultspec.Accepts(&e.Spec, v1alpha1.RiskMaintenance) {
		var started string
		started, unread = ch.startedMaintenance(ctx, p)
		if started != "" {
			return kube.Reject(string(v1alpha1.RiskMaintenance), "%s", started), nil
		}
	}
	no, err = ch.checkOutage(ctx, e, p, recorded)
	return no, cmp.Or(err, unread)
}

// checkOutage rejects a claim whose other members have failed. They are in the order of recorded. allowWiderOutage
// accepts their loss, but not that commits stop.
func (ch *Checker) checkOutage(
	ctx context.Context, e *v1alpha1.ChaosExperiment, p *Claim, recorded []v1alpha1.ChaosMemberStatus,
) (*kube.Rejection, error) {
	namespace := recorded[0].Namespace
	nodes, unread := ch.inventory.NodesOf(ctx, p.Members)
	maps.DeleteFunc(nodes, func(_ string, s inventory.NodeState) bool { return !s.NotReady })
	var experiments []v1alpha1.ChaosExperiment
	if len(nodes) > 0 || slices.ContainsFunc(p.Members, lostCopy) {
		others, err := ch.active.liveExperiments(ctx, ch.kube,
			&v1alpha1.ChaosExperiment{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, UID: e.UID}})
		if err != nil {
			return nil, err
		}
		experiments = append(others, *e)
	}

	var failed []string
	for i := range recorded {
		x := &recorded[i]
		m := &p.Members[i]
		if x.Target {
			continue
		}

		node := m.Pod.Spec.NodeName
		since := nodes[node].Since
		nodeDown := nodes[node].NotReady
		targeted, failover := expectedEffects(experiments, x, node)
		// The API server stores the node's transition time in whole seconds.
		if x.AlreadyDown || targeted || nodeDown && since.Before(lifecycle.AdmittedAt(e).Truncate(time.Second)) {
			x.UnavailableSince = nil
			continue
		}

		if !e.Spec.AllowWiderOutage && nodeDown && ch.now().Sub(since) >= readinessGrace {
			return kube.Reject(reasonNodeNotReady, "node %q, which runs pod %q of database cluster %q, stopped being ready at %s",
				node, x.Pod, x.Cluster, since.UTC().Format(time.RFC3339)), nil
		}
		if !e.Spec.AllowWiderOutage && m.State.Down && m.State.NodeLost {
			return kube.Reject(reasonNodeNotReady, "%s", m.State.Reason), nil
		}
		// Replicas stop, lag and resynchronize while their primary is disrupted. One that restarts empty cannot take over.
		if !lostCopy(*m) || failover && m.OutOfSync() && m.Copy != v1alpha1.CopyEmpty {
			x.UnavailableSince = nil
			p.tolerated[m.Pod.Name] = m.OutOfSync()
			continue
		}

		if x.UnavailableSince == nil {
			x.UnavailableSince = kube.MicroTime(ch.now())
		}
		if ch.now().Sub(x.UnavailableSince.Time) < graceOf(m, failover) {
			p.tolerated[m.Pod.Name] = true
			continue
		}

		failed = append(failed,
			fmt.Sprintf("pod %q has been unavailable since %s", namespace+"/"+x.Pod, x.UnavailableSince.UTC().Format(time.RFC3339)))
	}

	if len(failed) == 0 {
		return nil, unread
	}

	var no *kube.Rejection
	if !e.Spec.AllowWiderOutage {
		// No experiments are passed, because Members already has an entry for each pod that they deleted.
		no = ch.checkBudget(p, nil)
	}
	if no != nil && no.Reason != reasonTooManyAffected {
		return nil, errors.New(no.Message)
	}

	no = cmp.Or(no, ch.checkStillCommits(e, p))
	if no == nil {
		return nil, unread
	}
	return kube.Reject(no.Reason, "%s; %s", strings.Join(kube.ClipList(failed, 8), ", "), no.Message), nil
}

// checkStillCommits rejects a running claim whose primary is known to lack acknowledgments. The fault has already cut
// its targets off, so the primary no longer says whether it could use them.
func (ch *Checker) checkStillCommits(e *v1alpha1.ChaosExperiment, p *Claim) *kube.Rejection {
	if !p.removes || faultspec.Accepts(&e.Spec, v1alpha1.RiskBlockedCommits) {
		return nil
	}

	faulted := ch.active.faulted(p, nil)
	for _, primary := range p.Members {
		rule := primary.CommitRule()
		if rule == nil || primary.ReportedRole == "" || p.targets(primary) || !slices.ContainsFunc(p.Selected, primary.MayShareShard) {
			continue
		}
		if left := p.acknowledgersLeft(*rule, primary, primary.Copies(p.Members), faulted); left < rule.Needed {
			return kube.Reject(string(v1alpha1.RiskBlockedCommits),
				"commits on %q need %d of its replicas (%s), and only %d acknowledge them",
				primary.Pod.Name, rule.Needed, rule.Setting, left)
		}
	}
	return nil
}

// graceOf returns how long a member may be unavailable before it has failed.
func graceOf(m *inventory.Member, failover bool) time.Duration {
	switch {
	case m.State.NodeLost:
		return readinessGrace
	case failover && !crashLooping(m.Pod):
		return recoveryGrace
	case m.State.Down:
		return 0
	case kube.PodReady(m.Pod):
		return recoveryGrace
	}
	return readinessGrace
}

// crashLooping tells a failed pod from one that an operator restarts.
func crashLooping(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && c.State.Waiting.Reason == "CrashLoopBackOff"
	})
}

// currentMembers returns the current state of each recorded member. A new pod in the same database cluster stands
// in for a deleted one, and a deleted pod without a replacement is unready. Other new pods are left out, so that a
// member that is still joining does not count as lost.
func currentMembers(recorded []v1alpha1.ChaosMemberStatus, own []inventory.Member) []inventory.Member {
	all := make([]inventory.Member, len(recorded))
	assign := func(matches func(*v1alpha1.ChaosMemberStatus, inventory.Member) bool) {
		for i := range recorded {
			if all[i].Pod != nil {
				continue
			}
			if j := slices.IndexFunc(own, func(m inventory.Member) bool { return matches(&recorded[i], m) }); j >= 0 {
				all[i] = own[j]
				own = slices.Delete(own, j, j+1)
			}
		}
	}
	assign(func(x *v1alpha1.ChaosMemberStatus, m inventory.Member) bool { return x.Pod == m.Pod.Name })
	assign(func(x *v1alpha1.ChaosMemberStatus, m inventory.Member) bool {
		return x.Target && x.Cluster == m.Cluster
	})
	assign(func(x *v1alpha1.ChaosMemberStatus, m inventory.Member) bool { return x.Cluster == m.Cluster })
	for i, x := range recorded {
		if all[i].Pod == nil {
			// The budget identifies targets by UID, so each placeholder needs its own.
			all[i] = inventory.Member{
				Cluster: x.Cluster,
				Pod:     &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: x.Pod, UID: types.UID(x.Pod)}},
			}
		}
		all[i].Shard = x.Shard // the fault can hide the shard, or a failover can seem to split it
	}
	return all
}

// expectedEffects reports whether one of the experiments targets a member, and whether one may cause a failover
// in its database cluster.
func expectedEffects(experiments []v1alpha1.ChaosExperiment, x *v1alpha1.ChaosMemberStatus, node string) (targeted, failover bool) {
	for i := range experiments {
		o := &experiments[i]
		wholeNode := lifecycle.NodeFault(&o.Spec.Fault)
		samePolicy := o.Namespace == x.Namespace && o.Spec.Target.Policy == x.Policy
		for j := range o.Status.Targets {
			t := &o.Status.Targets[j]
			targeted = targeted || samePolicy && t.Pod == x.Pod || wholeNode && t.Node == node
			failover = failover || wholeNode || samePolicy && t.Cluster == x.Cluster && t.Role != string(v1alpha1.Replica)
		}
	}
	return targeted, failover
}
