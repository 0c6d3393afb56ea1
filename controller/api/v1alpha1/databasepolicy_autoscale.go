package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// The validation rules in this file check the length or the suffix of a quantity before they parse it, because a huge
// exponent takes very long to parse.

// AutoscaleMode selects the changes that are made automatically.
//
// +kubebuilder:validation:Enum=Recommend;Grow;Auto
type AutoscaleMode string

// Values of AutoscaleMode.
const (
	AutoscaleRecommend AutoscaleMode = "Recommend"
	AutoscaleGrow      AutoscaleMode = "Grow"
	AutoscaleAuto      AutoscaleMode = "Auto"
)

// TimeZone is an IANA time zone.
//
// +kubebuilder:validation:MaxLength=64
// +kubebuilder:validation:XValidation:rule="self != 'Local' && !self.contains(':') && timestamp('2026-01-01T00:00:00Z').getHours(self) >= 0",message="must be an IANA time zone, such as Europe/Berlin"
type TimeZone string

// Autoscale resizes instances according to their measurements and a schedule.
//
// +kubebuilder:validation:XValidation:rule="!has(self.schedule) || [has(self.cpu) ? (type(self.cpu.max) == string && size(self.cpu.max) < 8 ? quantity(self.cpu.max).asApproximateFloat() : double(self.cpu.max)) : 0.0].all(max, self.schedule.all(e, !has(e.cpu) || (type(e.cpu) == string && size(e.cpu) < 8 ? quantity(e.cpu).asApproximateFloat() : double(e.cpu)) < max + 0.0001))",message="schedule[].cpu requires cpu.max and must not exceed it"
// +kubebuilder:validation:XValidation:rule="!has(self.schedule) || self.schedule.all(e, !has(e.memory) || has(self.memory) && (!e.memory.matches('[MGT]i?$') || !self.memory.max.matches('[MGT]i?$') || !quantity(e.memory).isGreaterThan(quantity(self.memory.max))))",message="schedule[].memory requires memory.max and must not exceed it"
// +kubebuilder:validation:XValidation:rule="!has(self.cache) || self.cache != 'Follow' || has(self.memory)",message="cache: Follow requires memory, such as memory: {min: 8Gi, max: 32Gi}"
// +kubebuilder:validation:XValidation:rule="has(self.cpu) || has(self.memory) || has(self.volume)",message="specify cpu, memory or volume, such as cpu: {min: 1, max: 8}"
type Autoscale struct {
	// mode is Recommend to only report the wanted size, Grow to apply increases, or Auto to apply increases and
	// decreases. Increases need no approval and ignore change windows.
	// +optional
	// +kubebuilder:default=Recommend
	Mode AutoscaleMode `json:"mode,omitempty"`
	// cpu bounds the CPU limit. If omitted, CPU is not scaled.
	// +optional
	CPU *CPUBounds `json:"cpu,omitempty"`
	// memory bounds the memory limit. If omitted, memory is not scaled.
	// +optional
	Memory *MemoryBounds `json:"memory,omitempty"`
	// cache is Follow to resize the server's own cache with the memory limit, as in an InstanceResize. The cache
	// keeps its size when the limit changes because of unreclaimable memory.
	// +optional
	Cache CacheHandling `json:"cache,omitempty"`
	// evictKeys lets an automatic decrease with cache: Follow evict keys from Redis or Valkey.
	// +optional
	EvictKeys bool `json:"evictKeys,omitempty"`
	// acceptRisks is the spec.acceptRisks of automatic decreases; see the InstanceResize field of this name.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=5
	AcceptRisks []Risk `json:"acceptRisks,omitempty"`
	// volume expands data volumes before they are full. It requires the installation option volume-expansion.
	// +optional
	Volume *VolumeBounds `json:"volume,omitempty"`
	// shrinkAfter is how long CPU usage must stay low before the limit is reduced. Defaults to 15m.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('30s') && duration(self) <= duration('168h')",message="must be from 30s to 168h"
	// +kubebuilder:validation:Type=string
	ShrinkAfter *crdtypes.Duration `json:"shrinkAfter,omitempty"`
	// timeZone is the IANA time zone of the weekly schedule entries. Defaults to UTC.
	// +optional
	TimeZone TimeZone `json:"timeZone,omitempty"`
	// schedule raises the minimum size at certain times. Resizing starts a few minutes early.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Schedule []ScheduledSize `json:"schedule,omitempty"`
}

// Acts reports whether changes are applied and not only recommended. It returns false if a is nil.
func (a *Autoscale) Acts() bool {
	return a != nil && (a.Mode == AutoscaleGrow || a.Mode == AutoscaleAuto)
}

// CPUBounds is a range of CPU limits.
//
// +kubebuilder:validation:XValidation:rule="(type(self.min) == string && size(self.min) < 8 ? quantity(self.min).asApproximateFloat() : double(self.min)) < (type(self.max) == string && size(self.max) < 8 ? quantity(self.max).asApproximateFloat() : double(self.max)) + 0.0001",message="min must not exceed max, as in {min: 500m, max: 4}"
type CPUBounds struct {
	// min is the smallest limit.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:Pattern=`^([0-9]{1,3}([.][0-9]{1,3})?|[0-9]{1,6}m)$`
	// +kubebuilder:validation:XValidation:rule="[(type(self) == string && size(self) < 8 ? quantity(self).asApproximateFloat() : double(self))].all(n, n >= 0.01 && n < 1000.0)",message="must be from 10m to 999 CPUs, such as 500m or 2"
	Min resource.Quantity `json:"min"`
	// max is the largest limit.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:Pattern=`^([0-9]{1,3}([.][0-9]{1,3})?|[0-9]{1,6}m)$`
	// +kubebuilder:validation:XValidation:rule="[(type(self) == string && size(self) < 8 ? quantity(self).asApproximateFloat() : double(self))].all(n, n >= 0.01 && n < 1000.0)",message="must be from 10m to 999 CPUs, such as 500m or 2"
	Max resource.Quantity `json:"max"`
}

// MemoryBounds is a range of memory limits.
//
// +kubebuilder:validation:XValidation:rule="!self.min.matches('[MGT]i?$') || !self.max.matches('[MGT]i?$') || !quantity(self.min).isGreaterThan(quantity(self.max))",message="min must not exceed max, as in {min: 8Gi, max: 32Gi}"
type MemoryBounds struct {
	// min is the smallest limit.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9]{1,6}([.][0-9]{1,3})?[MGT]i?$') && self.matches('[1-9]')",message="must be a positive size with a unit, such as 512Mi or 8Gi"
	Min resource.Quantity `json:"min"`
	// max is the largest limit.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9]{1,6}([.][0-9]{1,3})?[MGT]i?$') && self.matches('[1-9]')",message="must be a positive size with a unit, such as 512Mi or 8Gi"
	Max resource.Quantity `json:"max"`
}

// VolumeBounds limits the automatic expansion of data volumes.
type VolumeBounds struct {
	// max is the largest size of a PersistentVolumeClaim.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9]{1,6}([.][0-9]{1,3})?[MGT]i?$') && self.matches('[1-9]')",message="must be a positive size with a unit, such as 512Mi or 8Gi"
	Max resource.Quantity `json:"max"`
	// ignoreOperator expands claims although their operator may fail on a claim that is larger than it specified.
	// +optional
	IgnoreOperator bool `json:"ignoreOperator,omitempty"`
}

// VolumeSpec requests a size for data volumes.
type VolumeSpec struct {
	// size expands each smaller PersistentVolumeClaim to this size. A volume never shrinks. A size above
	// autoscale.volume.max is not applied.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9]{1,6}([.][0-9]{1,3})?[MGT]i?$') && self.matches('[1-9]')",message="must be a positive size with a unit, such as 512Mi or 8Gi"
	Size resource.Quantity `json:"size"`
	// ignoreOperator expands claims although their operator may fail on a claim that is larger than it specified.
	// +optional
	IgnoreOperator bool `json:"ignoreOperator,omitempty"`
}

// ScheduledSize is a minimum size for a weekly or one-time period.
//
// +kubebuilder:validation:XValidation:rule="has(self.start) ? has(self.end) && !has(self.from) && !has(self.to) && !has(self.days) : has(self.from) && has(self.to) && !has(self.end)",message="specify either from and to (such as 08:00) with optional days, or start and end (such as 2027-11-26T00:00:00Z)"
// +kubebuilder:validation:XValidation:rule="!has(self.start) || !has(self.end) || self.start < self.end",message="end must be after start"
// +kubebuilder:validation:XValidation:rule="has(self.cpu) || has(self.memory)",message="specify cpu, memory or both"
// +kubebuilder:validation:XValidation:rule="!has(self.cpu) || [(type(self.cpu) == string && size(self.cpu) < 8 ? quantity(self.cpu).asApproximateFloat() : double(self.cpu))].all(n, n >= 0.01 && n < 1000.0)",message="cpu must be from 10m to 999 CPUs, such as 500m or 2"
type ScheduledSize struct {
	// days are the days on which a weekly period starts. Defaults to every day.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=7
	Days []Weekday `json:"days,omitempty"`
	// from is the time at which a weekly period starts, such as 08:00.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')",message="must be a time of day, such as 08:00"
	From string `json:"from,omitempty"`
	// to is the time at which a weekly period ends, up to 24:00. A time that is not after from refers to the next day.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$')",message="must be a time of day, such as 18:00"
	To string `json:"to,omitempty"`
	// start is the start of a one-time period, such as 2027-11-26T00:00:00+01:00.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^[-0-9]{10}T[:0-9]{8}([.][0-9]+)?(Z|[+-][01][0-9]:[0-5][0-9])$`
	Start *metav1.Time `json:"start,omitempty"`
	// end is the end of a one-time period.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^[-0-9]{10}T[:0-9]{8}([.][0-9]+)?(Z|[+-][01][0-9]:[0-5][0-9])$`
	End *metav1.Time `json:"end,omitempty"`
	// cpu is the smallest CPU limit during the period.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:Pattern=`^([0-9]{1,3}([.][0-9]{1,3})?|[0-9]{1,6}m)$`
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// memory is the smallest memory limit during the period.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9]{1,6}([.][0-9]{1,3})?[MGT]i?$') && self.matches('[1-9]')",message="must be a positive size with a unit, such as 512Mi or 8Gi"
	Memory *resource.Quantity `json:"memory,omitempty"`
}

// AutoscaleStatus is the wanted size of one instance.
type AutoscaleStatus struct {
	// pod is the name of the pod.
	Pod string `json:"pod"`
	// cpu describes the CPU limit.
	// +optional
	CPU *ScalingStatus `json:"cpu,omitempty"`
	// memory describes the memory limit.
	// +optional
	Memory *ScalingStatus `json:"memory,omitempty"`
	// volume describes the data volume.
	// +optional
	Volume *ScalingStatus `json:"volume,omitempty"`
	// logVolume describes the volume of the transaction log, if that is not the data volume.
	// +optional
	LogVolume *ScalingStatus `json:"logVolume,omitempty"`
	// volumeFullAt is when the data volume will be full at the growth rate of the last 6 hours. It is omitted if the
	// rate is unknown, or if that is more than a year away.
	// +optional
	VolumeFullAt *metav1.Time `json:"volumeFullAt,omitempty"`
}

// ScalingStatus is the wanted size of one resource.
type ScalingStatus struct {
	// current is the current size, if it is known.
	// +optional
	Current *resource.Quantity `json:"current,omitempty"`
	// wanted is the size that the evidence and the bounds call for.
	// +optional
	Wanted *resource.Quantity `json:"wanted,omitempty"`
	// reason classifies the evidence, such as Throttled, Schedule or LockWaits.
	// +optional
	Reason string `json:"reason,omitempty"`
	// evidence describes the measurement or the setting behind the wanted size.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Evidence string `json:"evidence,omitempty"`
	// obstacle classifies what prevents or delays the change, such as AtMaximum or ExceedsQuota.
	// +optional
	Obstacle string `json:"obstacle,omitempty"`
	// message describes the obstacle.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
	// warning says that the template should be raised, or that the node has not reserved the size.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Warning string `json:"warning,omitempty"`
}
