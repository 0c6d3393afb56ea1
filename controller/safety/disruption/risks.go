package disruption

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Reasons of an experiment that needs accept: Damage.
const (
	reasonDamage     = "LastingDamage"
	reasonUnverified = "Unverified"
)

// CheckRisks looks up a fault in the tables of engines and operators. It rejects one that needs acceptance, and adds a
// warning to the claim for an unverified one that does not.
func (ch *Checker) CheckRisks(ctx context.Context, e *v1alpha1.ChaosExperiment, p *Claim) (*kube.Rejection, error) {
	kind, params := faultspec.Of(&e.Spec.Fault)
	risks := []chaos.Risk{chaos.RiskOf(kind, params, state.Engine(p.Policy.Spec.Engine))}
	if k := e.Spec.Fault.PodKill; k != nil && k.Accept != v1alpha1.Damage && !state.Engine(p.Policy.Spec.Engine).Traits().Stateless {
		for _, m := range p.Selected {
			risk, err := ch.deletionRisk(ctx, m.Pod)
			if err != nil {
				return nil, err
			}
			risks = append(risks, risk)
		}
	}

	for _, risk := range risks {
		if no := ch.judge(p, risk); no != nil {
			return no, nil
		}
	}
	return nil, nil
}

// judge rejects a risk that needs acceptance. If an administrator has turned verification off, an unverified one only
// adds a warning to the claim.
func (ch *Checker) judge(p *Claim, risk chaos.Risk) *kube.Rejection {
	switch err := risk.Check(ch.RequireVerified); {
	case err != nil && risk.Known:
		return kube.Reject(reasonDamage, "%s", err)
	case err != nil:
		return kube.Reject(reasonUnverified, "%s", err)
	case risk.Reason != "":
		p.warn("%s", risk.Reason)
	}
	return nil
}

func (ch *Checker) deletionRisk(ctx context.Context, cached *corev1.Pod) (chaos.Risk, error) {
	if risk := faultspec.DeletionRisk(cached); !risk.Known {
		return risk, nil
	}
	var pod corev1.Pod // the exceptions depend on fields that the cache omits
	if err := ch.kube.Live.Get(ctx, client.ObjectKeyFromObject(cached), &pod); err != nil {
		return chaos.Risk{}, fmt.Errorf("read pod %q: %w", cached.Name, err)
	}
	return faultspec.DeletionRisk(&pod), nil
}

func (p *Claim) warn(format string, args ...any) {
	p.remark("warning: " + fmt.Sprintf(format, args...))
}

// remark adds a text once, although a claim is checked several times.
func (p *Claim) remark(text string) { p.Remarks = appendOnce(p.Remarks, text) }
