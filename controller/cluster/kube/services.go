package kube

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// PodsByAddress is the index of pods by the AddressBlock of their own IP addresses.
const PodsByAddress = "status.podIPs"

// AddressesOf returns a pod's own addresses. A node's address also stands for its other processes.
func AddressesOf(pod *corev1.Pod) []string {
	if pod.Spec.HostNetwork {
		return nil
	}
	return AllPodIPs(pod)
}

// AddressBlocksOf computes the index PodsByAddress.
func AddressBlocksOf(o client.Object) []string {
	var blocks []string
	for _, address := range AddressesOf(o.(*corev1.Pod)) {
		blocks = append(blocks, AddressBlock(address))
	}
	return blocks
}

// AddressBlock drops the last digit of an address, because an entry for each pod would triple the size of the index.
func AddressBlock(address string) string { return address[:max(0, len(address)-1)] }

// ReadyEndpoints reads the ready addresses of a namespace's Services from the API server, by Service.
func (c *Client) ReadyEndpoints(ctx context.Context, namespace string) (map[string][]string, error) {
	if c.UseEndpoints {
		return c.readyLegacyEndpoints(ctx, namespace)
	}

	var list discoveryv1.EndpointSliceList
	if err := c.Live.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list EndpointSlices of namespace %q: %w", namespace, err)
	}

	ready := map[string][]string{}
	for _, slice := range list.Items {
		service := slice.Labels[discoveryv1.LabelServiceName]
		for _, endpoint := range slice.Endpoints {
			if endpoint.Conditions.Ready == nil || *endpoint.Conditions.Ready {
				ready[service] = append(ready[service], endpoint.Addresses...)
			}
		}
	}
	return ready, nil
}

func (c *Client) readyLegacyEndpoints(ctx context.Context, namespace string) (map[string][]string, error) {
	var list corev1.EndpointsList
	if err := c.Live.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list Endpoints of namespace %q: %w", namespace, err)
	}

	ready := map[string][]string{}
	for _, endpoints := range list.Items {
		for _, subset := range endpoints.Subsets {
			for _, address := range subset.Addresses {
				ready[endpoints.Name] = append(ready[endpoints.Name], address.IP)
			}
		}
	}
	return ready, nil
}
