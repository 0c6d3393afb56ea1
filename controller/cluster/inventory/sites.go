package inventory

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Targets chooses an experiment's targets with SelectTargets. If the experiment names a site, only the
// members in that site are considered.
func (inv *Inventory) Targets(
	ctx context.Context, e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy, own []Member,
) ([]Member, *kube.Rejection, error) {
	if e.Spec.Target.Site != nil {
		inside, no, err := inv.inSite(ctx, &e.Spec.Target, p, own)
		if no != nil || err != nil {
			return nil, no, err
		}
		own = inside
	}
	chosen, no := SelectTargets(e, p, own)
	return chosen, no, nil
}

// inSite returns the members in a target's site. It rejects the target if the site of a member is unknown, because
// the fault might then miss an instance.
func (inv *Inventory) inSite(
	ctx context.Context, t *v1alpha1.ChaosTarget, p *v1alpha1.DatabasePolicy, own []Member,
) ([]Member, *kube.Rejection, error) {
	var inside []Member
	var others []string
	for _, m := range own {
		if m.Pod.Spec.NodeName == "" || !InTarget(m, t.Cluster, "", nil) {
			continue
		}

		node := kube.NodeMetadata()
		if err := inv.kube.Get(ctx, types.NamespacedName{Name: m.Pod.Spec.NodeName}, node); client.IgnoreNotFound(err) != nil {
			return nil, nil, fmt.Errorf("read node %q: %w", m.Pod.Spec.NodeName, err)
		}

		switch value := node.Labels[t.Site.Key()]; value {
		case "":
			return nil, kube.Reject("SiteUnknown", "node %q of pod %q has no label %q, so its site is unknown: "+
				"label the node, or name another label in spec.target.site", m.Pod.Spec.NodeName, m.Pod.Name, t.Site.Key()), nil
		case t.Site.Value:
			inside = append(inside, m)
		default:
			others = append(others, value)
		}
	}

	if len(inside) > 0 {
		return inside, nil, nil
	}
	if len(others) == 0 {
		return nil, NoMatch(p, own, ""), nil
	}

	slices.Sort(others)
	return nil, kube.Reject("NoMatch", "no instance of policy %q runs in site %s: choose one of %s",
		p.Name, t.Site, strings.Join(kube.ClipList(slices.Compact(others), 8), ", ")), nil
}

// DefaultRackLabel is the node label that names a rack, unless a policy specifies another.
const DefaultRackLabel = "topology.kubernetes.io/rack"

// RackLabel returns the node label that names a rack for a policy.
func RackLabel(p *v1alpha1.DatabasePolicy) string {
	if p.Spec.Inspection == nil || p.Spec.Inspection.RackLabel == "" {
		return DefaultRackLabel
	}
	return p.Spec.Inspection.RackLabel
}
