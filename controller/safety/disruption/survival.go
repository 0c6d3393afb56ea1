package disruption

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// CheckSurvival rejects a fault that ends a server, unless the server's data survives or the user accepts the damage.
// For a node fault, it checks every database on the node. It queries agents, so it must not run under the admission lock.
func (ch *Checker) CheckSurvival(ctx context.Context, e *v1alpha1.ChaosExperiment, p *Claim) (*kube.Rejection, error) {
	kind, params := faultspec.Of(&e.Spec.Fault)
	for _, claim := range p.affected() {
		engine := state.Engine(claim.Policy.Spec.Engine)
		if !chaos.NeedsSurvival(kind, params, engine) && !faultspec.MayFailLiveness(&e.Spec, engine) {
			continue
		}
		if no := ch.judge(p, chaos.RiskOf(kind, params, engine)); no != nil {
			return no, nil
		}

		for _, m := range claim.Selected {
			no, err := ch.checkMemberSurvival(ctx, e, p, claim.Policy, m)
			if no != nil || err != nil {
				return no, err
			}
		}
	}
	return nil, nil
}

// checkMemberSurvival is CheckSurvival for one member of a policy. It adds its warnings to p.
func (ch *Checker) checkMemberSurvival(
	ctx context.Context, e *v1alpha1.ChaosExperiment, p *Claim, policy *v1alpha1.DatabasePolicy, m inventory.Member,
) (*kube.Rejection, error) {
	var pod corev1.Pod // the cache omits volumes and probes
	if err := ch.kube.Live.Get(ctx, client.ObjectKeyFromObject(m.Pod), &pod); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read pod %q: %w", m.Pod.Name, err)
	}
	if pod.UID != m.Pod.UID || kube.PodTerminated(&pod) {
		return nil, nil // its server has already ended
	}

	name, _ := faultspec.Of(&e.Spec.Fault)
	kind, _ := chaos.Find(name) // the planner has validated it
	engine := state.Engine(policy.Spec.Engine)
	server := fmt.Sprintf("pod %q", pod.Namespace+"/"+pod.Name)
	in, missing := ch.inventory.InstanceOf(policy, m)
	container := kube.Container(&pod, in.GetContainer())
	byLiveness := kind.Ends == chaos.EndsNothing
	if byLiveness && !faultspec.FailsLiveness(&e.Spec, container) {
		return nil, nil
	}

	var why string
	var lost bool
	switch {
	case missing != nil && missing.Transient && ch.RequireVerified:
		return missing, nil
	case missing != nil:
		why = "its server cannot be inspected (" + missing.Message + ")"
	default:
		why, lost = faultspec.VolumeDoubt(&pod, container, in.GetDataDir(), kind.Ends)
	}
	if missing == nil && why == "" && engine.Description().OptionalPersistence {
		why = ch.inventory.PersistenceDoubt(ctx, pod.Spec.NodeName, in.GetId())
	}
	if missing == nil && why == "" && engine.Catalog() != "" {
		loss, doubt := ch.inventory.CrashLoss(ctx, policy, pod.Spec.NodeName, in.GetId(), kind.Ends == chaos.EndsNode)
		if loss != "" && !byLiveness {
			return ch.judge(p, chaos.Risk{Known: true, Reason: fmt.Sprintf("%s can lose data in %s, because %s", name, server, loss)}), nil
		}
		why = cmp.Or(loss, doubt)
		lost = loss != ""
	}

	switch {
	case why == "":
		return nil, nil
	case byLiveness && (ch.RequireVerified || lost):
		return kube.Reject(reasonUnverified, "the liveness probe of %s would restart its server during %s, and its data "+
			"may not survive, because %s: shorten the fault, or %s",
			server, name, why, faultspec.HowToAccept(v1alpha1.RiskLivenessRestart)), nil
	case lost:
		return ch.judge(p,
			chaos.Risk{Known: true, Reason: fmt.Sprintf("%s would delete the data in %s, because %s", name, server, why)}), nil
	}
	return ch.judge(p, chaos.SurvivalRisk(name, engine, server, why)), nil
}
