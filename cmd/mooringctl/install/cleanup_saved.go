package install

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// cleanupAnnotation on the namespace has the cleanup pod of the last uninstall. With it, a later --purge can delete the
// data that has stayed on the nodes. A ConfigMap would let the controller choose what that privileged pod runs.
const cleanupAnnotation = "mooring.dev/node-cleanup"

// saveCleanup sets cleanupAnnotation, or removes it if pod is nil.
func (c *Cluster) saveCleanup(ctx context.Context, namespace string, pod *corev1.PodSpec) error {
	var value *string
	if pod != nil {
		data, err := json.Marshal(pod)
		if err != nil {
			return fmt.Errorf("encode the cleanup pod: %w", err)
		}
		value = new(string(data))
	}

	annotations := map[string]*string{cleanupAnnotation: value}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": annotations}})
	if err != nil {
		return fmt.Errorf("encode the annotation %s: %w", cleanupAnnotation, err)
	}
	err = c.client.Patch(ctx, reference("v1", kindNamespace, "", namespace), client.RawPatch(types.MergePatchType, patch))
	return c.apiError("annotate namespace "+namespace, err)
}

// savedCleanup returns the pod in cleanupAnnotation, or nil.
func (c *Cluster) savedCleanup(ctx context.Context, namespace string) (*corev1.PodSpec, error) {
	live, err := c.get(ctx, reference("v1", kindNamespace, "", namespace))
	if err != nil || live == nil {
		return nil, err
	}
	saved := live.GetAnnotations()[cleanupAnnotation]
	if saved == "" {
		return nil, nil
	}

	var pod corev1.PodSpec
	err = json.Unmarshal([]byte(saved), &pod)
	if err != nil || len(pod.InitContainers) == 0 || len(pod.Containers) == 0 {
		return nil, fmt.Errorf("the annotation %s of namespace %s is invalid; remove it, and specify --registry",
			cleanupAnnotation, namespace)
	}
	return &pod, nil
}
