package fit

import (
	corev1 "k8s.io/api/core/v1"
	volumehelper "k8s.io/component-helpers/storage/volume"
)

// claimAnnotations are those that decide where a claim's pod can run.
var claimAnnotations = []string{volumehelper.AnnBindCompleted, volumehelper.AnnSelectedNode, corev1.BetaStorageClassAnnotation}

// Claims reduces claims to what this package and quotas read. Results that differ only in their names share memory.
// The zero value is ready.
type Claims struct {
	forms forms[corev1.PersistentVolumeClaim, *corev1.PersistentVolumeClaim]
}

// Reduce returns a claim that must not be modified.
func (c *Claims) Reduce(claim *corev1.PersistentVolumeClaim) corev1.PersistentVolumeClaim {
	form := &corev1.PersistentVolumeClaim{
		Spec:   claim.Spec,
		Status: claim.Status,
	}
	form.Namespace = claim.Namespace
	form.Annotations = only(claim.Annotations, claimAnnotations)
	form.Spec.VolumeName = ""
	form.Status.Conditions = nil

	reduced := c.forms.share(form)
	reduced.Name = claim.Name
	reduced.UID = claim.UID
	reduced.DeletionTimestamp = claim.DeletionTimestamp
	reduced.Spec.VolumeName = claim.Spec.VolumeName

	return reduced
}

// Volumes is like Claims.
type Volumes struct {
	forms forms[corev1.PersistentVolume, *corev1.PersistentVolume]
}

// Reduce returns a volume that must not be modified. It keeps all of an available one, which claims can select.
func (v *Volumes) Reduce(volume *corev1.PersistentVolume) corev1.PersistentVolume {
	if volume.Status.Phase == corev1.VolumeAvailable {
		return *volume
	}

	form := &corev1.PersistentVolume{}
	form.Labels = only(volume.Labels, zoneKeys)
	form.Spec.NodeAffinity = volume.Spec.NodeAffinity
	form.Spec.PersistentVolumeSource = reduceSource(&volume.Spec.PersistentVolumeSource)
	form.Status.Phase = volume.Status.Phase

	reduced := v.forms.share(form)
	reduced.Name = volume.Name

	return reduced
}

// reduceSource keeps the kinds that restrict where a volume can be used.
func reduceSource(source *corev1.PersistentVolumeSource) corev1.PersistentVolumeSource {
	switch {
	case source.CSI != nil:
		return corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: source.CSI.Driver}}
	case source.HostPath != nil:
		return corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{}}
	case isInTreeCloudVolume(source):
		return *source
	}

	return corev1.PersistentVolumeSource{}
}

func isInTreeCloudVolume(source *corev1.PersistentVolumeSource) bool {
	return source.AWSElasticBlockStore != nil || source.GCEPersistentDisk != nil || source.AzureDisk != nil || source.Cinder != nil
}

// only returns the entries with the given keys, or nil.
func only(all map[string]string, keys []string) map[string]string {
	var kept map[string]string

	for _, key := range keys {
		value, found := all[key]
		if !found {
			continue
		}

		if kept == nil {
			kept = map[string]string{}
		}
		kept[key] = value
	}

	return kept
}

// encodable is a pointer to an object of the Kubernetes API.
type encodable[T any] interface {
	*T
	Marshal() ([]byte, error)
}

// forms has objects by their encoding.
type forms[T any, P encodable[T]] map[string]P

// share returns a shallow copy of the first object that was equal to this one.
func (f *forms[T, P]) share(object P) T {
	encoded, err := object.Marshal()
	if err != nil {
		return *object // sharing only saves memory
	}

	if *f == nil {
		*f = forms[T, P]{}
	}

	first := (*f)[string(encoded)]
	if first == nil {
		first = object
		(*f)[string(encoded)] = first
	}

	return *first
}
