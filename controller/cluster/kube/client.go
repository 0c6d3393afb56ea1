package kube

import (
	"context"
	"fmt"
	"net"
	"runtime/debug"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// NoCopy makes the cache return its own objects instead of copies. The caller must not modify them. In a large
	// cluster, copying would be most of the controller's work.
	NoCopy = client.UnsafeDisableDeepCopy
	// PodsByNode is the index of pods by the node that they run on.
	PodsByNode = "spec.nodeName"
	// RequestTimeout bounds one request to an agent or the API server.
	RequestTimeout = 10 * time.Second
	// RouteInterval is how often the leader checks that a Service still routes to it.
	RouteInterval = 30 * time.Second
	// InvalidAnnotation says why package admission replaced an object's spec. It exists only in the controller's memory.
	InvalidAnnotation = "mooring.dev/invalid-spec"
)

// Client reads from the informer cache and writes to the API server. The controller fills in its fields before it
// reconciles anything.
type Client struct {
	client.Client
	// Live reads from the API server, for decisions that a stale cache must not affect.
	Live   client.Reader
	Events events.EventRecorder
	// PodStore has the pods of the cache, if Client reads from one.
	PodStore toolscache.Store
	// UseEndpoints routes Services with Endpoints instead of EndpointSlices, which require Kubernetes 1.21.
	UseEndpoints bool
	// WebhooksNeedEndpoints is set before Kubernetes 1.34, where an API server with --enable-aggregator-routing
	// ignores EndpointSlices.
	WebhooksNeedEndpoints bool
	// BeforeWrite, if set, learns of a write before a watch can show it. Its result is called if the write fails.
	BeforeWrite func(Write, client.Object) (failed func())

	// unlimited is nil unless SetUnlimited was called.
	unlimited            client.Client
	experiments, resizes ledger
}

// Fetch reads an object from the cache and reports whether it exists. kind names the object in errors.
func (c *Client) Fetch(ctx context.Context, kind string, name types.NamespacedName, o client.Object) (bool, error) {
	err := c.Get(ctx, name, o)
	if client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("read %s %q: %w", kind, name, err)
	}
	return err == nil, nil
}

// RESTMapping finds the version at which the API server serves a kind.
func (c *Client) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	return c.RESTMapper().RESTMapping(kind, versions...)
}

// WriteStatus patches the status fields in which after differs from before. It fails with a conflict if the object
// has changed since before was read.
func (c *Client) WriteStatus(ctx context.Context, before, after client.Object) error {
	patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
	err := c.writer(ctx).Status().Patch(ctx, after, patch)
	c.noteWrite(after, err)
	if err != nil {
		return fmt.Errorf("write status: %w", err)
	}
	return nil
}

// RouteService points a Service without a selector at a port of the controller's own pod, and returns the pod's IP
// address.
func (c *Client) RouteService(ctx context.Context, pod types.NamespacedName, service string, port int32) (string, error) {
	var own corev1.Pod
	if err := c.Get(ctx, pod, &own); err != nil {
		return "", fmt.Errorf("route Service %q to this controller: read its pod (--identity must be the pod name): %w", service, err)
	}

	ip := own.Status.PodIP
	if ip == "" {
		return "", fmt.Errorf("route Service %q to this controller: pod %q has no IP address yet", service, pod.Name)
	}
	if c.UseEndpoints {
		if err := c.routeEndpoints(ctx, &own, service, port); err != nil {
			return "", fmt.Errorf("route Service %q to this controller: %w", service, err)
		}
		return ip, nil
	}

	family := discoveryv1.AddressTypeIPv4
	if net.ParseIP(ip).To4() == nil {
		family = discoveryv1.AddressTypeIPv6
	}

	name := "https"
	protocol := corev1.ProtocolTCP
	ready := true
	want := &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: service, Labels: map[string]string{
			discoveryv1.LabelServiceName: service, discoveryv1.LabelManagedBy: "mooring-controller", "app.kubernetes.io/part-of": "mooring",
		}},
		AddressType: family,
		Endpoints:   []discoveryv1.Endpoint{{Addresses: []string{ip}, Conditions: discoveryv1.EndpointConditions{Ready: &ready}}},
		Ports:       []discoveryv1.EndpointPort{{Name: &name, Port: &port, Protocol: &protocol}},
	}
	var is discoveryv1.EndpointSlice
	err := c.Live.Get(ctx, client.ObjectKeyFromObject(want), &is)
	switch {
	case apierrors.IsNotFound(err):
		err = c.Create(ctx, want)
	case err != nil:
	case equality.Semantic.DeepEqual(is.Endpoints, want.Endpoints) && equality.Semantic.DeepEqual(is.Ports, want.Ports):
	default:
		after := is.DeepCopy()
		after.Labels = want.Labels
		after.Endpoints = want.Endpoints
		after.Ports = want.Ports
		err = c.Patch(ctx, after, client.MergeFrom(&is))
	}

	if err != nil {
		return "", fmt.Errorf("route Service %q to this controller: %w", service, err)
	}
	return ip, nil
}

// ChaosConfig returns spec.chaos of the MooringConfig. The zero value limits nothing.
func ChaosConfig(ctx context.Context, reader client.Reader) (v1alpha1.ChaosConfig, error) {
	c, err := Config(ctx, reader)
	return c.Chaos, err
}

// Config returns the spec of the MooringConfig, or the zero value if there is none.
func Config(ctx context.Context, reader client.Reader) (v1alpha1.MooringConfigSpec, error) {
	var c v1alpha1.MooringConfig
	err := reader.Get(ctx, types.NamespacedName{Name: v1alpha1.ConfigName}, &c)
	if client.IgnoreNotFound(err) != nil {
		return v1alpha1.MooringConfigSpec{}, fmt.Errorf("read MooringConfig: %w", err)
	}
	return c.Spec, nil
}

// NodeMetadata returns an empty Node for reading only its metadata.
func NodeMetadata() *metav1.PartialObjectMetadata {
	n := &metav1.PartialObjectMetadata{}
	n.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Node"))
	return n
}

// PodTerminated reports whether a pod has ended and will not run again.
func PodTerminated(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// PodReady reports whether a pod is ready and is not being deleted.
func PodReady(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue && pod.DeletionTimestamp == nil && !PodTerminated(pod)
		}
	}
	return false
}

// PodWasReady reports whether a pod is or has ever been ready. If a pod has never been ready, its Ready
// condition has not changed since the pod's start time.
func PodWasReady(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue || pod.Status.StartTime.Before(&c.LastTransitionTime)
		}
	}
	return false
}

// PodIPs returns all IP addresses of a pod.
func PodIPs(pod *corev1.Pod) (all []string) {
	for _, ip := range pod.Status.PodIPs {
		all = append(all, ip.IP)
	}
	return all
}

// Parallelize calls do concurrently for 0 to n-1 and waits for all calls. If one panics, so does Parallelize.
func Parallelize(n int, do func(i int)) {
	var wg sync.WaitGroup
	bugs := make(chan string, n)
	for i := range n {
		wg.Go(func() {
			defer func() {
				if bug := recover(); bug != nil {
					bugs <- fmt.Sprintf("%v\n%s", bug, debug.Stack())
				}
			}()
			do(i)
		})
	}

	wg.Wait()
	if len(bugs) > 0 {
		panic(<-bugs)
	}
}
