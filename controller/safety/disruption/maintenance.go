package disruption

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

var maintenanceTexts = map[v1alpha1.MaintenanceKind]string{
	v1alpha1.MaintenanceRollout: "a rolling update of %q is in progress",
	v1alpha1.MaintenanceDrain:   "node %q, which runs a member, is cordoned or being drained",
	v1alpha1.MaintenanceBackup:  "a backup of pod %q is running",
}

// needNoMaintenance is the need of every fault and decrease: others are not working on the members that the targets
// depend on. After an error, the result has what could be read.
func (ch *Checker) needNoMaintenance(ctx context.Context, p *Claim) ([]shortfall, error) {
	concerned := map[types.UID]bool{}
	for _, target := range p.Selected {
		electorate, _ := target.Electorate(p.Policy, p.Members)
		for _, m := range electorate {
			concerned[m.Pod.UID] = true
		}
	}
	members := slices.DeleteFunc(slices.Clone(p.Members), func(m inventory.Member) bool { return !concerned[m.Pod.UID] })
	found, err := ch.inventory.Maintenance(ctx, p.Members, members, ch.now())

	var all []shortfall
	for _, x := range found {
		all = append(all, shortfall{
			risk: v1alpha1.RiskMaintenance, why: fmt.Sprintf(maintenanceTexts[x.Kind], x.Of), remedy: "wait until that has finished", passes: true,
		})
	}
	return all, err
}

// maintenanceBlocker describes the maintenance that a decrease must wait for, or returns "".
func (ch *Checker) maintenanceBlocker(ctx context.Context, z *v1alpha1.InstanceResize, p *Claim) (string, error) {
	if slices.Contains(z.Spec.AcceptRisks, v1alpha1.RiskMaintenance) {
		return "", nil
	}
	unmet, err := ch.needNoMaintenance(ctx, p)
	if len(unmet) == 0 {
		return "", err
	}
	return reject(unmet).Message, nil
}

// MaintenanceBlocker is maintenanceBlocker for all planned targets of a resize, as its dry run reports it.
func (ch *Checker) MaintenanceBlocker(ctx context.Context, z *v1alpha1.InstanceResize) (string, error) {
	policy, all, no, err := ch.inventory.AcceptedPolicy(ctx, z.Namespace, z.Spec.Target.Policy)
	if no != nil || err != nil {
		return "", client.IgnoreNotFound(err)
	}
	p := &Claim{Policy: policy, Members: all}
	for _, m := range all {
		decreased := func(x v1alpha1.ResizeTargetStatus) bool { return x.Pod == m.Pod.Name && !lifecycle.Grows(z, &x) }
		if slices.ContainsFunc(z.Status.Targets, decreased) {
			p.Selected = append(p.Selected, m)
		}
	}
	return ch.maintenanceBlocker(ctx, z, p)
}
