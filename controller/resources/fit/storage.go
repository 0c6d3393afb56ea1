package fit

import (
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	volumehelper "k8s.io/component-helpers/storage/volume"
	"k8s.io/utils/ptr"
)

const (
	defaultClassAnnotation     = "storageclass.kubernetes.io/is-default-class"
	betaDefaultClassAnnotation = "storageclass.beta.kubernetes.io/is-default-class"
)

// StorageObjects are the cluster's objects that concern volumes.
type StorageObjects struct {
	// Forbidden is true if the controller may not read all of them.
	Forbidden  bool
	Claims     []corev1.PersistentVolumeClaim
	Volumes    []corev1.PersistentVolume
	Classes    []storagev1.StorageClass
	Drivers    []storagev1.CSIDriver
	CSINodes   []storagev1.CSINode
	Capacities []storagev1.CSIStorageCapacity
}

// Storage is the indexed form of StorageObjects.
type Storage struct {
	forbidden    bool
	claims       map[types.NamespacedName]*corev1.PersistentVolumeClaim
	volumes      map[string]*corev1.PersistentVolume
	classes      map[string]*storagev1.StorageClass
	defaultClass *storagev1.StorageClass
	// tracked has the drivers that report their capacity.
	tracked map[string]bool
	// attachLimits has the most volumes for each node and driver.
	attachLimits map[string]map[string]int
	// available has the unbound volumes that each node can use, without their node affinity.
	available map[*Node][]*corev1.PersistentVolume
	// capacities has those that each node can use, for all classes.
	capacities map[*Node][]*storagev1.CSIStorageCapacity
}

func newStorage(c *Cluster, o StorageObjects) *Storage {
	s := &Storage{
		forbidden:    o.Forbidden,
		claims:       make(map[types.NamespacedName]*corev1.PersistentVolumeClaim, len(o.Claims)),
		volumes:      make(map[string]*corev1.PersistentVolume, len(o.Volumes)),
		classes:      map[string]*storagev1.StorageClass{},
		tracked:      map[string]bool{},
		attachLimits: map[string]map[string]int{},
		available:    map[*Node][]*corev1.PersistentVolume{},
		capacities:   map[*Node][]*storagev1.CSIStorageCapacity{},
	}
	for i := range o.Claims {
		claim := &o.Claims[i]
		s.claims[keyOf(claim.Namespace, claim.Name)] = claim
	}

	for i := range o.Volumes {
		s.addVolume(c, &o.Volumes[i])
	}

	for i := range o.Classes {
		s.addClass(&o.Classes[i])
	}

	for i := range o.Drivers {
		s.tracked[o.Drivers[i].Name] = ptr.Deref(o.Drivers[i].Spec.StorageCapacity, false)
	}

	for i := range o.CSINodes {
		s.addLimits(&o.CSINodes[i])
	}

	for i := range o.Capacities {
		s.addCapacity(c, &o.Capacities[i])
	}

	for _, n := range c.Nodes {
		s.countAttached(n)
	}
	return s
}

// Claim returns nil if there is no such claim, or if it could not be read.
func (s *Storage) Claim(namespace, name string) *corev1.PersistentVolumeClaim {
	return s.claims[keyOf(namespace, name)]
}

func (s *Storage) addVolume(c *Cluster, volume *corev1.PersistentVolume) {
	s.volumes[volume.Name] = volume
	if volume.Status.Phase != corev1.VolumeAvailable {
		return
	}

	anywhere := *volume
	anywhere.Spec.NodeAffinity = nil
	for _, n := range c.reach(volume) {
		s.available[n] = append(s.available[n], &anywhere)
	}
}

// addClass follows the admission plugin DefaultStorageClass, for which the newest default counts.
func (s *Storage) addClass(class *storagev1.StorageClass) {
	s.classes[class.Name] = class
	isDefault := class.Annotations[defaultClassAnnotation] == "true" || class.Annotations[betaDefaultClassAnnotation] == "true"
	if isDefault && (s.defaultClass == nil || class.CreationTimestamp.After(s.defaultClass.CreationTimestamp.Time)) {
		s.defaultClass = class
	}
}

func (s *Storage) addLimits(node *storagev1.CSINode) {
	limits := map[string]int{}
	for _, driver := range node.Spec.Drivers {
		if driver.Allocatable != nil && driver.Allocatable.Count != nil {
			limits[driver.Name] = int(*driver.Allocatable.Count)
		}
	}
	s.attachLimits[node.Name] = limits
}

func (s *Storage) addCapacity(c *Cluster, capacity *storagev1.CSIStorageCapacity) {
	if capacity.NodeTopology == nil {
		return
	}

	nodes := c.Nodes
	for key, value := range capacity.NodeTopology.MatchLabels {
		labeled := c.nodesByLabel[label{key, value}]
		if len(labeled) < len(nodes) {
			nodes = labeled
		}
	}

	selector := parseSelector(capacity.NodeTopology)
	for _, n := range nodes {
		if selector.Matches(labels.Set(n.Labels)) {
			s.capacities[n] = append(s.capacities[n], capacity)
		}
	}
}

func (s *Storage) countAttached(n *Node) {
	if len(s.attachLimits[n.Name]) == 0 {
		return
	}

	n.attached = map[string]int{}
	seen := map[*corev1.PersistentVolumeClaim]bool{}
	for _, pod := range n.Pods {
		for _, name := range pod.Claims {
			claim := s.Claim(pod.Namespace, name)
			if claim != nil && !seen[claim] {
				seen[claim] = true
				n.attached[s.driverOf(claim)]++
			}
		}
	}
}

// driverOf returns the CSI driver of a claim, or "".
func (s *Storage) driverOf(claim *corev1.PersistentVolumeClaim) string {
	volume := s.volumes[claim.Spec.VolumeName]
	class := s.classOf(claim)
	switch {
	case volume != nil && volume.Spec.CSI != nil:
		return volume.Spec.CSI.Driver
	case volume == nil && class != nil:
		return class.Provisioner
	}
	return ""
}

// classOf returns nil for a claim without a class.
func (s *Storage) classOf(claim *corev1.PersistentVolumeClaim) *storagev1.StorageClass {
	return s.classes[volumehelper.GetPersistentVolumeClaimClass(claim)]
}

// ClassName returns the class that a claim has or would get, or nil.
func (s *Storage) ClassName(claim *corev1.PersistentVolumeClaim) *string {
	switch {
	case volumehelper.PersistentVolumeClaimHasClass(claim):
		return new(volumehelper.GetPersistentVolumeClaimClass(claim))
	case s.defaultClass != nil:
		return new(s.defaultClass.Name)
	}
	return nil
}
