package disruption

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// ResizesSuspended is the message of a resize that waits because MooringConfig suspends all resizes.
const ResizesSuspended = "spec.resize.suspend of MooringConfig is set: no more instances in this cluster are resized until it is unset"

// ResizeBlocker describes what the i-th target of a resize must wait for, or returns "". If i is negative, it
// checks only the resize as a whole. It must not run under the admission lock.
func (ch *Checker) ResizeBlocker(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize, i int) (string, error) {
	asked, err := ch.askBeforeResize(ctx, z, i)
	if err != nil {
		return "", err
	}
	return ch.resizeBlocker(ctx, reader, z, i, asked)
}

// resizeBlocker is ResizeBlocker with the result of askBeforeResize.
func (ch *Checker) resizeBlocker(
	ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize, i int, asked []shortfall,
) (string, error) {
	who, err := configBlocker(ctx, reader, z)
	if who == "" && err == nil {
		who, err = ch.workBlocker(ctx, reader, z, i)
	}
	if who != "" || err != nil || i < 0 || lifecycle.RollingBack(z) || lifecycle.AutomaticGrowth(z) {
		return who, err
	}

	var p v1alpha1.DatabasePolicy
	if err := reader.Get(ctx, types.NamespacedName{Namespace: z.Namespace, Name: z.Spec.Target.Policy}, &p); err != nil {
		return "", client.IgnoreNotFound(err)
	}
	if closed := WindowBlocker(&p, z, &z.Status.Targets[i], ch.now()); closed != "" {
		return closed, nil
	}

	all, err := inventory.Members(ctx, reader, &p)
	if err != nil {
		return "", err
	}

	ch.inventory.AddProbeResults(&p, all)
	x := &z.Status.Targets[i]
	at := slices.IndexFunc(all, func(m inventory.Member) bool { return string(m.Pod.UID) == x.UID })
	if at < 0 {
		return "", nil // the pod was recreated, which ends the resize
	}

	own := all[at]
	if why := inventory.Promoted(z, x.Pod, own.Role); why != "" {
		return why, nil
	}
	if own.Unavailable() {
		return "", nil // the pod is already unavailable, and may need the new size to recover
	}

	cluster := own.Copies(inventory.WithMissing(&p, all))
	grows := lifecycle.Grows(z, x)
	if who := ch.unhealthyMember(&p, cluster, own.Pod.UID); grows && who != "" && triesOwner(z, x) {
		return waiting(x, who+", and the operator might restart this pod: "+
			"set spec.resize.allowAgent or operatorReaction in the policy, and resize again"), nil
	}
	if grows && !inventory.DependsOnRoles(z) {
		return waiting(x, ch.faultedMember(&p, all[at:at+1])), nil // growth disrupts nothing
	}

	if own.Role == "" && x.Role != "" && inventory.DetectsRoles(&p, all) {
		return fmt.Sprintf("%q was a %s, but its role is now unknown", x.Pod, x.Role), nil
	}
	if _, unverified := inventory.UnverifiedReplica(all, []inventory.Member{own}); unverified || grows {
		if no := inventory.CheckResizeRoles(&p, z, all, []inventory.Member{own}); no != nil {
			return waiting(x, no.Message), nil
		}
	}
	if grows {
		return waiting(x, ch.faultedMember(&p, all[at:at+1])), nil
	}

	claim := &Claim{Policy: &p, Members: cluster, Selected: []inventory.Member{own}}
	if err := ch.addRecoveries(ctx, reader, claim); err != nil {
		return "", err
	}
	if who := ch.unhealthyMember(&p, claim.Members, own.Pod.UID); who != "" {
		return waiting(x, who), nil
	}

	who, err = ch.maintenanceBlocker(ctx, z, &Claim{Policy: &p, Members: all, Selected: claim.Selected}, asked)
	return waiting(x, who), err
}

// triesOwner reports whether a target is the first to show how its operator reacts.
func triesOwner(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	return x.ObservedOwner != "" && !slices.ContainsFunc(z.Status.Targets, func(t v1alpha1.ResizeTargetStatus) bool {
		return t.State == crdtypes.TargetVerified && t.ObservedOwner == x.ObservedOwner
	})
}

// waiting returns the message for a target with a blocker, or "" without one.
func waiting(x *v1alpha1.ResizeTargetStatus, blocker string) string {
	if blocker == "" {
		return ""
	}
	return fmt.Sprintf("%q is waiting: %s", x.Pod, blocker)
}

// configBlocker explains why MooringConfig does not let a resize start another target, or returns "".
func configBlocker(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize) (string, error) {
	c, err := kube.Config(ctx, reader)
	switch {
	case err != nil || lifecycle.RollingBack(z):
		return "", err
	case c.Resize.Suspend:
		return ResizesSuspended, nil
	case c.Resize.MaxActive == nil || lifecycle.ResizeInProgress(z) || lifecycle.UnattendedGrowth(z):
		return "", nil
	}

	running, err := resizesInProgress(ctx, reader, metav1.NamespaceAll, func(*v1alpha1.InstanceResize) bool { return true })
	if err != nil {
		return "", err
	}

	active := len(running)
	if active < int(*c.Resize.MaxActive) {
		return "", nil
	}
	return fmt.Sprintf("the number of resizes in progress has reached spec.resize.maxActive of MooringConfig: %d", active), nil
}

// competingWork names a resize or an experiment in the database clusters of z, or returns "".
func (ch *Checker) competingWork(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize) (string, error) {
	own := ch.active.clustersOf(ctx, z)
	other, cluster, err := ch.active.runningResize(ctx, reader, z.Namespace, z.Spec.Target.Policy, own, z)
	if err != nil {
		return "", err
	}
	if other != "" {
		return fmt.Sprintf("resize %q is in progress in database cluster %q", other, cluster), nil
	}

	experiments, err := ch.active.liveExperiments(ctx, reader, &v1alpha1.ChaosExperiment{ObjectMeta: z.ObjectMeta})
	if err != nil {
		return "", err
	}

	for i := range experiments {
		e := &experiments[i]
		for _, t := range e.Status.Targets {
			if lifecycle.TargetEnded(&t) && !lifecycle.MayResume(e, &t, ch.now()) {
				continue
			}
			if lifecycle.NodeFault(&e.Spec.Fault) {
				if on, err := ch.runsOnNode(ctx, reader, z, own, t.Node); on || err != nil {
					return fmt.Sprintf("waiting for experiment %q: it affects node %q, which runs instances of the same database cluster",
						e.Namespace+"/"+e.Name, t.Node), err
				}
			} else if e.Namespace == z.Namespace && e.Spec.Target.Policy == z.Spec.Target.Policy && slices.Contains(own, t.Cluster) {
				return fmt.Sprintf("waiting for experiment %q: it affects database cluster %q", e.Name, t.Cluster), nil
			}
		}
	}
	return "", nil
}

// faultedMember describes a member that an injected fault affects, or returns "".
func (ch *Checker) faultedMember(p *v1alpha1.DatabasePolicy, cluster []inventory.Member) string {
	faulted := ch.active.faulted(&Claim{Policy: p, Members: cluster}, nil)
	for _, m := range cluster {
		if faulted[m.Pod.UID] {
			return fmt.Sprintf("pod %q in the same database cluster is affected by a fault or was recently killed by one", m.Pod.Name)
		}
	}
	return ""
}

// unhealthyMember describes a member whose state makes it unsafe to change the database cluster, or
// returns "". besides is the UID of the pod to be changed. That pod may be unhealthy, but must not be
// affected by a fault.
func (ch *Checker) unhealthyMember(p *v1alpha1.DatabasePolicy, cluster []inventory.Member, besides types.UID) string {
	if who := ch.faultedMember(p, cluster); who != "" {
		return who
	}

	for _, m := range cluster {
		switch {
		case m.Pod.UID == besides:
		case m.OutOfSync(), m.Copy == v1alpha1.CopyMissing:
			return "another member of its shard could not take over: " + m.WhyNoCopy()
		case m.Pod.Spec.NodeName == "": // the change may free capacity for an unscheduled pod
		case !kube.PodReady(m.Pod):
			return fmt.Sprintf("pod %q in the same database cluster is not ready", m.Pod.Name)
		case m.State.Lost:
			return "another member of its shard is lost: " + m.State.Reason
		case m.Unresponsive != "":
			return fmt.Sprintf("the server in pod %q in the same database cluster does not respond to its agent: %s", m.Pod.Name,
				m.Unresponsive)
		case m.Detached != "":
			return fmt.Sprintf("the server in pod %q in the same database cluster is not serving: %s", m.Pod.Name, m.Detached)
		case m.Unconfirmed():
			return fmt.Sprintf("pod %q in the same database cluster may be lost: %s", m.Pod.Name, fleet.Text(m.State.AgentErr))
		}
	}

	if no := inventory.CheckRolesAgree(cluster, cluster); no != nil {
		return no.Message
	}
	return ""
}

// runsOnNode reports whether a node runs an instance of the given database clusters.
func (ch *Checker) runsOnNode(
	ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize, clusters []string, node string,
) (bool, error) {
	var p v1alpha1.DatabasePolicy
	if err := ch.kube.Get(ctx, types.NamespacedName{Namespace: z.Namespace, Name: z.Spec.Target.Policy}, &p); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	all, err := inventory.Members(ctx, reader, &p)
	return slices.ContainsFunc(all, func(m inventory.Member) bool {
		return m.Pod.Spec.NodeName == node && slices.Contains(clusters, m.Cluster)
	}), err
}

// checkNotResizing rejects a claim on a database cluster that is being resized.
func (ch *Checker) checkNotResizing(ctx context.Context, reader client.Reader, claim *Claim) (*kube.Rejection, error) {
	for _, p := range append(claim.Colocated, claim) {
		var clusters []string
		for _, m := range p.Selected {
			clusters = append(clusters, m.Cluster)
		}

		name, cluster, err := ch.active.runningResize(ctx, reader, p.Policy.Namespace, p.Policy.Name, clusters, nil)
		if err != nil {
			return nil, err
		}
		if name != "" {
			return kube.RejectTransient("Resizing", "resize %q is in progress in database cluster %q: wait until it finishes", name,
				cluster), nil
		}
	}
	return nil, nil
}

// MoveBlocker explains why the state of an instance's database cluster prevents a NUMA move, or returns
// "".
func (ch *Checker) MoveBlocker(ctx context.Context, reader client.Reader, in *agentpb.Instance) (string, error) {
	namespace, name, _ := strings.Cut(in.GetPolicy(), "/")
	var p v1alpha1.DatabasePolicy
	if err := reader.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, &p); apierrors.IsNotFound(err) {
		return "its DatabasePolicy was deleted", nil
	} else if err != nil {
		return "", fmt.Errorf("read policy %q: %w", in.GetPolicy(), err)
	}

	all, err := inventory.Members(ctx, reader, &p)
	if err != nil {
		return "", err
	}

	own := slices.IndexFunc(all, func(m inventory.Member) bool { return string(m.Pod.UID) == in.GetPodUid() })
	if own < 0 || inventory.Placement(&p) == inventory.PlacementNone {
		return "its DatabasePolicy no longer requests placement", nil
	}

	ch.inventory.AddProbeResults(&p, all)
	cluster := all[own].Copies(all)
	for _, m := range cluster {
		s, err := ch.agents.Status(m.Pod.Spec.NodeName)
		if err != nil {
			return fmt.Sprintf("could not determine whether pod %q in the same database cluster is moving: %s", m.Pod.Name,
				fleet.Text(err)), nil
		}
		for _, o := range s.Reply.GetInstances() {
			if o.GetPodUid() == string(m.Pod.UID) && o.GetMoving() {
				return fmt.Sprintf("the memory of pod %q in the same database cluster is being migrated", m.Pod.Name), nil
			}
		}
	}

	// A move has the same preconditions as a resize of the instance.
	z := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: namespace}}
	z.Spec.Target.Policy = name
	z.Status.Targets = []v1alpha1.ResizeTargetStatus{{Pod: all[own].Pod.Name, State: crdtypes.TargetPending}}
	if who, err := ch.competingWork(ctx, reader, z); who != "" || err != nil {
		return who, err
	}
	return ch.unhealthyMember(&p, all[own].Copies(inventory.WithMissing(&p, all)), ""), nil
}
