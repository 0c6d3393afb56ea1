package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// Conditions of a NodePool.
const (
	// PoolApplied is true when the agent of every node enforces the pool's thresholds.
	PoolApplied = "Applied"
	// PoolSeparated is true when the pool admits every instance on its nodes. Only pools with
	// spec.admits have it.
	PoolSeparated = "Separated"
	// PoolBalanced is true when no agent proposes to move an instance to another NUMA node. Only pools
	// that rebalance automatically have it.
	PoolBalanced = "Balanced"
	// PoolBelowYellow is true when no node as a whole exceeds a yellow threshold. Its message names
	// instances that could run on another node of the pool. Mooring does not move them.
	PoolBelowYellow = "BelowYellow"
)

// LetInAnnotation, with the value "true" on a pod, relaxes the scheduler extender's filter. If no other
// node is available, a new instance may then use a node above its blue threshold, or in a pool that does
// not admit it.
const LetInAnnotation = "mooring.dev/let-in"

// Density is a preset for CPU overcommitment.
//
// +kubebuilder:validation:Enum=Dedicated;Standard;ReplicaHeavy;Dense
type Density string

// The densities.
const (
	Dedicated    Density = "Dedicated"
	Standard     Density = "Standard"
	ReplicaHeavy Density = "ReplicaHeavy"
	Dense        Density = "Dense"
)

// Rebalance specifies how proposed moves between NUMA nodes are handled.
//
// +kubebuilder:validation:Enum=Propose;QuietHours
type Rebalance string

// Values of Rebalance.
const (
	RebalancePropose    Rebalance = "Propose"
	RebalanceQuietHours Rebalance = "QuietHours"
)

// NodePool sets capacity thresholds for a group of nodes and specifies which instances belong on them. The
// thresholds apply to the resources committed to instances, not to actual usage. Above blue, a node should
// receive no new instances. Above yellow, some instances should move away. Above red, no instance may grow.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,shortName=npool,categories=mooring
// +kubebuilder:printcolumn:name="Density",type=string,JSONPath=`.spec.density`
// +kubebuilder:printcolumn:name="Nodes",type=integer,JSONPath=`.status.nodes`
// +kubebuilder:printcolumn:name="Applied",type=integer,JSONPath=`.status.applied`
// +kubebuilder:printcolumn:name="CPU %",type=integer,JSONPath=`.status.cpuPercent`
// +kubebuilder:printcolumn:name="Memory %",type=integer,JSONPath=`.status.memoryPercent`
// +kubebuilder:printcolumn:name="Yellow",type=integer,JSONPath=`.status.levels.yellow`
// +kubebuilder:printcolumn:name="Red",type=integer,JSONPath=`.status.levels.red`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type NodePool struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec selects the nodes and sets their thresholds.
	// +required
	Spec NodePoolSpec `json:"spec"`
	// status is the observed capacity usage of the nodes.
	// +optional
	Status NodePoolStatus `json:"status,omitempty"`
}

// NodePoolSpec selects nodes and sets their thresholds.
type NodePoolSpec struct {
	// nodeSelector selects nodes by label. An empty selector matches no nodes. If several pools select a node,
	// none of them applies to it.
	// +required
	NodeSelector metav1.LabelSelector `json:"nodeSelector"`
	// density is the CPU overcommit ratio: 1 for Dedicated, 1.5 for Standard, 2.5 for ReplicaHeavy and 3 for
	// Dense. Memory is never overcommitted.
	// +optional
	// +kubebuilder:default=Standard
	Density Density `json:"density,omitempty"`
	// cpuOvercommitPercent overrides the CPU overcommit ratio of density. For example, 200 allows each CPU to be
	// committed twice.
	// +optional
	// +kubebuilder:validation:Minimum=100
	// +kubebuilder:validation:Maximum=10000
	CPUOvercommitPercent *int32 `json:"cpuOvercommitPercent,omitempty"`
	// cpu sets the CPU thresholds, as percentages of the capacity after overcommitment.
	// +optional
	// +kubebuilder:default={blue: 60, yellow: 75, red: 90}
	CPU PoolLines `json:"cpu,omitempty"`
	// memory sets the memory thresholds, as percentages of the capacity.
	// +optional
	// +kubebuilder:default={blue: 70, yellow: 80, red: 88}
	Memory PoolLines `json:"memory,omitempty"`
	// forbidAboveRed makes the red thresholds binding for every InstanceResize, even one that sets aboveRed.
	// +optional
	ForbidAboveRed bool `json:"forbidAboveRed,omitempty"`
	// admits specifies which instances belong on these nodes. A scheduler that uses Mooring's extender keeps other
	// instances off them. Running instances are not evicted; the Separated condition lists those that do not
	// match.
	// +optional
	Admits *PoolAdmission `json:"admits,omitempty"`
	// rebalance specifies what happens when an instance's NUMA node is above a yellow threshold and another one on
	// the same host has capacity. Propose lists the move in `mooringctl pool`. QuietHours moves the instance
	// during one of its quiet hours, one node of the pool at a time, if a DatabasePolicy places it on a single
	// NUMA node and it is not pinned manually.
	// +optional
	// +kubebuilder:default=Propose
	Rebalance Rebalance `json:"rebalance,omitempty"`
	// isolation protects databases by grade and throttles noisy neighbors. If omitted, neighbors are only reported.
	// +optional
	Isolation *PoolIsolation `json:"isolation,omitempty"`
}

// PoolLines are thresholds, as percentages of the capacity that may be committed.
//
// +kubebuilder:validation:XValidation:rule="self.blue < self.yellow && self.yellow < self.red",message="the thresholds must increase in the order blue, yellow, red"
type PoolLines struct {
	// blue is the threshold above which a node should receive no new instances.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Blue int32 `json:"blue"`
	// yellow is the threshold above which instances should move away.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Yellow int32 `json:"yellow"`
	// red is the threshold above which no instance may grow.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Red int32 `json:"red"`
}

// PoolAdmission specifies which instances belong on a pool's nodes. An instance must match all fields.
//
// +kubebuilder:validation:MinProperties=1
type PoolAdmission struct {
	// engines lists the admitted database engines.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Engines []Engine `json:"engines,omitempty"`
	// podSelector selects the admitted pods by label, for example to separate data nodes from gateways.
	// +optional
	PodSelector *metav1.LabelSelector `json:"podSelector,omitempty"`
	// grades lists the admitted grades. No grade means Normal. If spec.isolation does not grant a database the
	// grade that it claims, the list must also contain Normal.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=4
	Grades []Grade `json:"grades,omitempty"`
}

// NodePoolStatus is the observed capacity usage of a pool's nodes.
type NodePoolStatus struct {
	// observedGeneration is the generation of the spec that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// nodes is the number of nodes that the selector matches.
	// +optional
	Nodes int32 `json:"nodes,omitempty"`
	// applied is the number of matched nodes whose agent enforces the thresholds. The other status fields cover
	// only these nodes.
	// +optional
	Applied int32 `json:"applied,omitempty"`
	// cpuPercent is the CPU committed to instances, as a percentage of the capacity after overcommitment.
	// +optional
	CPUPercent int32 `json:"cpuPercent,omitempty"`
	// memoryPercent is the memory committed to instances, as a percentage of the capacity.
	// +optional
	MemoryPercent int32 `json:"memoryPercent,omitempty"`
	// levels counts nodes by the highest threshold that they exceed.
	// +optional
	Levels PoolLevels `json:"levels,omitempty"`
	// proposed is the number of moves between NUMA nodes that the agents propose.
	// +optional
	Proposed int32 `json:"proposed,omitempty"`
	// moves lists the latest move started for this pool on each node. Moves in progress come first, then the most
	// recent.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Moves []PoolMove `json:"moves,omitempty"`
	// conditions contains Applied, Separated, Isolated, Balanced and BelowYellow. BelowYellow names instances that
	// could run on another node.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// PoolLevels counts nodes by the highest threshold that they exceed.
type PoolLevels struct {
	// free is the number of nodes that exceed no threshold.
	// +optional
	Free int32 `json:"free,omitempty"`
	// blue is the number of nodes above the blue threshold.
	// +optional
	Blue int32 `json:"blue,omitempty"`
	// yellow is the number of nodes above the yellow threshold.
	// +optional
	Yellow int32 `json:"yellow,omitempty"`
	// red is the number of nodes above the red threshold.
	// +optional
	Red int32 `json:"red,omitempty"`
}

// MoveState is the state of a move.
//
// +kubebuilder:validation:Enum=Moving;Moved;Failed
type MoveState string

// The states of a move.
const (
	// MoveMoving means that the instance's memory is still being migrated.
	MoveMoving MoveState = "Moving"
	MoveMoved  MoveState = "Moved"
	MoveFailed MoveState = "Failed"
)

// PoolMove is the move of an instance from one NUMA node to another.
type PoolMove struct {
	// node is the node that runs the instance.
	// +required
	Node string `json:"node"`
	// instance is the agent's ID for the instance.
	// +required
	Instance string `json:"instance"`
	// from is the source NUMA node.
	// +required
	From int32 `json:"from"`
	// to is the destination NUMA node.
	// +required
	To int32 `json:"to"`
	// startedAt is when the move started.
	// +required
	StartedAt metav1.Time `json:"startedAt"`
	// state is the state of the move.
	// +required
	State MoveState `json:"state"`
	// message describes why the move failed.
	// +optional
	Message string `json:"message,omitempty"`
	// p99Before is the p99 statement latency in the minute before the move. It is omitted if it was not measured.
	// +optional
	P99Before crdtypes.Duration `json:"p99Before,omitempty"`
	// p99During is the p99 statement latency while memory was being migrated.
	// +optional
	P99During crdtypes.Duration `json:"p99During,omitempty"`
	// p99After is the p99 statement latency in the minute after the move.
	// +optional
	P99After crdtypes.Duration `json:"p99After,omitempty"`
}

// NodePoolList is a list of node pools.
//
// +kubebuilder:object:root=true
type NodePoolList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []NodePool `json:"items"`
}
