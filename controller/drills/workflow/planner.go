package workflow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/drills/reporting"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
)

// Experiments resolves and validates experiments; see experiment.Planner.
type Experiments interface {
	Claim(ctx context.Context, e *v1alpha1.ChaosExperiment) (*disruption.Claim, *kube.Rejection, error)
	ValidateDeferred(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error)
	Preflight(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error)
	CheckCanary(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error)
}

// Planner builds a workflow's experiments from their templates and validates the workflow.
type Planner struct {
	kube        *kube.Client
	inventory   *inventory.Inventory
	experiments Experiments
	gate        Gate
}

// NewPlanner returns a Planner.
func NewPlanner(c *kube.Client, inv *inventory.Inventory, experiments Experiments, gate Gate) *Planner {
	return &Planner{kube: c, inventory: inv, experiments: experiments, gate: gate}
}

// Validate checks all experiments and steps, so that a mistake does not end the workflow halfway.
func (pl *Planner) Validate(ctx context.Context, w *v1alpha1.ChaosWorkflow) (*kube.Rejection, error) {
	return pl.check(ctx, w, pl.validateExperiment)
}

// Preflight is Validate with all checks of each experiment; see experiment.Planner.Preflight.
func (pl *Planner) Preflight(ctx context.Context, w *v1alpha1.ChaosWorkflow) (*kube.Rejection, error) {
	no, err := pl.Validate(ctx, w)
	if no != nil || err != nil {
		return no, err
	}
	return pl.check(ctx, w, pl.experiments.Preflight)
}

func (pl *Planner) validateExperiment(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	no, err := pl.experiments.ValidateDeferred(ctx, e)
	if no != nil || err != nil {
		return no, err
	}
	return pl.experiments.CheckCanary(ctx, e)
}

type experimentCheck func(context.Context, *v1alpha1.ChaosExperiment) (*kube.Rejection, error)

// check prefers the rejection of an experiment that waiting does not resolve.
func (pl *Planner) check(ctx context.Context, w *v1alpha1.ChaosWorkflow, checkExperiment experimentCheck) (*kube.Rejection, error) {
	var passing *kube.Rejection
	for i := range w.Spec.Experiments {
		x := &w.Spec.Experiments[i]
		e, no, err := pl.Experiment(ctx, w, x, "check")
		if no == nil && err == nil {
			no, err = checkExperiment(ctx, e)
		}
		if err != nil {
			return nil, err
		}
		if no == nil {
			continue
		}

		named := *no
		named.Message = fmt.Sprintf("experiment %q: %s", x.Name, no.Message)
		if !no.Busy && !no.Transient {
			return &named, nil
		}
		passing = cmp.Or(passing, &named)
	}
	if passing != nil {
		return passing, nil
	}
	return pl.checkSteps(ctx, w)
}

func (pl *Planner) checkSteps(ctx context.Context, w *v1alpha1.ChaosWorkflow) (*kube.Rejection, error) {
	for i := range w.Spec.Steps {
		runs := 0
		for _, step := range lifecycle.WithParallel(&w.Spec.Steps[i]) {
			runs += len(step.Run)
			if step.Settled == nil {
				continue
			}

			no, err := pl.validateSettled(ctx, w, step.Settled)
			if err != nil {
				return nil, err
			}
			if no != nil {
				return &kube.Rejection{
					Reason:    no.Reason,
					Message:   fmt.Sprintf("step %q: %s", step.Name, no.Message),
					Transient: no.Transient,
				}, nil
			}
		}

		if no, err := pl.gate.CheckGroupSize(ctx, runs); err != nil {
			return nil, err
		} else if no != nil {
			return kube.Reject(no.Reason, "step %q: %s", w.Spec.Steps[i].Name, no.Message), nil
		}
	}
	return pl.validateApprovals(ctx, w)
}

// validateSettled rejects a step that could never find the databases healthy.
func (pl *Planner) validateSettled(ctx context.Context, w *v1alpha1.ChaosWorkflow, s *v1alpha1.Settled) (*kube.Rejection, error) {
	p, _, no, err := pl.inventory.AcceptedPolicy(ctx, w.Namespace, s.Policy)
	if err == nil && no == nil && s.MaxReplicationDelay != nil && p.Spec.Probe == nil {
		no = kube.Reject("NotMeasured",
			"replication lag is not measured because policy %q has no spec.probe: add a probe, or remove maxReplicationDelay", s.Policy)
	}
	return no, err
}

// Experiment builds one of a workflow's experiments under the given name, without creating it. It records the
// template's version in the status of w.
func (pl *Planner) Experiment(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, x *v1alpha1.WorkflowExperiment, name string,
) (*v1alpha1.ChaosExperiment, *kube.Rejection, error) {
	t, no, err := pl.template(ctx, w, x.Template)
	if no != nil || err != nil {
		return nil, no, err
	}

	spec, err := faultspec.FromTemplate(t, x)
	if err != nil {
		return nil, kube.Reject("InvalidTemplate", "%s", err), nil
	}
	if no := checkRights(w, &spec.Fault); no != nil {
		return nil, no, nil
	}
	if no := checkSecretRight(w, spec.Canary); no != nil {
		return nil, no, nil
	}

	e := &v1alpha1.ChaosExperiment{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: name, Labels: reporting.FolderLabels(w)},
		Spec:       spec,
	}
	if err := controllerutil.SetControllerReference(w, e, pl.kube.Scheme()); err != nil {
		return nil, nil, fmt.Errorf("set owner of experiment %q: %w", name, err)
	}
	return e, nil, nil
}

// template reads a template and pins its version in the status of w, because approvals apply to that version.
func (pl *Planner) template(ctx context.Context, w *v1alpha1.ChaosWorkflow, name string) (*v1alpha1.ChaosTemplate, *kube.Rejection, error) {
	var t v1alpha1.ChaosTemplate
	err := pl.kube.Live.Get(ctx, types.NamespacedName{Namespace: w.Namespace, Name: name}, &t)
	switch {
	case apierrors.IsNotFound(err):
		return nil, kube.RejectTransient("NoTemplate", "ChaosTemplate %q not found in namespace %q", name, w.Namespace), nil
	case err != nil:
		return nil, nil, fmt.Errorf("read template %q: %w", name, err)
	case t.Annotations[kube.InvalidAnnotation] != "":
		return nil, kube.Reject("InvalidTemplate", "ChaosTemplate %q: %s", name, t.Annotations[kube.InvalidAnnotation]), nil
	}

	is := fmt.Sprintf("%s/%d", t.UID, t.Generation)
	st := &w.Status
	if was := st.Templates[name]; was != "" && was != is {
		return nil, kube.Reject("TemplateChanged",
			"ChaosTemplate %q changed after the workflow started: create a new workflow to use the new version", name), nil
	}
	if st.Templates == nil {
		st.Templates = map[string]string{}
	}

	st.Templates[name] = is
	return &t, nil, nil
}

// checkRights rejects a fault that needs a permission that spec.rights does not list. Admission verified
// only the listed permissions for the workflow's creator.
func checkRights(w *v1alpha1.ChaosWorkflow, f *v1alpha1.Fault) *kube.Rejection {
	var has v1alpha1.WorkflowRights
	if w.Spec.Rights != nil {
		has = *w.Spec.Rights
	}
	if f.PodKill != nil && !has.DeletePods {
		return kube.Reject("NotAllowed",
			"podKill deletes pods: set rights.deletePods in the workflow, which requires permission to delete pods")
	}
	if t := faultspec.Traffic(f); t != nil && t.PeerNamespace != "" && t.PeerNamespace != w.Namespace &&
		!slices.Contains(has.ListPodsIn, t.PeerNamespace) {
		return kube.Reject("NotAllowed",
			"the fault's peers are pods in namespace %q: add it to rights.listPodsIn in the workflow, which requires permission to list pods there", t.PeerNamespace)
	}
	return nil
}

// checkSecretRight rejects a canary whose Secret is not listed in spec.rights.getSecrets. c may be nil.
func checkSecretRight(w *v1alpha1.ChaosWorkflow, c *v1alpha1.Canary) *kube.Rejection {
	if c == nil || w.Spec.Rights != nil && slices.Contains(w.Spec.Rights.GetSecrets, c.SecretRef.Name) {
		return nil
	}
	return kube.Reject("NotAllowed", "the canary logs in with Secret %q: add it to rights.getSecrets in the workflow, "+
		"which requires permission to get it", c.SecretRef.Name)
}

// stepExperiments builds the experiments of a step and its parallel steps. limit is how long the step
// may wait to start. Invalid experiments are omitted here and fail when the step creates them.
func (pl *Planner) stepExperiments(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep,
) (all []*v1alpha1.ChaosExperiment, limit time.Duration, err error) {
	lengths := map[string]time.Duration{}
	for _, s := range lifecycle.WithParallel(step) {
		for _, name := range s.Run {
			i := slices.IndexFunc(w.Spec.Experiments, func(x v1alpha1.WorkflowExperiment) bool { return x.Name == name })
			e, _, err := pl.Experiment(ctx, w, &w.Spec.Experiments[i], childName(w, s, name))
			if err != nil {
				return nil, 0, err
			}
			if e != nil {
				all = append(all, e)
				lengths[name] = e.Spec.Duration.Duration
			}
		}
	}

	limit, _ = faultspec.TurnOf(step, lengths) // an invalid timeout is reported when the step runs
	return all, limit, nil
}

// childName returns the name of the ChaosExperiment that a step creates. The name is unique, because
// step and experiment names contain no dots.
func childName(w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, experiment string) string {
	return w.Name + "." + step.Name + "." + experiment
}
