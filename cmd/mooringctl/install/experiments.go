package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	mooringAPI = v1alpha1.GroupName + "/v1alpha1"
	// faultFinalizer is on an experiment while its fault can be active.
	faultFinalizer = "mooring.dev/fault"
)

func phase(o *object) string {
	value, _, _ := unstructured.NestedString(o.Object, "status", "phase")
	return value
}

func qualifiedName(o *object) string { return o.GetNamespace() + "/" + o.GetName() }

// checkNoResize rejects an uninstall that would leave a database cluster partly resized.
func (c *Cluster) checkNoResize(ctx context.Context) error {
	resizes, err := c.list(ctx, mooringAPI, "InstanceResize")
	for _, resize := range resizes {
		if phase(resize) == string(v1alpha1.ResizeRunning) {
			return fmt.Errorf("InstanceResize %s is in progress, so nothing was changed; wait until it finishes, or "+
				"abort or delete it, then run the command again", qualifiedName(resize))
		}
	}
	return err
}

// abortExperiments aborts all running workflows and experiments. A controller that is available gets time to record
// their results. The faults end in any case, because an agent reverts its faults when it stops.
func (c *Cluster) abortExperiments(ctx context.Context, controllerAvailable bool) error {
	err := c.waitFor(ctx, time.Now().Add(c.abortGrace), func() (string, error) {
		var running []string
		// A schedule can start more of them at any time, so every poll aborts again.
		for _, kind := range []string{"ChaosWorkflow", "ChaosExperiment"} {
			objects, err := c.list(ctx, mooringAPI, kind)
			if err != nil {
				return "", err
			}
			for _, o := range slices.DeleteFunc(objects, func(o *object) bool { return !isRunning(o) }) {
				if err := c.abort(ctx, o); err != nil {
					return "", err
				}
				running = append(running, qualifiedName(o))
			}
		}

		if running == nil || !controllerAvailable {
			return "", nil
		}
		return "experiments to end: " + abbreviate(running), nil
	})
	if errors.As(err, &TimeoutError{}) {
		c.printf("The controller did not confirm the end of every experiment. Stopping the agents ends the faults.")
		return nil
	}
	return err
}

func isRunning(o *object) bool {
	if o.GetKind() == "ChaosWorkflow" {
		return !v1alpha1.WorkflowPhase(phase(o)).Over()
	}
	switch v1alpha1.ExperimentPhase(phase(o)) {
	case v1alpha1.ExperimentActive, v1alpha1.ExperimentRecovering:
		return true
	case "", v1alpha1.ExperimentPending:
		suspended, _, _ := unstructured.NestedBool(o.Object, "spec", "suspend")
		return !suspended
	}
	return false
}

func (c *Cluster) abort(ctx context.Context, o *object) error {
	if aborted, _, _ := unstructured.NestedBool(o.Object, "spec", "abort"); aborted {
		return nil
	}
	err := c.client.Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"abort":true}}`)))
	if err == nil {
		c.printf("%s %s aborted", o.GetKind(), qualifiedName(o))
	}
	return c.apiError("abort "+o.GetKind()+" "+qualifiedName(o), client.IgnoreNotFound(err))
}

// releaseExperiments removes the controller's finalizers. Without a controller they would block the deletion of the
// experiments and of their namespaces.
func (c *Cluster) releaseExperiments(ctx context.Context) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		experiments, err := c.list(ctx, mooringAPI, "ChaosExperiment")
		for _, o := range experiments {
			if i := slices.Index(o.GetFinalizers(), faultFinalizer); i >= 0 {
				patch := client.MergeFromWithOptions(o.DeepCopy(), client.MergeFromWithOptimisticLock{})
				o.SetFinalizers(slices.Delete(o.GetFinalizers(), i, i+1))
				if err := client.IgnoreNotFound(c.client.Patch(ctx, o, patch)); err != nil {
					return c.apiError("remove the finalizer of ChaosExperiment "+qualifiedName(o), err)
				}
			}
		}
		return err
	})
}
