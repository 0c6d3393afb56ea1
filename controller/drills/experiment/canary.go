package experiment

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// canaryName is the name of the canary's Deployment, and the value of its pods' label app.kubernetes.io/name.
const canaryName = "mooring-canary"

// CheckCanary rejects an experiment whose canary has failed or cannot work. It cannot check the login, because the
// controller does not read the canary's Secret.
func (pl *Planner) CheckCanary(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	switch {
	case e.Spec.Canary == nil, canaryWriting(e):
		return nil, nil
	case e.Status.Canary != nil:
		return kube.Reject("CanaryFailed", "no fault was injected because the canary failed: %s",
			cmp.Or(e.Status.Canary.Message, "check the logs of Deployment "+canaryName)), nil
	}
	if no, err := pl.checkCanaryService(ctx, e.Namespace, e.Spec.Canary); no != nil || err != nil {
		return no, err
	}

	var pods corev1.PodList
	if err := pl.kube.List(ctx, &pods, client.MatchingLabels{"app.kubernetes.io/name": canaryName}); err != nil {
		return nil, fmt.Errorf("list canary pods: %w", err)
	}

	switch {
	case len(pods.Items) == 0:
		return kube.RejectTransient("CanaryNotInstalled",
			"the canary component is not installed: run `kubectl mooring install --canary`"), nil
	// Only a dry run requires a ready canary pod. A real run can wait for the pod to start.
	case e.Spec.DryRun && !slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return kube.PodReady(&p) }):
		return kube.RejectTransient("CanaryNotReady", "no canary pod is ready: check Deployment %q in namespace %q",
			canaryName, pods.Items[0].Namespace), nil
	}
	return nil, nil
}

func (pl *Planner) checkCanaryService(ctx context.Context, namespace string, c *v1alpha1.Canary) (*kube.Rejection, error) {
	var s corev1.Service
	err := pl.kube.Live.Get(ctx, types.NamespacedName{Namespace: namespace, Name: c.Service}, &s)
	switch {
	case apierrors.IsNotFound(err):
		return kube.Reject("CanaryService", "the canary's Service %q was not found in namespace %q: "+
			"specify the Service through which applications write", c.Service, namespace), nil
	case err != nil:
		return nil, fmt.Errorf("read Service %q: %w", c.Service, err)
	case c.Port == 0 && len(s.Spec.Ports) > 1:
		return kube.Reject("CanaryService", "Service %q has %d ports: choose one with spec.canary.port or --canary-port",
			c.Service, len(s.Spec.Ports)), nil
	}
	return nil, nil
}

// checkNoMeasurement rejects an experiment while the canary is still measuring a finished experiment in
// the same database cluster. The canary would attribute the new downtime to the earlier fault.
func (r *Reconciler) checkNoMeasurement(ctx context.Context, e *v1alpha1.ChaosExperiment, p *resolution) (*kube.Rejection, error) {
	recent, err := lifecycle.RecentExperiments(ctx, r.kube, e.Namespace, r.now())
	if err != nil {
		return nil, err
	}

	targeted := func(t v1alpha1.ChaosTargetStatus) bool {
		return slices.ContainsFunc(p.targets, func(own v1alpha1.ChaosTargetStatus) bool { return own.Cluster == t.Cluster })
	}
	for i := range recent {
		o := &recent[i]
		if lifecycle.CanaryMeasuring(o) && lifecycle.Finished(o.Status.Phase) && o.Status.EndedAt != nil &&
			r.now().Sub(o.Status.EndedAt.Time) < faultspec.CanaryResultWithin(o.Spec.Canary) &&
			o.Spec.Target.Policy == e.Spec.Target.Policy && slices.ContainsFunc(o.Status.Targets, targeted) {
			return kube.RejectBusy("ClusterBusy", "the canary of experiment %q is still measuring this database cluster: "+
				"wait until it finishes", o.Name), nil
		}
	}
	return nil, nil
}

func canaryWriting(e *v1alpha1.ChaosExperiment) bool {
	return e.Status.Canary != nil && e.Status.Canary.Phase == v1alpha1.CanaryWriting
}

// awaitCanary keeps a validated experiment pending until the canary reports the phase Writing. It
// rejects the experiment on timeout. The CanaryReady condition records when the wait started.
func (r *Reconciler) awaitCanary(ctx context.Context, e *v1alpha1.ChaosExperiment, shard string) (time.Duration, error) {
	after := e.DeepCopy()
	after.Status.CanaryShard = shard
	after.Status.ObservedGeneration = e.Generation
	after.Status.Phase = v1alpha1.ExperimentPending
	r.requesters.Attribute(ctx, after)
	// The experiment keeps its place in the queue while TargetsResolved is False.
	r.setCondition(after, v1alpha1.TargetsResolved, metav1.ConditionFalse, "WaitingForCanary",
		"the targets are selected once the canary is ready")
	r.setCondition(after, v1alpha1.CanaryReady, metav1.ConditionFalse, "Starting",
		fmt.Sprintf("waiting up to %v for the canary to log in and measure its baseline", faultspec.CanaryStartWithin))
	since := meta.FindStatusCondition(after.Status.Conditions, v1alpha1.CanaryReady).LastTransitionTime.Time
	left := faultspec.CanaryStartWithin - r.term.Waited(since)
	if left <= 0 {
		return 0, r.close(ctx, e, v1alpha1.ExperimentRefused, kube.Reject("CanaryTimeout",
			"no fault was injected because the canary did not respond within %v: check the pods and logs of Deployment %q",
			faultspec.CanaryStartWithin, canaryName))
	}
	return min(left, maxRequeue), r.update(ctx, e, after)
}

func (r *Reconciler) setCondition(e *v1alpha1.ChaosExperiment, kind string, s metav1.ConditionStatus, reason, message string) {
	c := kube.Condition(kind, s, e.Generation, reason, message)
	c.LastTransitionTime = metav1.NewTime(r.now())
	meta.SetStatusCondition(&e.Status.Conditions, c)
}
