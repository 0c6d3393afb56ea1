package resize

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// errUnrequested means that the API server would change more than a resize asks for.
var errUnrequested = errors.New("a LimitRange or an admission webhook would make a change that was not requested")

// patchResources patches the given resources if a dry run shows that nothing else changes. Each patch has its own dry
// run, because a resize can wait for days, and an added limit cannot be removed from a running pod. It fails if the
// pod has changed since it was read.
func (ac *actuator) patchResources(
	ctx context.Context, pod *corev1.Pod, container string, resources corev1.ResourceRequirements, dryRun bool,
) error {
	want := pod.DeepCopy()
	own := &kube.Container(want, container).Resources
	own.Limits = merged(own.Limits, resources.Limits)
	own.Requests = merged(own.Requests, resources.Requests)

	containers := []any{map[string]any{"name": container, "resources": resources}}
	patch := map[string]any{"spec": map[string]any{"containers": containers}}
	if !dryRun {
		patch["metadata"] = map[string]any{"resourceVersion": pod.ResourceVersion}
	}
	got := want.DeepCopy()
	if err := ac.sendPatch(ctx, got, patch, client.DryRunAll); err != nil {
		return err
	}
	if !equality.Semantic.DeepEqual(want.Spec, got.Spec) {
		if got.ResourceVersion != pod.ResourceVersion {
			return errors.New("the pod changed during the dry run")
		}
		return fmt.Errorf("%w (%s): remove that default, or set the value in the pod template",
			errUnrequested, describeChanges(&want.Spec, &got.Spec))
	}
	if dryRun {
		return nil
	}
	return ac.sendPatch(ctx, got, patch)
}

// sendPatch patches the resize subresource, and replaces pod with the result.
func (ac *actuator) sendPatch(
	ctx context.Context, pod *corev1.Pod, patch map[string]any, opts ...client.SubResourcePatchOption,
) error {
	body, err := json.Marshal(patch)
	if err != nil {
		return fmt.Errorf("encode patch: %w", err)
	}
	return ac.kube.SubResource("resize").Patch(ctx, pod, client.RawPatch(types.StrategicMergePatchType, body), opts...)
}

// merged applies a patch to a list, with the rounding of the API server.
func merged(list, patch corev1.ResourceList) corev1.ResourceList {
	out := corev1.ResourceList{}
	maps.Copy(out, list)
	for name, q := range patch.DeepCopy() {
		q.RoundUp(resource.Milli)
		out[name] = q
	}
	return out
}

// describeChanges names the differences between two specs.
func describeChanges(want, got *corev1.PodSpec) string {
	var changes []string
	wanted := resourcesOf(want)
	for what, q := range resourcesOf(got) {
		if expected, ok := wanted[what]; !ok || !q.Equal(expected) {
			changes = append(changes, what+" becomes "+q.String())
		}
	}
	slices.Sort(changes)
	return cmp.Or(strings.Join(changes, ", "), "another field of the pod's spec")
}

// resourcesOf returns the limits and requests of all containers, by their descriptions.
func resourcesOf(spec *corev1.PodSpec) map[string]resource.Quantity {
	all := map[string]resource.Quantity{}
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		for kind, list := range map[string]corev1.ResourceList{"limit": c.Resources.Limits, "request": c.Resources.Requests} {
			for name, q := range list {
				all[fmt.Sprintf("the %s %s of container %q", name, kind, c.Name)] = q
			}
		}
	}
	return all
}
