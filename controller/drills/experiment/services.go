package experiment

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// listServices reads the Services of a namespace. A network fault needs their cluster IPs, because it
// filters packets inside the target's pod. There, a connection through a Service has the cluster IP as
// its remote address.
func (pl *Planner) listServices(ctx context.Context, namespace string) ([]corev1.Service, error) {
	var list corev1.ServiceList
	if err := pl.kube.Live.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list services of namespace %q: %w", namespace, err)
	}
	return list.Items, nil
}

// instanceAddresses returns the addresses of the other instances in m's database cluster. If role is
// set, only instances with that role count. The result includes the cluster IPs of Services that select
// only these instances or m, because some replicas connect to the primary through a Service, as in
// CloudNativePG.
func (pl *Planner) instanceAddresses(
	ctx context.Context, m inventory.Member, own []inventory.Member, role v1alpha1.Role,
) (addresses []string, err error) {
	involved := map[string]bool{m.Pod.Name: true}
	for _, o := range own {
		if o.Cluster == m.Cluster && o.Pod.UID != m.Pod.UID && (role == "" || o.Role == role) {
			involved[o.Pod.Name] = true
			addresses = append(addresses, kube.AllPodIPs(o.Pod)...)
		}
	}
	if len(addresses) == 0 {
		return nil, nil
	}

	var list corev1.PodList
	if err := pl.kube.List(ctx, &list, client.InNamespace(m.Pod.Namespace), kube.NoCopy); err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}

	var pods []*corev1.Pod
	for i := range list.Items {
		if !kube.PodTerminated(&list.Items[i]) {
			pods = append(pods, &list.Items[i])
		}
	}

	services, err := pl.listServices(ctx, m.Pod.Namespace)
	for i := range services {
		backends := selectedBy(&services[i], pods)
		if len(backends) > 0 && !slices.ContainsFunc(backends, func(pod *corev1.Pod) bool { return !involved[pod.Name] }) {
			addresses = append(addresses, clusterIPs(&services[i])...)
		}
	}
	return addresses, err
}

// clusterIPs returns the addresses of a Service. A headless Service has none.
func clusterIPs(s *corev1.Service) []string {
	all := append(slices.Clone(s.Spec.ClusterIPs), s.Spec.ClusterIP) // the list is empty before Kubernetes 1.20
	return slices.DeleteFunc(all, func(ip string) bool { return ip == "" || ip == corev1.ClusterIPNone })
}

// selectedBy returns the pods that a Service selects.
func selectedBy(s *corev1.Service, pods []*corev1.Pod) []*corev1.Pod {
	if len(s.Spec.Selector) == 0 {
		return nil
	}
	selector := labels.SelectorFromSet(s.Spec.Selector)
	return slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool { return !selector.Matches(labels.Set(pod.Labels)) })
}

// clusterPods returns the scheduled pods of a member's database cluster, including its own.
func clusterPods(m inventory.Member, own []inventory.Member) (pods []*corev1.Pod) {
	for _, o := range own {
		if o.Cluster == m.Cluster && o.Pod.Spec.NodeName != "" {
			pods = append(pods, o.Pod)
		}
	}
	return pods
}
