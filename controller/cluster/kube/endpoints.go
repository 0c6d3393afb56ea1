package kube

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// RouteWebhook points a webhook's Service at the controller's pod, like RouteService. It also writes an
// Endpoints object if the API server needs one.
func (c *Client) RouteWebhook(ctx context.Context, pod types.NamespacedName, service string, port int32) (string, error) {
	ip, err := c.RouteService(ctx, pod, service, port)
	if err != nil || c.UseEndpoints || !c.WebhooksNeedEndpoints {
		return ip, err
	}

	var own corev1.Pod
	if err = c.Get(ctx, pod, &own); err == nil {
		err = c.routeEndpoints(ctx, &own, service, port)
	}
	if err != nil {
		return "", fmt.Errorf("write the Endpoints of Service %q: %w", service, err)
	}
	return ip, nil
}

// routeEndpoints writes an Endpoints object that points a Service at a pod. The object is owned by the
// pod and deleted with it, so that requests do not go to a stale address.
func (c *Client) routeEndpoints(ctx context.Context, pod *corev1.Pod, service string, port int32) error {
	// Use an unstructured object, because corev1.Endpoints is deprecated.
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Endpoints"))
	live.SetNamespace(pod.Namespace)
	live.SetName(service)
	err := c.Live.Get(ctx, client.ObjectKeyFromObject(live), live)
	if client.IgnoreNotFound(err) != nil {
		return err
	}

	want := live.DeepCopy()
	want.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}})
	want.Object["subsets"] = []any{map[string]any{
		"addresses": []any{map[string]any{"ip": pod.Status.PodIP}},
		"ports":     []any{map[string]any{"name": "https", "port": int64(port), "protocol": "TCP"}},
	}}
	switch {
	case apierrors.IsNotFound(err):
		return c.Create(ctx, want)
	case equality.Semantic.DeepEqual(live, want):
		return nil
	}
	return c.Patch(ctx, want, client.MergeFrom(live))
}
