package fit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	volumehelper "k8s.io/component-helpers/storage/volume"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// This file follows the scheduler's plugins VolumeBinding, VolumeZone, VolumeRestrictions and NodeVolumeLimits.

const storageForbidden = "the controller may not list volumes and claims: upgrade its ClusterRole"

// volumeState has the claims of one pod.
type volumeState struct {
	// answer holds for every node.
	answer query.FitAnswer
	bound  []boundClaim
	// unbound has the claims that need a volume.
	unbound []*corev1.PersistentVolumeClaim
	// home is the only node with the pod's data, if that is in a directory of the node.
	home string
}

// boundClaim is a claim with a volume.
type boundClaim struct {
	claim  *corev1.PersistentVolumeClaim
	volume *corev1.PersistentVolume
	// reach has the nodes that can use the volume. It is nil if its node affinity allows all.
	reach map[*Node]bool
	zones []label
	// renewed is the claim as it would be created again.
	renewed *corev1.PersistentVolumeClaim
	// unreachable is the reason for the other nodes.
	unreachable string
}

func (s *Search) prepareVolumes() volumeState {
	state := volumeState{answer: fits()}
	storage := s.plan.cluster.Storage
	if s.hasDataOnNode() && s.Purpose == Move {
		state.home = s.Pod.Node
	}
	if storage.forbidden && len(s.Pod.Claims) > 0 {
		state.answer = unknown(storageForbidden)
		return state
	}

	for _, name := range s.Pod.Claims {
		template := s.Pod.templates[name]
		if template != nil {
			state.unbound = append(state.unbound, s.renew(template))
			continue
		}

		claim := storage.Claim(s.Pod.Namespace, name)
		answer := s.checkClaim(name, claim)
		state.answer = worst(state.answer, answer)
		switch {
		case answer.Verdict != query.Fits:
		case claim.Spec.VolumeName == "":
			state.unbound = append(state.unbound, claim)
		default:
			state.bound = append(state.bound, s.bind(claim))
		}
	}

	if s.hasDataOnNode() && s.Purpose == Recreate {
		state.answer = worst(state.answer, answerOf(query.Fits, "it starts without its data, which is in a directory of the lost node"))
	}
	return state
}

// hasDataOnNode reports whether a database stores its data in a volume that the scheduler does not tie to its node.
func (s *Search) hasDataOnNode() bool {
	member := s.Pod.Member
	if member == nil || member.DataDir == "" {
		return false
	}

	mount := s.Pod.MountOf(member.Container, member.DataDir)
	storage := s.plan.cluster.Storage
	claim := storage.Claim(s.Pod.Namespace, mount.Claim)
	if claim == nil {
		return mount.OnNode
	}
	volume := storage.volumes[claim.Spec.VolumeName]
	return volume != nil && volume.Spec.HostPath != nil && volume.Spec.NodeAffinity == nil
}

// checkClaim finds what keeps a pod from using a claim on any node.
func (s *Search) checkClaim(name string, claim *corev1.PersistentVolumeClaim) query.FitAnswer {
	switch {
	case claim == nil:
		return doesNotFit(fmt.Sprintf("claim %q does not exist", name))
	case claim.DeletionTimestamp != nil:
		return doesNotFit(fmt.Sprintf("claim %q is being deleted", name))
	case claim.Spec.VolumeName == "":
		return fits()
	case claim.Status.Phase == corev1.ClaimLost || s.plan.cluster.Storage.volumes[claim.Spec.VolumeName] == nil:
		return doesNotFit(fmt.Sprintf("the volume of claim %q does not exist", name))
	case !metav1.HasAnnotation(claim.ObjectMeta, volumehelper.AnnBindCompleted):
		return unknown(fmt.Sprintf("claim %q is not bound yet", name))
	}

	if slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteOncePod) {
		for range s.others(func(x *podIndex) []*Pod { return x.byClaim[keyOf(claim.Namespace, name)] }) {
			return doesNotFit(fmt.Sprintf("another pod uses claim %q, which is ReadWriteOncePod", name))
		}
	}
	return fits()
}

func (s *Search) bind(claim *corev1.PersistentVolumeClaim) boundClaim {
	cluster := s.plan.cluster
	b := boundClaim{
		claim:       claim,
		volume:      cluster.Storage.volumes[claim.Spec.VolumeName],
		renewed:     s.renew(claim),
		unreachable: fmt.Sprintf("the volume of claim %q is elsewhere", claim.Name),
	}

	if b.volume.Spec.NodeAffinity != nil {
		b.reach = map[*Node]bool{}
		for _, n := range cluster.reach(b.volume) {
			b.reach[n] = true
		}
	}
	for _, key := range zoneKeys {
		value, found := b.volume.Labels[key]
		if found {
			b.zones = append(b.zones, label{key, value})
		}
	}
	return b
}

// renew returns a claim as the API server would create it from the spec of another, with the requested size.
func (s *Search) renew(old *corev1.PersistentVolumeClaim) *corev1.PersistentVolumeClaim {
	claim := &corev1.PersistentVolumeClaim{Spec: old.Spec}
	claim.Namespace = old.Namespace
	claim.Name = old.Name
	claim.Spec.VolumeName = ""
	claim.Spec.StorageClassName = s.plan.cluster.Storage.ClassName(old)

	if s.Storage > sizeOf(old) && old.Name == s.Pod.DataClaim() {
		claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: *resource.NewQuantity(s.Storage, resource.BinarySI)}
	}
	return claim
}

func sizeOf(claim *corev1.PersistentVolumeClaim) int64 {
	return capped(claim.Spec.Resources.Requests[corev1.ResourceStorage]).Value()
}

var zoneKeys = []string{
	corev1.LabelTopologyZone, corev1.LabelTopologyRegion, corev1.LabelFailureDomainBetaZone, corev1.LabelFailureDomainBetaRegion,
}

// reaches reports whether a node can use the volume.
func (b *boundClaim) reaches(n *Node) bool {
	if b.reach != nil && !b.reach[n] {
		return false
	}
	if len(b.zones) == 0 || !slices.ContainsFunc(zoneKeys, func(key string) bool { return n.Labels[key] != "" }) {
		return true
	}

	for _, zone := range b.zones {
		current := strings.Replace(zone.key, "failure-domain.beta.", "topology.", 1)
		if !slices.Contains(strings.Split(zone.value, "__"), cmp.Or(n.Labels[zone.key], n.Labels[current])) {
			return false
		}
	}
	return true
}

// isStranded reports whether the pod would leave data behind on a node.
func (v *volumeState) isStranded(n *Node) bool { return v.whyStranded(n) != "" }

func (v *volumeState) whyStranded(n *Node) string {
	if v.home != "" && v.home != n.Name {
		return "the pod's data is in a directory of its own node"
	}
	for i := range v.bound {
		if !v.bound[i].reaches(n) {
			return v.bound[i].unreachable
		}
	}
	return ""
}

// claimsOn returns the claims that need a new volume on a node, and the volumes that the pod keeps there.
func (v *volumeState) claimsOn(n *Node) (unbound []*corev1.PersistentVolumeClaim, kept []*boundClaim) {
	unbound = slices.Clip(v.unbound)
	for i := range v.bound {
		b := &v.bound[i]
		if b.reaches(n) {
			kept = append(kept, b)
		} else {
			unbound = append(unbound, b.renewed)
		}
	}
	return unbound, kept
}

func (s *Search) checkVolumes(n *Node) query.FitAnswer {
	state := &s.volumes
	if state.answer.Verdict == query.DoesNotFit {
		return state.answer
	}
	stranded := state.whyStranded(n)
	if stranded != "" && (s.Pod.Member == nil || !s.copies.remain) {
		return doesNotFit(stranded)
	}

	unbound, kept := state.claimsOn(n)
	_, provision := s.provision(n, unbound)
	answer := worst(state.answer, provision, s.checkAttachLimits(n, unbound, kept))
	for _, b := range kept {
		if s.Storage > 0 && b.claim.Name == s.Pod.DataClaim() {
			answer = worst(answer, s.plan.cluster.checkExpansion(n, b.claim, s.Storage, 0))
		}
	}

	switch {
	case stranded == "":
		return answer
	case answer.Verdict == query.Fits:
		return answerOf(query.FitsRebuilt, stranded+": rebuild it from a copy")
	}
	answer.Reason = stranded + ", and " + answer.Reason
	return answer
}

// drivers lists the CSI driver of each volume that the pod would add to a node.
func (s *Search) drivers(n *Node, unbound []*corev1.PersistentVolumeClaim, kept []*boundClaim) []string {
	storage := s.plan.cluster.Storage
	var drivers []string
	for _, claim := range unbound {
		drivers = append(drivers, storage.driverOf(claim))
	}

	for _, b := range kept {
		attached := false
		for _, on := range s.plan.find(func(x *podIndex) []*Pod { return x.byClaim[keyOf(b.claim.Namespace, b.claim.Name)] }) {
			attached = attached || on == n
		}
		if !attached {
			drivers = append(drivers, storage.driverOf(b.claim))
		}
	}
	return drivers
}

func (s *Search) checkAttachLimits(n *Node, unbound []*corev1.PersistentVolumeClaim, kept []*boundClaim) query.FitAnswer {
	for _, b := range kept {
		if isInTreeCloudVolume(&b.volume.Spec.PersistentVolumeSource) {
			return unknown("Mooring cannot check how many in-tree cloud volumes a node can attach")
		}
	}

	limits := s.plan.cluster.Storage.attachLimits[n.Name]
	if len(limits) == 0 {
		return fits()
	}

	more := map[string]int{}
	for _, driver := range s.drivers(n, unbound, kept) {
		more[driver]++
		limit, limited := limits[driver]
		if limited && n.attached[driver]+s.plan.changes[n].attached[driver]+more[driver] > limit {
			return doesNotFit("the node cannot attach more volumes of " + driver)
		}
	}
	return fits()
}

// assignVolumes reserves the storage that the pod needs on a node, and returns the drivers of its volumes.
func (s *Search) assignVolumes(n *Node) []string {
	unbound, kept := s.volumes.claimsOn(n)
	used, _ := s.provision(n, unbound)
	for _, volume := range used.volumes {
		s.plan.taken[volume.Name] = volume
	}
	for capacity, bytes := range used.bytes {
		s.plan.provisioned[capacity] += bytes
	}
	return s.drivers(n, unbound, kept)
}
