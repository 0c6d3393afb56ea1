package kube

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Pods returns the pods of a namespace, or of all if that is empty, in no particular order. They must not be modified.
func (c *Client) Pods(ctx context.Context, namespace string) ([]*corev1.Pod, error) {
	// A list would copy a kilobyte for each pod of the cluster.
	if namespace == "" && c.PodStore != nil {
		stored := c.PodStore.List()

		pods := make([]*corev1.Pod, len(stored))
		for i, object := range stored {
			pods[i] = object.(*corev1.Pod)
		}

		return pods, nil
	}

	var list corev1.PodList

	err := c.List(ctx, &list, client.InNamespace(namespace))
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}

	pods := make([]*corev1.Pod, len(list.Items))
	for i := range list.Items {
		pods[i] = &list.Items[i]
	}

	return pods, nil
}
