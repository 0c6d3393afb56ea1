package disruption

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// A shortfall is a need of an action that no evidence meets. Only the user's acceptance of its risk can allow the action.
type shortfall struct {
	risk v1alpha1.Risk
	// why states what is wrong or unknown, and remedy is what would give the evidence.
	why, remedy string
	// passes is true if the evidence may arrive by itself.
	passes bool
}

// shortfalls lists what a fault needs and lacks, apart from the counts and the quorum in checkBudget.
func (ch *Checker) shortfalls(ctx context.Context, p *Claim, faulted map[types.UID]bool) ([]shortfall, error) {
	var all []shortfall
	if p.removes && !state.Engine(p.Policy.Spec.Engine).Traits().Stateless {
		for _, target := range p.Selected {
			if isGone(target, faulted) {
				continue // the shard already does without it
			}
			all = append(all, p.needCopy(target, faulted)...)
			all = append(all, p.needCommits(target, faulted)...)
		}
	}
	if p.later {
		return all, nil
	}

	maintenance, err := ch.needNoMaintenance(ctx, p)
	return append(all, maintenance...), err
}

// isGone reports whether a shard is known to do without a member. A failed probe alone does not show that, and a pod
// that is not ready can still acknowledge commits.
func isGone(m inventory.Member, faulted map[types.UID]bool) bool {
	if !m.Unavailable() || m.Acknowledges != nil && *m.Acknowledges {
		return false
	}
	return !kube.PodReady(m.Pod) || m.Detached != "" || m.State.Lost || faulted[m.Pod.UID]
}

// checkNeeds rejects a claim with a shortfall whose risk the experiment does not accept. The rejection names all such
// risks, so that one more attempt is enough. The claim gets a remark for each accepted one.
func (ch *Checker) checkNeeds(
	ctx context.Context, e *v1alpha1.ChaosExperiment, p *Claim, others []v1alpha1.ChaosExperiment,
) (*kube.Rejection, error) {
	all, err := ch.shortfalls(ctx, p, ch.active.faulted(p, others))
	if err != nil {
		return nil, err
	}
	return p.rejectUnaccepted(e, all), nil
}

func (p *Claim) rejectUnaccepted(e *v1alpha1.ChaosExperiment, all []shortfall) *kube.Rejection {
	var unmet []shortfall
	for _, s := range all {
		if faultspec.Accepts(&e.Spec, s.risk) {
			p.remark("accepted risk: " + s.why)
		} else {
			unmet = append(unmet, s)
		}
	}
	return reject(unmet)
}

// reject returns nil without shortfalls. The reason is the risk of the first.
func reject(unmet []shortfall) *kube.Rejection {
	if len(unmet) == 0 {
		return nil
	}

	var reasons, remedies []string
	var risks []v1alpha1.Risk
	passes := true
	for _, s := range unmet {
		reasons = appendOnce(reasons, s.why)
		remedies = appendOnce(remedies, s.remedy)
		risks = faultspec.AddRisks(risks, s.risk)
		passes = passes && s.passes
	}

	no := kube.Reject(string(risks[0]), "%s: %s, or %s",
		strings.Join(kube.ClipList(reasons, 4), "; "), strings.Join(remedies, " and "), faultspec.HowToAccept(risks...))
	no.Transient = passes
	return no
}

func appendOnce(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}
