package experiment

import (
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
)

// laterBudget omits what will have passed when a run starts: the kill switch, other experiments and maintenance.
type laterBudget struct{ Budget }

func (laterBudget) CheckLimits(
	context.Context, client.Reader, *v1alpha1.ChaosExperiment, *v1alpha1.DatabasePolicy,
) (*kube.Rejection, error) {
	return nil, nil
}

func (laterBudget) CheckMaintenance(context.Context, *v1alpha1.ChaosExperiment, *disruption.Claim) *kube.Rejection {
	return nil
}

func (b laterBudget) CheckClusters(
	ctx context.Context, reader client.Reader, e *v1alpha1.ChaosExperiment, p *disruption.Claim,
) (*kube.Rejection, error) {
	return b.CheckClustersLater(ctx, reader, e, p)
}

// Preflight runs all checks of an experiment that will be created later. A rejection is Busy if the database's present
// state keeps them from finishing, and Transient if their evidence is missing.
func (pl *Planner) Preflight(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	no, err := pl.ValidateDeferred(ctx, e)
	if no != nil || err != nil {
		return no, err
	}

	no, err = pl.CheckCanary(ctx, e)
	if no != nil || err != nil {
		return no, err
	}

	later := *pl
	later.budget = laterBudget{pl.budget}
	trial := e.DeepCopy()
	trial.UID = "preflight"

	no, err = later.Validate(ctx, trial)
	if no == nil || err != nil {
		return nil, err
	}

	passes, err := pl.mayPass(ctx, e, no)
	no.Busy = no.Busy || passes
	return no, err
}

// mayPass reports whether a rejection can be due to the database's load, to a member that is down or to another fault.
func (pl *Planner) mayPass(ctx context.Context, e *v1alpha1.ChaosExperiment, no *kube.Rejection) (bool, error) {
	switch no.Reason {
	case lifecycle.ReasonNotSteady, "PodNotRunning":
		return true, nil
	case "AgentRefused":
		return pl.hasFault(ctx, e)
	case "NoMatch", string(v1alpha1.RiskBlockedCommits), string(v1alpha1.RiskUnconfirmedCopy):
		_, own, _, err := pl.inventory.AcceptedPolicy(ctx, e.Namespace, e.Spec.Target.Policy)
		return slices.ContainsFunc(own, func(m inventory.Member) bool { return m.Unavailable() }), err
	}
	return false, nil
}

// hasFault reports whether another experiment is in progress under the policy of e.
func (pl *Planner) hasFault(ctx context.Context, e *v1alpha1.ChaosExperiment) (bool, error) {
	running, err := lifecycle.RunningExperiments(ctx, pl.kube, e.Namespace, e.Spec.Target.Policy)
	return len(running) > 0, err
}
