package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Conditions of a NodePool.
const (
	// PoolApplied is true when the agent of every node goes by the pool's lines.
	PoolApplied = "Applied"
	// PoolSeparated is true when every instance on the pool's nodes belongs there. It is
	// there where the pool says who does.
	PoolSeparated = "Separated"
	// PoolBalanced is true when no agent proposes to move an instance to another NUMA node. It
	// is there where the pool has such moves carried out.
	PoolBalanced = "Balanced"
	// PoolBelowYellow is true when no node as a whole is above a yellow line. Its message names
	// instances that could run on another node of the pool; nobody moves them.
	PoolBelowYellow = "BelowYellow"
)

// LetInAnnotation, with the value "true" on a pod, lets a new instance onto a node above its blue line,
// or of a pool that does not admit it, where the scheduler has no other for it.
const LetInAnnotation = "mooring.dev/let-in"

// Density says how densely nodes are filled.
// +kubebuilder:validation:Enum=Dedicated;Standard;ReplicaHeavy;Dense
type Density string

// The densities.
const (
	Dedicated    Density = "Dedicated"
	Standard     Density = "Standard"
	ReplicaHeavy Density = "ReplicaHeavy"
	Dense        Density = "Dense"
)

// Rebalance says what becomes of moves between NUMA nodes that agents propose.
// +kubebuilder:validation:Enum=Propose;QuietHours
type Rebalance string

// What becomes of proposed moves.
const (
	RebalancePropose    Rebalance = "Propose"
	RebalanceQuietHours Rebalance = "QuietHours"
)

// NodePool says how full a group of nodes may become, and who belongs there. What counts
// is what instances may use: above the blue line nodes should take no new ones, above the
// yellow some should move away, and above the red no instance is made larger.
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

	// +required
	Spec NodePoolSpec `json:"spec"`
	// +optional
	Status NodePoolStatus `json:"status,omitempty"`
}

// NodePoolSpec says which nodes, and what holds there.
type NodePoolSpec struct {
	// nodeSelector selects the nodes by label. An empty one selects none, and a node that
	// several pools select goes by none of them.
	// +required
	NodeSelector metav1.LabelSelector `json:"nodeSelector"`
	// density says how often each processor may be promised: Dedicated once, Standard one and
	// a half times, ReplicaHeavy two and a half times, Dense three times. Memory is promised once in each.
	// +optional
	// +kubebuilder:default=Standard
	Density Density `json:"density,omitempty"`
	// cpuOvercommitPercent is how much of each processor may be promised, such as 200, where
	// that is not to be the density's.
	// +optional
	// +kubebuilder:validation:Minimum=100
	// +kubebuilder:validation:Maximum=10000
	CPUOvercommitPercent *int32 `json:"cpuOvercommitPercent,omitempty"`
	// cpu has the lines of processors.
	// +optional
	// +kubebuilder:default={blue: 60, yellow: 75, red: 90}
	CPU PoolLines `json:"cpu,omitempty"`
	// memory has the lines of memory.
	// +optional
	// +kubebuilder:default={blue: 70, yellow: 80, red: 88}
	Memory PoolLines `json:"memory,omitempty"`
	// admits says whose instances belong on these nodes. A scheduler that asks Mooring's
	// extender keeps others away. Nobody is moved, and Separated says who is there all the same.
	// +optional
	Admits *PoolAdmission `json:"admits,omitempty"`
	// rebalance says what becomes of an instance that could go to another NUMA node of its
	// machine, when its own is above a yellow line. Propose has `mooringctl pool` name it.
	// QuietHours moves it in a quiet hour of its own, one node of the pool at a time, where a
	// DatabasePolicy wants it on one NUMA node and nobody has pinned it by hand.
	// +optional
	// +kubebuilder:default=Propose
	Rebalance Rebalance `json:"rebalance,omitempty"`
}

// PoolLines are percentages of what may be promised.
// +kubebuilder:validation:XValidation:rule="self.blue < self.yellow && self.yellow < self.red",message="the lines must rise: blue, yellow, red"
type PoolLines struct {
	// blue is where a node should take no new instances.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Blue int32 `json:"blue"`
	// yellow is where instances should move away.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Yellow int32 `json:"yellow"`
	// red is where no instance is made larger.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Red int32 `json:"red"`
}

// PoolAdmission says whose instances belong on a pool's nodes. What both fields say has to
// hold.
// +kubebuilder:validation:MinProperties=1
type PoolAdmission struct {
	// engines are those whose instances belong there.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Engines []Engine `json:"engines,omitempty"`
	// podSelector selects their pods by label, to keep data nodes apart from gateways, say.
	// +optional
	PodSelector *metav1.LabelSelector `json:"podSelector,omitempty"`
}

// NodePoolStatus is how full the nodes are.
type NodePoolStatus struct {
	// observedGeneration is the generation of the spec this status is about.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// nodes is how many nodes the selector matches.
	// +optional
	Nodes int32 `json:"nodes,omitempty"`
	// applied is how many of them have an agent that goes by the lines. What follows is of
	// those.
	// +optional
	Applied int32 `json:"applied,omitempty"`
	// cpuPercent is what instances may use of the processors that may be promised.
	// +optional
	CPUPercent int32 `json:"cpuPercent,omitempty"`
	// memoryPercent is what instances may use of the memory.
	// +optional
	MemoryPercent int32 `json:"memoryPercent,omitempty"`
	// levels counts nodes by the highest line that they are above.
	// +optional
	Levels PoolLevels `json:"levels,omitempty"`
	// proposed is how many moves between NUMA nodes their agents propose.
	// +optional
	Proposed int32 `json:"proposed,omitempty"`
	// moves are the last that were begun for this pool, one a node: those under way, then the
	// newest.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Moves []PoolMove `json:"moves,omitempty"`
	// conditions are Applied, Separated and Balanced, and BelowYellow, which names instances
	// that could run on another node.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// PoolLevels counts nodes by the highest line that they are above.
type PoolLevels struct {
	// free are above none.
	// +optional
	Free int32 `json:"free,omitempty"`
	// blue are above the blue line.
	// +optional
	Blue int32 `json:"blue,omitempty"`
	// yellow are above the yellow line.
	// +optional
	Yellow int32 `json:"yellow,omitempty"`
	// red are above the red line.
	// +optional
	Red int32 `json:"red,omitempty"`
}

// MoveState is how far a move is.
// +kubebuilder:validation:Enum=Moving;Moved;Failed
type MoveState string

// The states of a move.
const (
	// MoveMoving is one whose memory has not followed yet.
	MoveMoving MoveState = "Moving"
	MoveMoved  MoveState = "Moved"
	MoveFailed MoveState = "Failed"
)

// PoolMove is an instance that changed its NUMA node.
type PoolMove struct {
	// node is the one that it runs on.
	// +required
	Node string `json:"node"`
	// instance is its id there.
	// +required
	Instance string `json:"instance"`
	// from and to are NUMA nodes.
	// +required
	From int32 `json:"from"`
	// +required
	To int32 `json:"to"`
	// startedAt is when it began.
	// +required
	StartedAt metav1.Time `json:"startedAt"`
	// +required
	State MoveState `json:"state"`
	// message says why it failed.
	// +optional
	Message string `json:"message,omitempty"`
	// p99Before is how long 99 of 100 of the instance's statements took at most in the minute
	// before it; absent where nothing was measured.
	// +optional
	P99Before Duration `json:"p99Before,omitempty"`
	// p99During is the same while its memory moved.
	// +optional
	P99During Duration `json:"p99During,omitempty"`
	// p99After is the same in the minute after that.
	// +optional
	P99After Duration `json:"p99After,omitempty"`
}

// NodePoolList is a list of node pools.
//
// +kubebuilder:object:root=true
type NodePoolList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []NodePool `json:"items"`
}
