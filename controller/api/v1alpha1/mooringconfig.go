package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// ConfigName is the name of the one MooringConfig.
const ConfigName = "mooring"

// Halted is the condition of a MooringConfig that is true when spec.chaos.halt is set and no node has an
// active, reversible fault.
const Halted = "Halted"

// MooringConfig sets cluster-wide limits on experiments and resizes, in addition to the limits in each
// DatabasePolicy. There is a single object, named mooring. If it does not exist, no cluster-wide limits apply.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,shortName=mcfg,categories=mooring
// +kubebuilder:validation:XValidation:rule="self.metadata.name == 'mooring'",message="the name must be mooring: a cluster has only one MooringConfig"
// +kubebuilder:printcolumn:name="Halt",type=boolean,JSONPath=`.spec.chaos.halt`
// +kubebuilder:printcolumn:name="Halted",type=string,JSONPath=`.status.conditions[?(@.type=="Halted")].status`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type MooringConfig struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec contains the cluster-wide limits.
	// +optional
	Spec MooringConfigSpec `json:"spec,omitempty"`
	// status is the observed state of the kill switch.
	// +optional
	Status MooringConfigStatus `json:"status,omitempty"`
}

// MooringConfigSpec contains the cluster-wide limits.
type MooringConfigSpec struct {
	// chaos limits experiments.
	// +optional
	Chaos ChaosConfig `json:"chaos,omitempty"`
	// resize limits resizes.
	// +optional
	Resize ResizeConfig `json:"resize,omitempty"`
	// retention says when finished experiments, workflows and resizes are deleted.
	// +optional
	Retention RetentionConfig `json:"retention,omitzero"`
}

// RetentionConfig says when finished objects are deleted.
type RetentionConfig struct {
	// days is how long a finished experiment, workflow or resize with a generated name is kept. Defaults to 400.
	// +optional
	// +kubebuilder:validation:Minimum=90
	// +kubebuilder:validation:Maximum=36500
	Days *int32 `json:"days,omitempty"`
	// deleteUnarchived also deletes the experiments and workflows whose reports are not in the archive. Those
	// reports are then lost.
	// +optional
	DeleteUnarchived bool `json:"deleteUnarchived,omitempty"`
}

// ResizeConfig limits resizes.
type ResizeConfig struct {
	// suspend pauses every resize in the cluster before its next instance. Instances that are being resized and
	// rollbacks in progress still complete.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// maxActive is the maximum number of concurrent resizes in the cluster. Additional resizes wait. A resize
	// counts from its start until it finishes, including any time it spends waiting.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000000
	MaxActive *int32 `json:"maxActive,omitempty"`
}

// ChaosConfig limits experiments, in addition to the limits in policies.
type ChaosConfig struct {
	// halt is the kill switch. It stops every fault in the cluster, including faults started directly on a node,
	// and prevents new faults from starting.
	// +optional
	Halt bool `json:"halt,omitempty"`
	// maxActive is the maximum number of concurrent experiments in the cluster. Additional experiments wait in
	// priority order, up to their startingDeadline.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000000
	MaxActive *int32 `json:"maxActive,omitempty"`
	// maxPerHour is the maximum number of experiments that may start in the cluster within one hour. Additional
	// experiments wait, as for maxActive. Deleted experiments still count until the controller's leader changes.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000000
	MaxPerHour *int32 `json:"maxPerHour,omitempty"`
	// maxDuration is the longest allowed duration of an experiment in the cluster, even if its policy allows more.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	MaxDuration *crdtypes.Duration `json:"maxDuration,omitempty"`
	// allow lists the faults that are permitted in each namespace. An experiment must match at least one rule. If
	// the list is empty, only the policies apply.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Allow []ChaosRule `json:"allow,omitempty"`
}

// ChaosRule allows faults in namespaces.
type ChaosRule struct {
	// namespaces lists namespace names, or prefixes followed by an asterisk, such as test-*. If empty, the rule
	// matches all namespaces.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9][a-z0-9-]*[*]?$`
	// +kubebuilder:validation:items:MaxLength=63
	Namespaces []string `json:"namespaces,omitempty"`
	// grades lists the policy grades that the rule matches. If empty, it matches all grades. A policy without a
	// grade matches only rules without grades.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=4
	Grades []Grade `json:"grades,omitempty"`
	// faults lists fault names as used in an experiment's spec.fault, such as networkDelay. If empty, the rule
	// matches all faults.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[a-z][A-Za-z]+$`
	// +kubebuilder:validation:items:MaxLength=63
	Faults []string `json:"faults,omitempty"`
}

// MooringConfigStatus is the observed state of the kill switch.
type MooringConfigStatus struct {
	// observedGeneration is the generation of the spec that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// haltedBy is the user who turned the kill switch on, or "unknown user". It is empty while the switch is off.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	HaltedBy string `json:"haltedBy,omitempty"`
	// conditions contains the Halted condition.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// MooringConfigList is a list of configurations.
//
// +kubebuilder:object:root=true
type MooringConfigList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []MooringConfig `json:"items"`
}
