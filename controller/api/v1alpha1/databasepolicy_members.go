package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// MemberState is whether a server is serving, according to its agent, its node, its probe and other nodes.
type MemberState string

// States of a member.
const (
	// MemberUp means that the server runs, and nothing suggests that it fails to respond.
	MemberUp MemberState = "up"
	// MemberHung means that the server accepts connections, but does not respond.
	MemberHung MemberState = "hung"
	// MemberDead means that the server or its node is gone.
	MemberDead MemberState = "dead"
	// MemberCutOff means that the node runs, but has lost contact with the control plane or the other nodes.
	MemberCutOff MemberState = "cut-off"
	// MemberUnknown means that the evidence is missing or not confirmed yet.
	MemberUnknown MemberState = "unknown"
)

// MaxIncidents is the MaxItems of DatabasePolicyStatus.Incidents.
const MaxIncidents = 128

// Incident is a finding that the controller made, as it was when it started.
type Incident struct {
	// pod is the name of the affected pod. For a shard, it is the member that the incident started with.
	Pod string `json:"pod"`
	// node is the node that ran the pod.
	// +optional
	Node string `json:"node,omitempty"`
	// cluster is the database cluster of the shard, if the incident is about the state of a shard.
	// +optional
	Cluster string `json:"cluster,omitempty"`
	// shard is the name of that shard. It is empty if the shards of the cluster are unknown.
	// +optional
	Shard string `json:"shard,omitempty"`
	// kind is the kind of finding.
	Kind string `json:"kind"`
	// severity is critical or warning.
	Severity string `json:"severity"`
	// state is the member's state, if kind is member-down.
	// +optional
	State MemberState `json:"state,omitempty"`
	// title summarizes the finding.
	// +kubebuilder:validation:MaxLength=1024
	Title string `json:"title"`
	// evidence lists the observations.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=1024
	Evidence []string `json:"evidence,omitempty"`
	// next is the suggested action.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Next string `json:"next,omitempty"`
	// since is when the incident started.
	Since metav1.Time `json:"since"`
	// until is when the incident ended.
	// +optional
	Until *metav1.Time `json:"until,omitempty"`
}
