package fit

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	volumehelper "k8s.io/component-helpers/storage/volume"
	"k8s.io/utils/ptr"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// usedStorage is what the claims of one pod take on a node.
type usedStorage struct {
	volumes []*corev1.PersistentVolume
	bytes   map[*storagev1.CSIStorageCapacity]int64
}

// provision finds or creates a volume for each claim. Unlike the scheduler, it adds up the claims that share a disk.
func (s *Search) provision(n *Node, claims []*corev1.PersistentVolumeClaim) (usedStorage, query.FitAnswer) {
	var used usedStorage
	answer := fits()
	if len(claims) > 1 {
		claims = slices.Clone(claims)
		slices.SortStableFunc(claims, func(a, b *corev1.PersistentVolumeClaim) int { return cmp.Compare(sizeOf(a), sizeOf(b)) })
	}
	for _, claim := range claims {
		answer = worst(answer, s.provisionOne(n, claim, &used))
	}
	return used, answer
}

func (s *Search) provisionOne(n *Node, claim *corev1.PersistentVolumeClaim, used *usedStorage) query.FitAnswer {
	selected, isSelected := claim.Annotations[volumehelper.AnnSelectedNode]
	if isSelected && selected != n.Name {
		return doesNotFit(fmt.Sprintf("the volume of claim %q is being created for another node", claim.Name))
	}

	class := s.plan.cluster.Storage.classOf(claim)
	waits := class != nil && ptr.Deref(class.VolumeBindingMode, "") == storagev1.VolumeBindingWaitForFirstConsumer
	provisions := class != nil && class.Provisioner != volumehelper.NotSupportedProvisioner

	var volume *corev1.PersistentVolume
	if !isSelected {
		volume = s.matchingVolume(n, claim, used.volumes)
	}
	if volume != nil {
		used.volumes = append(used.volumes, volume)
	}

	switch {
	case volume == nil && !provisions:
		return doesNotFit("no free volume matches the claim")
	case !waits:
		return unknown("the claim is bound before the pod is scheduled, so the place of its volume is unknown")
	case volume != nil:
		return fits()
	case !allowsTopology(class, n):
		return doesNotFit("storage class " + class.Name + " creates no volumes for the node")
	}
	return s.reserve(n, class, sizeOf(claim), used)
}

func (s *Search) matchingVolume(n *Node, claim *corev1.PersistentVolumeClaim, used []*corev1.PersistentVolume) *corev1.PersistentVolume {
	volumes := s.plan.cluster.Storage.available[n]
	if len(used) > 0 {
		volumes = slices.DeleteFunc(slices.Clone(volumes), func(v *corev1.PersistentVolume) bool { return slices.Contains(used, v) })
	}
	volume, _ := volumehelper.FindMatchingVolume(claim, volumes, n.object, s.plan.taken, true, true) // an invalid selector matches nothing
	return volume
}

func allowsTopology(class *storagev1.StorageClass, n *Node) bool {
	matches := func(t corev1.TopologySelectorTerm) bool {
		for _, e := range t.MatchLabelExpressions {
			value, found := n.Labels[e.Key]
			if !found || !slices.Contains(e.Values, value) {
				return false
			}
		}
		return len(t.MatchLabelExpressions) > 0
	}
	return len(class.AllowedTopologies) == 0 || slices.ContainsFunc(class.AllowedTopologies, matches)
}

// reserve takes the space for a new volume from what the class's driver reports.
func (s *Search) reserve(n *Node, class *storagev1.StorageClass, size int64, used *usedStorage) query.FitAnswer {
	storage := s.plan.cluster.Storage
	if !storage.tracked[class.Provisioner] {
		return unknown("storage class " + class.Name + " does not report its free space")
	}

	for _, capacity := range storage.capacities[n] {
		if capacity.StorageClassName != class.Name || !hasRoom(capacity, size, s.plan.provisioned[capacity]+used.bytes[capacity]) {
			continue
		}
		if used.bytes == nil {
			used.bytes = map[*storagev1.CSIStorageCapacity]int64{}
		}
		used.bytes[capacity] += size
		return fits()
	}
	return doesNotFit("not enough free space in storage class " + class.Name)
}

// hasRoom reports whether a volume can be created after others have taken some bytes.
func hasRoom(c *storagev1.CSIStorageCapacity, size, taken int64) bool {
	largest := cmp.Or(c.MaximumVolumeSize, c.Capacity)
	if largest == nil || size > largest.Value() {
		return false
	}
	return c.Capacity == nil || taken+size <= c.Capacity.Value()
}
