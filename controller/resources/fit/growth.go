package fit

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/utils/ptr"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// CheckInPlace decides whether a pod can have its new requests and volume size on its own node. The pool's red
// thresholds and the NUMA nodes are for the node's agent to check, because it holds the reservations.
func (s *Search) CheckInPlace() query.FitAnswer {
	cluster := s.plan.cluster
	n := cluster.Node(s.Pod.Node)
	switch {
	case n == nil || n.Allocatable.Memory == 0:
		return unknown("the node does not report its capacity")
	case n.notReady:
		return doesNotFit("the node is not ready")
	case !n.Grants(corev1.ResourceMemory, s.Pod):
		return doesNotFit("not enough unrequested memory: the node has " + units.Memory(n.Unrequested(corev1.ResourceMemory)) + " left")
	case !n.Grants(corev1.ResourceCPU, s.Pod):
		return doesNotFit("not enough unrequested CPU: the node has " + units.CPU(n.Unrequested(corev1.ResourceCPU)) + " left")
	case s.Storage == 0:
		return fits()
	case cluster.Storage.forbidden:
		return unknown(storageForbidden)
	}

	claim := cluster.Storage.Claim(s.Pod.Namespace, s.Pod.DataClaim())
	if claim == nil {
		return unknown("the pod's data is not known to be on a claim")
	}
	return cluster.checkExpansion(n, claim, s.Storage, s.Pod.Member.sharedDiskFree(claim))
}

// checkExpansion is CheckDisk for a claim whose class may forbid expansion.
func (c *Cluster) checkExpansion(n *Node, claim *corev1.PersistentVolumeClaim, size, sharedFree int64) query.FitAnswer {
	if size <= claim.Status.Capacity.Storage().Value() {
		return fits()
	}
	class := c.Storage.classOf(claim)
	if class == nil || !ptr.Deref(class.AllowVolumeExpansion, false) {
		return doesNotFit(fmt.Sprintf("the storage class of claim %q does not allow expansion", claim.Name))
	}
	return c.checkDisk(n, claim, size, sharedFree)
}

// CheckDisk decides whether the storage behind a pod's claim has the space to expand it to a size.
func (c *Cluster) CheckDisk(pod *Pod, claim *corev1.PersistentVolumeClaim, size int64) query.FitAnswer {
	n := c.Node(pod.Node)
	if n == nil || c.Storage.forbidden {
		return unknown("the node's storage could not be read")
	}
	return c.checkDisk(n, claim, size, pod.Member.sharedDiskFree(claim))
}

// checkDisk prefers what the driver reports to sharedFree, which is 0 if it is unknown.
func (c *Cluster) checkDisk(n *Node, claim *corev1.PersistentVolumeClaim, size, sharedFree int64) query.FitAnswer {
	class := c.Storage.classOf(claim)
	if class == nil {
		return unknown(fmt.Sprintf("claim %q has no storage class", claim.Name))
	}

	free, reported := c.Storage.freeSpace(n, class)
	switch {
	case reported:
		free -= c.Storage.pendingGrowth(n, class, claim)
	case sharedFree > 0:
		free = sharedFree
	default:
		return unknown("storage class " + class.Name + " does not report its free space")
	}

	more := size - claim.Status.Capacity.Storage().Value()
	if more > free {
		return doesNotFit(fmt.Sprintf("claim %q needs %s more, but storage class %s has %s left for node %q",
			claim.Name, units.Memory(more), class.Name, units.Memory(max(0, free)), n.Name))
	}
	return fits()
}

// freeSpace returns the smallest free space that a class reports for a node, because a volume can be on any of its disks.
func (s *Storage) freeSpace(n *Node, class *storagev1.StorageClass) (free int64, reported bool) {
	for _, capacity := range s.capacities[n] {
		if capacity.StorageClassName != class.Name || capacity.Capacity == nil {
			continue
		}
		if !reported || capacity.Capacity.Value() < free {
			free = capacity.Capacity.Value()
		}
		reported = true
	}
	return free, reported
}

// pendingGrowth adds up the unfinished expansions of a node's other claims, which the driver does not count yet.
func (s *Storage) pendingGrowth(n *Node, class *storagev1.StorageClass, but *corev1.PersistentVolumeClaim) int64 {
	var pending int64
	for _, pod := range n.Pods {
		for _, name := range pod.Claims {
			claim := s.Claim(pod.Namespace, name)
			if claim == nil || s.classOf(claim) != class || pod.Namespace == but.Namespace && name == but.Name {
				continue
			}
			pending += max(0, sizeOf(claim)-claim.Status.Capacity.Storage().Value())
		}
	}
	return pending
}

// sharedDiskFree returns the free space of a file system that is larger than its claim, which is then a directory on a
// shared disk. Otherwise it returns 0.
func (m *Member) sharedDiskFree(claim *corev1.PersistentVolumeClaim) int64 {
	if m == nil || m.FileSystemBytes <= claim.Status.Capacity.Storage().Value()/10*11 {
		return 0
	}
	return max(1, m.FileSystemFree)
}
