package canary

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// backends describes where one port of a Service leads.
type backends struct {
	// service and port are what the canary connects to.
	service    *corev1.Service
	port       int32
	pods       []corev1.Pod
	targetPort intstr.IntOrString
}

// backendsOf finds the pods behind a port of a Service. number is zero for its only port.
func (c *canary) backendsOf(
	ctx context.Context, service *corev1.Service, number int32, policy *v1alpha1.DatabasePolicy,
) (b backends, err error) {
	if service.Spec.Type == corev1.ServiceTypeExternalName {
		return b, fmt.Errorf("the Service %q could lead anywhere: use one that is not of type ExternalName", service.Name)
	}
	port, err := servicePort(service, number)
	if err != nil {
		return b, err
	}
	b = backends{service: service, port: port.Port, targetPort: cmp.Or(port.TargetPort, intstr.FromInt32(port.Port))}
	var pods corev1.PodList
	if err := c.list(ctx, &pods, client.InNamespace(service.Namespace), client.MatchingLabels(service.Spec.Selector)); err != nil {
		return b, fmt.Errorf("list the pods of Service %q: %w", service.Name, err)
	}
	if len(service.Spec.Selector) > 0 {
		b.pods = slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return kube.PodTerminated(&pod) })
		return b, nil
	}

	// Patroni writes the endpoints itself, so the Services of its operators have no selector.
	ips, target, err := c.endpoints(ctx, service, port.Name)
	if err != nil {
		return b, fmt.Errorf("read the endpoints of Service %q: %w", service.Name, err)
	}
	b.targetPort = intstr.FromInt32(target)
	for _, ip := range ips {
		i := slices.IndexFunc(pods.Items, func(pod corev1.Pod) bool {
			return inventory.Matches(policy, &pod) && slices.Contains(kube.PodIPs(&pod), ip)
		})
		if i >= 0 {
			b.pods = append(b.pods, pods.Items[i])
			continue
		}
		// Crunchy's primary Service is headless, and resolves to the cluster IP of Patroni's leader Service.
		if len(ips) == 1 && service.Spec.ClusterIP == corev1.ClusterIPNone {
			var all corev1.ServiceList
			if err := c.list(ctx, &all, client.InNamespace(service.Namespace)); err != nil {
				return b, fmt.Errorf("list Services: %w", err)
			}
			if i := slices.IndexFunc(all.Items, func(s corev1.Service) bool { return s.Spec.ClusterIP == ip }); i >= 0 {
				return c.backendsOf(ctx, &all.Items[i], target, policy)
			}
		}
		return b, fmt.Errorf("the Service %q has no selector, and its endpoint %s is not a pod of policy %q: "+
			"use a Service that leads to the database's pods", service.Name, ip, policy.Name)
	}
	return b, nil
}

func servicePort(service *corev1.Service, number int32) (corev1.ServicePort, error) {
	var numbers []int32
	for _, p := range service.Spec.Ports {
		if p.Port == number || number == 0 && len(service.Spec.Ports) == 1 {
			return p, nil
		}
		numbers = append(numbers, p.Port)
	}
	return corev1.ServicePort{}, fmt.Errorf("the Service %q has the ports %v: set spec.canary.port to one of them", service.Name, numbers)
}

// endpoints returns the addresses of a Service without a selector, and their port with the given name. The owner of
// such a Service can write EndpointSlices, or an Endpoints object. Before Kubernetes 1.21, only the latter is read.
func (c *canary) endpoints(ctx context.Context, service *corev1.Service, portName string) (ips []string, port int32, err error) {
	var all discoveryv1.EndpointSliceList
	err = c.list(ctx, &all, client.InNamespace(service.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service.Name})
	if client.IgnoreNotFound(err) != nil {
		return nil, 0, err
	}
	for _, slice := range all.Items {
		for _, p := range slice.Ports {
			if p.Port != nil && *cmp.Or(p.Name, new("")) == portName {
				for _, e := range slice.Endpoints {
					ips = append(ips, e.Addresses...)
					port = *p.Port
				}
			}
		}
	}

	// The object is unstructured, because corev1.Endpoints is deprecated.
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Endpoints"))
	err = retry(ctx, c.timing.setup, func(ctx context.Context) error {
		return client.IgnoreNotFound(c.client.Get(ctx, client.ObjectKeyFromObject(service), u))
	})
	if err != nil {
		return nil, 0, err
	}
	var legacy struct {
		Subsets []struct {
			Addresses         []corev1.EndpointAddress `json:"addresses"`
			NotReadyAddresses []corev1.EndpointAddress `json:"notReadyAddresses"`
			Ports             []corev1.EndpointPort    `json:"ports"`
		} `json:"subsets"`
	}
	err = runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &legacy)
	for _, s := range legacy.Subsets {
		if i := slices.IndexFunc(s.Ports, func(p corev1.EndpointPort) bool { return p.Name == portName }); i >= 0 {
			for _, a := range slices.Concat(s.Addresses, s.NotReadyAddresses) {
				ips = append(ips, a.IP)
				port = s.Ports[i].Port
			}
		}
	}
	slices.Sort(ips)
	return slices.Compact(ips), port, err
}

func (c *canary) list(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return retry(ctx, c.timing.setup, func(ctx context.Context) error {
		err := c.client.List(ctx, list, options...)
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			return classified{err, errDenied}
		}
		return err
	})
}
