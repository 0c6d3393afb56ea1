package discovery

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
)

type podContainer struct{ namespace, pod, container string }

// containersOf returns the pod and container of each server that runs in one, by container ID.
func (k *Kubernetes) containersOf(servers []server) map[string]podContainer {
	wanted := map[string]bool{}
	for _, srv := range servers {
		if id := ContainerID(srv.cgroup.Path); id != "" {
			wanted[id] = true
		}
	}
	if len(wanted) == 0 {
		return nil
	}

	found := map[string]podContainer{}
	for _, obj := range k.informer.GetStore().List() {
		pod, ok := obj.(*corev1.Pod)
		if !ok || pod.Spec.NodeName != k.node {
			continue
		}
		for _, st := range pod.Status.ContainerStatuses {
			if _, id, _ := strings.Cut(st.ContainerID, "://"); wanted[id] {
				found[id] = podContainer{pod.Namespace, pod.Name, st.Name}
			}
		}
	}
	return found
}

// namePods names the pod of each server that was found only by its process. The ID stays, because journals refer
// to it. A server that shares its pod with another one is named pod/container, so that names remain unambiguous.
func namePods(instances []state.Instance, containers map[string]podContainer) {
	var named []*state.Instance
	servers := map[[2]string]int{}
	for i := range instances {
		in := &instances[i]
		if c, ok := containers[ContainerID(in.Cgroup.Path)]; ok && in.Pod == "" {
			in.Name = c.pod + nameSuffix(in.Engine)
			in.Namespace = c.namespace
			in.Pod = c.pod
			in.Container = c.container
			named = append(named, in)
		}
		if !in.Engine.Gateway() {
			servers[[2]string{in.Namespace, in.Pod}]++
		}
	}

	for _, in := range named {
		if servers[[2]string{in.Namespace, in.Pod}] > 1 && !in.Engine.Gateway() {
			in.Name += "/" + in.Container
		}
	}
}
