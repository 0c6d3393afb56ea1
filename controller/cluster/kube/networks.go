package kube

import (
	"encoding/json"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// NetworkStatusAnnotation is where Multus lists a pod's networks. The pod's status has only the default one.
const NetworkStatusAnnotation = "k8s.v1.cni.cncf.io/network-status"

// AllPodIPs returns the IP addresses of a pod on all of its networks.
func AllPodIPs(pod *corev1.Pod) []string {
	all := PodIPs(pod)
	var networks []struct {
		IPs []string `json:"ips"`
	}
	if json.Unmarshal([]byte(pod.Annotations[NetworkStatusAnnotation]), &networks) != nil {
		return all
	}

	for _, network := range networks {
		for _, ip := range network.IPs {
			if a, err := netip.ParseAddr(ip); err == nil && a.Zone() == "" && !slices.Contains(all, a.String()) {
				all = append(all, a.String())
			}
		}
	}
	return all
}
