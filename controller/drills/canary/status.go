package canary

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// errSuperseded means that a status update no longer applies, because the experiment was deleted or has
// changed.
var errSuperseded = errors.New("the experiment has changed")

func failed(err error) *v1alpha1.CanaryStatus {
	return &v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryFailed, Message: err.Error()}
}

// unfinished reports whether the canary status is not final yet. A final status must not be overwritten:
// a replacement canary pod reports one and then removes the data, which invalidates the old pod's
// results.
func unfinished(e *v1alpha1.ChaosExperiment) bool { return e.Status.Canary == nil || isWriting(e) }

// report sets status.canary, provided that the live experiment satisfies a condition. It retries until ctx ends.
func (r *run) report(ctx context.Context, status *v1alpha1.CanaryStatus, when func(*v1alpha1.ChaosExperiment) bool) error {
	if status != nil {
		r.announced.CompareAndSwap(false, status.Phase == v1alpha1.CanaryWriting)
		status.Pod = r.pod
		status.Message = kube.Truncate(status.Message, 2048)
	}

	for delay := interval; ; delay = min(2*delay, 5*time.Second) {
		err := r.patchStatus(ctx, status, when)
		switch {
		case err == nil && status != nil:
			r.log.Info("canary status reported", "phase", status.Phase, "message", status.Message)
			return nil
		case err == nil, errors.Is(err, errSuperseded):
			return err
		case apierrors.IsNotFound(err):
			return errSuperseded
		case !apierrors.IsConflict(err):
			r.log.Warn("cannot write the canary status; retrying", "error", err)
		}

		if !sleep.For(ctx, delay) {
			return ctx.Err()
		}
	}
}

func (r *run) patchStatus(ctx context.Context, status *v1alpha1.CanaryStatus, when func(*v1alpha1.ChaosExperiment) bool) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	live := &v1alpha1.ChaosExperiment{}
	if err := r.client.Get(ctx, client.ObjectKeyFromObject(r.experiment), live); err != nil {
		return err
	}
	if live.UID != r.experiment.UID || !when(live) {
		return errSuperseded
	}

	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": live.ResourceVersion},
		"status":   map[string]any{"canary": status},
	})
	if err != nil {
		return err
	}
	return r.client.Status().Patch(ctx, live, client.RawPatch(types.MergePatchType, patch))
}
