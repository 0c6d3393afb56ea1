package experiment

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
)

// Budget checks an experiment against MooringConfig and other work, without admitting it; see disruption.Checker.
type Budget interface {
	CheckRules(context.Context, *v1alpha1.ChaosExperiment, *v1alpha1.DatabasePolicy) (v1alpha1.ChaosConfig, *kube.Rejection, error)
	CheckLimits(context.Context, client.Reader, *v1alpha1.ChaosExperiment, *v1alpha1.DatabasePolicy) (*kube.Rejection, error)
	CheckRisks(context.Context, *v1alpha1.ChaosExperiment, *disruption.Claim) (*kube.Rejection, error)
	CheckSurvival(context.Context, *v1alpha1.ChaosExperiment, *disruption.Claim) (*kube.Rejection, error)
	CheckMaintenance(context.Context, *v1alpha1.ChaosExperiment, *disruption.Claim) *kube.Rejection
	CheckClusters(context.Context, client.Reader, *v1alpha1.ChaosExperiment, *disruption.Claim) (*kube.Rejection, error)
	CheckClustersLater(context.Context, client.Reader, *v1alpha1.ChaosExperiment, *disruption.Claim) (*kube.Rejection, error)
	CheckRunning(context.Context, *v1alpha1.ChaosExperiment) (*kube.Rejection, error)
}

// Planner resolves and validates experiments. It changes nothing and is safe for concurrent use.
type Planner struct {
	kube       *kube.Client
	agents     Agents
	inventory  *inventory.Inventory
	budget     Budget
	prometheus Querier
	now        func() time.Time
}

// NewPlanner returns a Planner. prometheus is nil if the controller has no Prometheus server.
func NewPlanner(
	c *kube.Client, agents Agents, inv *inventory.Inventory, budget Budget, prometheus Querier, now func() time.Time,
) *Planner {
	return &Planner{kube: c, agents: agents, inventory: inv, budget: budget, prometheus: prometheus, now: now}
}

// resolution is an experiment resolved to its targets.
type resolution struct {
	disruption.Claim
	targets []v1alpha1.ChaosTargetStatus
	guards  []crdtypes.GuardStatus
	metrics []v1alpha1.MetricStatus
	fault   string
	// canaryShard is the value for status.canaryShard.
	canaryShard string
	// warnings do not prevent the experiment.
	warnings []string
}

// Validate runs the checks that precede an experiment's admission, including the dry run.
func (pl *Planner) Validate(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	_, no, err := pl.plan(ctx, e)
	return no, err
}

// Claim returns the instances that an experiment would disrupt if it started now.
func (pl *Planner) Claim(ctx context.Context, e *v1alpha1.ChaosExperiment) (*disruption.Claim, *kube.Rejection, error) {
	p, no, err := pl.resolve(ctx, e)
	if p == nil {
		return nil, no, err
	}
	return &p.Claim, nil, nil
}

// plan resolves an experiment, runs its dry run and resolves its guards.
func (pl *Planner) plan(ctx context.Context, e *v1alpha1.ChaosExperiment) (*resolution, *kube.Rejection, error) {
	plan, no, err := pl.resolve(ctx, e)
	if no != nil || err != nil {
		return nil, no, err
	}
	if no, err := pl.budget.CheckSurvival(ctx, e, &plan.Claim); no != nil || err != nil {
		return nil, no, err
	}
	if no := pl.budget.CheckMaintenance(ctx, e, &plan.Claim); no != nil {
		return nil, no, nil
	}

	no = pl.dryRun(ctx, e, plan)
	if no == nil {
		no = pl.setGuards(ctx, e, plan)
	}

	if no == nil {
		no = pl.setMetrics(ctx, e, plan)
	}
	return plan, no, nil
}

// resolve selects the targets and checks that they may be disrupted now. It sends no request to an agent.
func (pl *Planner) resolve(ctx context.Context, e *v1alpha1.ChaosExperiment) (*resolution, *kube.Rejection, error) {
	p, own, no, err := pl.inventory.AcceptedPolicy(ctx, e.Namespace, e.Spec.Target.Policy)
	if no != nil || err != nil {
		return nil, no, err
	}
	if no := checkPolicy(e, p); no != nil {
		return nil, no, nil
	}
	if no, err := pl.budget.CheckLimits(ctx, pl.kube, e, p); no != nil || err != nil {
		return nil, no, err
	}
	chosen, no, err := pl.inventory.Targets(ctx, e, p, own)
	if err != nil {
		return nil, nil, err
	}
	kind, params := faultspec.Of(&e.Spec.Fault)
	plan := &resolution{Claim: disruption.Claim{Policy: p, Selected: chosen}, fault: faultspec.Line(kind, params)}
	// A risk comes first, because it remains after any other obstacle has cleared.
	if risk, err := pl.budget.CheckRisks(ctx, e, &plan.Claim); risk != nil || err != nil {
		return nil, risk, err
	}

	no = cmp.Or(no, inventory.CheckRolesAgree(own, chosen))
	if no != nil {
		return nil, no, nil
	}

	if peers := faultspec.Peers(&e.Spec.Fault); peers != "" {
		plan.fault += " " + peers
	}

	plan.Members, err = pl.inventory.WithFailed(ctx, p, own)
	if err != nil {
		return nil, nil, err
	}

	if no, err := pl.budget.CheckClusters(ctx, pl.kube, e, &plan.Claim); no != nil || err != nil {
		return nil, no, err
	}
	boundary, err := pl.boundaryOf(ctx, e)
	if err != nil {
		return nil, nil, err
	}
	for _, m := range chosen {
		t, no := pl.target(e, p, m, kind)
		if no == nil && boundary != nil {
			t.Peers, no = boundary.peersOf(m, own)
		} else if no == nil {
			t.Peers, no, err = pl.peersOf(ctx, e, m, own)
		}
		if no == nil && err == nil {
			t.OtherPods, err = podsLosingWrites(ctx, pl.kube, &e.Spec.Fault, m.Pod)
		}
		if err != nil {
			return nil, nil, err
		}
		if no != nil {
			return nil, no, nil
		}
		plan.targets = append(plan.targets, *t)
	}
	if no := inventory.CheckRoleVerified(p, own, chosen, e.Spec.Target.Role); no != nil {
		return nil, no, nil
	}

	plan.canaryShard, no = canaryShard(e, p, own, chosen)
	if no != nil {
		return nil, no, nil
	}

	return plan, nil, nil
}

// checkPolicy checks an experiment against its policy and the fault catalog.
func checkPolicy(e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy) *kube.Rejection {
	if !p.Spec.Chaos.Allow {
		return kube.Reject("NotAllowed", "policy %q does not allow experiments: set spec.chaos.allow in the policy", p.Name)
	}
	if no := checkApprovable(e, p); no != nil {
		return no
	}

	most, err := p.Spec.Chaos.MaxDuration.Parse()
	if err != nil || most < 0 {
		return kube.Reject("NotAllowed", "policy %q has an invalid spec.chaos.maxDuration %q: it must be between 1s and 24h", p.Name,
			p.Spec.Chaos.MaxDuration)
	}
	if most > 0 && e.Spec.Duration.Duration > most {
		return kube.Reject("TooLong", "the duration %v exceeds spec.chaos.maxDuration of policy %q (%v)", e.Spec.Duration.Duration,
			p.Name, most)
	}

	if no := checkSite(e); no != nil {
		return no
	}
	return ValidateFault(e.UID, &e.Spec.Fault, e.Spec.Duration.Duration)
}

// ValidateFault checks a fault and its duration against the fault catalog.
func ValidateFault(uid types.UID, f *v1alpha1.Fault, duration time.Duration) *kube.Rejection {
	kind, params := faultspec.Of(f)
	if err := chaos.Validate(chaos.Spec{
		UID:      cmp.Or(string(uid), "new"),
		Kind:     kind,
		Instance: "any",
		Params:   params,
		Duration: duration,
	}); err != nil {
		return kube.Reject("InvalidFault", "invalid fault: %s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return nil
}

// target returns the initial status of a selected member. It rejects a member that is not ready, does
// not map to one instance, or runs on a node that does not support the fault.
func (pl *Planner) target(
	e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy, m inventory.Member, kind string,
) (*v1alpha1.ChaosTargetStatus, *kube.Rejection) {
	if m.Cluster == "" {
		return nil, kube.Reject("NoCluster", "pod %q has no label %q, so its database cluster is unknown and the impact cannot be checked",
			m.Pod.Name, inventory.ClusterLabel(p))
	}
	if !kube.PodReady(m.Pod) {
		return nil, kube.RejectBusy("PodNotReady", "pod %q is not ready, so an experiment on it would be inconclusive", m.Pod.Name)
	}
	if k := e.Spec.Fault.PodKill; k != nil {
		x := &v1alpha1.ChaosTargetStatus{
			Pod: m.Pod.Name, UID: string(m.Pod.UID), Node: m.Pod.Spec.NodeName,
			Cluster: m.Cluster, Shard: m.Shard, Role: string(m.Role), State: v1alpha1.ChaosPending,
		}
		if in, no := pl.inventory.InstanceOf(p, m); no == nil {
			x.Instance = in.GetId() // podKill needs no agent, but the report queries one
		}
		return x, checkOwned(k, m.Pod)
	}

	in, no := pl.inventory.InstanceOf(p, m)
	if no != nil {
		return nil, no
	}
	if s := in.GetShared(); s != "" {
		return nil, kube.Reject("Shared", "pod %q does not have its own cgroup: %s", m.Pod.Name, s)
	}
	if no := inventory.CheckClock(m.Pod, in.Status.Ahead); no != nil {
		return nil, no
	}

	if no := checkCapable(in, m, kind); no != nil {
		return nil, no
	}

	return &v1alpha1.ChaosTargetStatus{
		Pod: m.Pod.Name, UID: string(m.Pod.UID), Node: m.Pod.Spec.NodeName, Instance: kube.Clip(in.GetId()),
		Cluster: m.Cluster, Shard: m.Shard, Role: string(m.Role), State: v1alpha1.ChaosPending,
	}, nil
}

func checkCapable(in inventory.Instance, m inventory.Member, kind string) *kube.Rejection {
	k, err := chaos.Find(kind)
	if err != nil {
		return kube.Reject("InvalidFault", "unknown fault %q", kind)
	}
	c := capability(in.Status.Reply, k.Needs)
	if c.GetOk() {
		return nil
	}
	return kube.Reject("NotCapable", "node %q of pod %q does not support %s (capability %s): %s", m.Pod.Spec.NodeName, m.Pod.Name, kind,
		c.GetName(), c.GetDetail())
}

func capability(s *agentpb.StatusReply, name string) *agentpb.Capability {
	for _, c := range s.GetCapabilities() {
		if c.GetName() == name {
			return c
		}
	}
	return &agentpb.Capability{Name: name, Detail: "the agent did not probe this capability"}
}

// dryRun sends a dry-run request to each target's agent, and records the changes that the fault would
// make.
func (pl *Planner) dryRun(ctx context.Context, e *v1alpha1.ChaosExperiment, p *resolution) *kube.Rejection {
	p.warnings = budgetWarnings(ctx, pl.kube.Live, p)
	if e.Spec.Fault.PodKill != nil {
		return pl.dryRunPods(ctx, e, p)
	}

	refusals := make([]*kube.Rejection, len(p.targets))
	kube.Parallelize(len(p.targets), func(i int) {
		ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
		defer cancel()
		t := p.targets[i]
		t.FaultUID = lifecycle.FaultUID(e.UID, t.UID)
		ask := request(e, &t, pl.now().Add(e.Spec.Duration.Duration+faultspec.StartAllowance))
		ask.DryRun = true
		reply, err := pl.agents.Apply(ctx, t.Node, 0, ask)
		if err != nil {
			refusals[i] = kube.Reject("AgentRefused", "the agent on node %q rejected the fault for pod %q: %s", t.Node, t.Pod,
				inventory.AgentCause(err))
			if inventory.Unanswered(err) {
				refusals[i] = inventory.AgentRejection(t.Pod, err)
			}
			return
		}
		p.targets[i].Changes = kube.ClipList(reply.GetChanges(), 16)
	})
	for _, no := range refusals {
		if no != nil {
			return no
		}
	}
	return nil
}

// ValidateDeferred checks an experiment that a schedule or a workflow will start later. It checks only
// the policy, MooringConfig and the nodes' capabilities, and ignores temporary conditions.
func (pl *Planner) ValidateDeferred(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	p, own, no, err := pl.inventory.AcceptedPolicy(ctx, e.Namespace, e.Spec.Target.Policy)
	if no != nil || err != nil {
		return no, err
	}

	no = checkPolicy(e, p)
	if no != nil {
		return no, nil
	}

	if lifecycle.NodeFault(&e.Spec.Fault) && !p.Spec.Chaos.AllowNode {
		return kube.Reject("NotAllowed", "policy %q does not allow node faults: set spec.chaos.allowNode in the policy", p.Name), nil
	}
	c, err := kube.ChaosConfig(ctx, pl.kube.Live)
	if err != nil {
		return nil, err
	}

	no, err = disruption.CheckAllowed(&c, e, p)
	if no != nil || err != nil {
		return no, err
	}

	possible := slices.DeleteFunc(slices.Clone(own), func(m inventory.Member) bool {
		return !inventory.InTarget(m, e.Spec.Target.Cluster, "", e.Spec.Target.Pods)
	})

	no, err = pl.budget.CheckRisks(ctx, e, &disruption.Claim{Policy: p, Selected: possible})
	if no != nil || err != nil {
		return no, err
	}

	// Members usually share a template, so one that is running stands for all.
	running := slices.DeleteFunc(possible, func(m inventory.Member) bool {
		_, missing := pl.inventory.InstanceOf(p, m)
		return missing != nil
	})
	sample := &disruption.Claim{Policy: p, Selected: running[:min(len(running), 1)]}
	if no, err := pl.budget.CheckSurvival(ctx, e, sample); no != nil || err != nil {
		return no, err
	}
	return pl.checkAnyCapable(e, p, own), nil
}

// checkAnyCapable rejects a fault if none of the possible targets runs on a node that supports it. A
// node whose agent is unreachable is assumed to support the fault.
func (pl *Planner) checkAnyCapable(e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy, own []inventory.Member) (no *kube.Rejection) {
	if e.Spec.Fault.PodKill != nil {
		return nil // podKill needs no agent
	}
	kind, _ := faultspec.Of(&e.Spec.Fault)
	for _, m := range own {
		if !inventory.InTarget(m, e.Spec.Target.Cluster, "", e.Spec.Target.Pods) {
			continue
		}
		in, unknown := pl.inventory.InstanceOf(p, m)
		if unknown != nil {
			return nil
		}

		no = checkCapable(in, m, kind)
		if no == nil {
			return nil
		}
	}
	return no
}

// recheckPending validates faults that an earlier reconciliation admitted but did not start. If the
// rejection is permanent and the experiment is still starting, the experiment fails. After any other
// rejection, the faults stay pending.
func (pl *Planner) recheckPending(ctx context.Context, t *run) {
	pending := func(x v1alpha1.ChaosTargetStatus) bool { return x.State == v1alpha1.ChaosPending }
	if t.checked || t.ending() || !slices.ContainsFunc(t.targets(), pending) {
		return
	}

	t.blocked = pl.recheck(ctx, t)
	if t.blocked == nil && t.starting() {
		t.blocked = checkRequested(t.e)
	}

	if t.blocked != nil && !t.blocked.Transient && t.starting() {
		t.setActive(metav1.ConditionFalse, reasonStartFailed, t.blocked.Message)
	}
}

// checkRequested rejects an experiment that is suspended or a dry run.
func checkRequested(e *v1alpha1.ChaosExperiment) *kube.Rejection {
	if e.Spec.DryRun || e.Spec.Suspend {
		return kube.Reject("NotAskedFor", "the experiment is suspended or is a dry run, so no fault is started")
	}
	return nil
}

// recheck repeats the checks before a fault starts late or resumes. Members may have failed or been promoted since.
func (pl *Planner) recheck(ctx context.Context, t *run) *kube.Rejection {
	unread := func(err error) *kube.Rejection { return kube.RejectTransient("NotChecked", "%s", err) }
	p, own, no, err := pl.inventory.AcceptedPolicy(ctx, t.e.Namespace, t.e.Spec.Target.Policy)
	if err != nil {
		return unread(err)
	}
	if no == nil {
		no = checkPolicy(t.e, p)
	}
	if no == nil {
		no = pl.checkMembership(ctx, t, own)
	}
	if no == nil {
		_, no, err = pl.budget.CheckRules(ctx, t.e, p)
		if err != nil {
			return unread(err)
		}
	}
	if no != nil {
		return no
	}
	plan := &disruption.Claim{Policy: p}

	plan.Members, err = pl.inventory.WithFailed(ctx, p, own)
	if err != nil {
		return unread(err)
	}

	for _, m := range own {
		if slices.ContainsFunc(t.targets(), func(x v1alpha1.ChaosTargetStatus) bool { return x.UID == string(m.Pod.UID) }) {
			plan.Selected = append(plan.Selected, m)
			if m.Role == v1alpha1.Primary && t.e.Spec.Target.Role == v1alpha1.Replica {
				return kube.Reject("RoleChanged", "pod %q has become the primary", m.Pod.Name)
			}
		}
	}
	if no := inventory.CheckRolesAgree(own, plan.Selected); no != nil {
		return no
	}
	if no := inventory.CheckRoleVerified(p, own, plan.Selected, t.e.Spec.Target.Role); no != nil {
		return no
	}
	if no := inventory.CheckStillReplica(t.e, t.targets(), plan.Selected); no != nil {
		return no
	}

	no, err = pl.budget.CheckClusters(ctx, pl.kube, t.e, plan)
	if err != nil {
		return unread(err)
	}

	return no
}

// checkMembership rejects targets that do not belong to the experiment's policy.
func (pl *Planner) checkMembership(ctx context.Context, t *run, own []inventory.Member) *kube.Rejection {
	for i := range t.targets() {
		x := &t.targets()[i]
		if !slices.ContainsFunc(own, func(m inventory.Member) bool { return string(m.Pod.UID) == x.UID }) && samePod(ctx, pl.kube, t, x) {
			return kube.Reject("NotAMember", "pod %q does not belong to DatabasePolicy %q", x.Pod, t.e.Spec.Target.Policy)
		}
	}
	return nil
}

// samePod reports whether a target's pod is still the one that was selected.
func samePod(ctx context.Context, c *kube.Client, t *run, x *v1alpha1.ChaosTargetStatus) bool {
	var pod corev1.Pod
	err := c.Get(ctx, types.NamespacedName{Namespace: t.e.Namespace, Name: x.Pod}, &pod)
	return err == nil && string(pod.UID) == x.UID && pod.Spec.NodeName == x.Node && pod.DeletionTimestamp == nil
}
