package discovery

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Running is a running pod of this node, whether or not it is a database.
type Running struct {
	Namespace, Name, UID string
	// Controller is the UID of the Job, ReplicaSet or other workload that owns the pod, or "".
	Controller string
	// System is true for a pod that the node or the cluster depends on.
	System      bool
	HostNetwork bool
	// Cgroups returns the possible paths of the pod's cgroup.
	Cgroups func() []string
	// Container returns the name of the container that has a cgroup and a process, or "" if it is unknown.
	Container func(cgroup string, pid int) string
	// Limits returns the limits in the spec of a container. 0 means unlimited.
	Limits func(container string) (millicores, bytes int64)
	// Command returns the command and the arguments in the spec of a container. They can contain passwords.
	Command func(container string) []string
}

// Running lists the running pods from the cache.
func (k *Kubernetes) Running() []Running {
	var all []Running
	for _, obj := range k.informer.GetStore().List() {
		pod, ok := obj.(*corev1.Pod)
		// A pending pod can run init containers, such as one that restores a backup.
		if !ok || pod.Status.Phase != corev1.PodRunning && pod.Status.Phase != corev1.PodPending {
			continue
		}

		owner := cmp.Or(metav1.GetControllerOfNoCopy(pod), &metav1.OwnerReference{})
		all = append(all, Running{
			Namespace: pod.Namespace, Name: pod.Name, UID: string(pod.UID), Controller: string(owner.UID), System: isSystem(pod),
			HostNetwork: pod.Spec.HostNetwork, Cgroups: func() []string { return k.podCgroups(pod) },
			Container: func(cgroup string, pid int) string { return k.containerWith(pod, cgroup, pid) },
			Limits:    func(container string) (int64, int64) { return specLimits(pod, container) },
			Command:   func(container string) []string { return specCommand(pod, container) },
		})
	}
	return all
}

// Pod returns a pod from the cache, or nil. It is read-only, and has only the fields that trimPod keeps.
func (k *Kubernetes) Pod(namespace, name string) *corev1.Pod {
	obj, _, _ := k.informer.GetStore().GetByKey(namespace + "/" + name) // a store in memory does not fail
	pod, _ := obj.(*corev1.Pod)
	return pod
}

// HostIPs returns the node's addresses as the kubelet has written them to its pods.
func (k *Kubernetes) HostIPs() (all []netip.Addr) {
	for _, obj := range k.informer.GetStore().List() {
		pod, ok := obj.(*corev1.Pod)
		if !ok || pod.Status.Phase != corev1.PodRunning {
			continue
		}

		for _, host := range slices.Concat(pod.Status.HostIPs, []corev1.HostIP{{IP: pod.Status.HostIP}}) {
			address, err := netip.ParseAddr(host.IP)
			if err == nil && !slices.Contains(all, address) {
				all = append(all, address)
			}
		}
	}
	return all
}

func specLimits(pod *corev1.Pod, container string) (millicores, bytes int64) {
	for _, c := range pod.Spec.Containers {
		if c.Name == container {
			return c.Resources.Limits.Cpu().MilliValue(), c.Resources.Limits.Memory().Value()
		}
	}
	return 0, 0
}

func specCommand(pod *corev1.Pod, container string) []string {
	for _, c := range pod.Spec.Containers {
		if c.Name == container {
			return slices.Concat(c.Command, c.Args)
		}
	}
	return nil
}

func (k *Kubernetes) containerWith(pod *corev1.Pod, cgroup string, pid int) string {
	for _, s := range pod.Status.ContainerStatuses {
		if strings.HasSuffix(s.ContainerID, "://"+ContainerID(cgroup)) {
			return s.Name
		}
	}
	return (&view{scanner: k.scanner}).containerName(pid, podCgroupUID(pod)) // the status follows about a second later
}

func (k *Kubernetes) podCgroups(pod *corev1.Pod) (paths []string) {
	uid := podCgroupUID(pod)
	if !isPathElement(uid) {
		return nil
	}
	for _, root := range append([]string{"/"}, k.roots...) {
		for _, level := range qosLevels(pod.Status.QOSClass) {
			paths = append(paths, podDirs(root, level, uid)...)
		}
	}
	return paths
}

func isSystem(pod *corev1.Pod) bool {
	_, static := staticUID(pod)
	class := pod.Spec.PriorityClassName
	return static || strings.HasPrefix(class, "system-") || strings.HasPrefix(class, "mooring-") ||
		strings.HasPrefix(pod.Namespace, "kube-") || strings.HasPrefix(pod.Namespace, "openshift-") ||
		slices.ContainsFunc(pod.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "DaemonSet" })
}
