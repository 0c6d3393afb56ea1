package policy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/selection"
)

// reasonNotPlaced means that an instance is not placed as its policy specifies.
const reasonNotPlaced = "NotPlaced"

// Reasons of the Applied condition while an agent has not applied the current policy.
const (
	// reasonNotInForce means that the agent rejected the policy.
	reasonNotInForce = "NotInForce"
	// reasonNotToldYet means that the agent has not received the policy yet.
	reasonNotToldYet = "NotToldYet"
)

// requeueInterval is the polling interval until a policy is applied. An agent's rejection causes no
// watch event.
const requeueInterval = 10 * time.Second

// A policy's status can be large, so updates are rate-limited: a burst of statusBurst, then one per
// statusPause.
const (
	statusPause = 5 * time.Second
	statusBurst = 10
)

// Reconciler writes the status of DatabasePolicies.
type Reconciler struct {
	kube      *kube.Client
	inventory *inventory.Inventory
	syncer    *Syncer
	liveness  *Liveness
	now       func() time.Time
	// paces has a *rate.Limiter for each policy, by name.
	paces sync.Map
	// warnings has the delayedWarnings of each policy, by name.
	warnings  sync.Map
	endpoints endpointCache
}

// NewReconciler returns a Reconciler that reports the progress of syncer and the findings of liveness.
func NewReconciler(c *kube.Client, inv *inventory.Inventory, syncer *Syncer, liveness *Liveness, now func() time.Time) *Reconciler {
	return &Reconciler{kube: c, inventory: inv, syncer: syncer, liveness: liveness, now: now}
}

// Reconcile writes which pods a policy matches and what the agents report about them.
func (r *Reconciler) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	var p v1alpha1.DatabasePolicy
	if ok, err := r.kube.Fetch(ctx, "policy", name, &p); !ok {
		r.paces.Delete(name)
		r.warnings.Delete(name)
		r.endpoints.lists.Delete(name.Namespace)
		r.liveness.forget(name)
		return 0, err
	}

	pace := r.paceOf(name)
	if missing := 1 - pace.TokensAt(r.now()); missing > 0 && p.Status.ObservedGeneration == p.Generation {
		return time.Duration(missing * float64(statusPause)), nil
	}

	ns, err := r.inventory.Selection.Namespace(ctx, p.Namespace)
	if err != nil {
		return 0, err
	}

	after := p.DeepCopy()
	again, err := r.describe(ctx, after, ns)
	if err != nil {
		return 0, err
	}
	if equality.Semantic.DeepEqual(p.Status, after.Status) {
		return sooner(again, r.emitWarnings(after)), nil
	}

	before := p.DeepCopy()
	if err := r.kube.WriteStatus(ctx, &p, after); err != nil {
		return 0, err
	}

	pace.AllowN(r.now(), 1)
	r.policyEvents(before, after) // only after the write, so that a retry emits no duplicates
	r.incidentEvents(ctx, before, after)
	return sooner(again, r.emitWarnings(after)), nil
}

// paceOf returns the rate limiter of a policy's status.
func (r *Reconciler) paceOf(name types.NamespacedName) *rate.Limiter {
	pace, _ := r.paces.LoadOrStore(name, rate.NewLimiter(rate.Every(statusPause), statusBurst))
	return pace.(*rate.Limiter)
}

// describe fills in the status of p and returns the requeue interval.
func (r *Reconciler) describe(ctx context.Context, p *v1alpha1.DatabasePolicy, ns *selection.Namespace) (time.Duration, error) {
	own := inventory.MembersIn(ns, p)

	// The namespace can have another version of p.
	all := slices.DeleteFunc(ns.Policies(inventory.PodsOf(own)...),
		func(other v1alpha1.DatabasePolicy) bool { return other.Name == p.Name })
	all = append(all, *p)

	lives, again := r.liveness.check(ctx, p, own) // this reads the previous status
	again = sooner(again, r.checkClients(ctx, p, own))
	st := &p.Status
	st.ObservedGeneration = p.Generation
	st.Matched = int32(len(own))
	st.Ready = 0
	st.Instances = nil
	bad := inventory.ValidatePolicy(p, all, own)
	var first *kube.Rejection
	var probes probeResults
	reported := slices.Clone(own) // with the roles that the status shows
	probed := slices.Clone(own)
	r.inventory.AddProbeResults(p, probed)
	st.Shards = inventory.RememberedShards(p, probed)
	st.ShardStates = r.inventory.ShardStates(ctx, p, probed, r.now())
	for i, m := range own {
		row, lacks, err := r.describeMember(ctx, p, all, m)
		if err != nil {
			return 0, err
		}
		row.Database = m.Database
		row.Shard = probed[i].Shard
		reported[i].Role = v1alpha1.Role(row.Role)
		if p.Spec.Probe != nil {
			in, _ := r.inventory.InstanceOf(p, m) // describeMember has reported a missing instance
			if failure := probes.add(m.Pod.Name, in.Instance); failure != "" {
				row.Message = kube.Clip(strings.TrimPrefix(row.Message+"; "+failure, "; "))
			}
		}
		row.State = r.inventory.ReportedState(m.Pod).Is
		row.Port = r.liveness.portOf(p, m.Pod.UID)
		if l := lives[m.Pod.UID]; l.Is != "" {
			row.State = l.Is
			row.Dead = l.dead()
			row.NodeLost = l.NodeLost || l.Is == v1alpha1.MemberCutOff
		}
		if l := lives[m.Pod.UID]; l.suspected {
			row.Message = kube.Clip(l.Reason)
		}
		if lacks == nil {
			st.Ready++
		} else if first == nil || first.Reason == reasonNotToldYet && lacks.Reason != reasonNotToldYet {
			first = lacks // a pending delivery must not hide another problem
		}
		if lacks != nil && (lacks.Reason == reasonNotInForce || lacks.Reason == reasonNotToldYet) {
			again = sooner(again, requeueInterval)
		}
		st.Instances = append(st.Instances, row)
	}
	unlinked := checkGatewayLink(p, ns)
	if unlinked != nil {
		first = cmp.Or(first, unlinked)
		again = cmp.Or(again, resendInterval)
	}
	accepted := kube.Condition(v1alpha1.PolicyAccepted, metav1.ConditionTrue, p.Generation, "Accepted", "the policy is valid")
	applied := kube.Condition(v1alpha1.PolicyApplied, metav1.ConditionTrue, p.Generation, "Applied",
		fmt.Sprintf("the agents have found all %d instances and applied this policy to them", st.Ready))
	switch {
	case bad != nil:
		accepted.Status = metav1.ConditionFalse
		accepted.Reason = bad.Reason
		accepted.Message = bad.Message
		applied.Status = metav1.ConditionFalse
		applied.Reason = bad.Reason
		applied.Message = bad.Message
	case len(own) == 0:
		applied.Status = metav1.ConditionFalse
		applied.Reason = "NoPods"
		applied.Message = fmt.Sprintf("no pod in namespace %q matches the selector", p.Namespace)
	case first != nil:
		applied.Status = metav1.ConditionFalse
		applied.Reason = first.Reason
		applied.Message = fmt.Sprintf("%d of %d instances are ready; %s", st.Ready, st.Matched, first.Message)
	case p.Spec.Role != nil && !inventory.AnyHasRole(reported):
		applied.Status = metav1.ConditionFalse
		applied.Reason = inventory.ReasonRoleUnknown
		applied.Message = "spec.role gives no pod a role: " + inventory.NoPrimary(p, own[0])
	}
	meta.SetStatusCondition(&st.Conditions, accepted)
	meta.SetStatusCondition(&st.Conditions, applied)
	if c := inventory.PrimaryCondition(p, reported); c != nil {
		meta.SetStatusCondition(&st.Conditions, *c)
	} else {
		meta.RemoveStatusCondition(&st.Conditions, v1alpha1.PolicyPrimaryKnown)
	}
	probes.setCondition(p)
	r.describeIsolation(p, own)
	r.describeCaches(p, own)
	uncopied, due := r.copyIncidents(p, probed)
	again = sooner(again, due)
	unreachable, due := r.routeIncidents(ctx, p, ns, probed)
	again = sooner(again, due)
	again = sooner(again, recordIncidents(p, probed, lives, r.now(), uncopied, unreachable))
	summarizeHealth(st)
	addShardHealth(st)
	if p.Spec.Limits != nil {
		again = sooner(again, limitsInterval)
	}
	if c := aliveCondition(p, own, lives); c != nil {
		meta.SetStatusCondition(&st.Conditions, *c)
	}
	return again, nil
}

// describeMember returns a pod's entry in the policy's status and, if the instance is not ready, the
// reason.
func (r *Reconciler) describeMember(
	ctx context.Context, p *v1alpha1.DatabasePolicy, all []v1alpha1.DatabasePolicy, m inventory.Member,
) (v1alpha1.InstanceStatus, *kube.Rejection, error) {
	row := v1alpha1.InstanceStatus{
		Pod: m.Pod.Name, Node: m.Pod.Spec.NodeName, Container: p.Spec.Container, Cluster: m.Cluster, Role: string(m.Role),
	}
	in, lacks := r.inventory.InstanceOf(p, m)
	row.Health, row.Finding = healthOf(r.inventory.WithClients(m.Pod, in.Instance))
	if lacks == nil {
		row.Container = kube.Clip(in.GetContainer())
		row.Role = cmp.Or(row.Role, kube.Clip(inventory.LastReportedRole(in.Instance)))
		if in.NumaNode != nil {
			n := in.GetNumaNode()
			row.NUMANode = &n
		}
		lacks = CheckPlacement(p, in.Instance, m.Pod)
	}
	if lacks != nil && lacks.Reason == reasonNotPlaced && r.syncer.rollout.waiting(string(m.Pod.UID)) {
		lacks = kube.Reject(reasonNotToldYet,
			"pod %q is waiting for the staged rollout of placement: one node goes first, and the others follow at a few per second after an instance is placed there", m.Pod.Name)
	}
	if one := inventory.PolicyOf(all, m.Pod); one == nil || one.Name != p.Name {
		lacks = kube.Reject("Conflict", "no policy applies to pod %q: it matches several policies, or its policy is invalid", m.Pod.Name)
	}
	if lacks == nil && m.Cluster == "" {
		lacks = kube.Reject("NoCluster", "pod %q has no label %q to identify its database cluster", m.Pod.Name, inventory.ClusterLabel(p))
	}
	if lacks == nil {
		var err error

		lacks, err = r.checkApplied(ctx, p, m, in.Status.Reply)
		if err != nil {
			return row, nil, err
		}

		if lacks != nil && lacks.Reason == reasonNotToldYet && r.syncer.rollout.waiting(string(m.Pod.UID)) {
			lacks = kube.Reject(reasonNotToldYet,
				"pod %q is waiting for the staged rollout of probe settings: one node goes first, and the others follow at a few per second after the settings have worked there for %v", m.Pod.Name, provenAfter)
		}
	}
	if lacks == nil {
		lacks = checkAudited(p, m.Pod, in.Instance, in.Status.Reply)
	}
	if lacks != nil {
		row.Message = kube.Clip(lacks.Message)
	} else if wrong := inventory.CheckClock(m.Pod, in.Status.Ahead); wrong != nil {
		row.Message = wrong.Message
	}
	row.Ready = lacks == nil
	return row, lacks, nil
}

// CheckPlacement explains why an instance is not placed as its policy specifies, or returns nil.
func CheckPlacement(p *v1alpha1.DatabasePolicy, in *agentpb.Instance, pod *corev1.Pod) *kube.Rejection {
	switch {
	case in.GetShared() != "":
		return kube.Reject("Unresolved", "pod %q does not have its own cgroup: %s", pod.Name, in.GetShared())
	case inventory.Placement(p) == inventory.PlacementNone:
		return nil
	case in.GetPlacementError() != "":
		return kube.Reject(reasonNotPlaced, "pod %q is not placed as its policy specifies: %s", pod.Name, in.GetPlacementError())
	case in.GetNuma() != inventory.Placement(p):
		return kube.Reject(reasonNotPlaced, "the agent on node %q has not received the placement of pod %q yet", pod.Spec.NodeName,
			pod.Name)
	}

	switch {
	case coresOf(p) == "": // the policy does not manage cores that a user assigned manually
	case in.GetCoresError() != "":
		return kube.Reject(reasonNotPlaced, "pod %q shares its CPU cores, but its policy requests dedicated cores: %s", pod.Name,
			in.GetCoresError())
	case in.GetCores() == "":
		return kube.Reject(reasonNotPlaced, "the agent on node %q has not received the request for dedicated CPU cores for pod %q yet",
			pod.Spec.NodeName, pod.Name)
	}
	// With neither an error nor a NUMA node, the machine has only one node or the agent is about to
	// place the instance. The agent's next status shows which.
	return nil
}

// policyEvents emits an event for each changed condition. It also emits one when another program
// overwrites an instance's cpuset, because that may not change any condition.
func (r *Reconciler) policyEvents(before, after *v1alpha1.DatabasePolicy) {
	for _, row := range after.Status.Instances {
		said := func(was v1alpha1.InstanceStatus) bool { return was.Message == row.Message }
		if strings.Contains(row.Message, agentpb.WritesCpuset) && !slices.ContainsFunc(before.Status.Instances, said) {
			r.kube.Events.Eventf(after, nil, corev1.EventTypeWarning, "Yielded", v1alpha1.PolicyApplied, "%s", row.Message)
		}
	}

	for _, c := range after.Status.Conditions {
		was := meta.FindStatusCondition(before.Status.Conditions, c.Type)
		if was != nil && was.Status == c.Status && was.Reason == c.Reason {
			continue
		}

		kind := corev1.EventTypeNormal
		switch {
		case c.Reason == inventory.ReasonStaticLabel:
			kind = corev1.EventTypeWarning
		case c.Status == metav1.ConditionTrue:
			if c.Type == v1alpha1.PolicyAccepted || c.Type == v1alpha1.PolicyPrimaryKnown && was == nil {
				continue // not worth an event
			}
		case c.Reason == "NoPods", c.Reason == "PodNotRunning", c.Reason == reasonNotToldYet, c.Reason == "Unresolved" && was == nil:
			continue // normal for a new or changed policy
		case c.Reason == reasonProbePending:
			continue
		case slices.Contains(passingReasons, c.Reason) && before.Status.ObservedGeneration == after.Generation:
			r.delayWarning(after, c.Type)
			continue
		default:
			kind = corev1.EventTypeWarning
		}
		r.kube.Events.Eventf(after, nil, kind, c.Reason, c.Type, "%s", kube.Clip(c.Message))
	}
}

// checkApplied rejects a member whose agent has not applied its current policy.
func (r *Reconciler) checkApplied(
	ctx context.Context, p *v1alpha1.DatabasePolicy, m inventory.Member, s *agentpb.StatusReply,
) (*kube.Rejection, error) {
	node := m.Pod.Spec.NodeName
	goesBy, refused, err := r.syncer.Applied(ctx, node, s.GetPolicyDigest())
	if err != nil {
		return nil, err
	}

	want := declared(p, m.Pod)
	for _, d := range goesBy.GetInstances() {
		if sameTreatment(d, want) {
			return nil, nil
		}
	}
	if refused != "" {
		return kube.Reject(reasonNotInForce, "the agent on node %q rejected the policy for pod %q: %s", node, m.Pod.Name, refused), nil
	}
	return kube.Reject(reasonNotToldYet, "the agent on node %q has not applied the policy to pod %q yet", node, m.Pod.Name), nil
}

// sameTreatment compares two declarations except for the role, which changes with every failover.
func sameTreatment(a, b *agentpb.Declared) bool {
	if a.GetPodUid() != b.GetPodUid() {
		return false
	}
	a = proto.Clone(a).(*agentpb.Declared)
	b = proto.Clone(b).(*agentpb.Declared)
	a.Role = ""
	b.Role = ""
	return proto.Equal(a, b)
}

// checkAudited explains why the audit log that a policy requests is missing or incomplete, or returns nil.
func checkAudited(p *v1alpha1.DatabasePolicy, pod *corev1.Pod, in *agentpb.Instance, s *agentpb.StatusReply) *kube.Rejection {
	if p.Spec.Statements == nil {
		return nil
	}
	if no := checkRules(p, pod, s); no != nil || len(p.Spec.Statements.Audit)+len(p.Spec.Statements.AuditRules) == 0 {
		return no
	}
	if s.GetProbe().GetMode() == "off" {
		return kube.Reject("NotAudited", "pod %q is not audited: the statement probe on node %q is off: %s", pod.Name, pod.Spec.NodeName,
			s.GetProbe().GetDetail())
	}

	for _, c := range s.GetCapabilities() {
		if c.GetName() == "audit" && !c.GetOk() && len(p.Spec.Statements.Audit) > 0 {
			return kube.Reject("NotAudited", "the audit log of pod %q is not stored on node %q: %s", pod.Name, pod.Spec.NodeName,
				c.GetDetail())
		}
	}
	if why := hiddenByTLS(p, in); why != "" {
		return kube.Reject("NotAudited", "the audit log of pod %q omits statements sent over TLS: %s", pod.Name, why)
	}
	return nil
}

// hiddenByTLS explains why the audit log omits statements that were sent over TLS, or returns "".
func hiddenByTLS(p *v1alpha1.DatabasePolicy, in *agentpb.Instance) string {
	audit := p.Spec.Statements.Audit
	text := in.GetTlsText()
	needsText := len(p.Spec.Statements.AuditRules) > 0 ||
		!slices.Contains(audit, "all") && slices.ContainsFunc(audit, func(a v1alpha1.AuditClass) bool { return a != "session" })
	if text.GetState() == "on" || !needsText {
		return ""
	}
	if !slices.ContainsFunc(in.GetOperations(), func(o *agentpb.Operation) bool { return o.GetName() == "tls" && o.GetCount() > 0 }) {
		return ""
	}

	if state.Engine(p.Spec.Engine).Traits().OpaqueTLS {
		return "statement text cannot be read inside TLS; set audit: [all] to record each request without its text"
	}
	if text.GetState() == "sampled" {
		return "statement text inside TLS is sampled to stay within the probes' CPU budget; records of kind gap mark what is missing"
	}
	return cmp.Or(text.GetDetail(), "statement text inside TLS is not captured; set statements.tlsText")
}
