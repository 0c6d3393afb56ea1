package resize

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// ownerPatch returns a command that writes a size to the pod template in the pod's owner, or "" if there
// is none. Requests change as in the resize.
func ownerPatch(
	ctx context.Context, live client.Reader, cached *corev1.Pod, x *v1alpha1.ResizeTargetStatus, size *v1alpha1.ResizeResources,
) (string, error) {
	if operators.TemplatePatch(cached, x.Container, nil) == "" {
		return "", nil
	}

	var pod corev1.Pod // the cache omits containers
	if err := live.Get(ctx, client.ObjectKeyFromObject(cached), &pod); client.IgnoreNotFound(err) != nil {
		return "", fmt.Errorf("read pod %q: %w", cached.Name, err)
	}

	c := kube.Container(&pod, x.Container)
	if c == nil {
		return "", nil
	}

	want := corev1.ResourceRequirements{Limits: resourceList(size), Requests: requestsFor(c, x, size)}
	resources, err := json.Marshal(want)
	if patch := operators.TemplatePatch(&pod, x.Container, resources); patch == kube.Clip(patch) {
		return patch, err
	}
	return "", err
}

// makePermanent says how to change the template of a recreated pod.
func makePermanent(pod *corev1.Pod, x *v1alpha1.ResizeTargetStatus) string {
	const change = "To make the size permanent, change the template, which restarts the pods"
	if x.OwnerPatch != "" {
		return change + ": " + x.OwnerPatch
	}
	if through := operators.Of(pod).ResizeThrough; through != "" {
		return "To make the size permanent, " + through
	}
	return change
}
