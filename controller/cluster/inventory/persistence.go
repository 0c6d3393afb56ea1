package inventory

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// PersistenceDoubt explains why a server might not load its data again after a restart, or returns "".
func (inv *Inventory) PersistenceDoubt(ctx context.Context, node, instance string) string {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()

	persistence, err := inv.agents.CheckPersistence(ctx, node, &agentpb.InstanceRequest{Instance: instance})
	if err != nil {
		return "its agent has not reported its persistence (" + fleet.Text(err) + ")"
	}
	return kube.Clip(persistence.GetDoubt())
}

// CrashLoss asks what a server would lose in a crash, apart from what its policy exempts. withNode is true if its node
// ends too.
func (inv *Inventory) CrashLoss(
	ctx context.Context, p *v1alpha1.DatabasePolicy, node, instance string, withNode bool,
) (loss, doubt string) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	request := &agentpb.CrashLossRequest{Instance: instance, Exemptions: Exemptions(p), Login: p.Spec.Probe != nil, Node: withNode}
	crash, err := inv.agents.CheckCrashLoss(ctx, node, request)
	if err != nil {
		return "", "its agent has not reported what a crash loses (" + fleet.Text(err) + ")"
	}
	return kube.Clip(crash.GetLoss()), kube.Clip(crash.GetDoubt())
}
