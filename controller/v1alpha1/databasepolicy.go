package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Engine is a database engine, by the name the agent uses for it. Those of one
// executable, such as mysql, percona, goldendb and tdsql, are told apart by this
// declaration alone.
// +kubebuilder:validation:Enum=postgresql;opengauss;kingbase;tdsql-pg;mysql;mariadb;percona;tidb;oceanbase;goldendb;tdsql;redis;valkey;mongodb;ferretdb;tikv
type Engine string

// NUMAPolicy says where an instance's CPUs and memory are to be.
// +kubebuilder:validation:Enum=None;SingleNode;Pack;Spread;Apart;MinimalNodes
type NUMAPolicy string

// Placement policies.
const (
	// NUMANone leaves an instance where it is.
	NUMANone NUMAPolicy = "None"
	// NUMASingleNode confines an instance to one NUMA node, the one that it fits best.
	NUMASingleNode NUMAPolicy = "SingleNode"
	// NUMAPack confines an instance to the fullest of the NUMA nodes where it takes the least room
	// from instances of usual sizes.
	NUMAPack NUMAPolicy = "Pack"
	// NUMASpread confines an instance to one NUMA node, apart from its cluster's
	// instances of the same role where that is possible.
	NUMASpread NUMAPolicy = "Spread"
	// NUMAApart confines an instance to one NUMA node on which no other of its cluster is, and
	// leaves it where it is if there is none.
	NUMAApart NUMAPolicy = "Apart"
	// NUMAMinimalNodes confines an instance to one NUMA node, or where none has room to as
	// few as have, nearest to one another.
	NUMAMinimalNodes NUMAPolicy = "MinimalNodes"
)

// CoresPolicy says how an instance has its CPU cores.
// +kubebuilder:validation:Enum=Shared;Own;OneThread
type CoresPolicy string

// Ways to have CPU cores.
const (
	// CoresShared has an instance share them with whoever else is on its NUMA node.
	CoresShared CoresPolicy = "Shared"
	// CoresOwn keeps others that are placed off as many whole cores as its CPU limit needs.
	CoresOwn CoresPolicy = "Own"
	// CoresOneThread is CoresOwn with one thread of each core in use, and the others idle.
	CoresOneThread CoresPolicy = "OneThread"
)

// Grade is how much a business depends on a database.
// +kubebuilder:validation:Enum=Core;Important;Normal;LongTail
type Grade string

// Grades, from those that a bank cannot do without to those that few ask for.
const (
	GradeCore      Grade = "Core"
	GradeImportant Grade = "Important"
	GradeNormal    Grade = "Normal"
	GradeLongTail  Grade = "LongTail"
)

// AccessPattern is how the load of a database comes.
// +kubebuilder:validation:Enum=Steady;Bursty
type AccessPattern string

// Access patterns.
const (
	AccessSteady AccessPattern = "Steady"
	AccessBursty AccessPattern = "Bursty"
)

// Conditions of a DatabasePolicy.
const (
	// PolicyAccepted is true when the policy can be followed.
	PolicyAccepted = "Accepted"
	// PolicyAlive is false when an instance is dead, and unknown while one looks so.
	PolicyAlive = "Alive"
	// PolicyApplied is true when every matched pod is an instance with its agent,
	// and the agent goes by the policy as it is now.
	PolicyApplied = "Applied"
)

// DatabasePolicy declares pods of its namespace to be instances of one database
// engine, and says what may be done to them.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=dbp,categories=mooring
// +kubebuilder:printcolumn:name="Engine",type=string,JSONPath=`.spec.engine`
// +kubebuilder:printcolumn:name="Grade",type=string,JSONPath=`.spec.grade`,priority=1
// +kubebuilder:printcolumn:name="Matched",type=integer,JSONPath=`.status.matched`
// +kubebuilder:printcolumn:name="Ready",type=integer,JSONPath=`.status.ready`
// +kubebuilder:printcolumn:name="Applied",type=string,JSONPath=`.status.conditions[?(@.type=="Applied")].status`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type DatabasePolicy struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +required
	Spec DatabasePolicySpec `json:"spec"`
	// +optional
	Status DatabasePolicyStatus `json:"status,omitempty"`
}

// DatabasePolicySpec says which pods, what they run, and what may be done.
//
// +kubebuilder:validation:XValidation:rule="!has(self.probe) || !has(self.probe.write) || self.probe.write.mode != 'Replicated' || !(self.engine in ['redis', 'valkey', 'mongodb', 'goldendb'])",message="the heartbeat of probe.write is not for redis, valkey, mongodb and goldendb"
// +kubebuilder:validation:XValidation:rule="!has(self.probe) || self.engine != 'ferretdb'",message="probe is not for ferretdb"
// +kubebuilder:validation:XValidation:rule="self.engine != 'tikv' || !has(self.probe) && !has(self.statements)",message="probe is not for tikv, nor is statements: agents do not speak its protocol"
// +kubebuilder:validation:XValidation:rule="!has(self.probe) || !has(self.probe.socketUser) || self.engine in ['postgresql', 'mysql', 'mariadb', 'percona']",message="probe.socketUser is for postgresql, mysql, mariadb and percona"
// +kubebuilder:validation:XValidation:rule="!has(self.statements) || !has(self.statements.tlsText) || !self.statements.tlsText || !(self.engine in ['mongodb', 'ferretdb', 'tidb'])",message="statements.tlsText is not for mongodb, ferretdb and tidb, which have no libssl that can be followed"
// +kubebuilder:validation:XValidation:rule="!has(self.cores) || self.cores == 'Shared' || (has(self.numa) && self.numa in ['SingleNode', 'Pack', 'Spread', 'Apart'])",message="cores of their own are for instances on one NUMA node: numa has to be SingleNode, Pack, Spread or Apart"
type DatabasePolicySpec struct {
	// selector matches the pods, by label, in the policy's own namespace. An
	// empty selector matches nothing.
	// +required
	Selector metav1.LabelSelector `json:"selector"`
	// engine is what the pods run.
	// +required
	Engine Engine `json:"engine"`
	// container is the container that runs the server; where it is not given, it
	// is the one container in which a server of the engine listens.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$`
	Container string `json:"container,omitempty"`
	// clusterLabel is the key of the pod label whose value names the database
	// cluster an instance belongs to. Without it all matched pods are one cluster.
	// +optional
	// +kubebuilder:validation:MaxLength=317
	ClusterLabel string `json:"clusterLabel,omitempty"`
	// role says how to tell the primary from its replicas. Where a pod's label does not, the word
	// of its server is taken, which takes a probe.
	// +optional
	Role *RoleSource `json:"role,omitempty"`
	// grade is how much a business depends on these databases. MooringConfig says what may be
	// broken of which grade.
	// +optional
	Grade Grade `json:"grade,omitempty"`
	// access is how their load comes. Steady sizes CPU by what is enough for 95 % of the
	// minutes of the busiest hour, Bursty by the busiest minute; see mooringctl profile.
	// +optional
	// +kubebuilder:default=Steady
	Access AccessPattern `json:"access,omitempty"`
	// numa is where the instances' CPUs and memory are to be: anywhere (None) or on one NUMA
	// node, that which fits best (SingleNode), is the fullest of those that fit well (Pack), or is
	// without the cluster's instances of the same role, if there is one (Spread). Apart takes
	// one without any of the cluster, or none. MinimalNodes takes several if none has room. An
	// instance that is on one already stays.
	// +optional
	// +kubebuilder:default=None
	NUMA NUMAPolicy `json:"numa,omitempty"`
	// cores is how they have the CPU cores there. With Own, other instances with a place are kept off
	// as many whole cores as the CPU limit needs; with OneThread the second thread of each stays idle,
	// too. All else on the machine may still run there. An instance shares while there are too few.
	// +optional
	Cores CoresPolicy `json:"cores,omitempty"`
	// statements says how the instances' statements are watched; without it the
	// agents' own flags decide.
	// +optional
	Statements *StatementsSpec `json:"statements,omitempty"`
	// directories are measured beside those for data and logs, such as one for backups. One
	// called log is taken for the logs, where the server's configuration has them elsewhere.
	// Faults of files can be for one of them, by its name.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=4
	Directories []Directory `json:"directories,omitempty"`
	// chaos says what experiments may do to the instances; nothing without it.
	// +optional
	Chaos ChaosLimits `json:"chaos,omitempty"`
	// resize says how the instances are resized where an InstanceResize does not.
	// +optional
	Resize *ResizeDefaults `json:"resize,omitempty"`
	// probe lets the agents log in to the instances and ask for their role and
	// replication delay; without it no agent ever logs in to a database. It is for
	// all engines but ferretdb and tikv; deploy/databases.md says what each of them tells.
	// +optional
	Probe *ActiveProbe `json:"probe,omitempty"`
}

// ResizeDefaults hold for every resize of a policy's instances.
type ResizeDefaults struct {
	// soak is what each instance has to bear at its new size, or else it is taken back, and
	// those before it; for resizes without a soak of their own.
	// +optional
	Soak *Soak `json:"soak,omitempty"`
	// approval is for which instances somebody has to say yes when their turn comes. A
	// resize can ask for more than that, and not for less.
	// +optional
	Approval ResizeApproval `json:"approval,omitempty"`
}

// Directory is one whose space is measured.
type Directory struct {
	// name is what metrics call it.
	// +required
	// +kubebuilder:validation:MaxLength=31
	// +kubebuilder:validation:Pattern=`^[a-z][-a-z0-9]*$`
	Name string `json:"name"`
	// path is where it is in the server's container.
	// +required
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:Pattern=`^/[^\x00]*$`
	Path string `json:"path"`
}

// TextPolicy says what is kept of the texts of statements.
// +kubebuilder:validation:Enum=Normalized;Off
type TextPolicy string

// Text policies.
const (
	// TextNormalized keeps texts without their literals.
	TextNormalized TextPolicy = "Normalized"
	// TextOff lets none leave the memory of the agent.
	TextOff TextPolicy = "Off"
)

// AuditClass is what is recorded whatever it takes.
// +kubebuilder:validation:Enum=session;read;write;ddl;all
type AuditClass string

// StatementsSpec says how statements are watched.
type StatementsSpec struct {
	// digests keeps statements apart by their shape.
	// +optional
	// +kubebuilder:default=true
	Digests *bool `json:"digests,omitempty"`
	// top is how many digests of an instance are shown for the time they take.
	// +optional
	// +kubebuilder:default=100
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=500
	Top *int32 `json:"top,omitempty"`
	// text says what is shown and recorded of their texts.
	// +optional
	// +kubebuilder:default=Normalized
	Text TextPolicy `json:"text,omitempty"`
	// tlsText has statements inside TLS read like all others, by probes on the
	// server's own libssl; without it they are timed and not told apart. It costs some
	// microseconds a statement, for other pods of the same image too, and ends above
	// 5 % of a processor: the agent's status says so.
	// +optional
	TLSText bool `json:"tlsText,omitempty"`
	// slowThreshold is the time from which a statement is counted and recorded as
	// slow. 0s records none, and no failed statements either.
	// +optional
	// +kubebuilder:default="100ms"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('24h')",message="must be from 0s to 24h"
	SlowThreshold *metav1.Duration `json:"slowThreshold,omitempty"`
	// audit lists what is recorded whatever it takes; nothing by default.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=5
	Audit []AuditClass `json:"audit,omitempty"`
}

// RoleSource finds an instance's role in a pod label that the database's own
// operator keeps up to date.
type RoleSource struct {
	// label is the key of the pod label.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	Label string `json:"label"`
	// primaryValues are the values that mean primary.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:default={"primary","master","leader"}
	PrimaryValues []string `json:"primaryValues,omitempty"`
	// replicaValues are the values that mean replica.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:default={"replica","standby","secondary","slave","follower"}
	ReplicaValues []string `json:"replicaValues,omitempty"`
}

// ChaosLimits says what experiments may do.
type ChaosLimits struct {
	// allow lets experiments break the instances.
	// +optional
	Allow bool `json:"allow,omitempty"`
	// allowNode lets experiments break whole nodes on which there are instances of this
	// policy, also those that are meant for an instance of another one.
	// +optional
	AllowNode bool `json:"allowNode,omitempty"`
	// maxAffected is how many instances of one cluster may be broken at a time, by
	// all experiments together, as a number or a percentage rounded down. Where it
	// is not given, it is less than half of the cluster.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 && self <= 1000000 : self.matches('^([1-9]|[1-9][0-9]|100)%$')",message="must be a number from 1 to 1000000 or a percentage such as 50%"
	MaxAffected *intstr.IntOrString `json:"maxAffected,omitempty"`
	// maxDuration is the longest experiment allowed.
	// +optional
	// +kubebuilder:default="10m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	MaxDuration Duration `json:"maxDuration,omitempty"`
}

// DatabasePolicyStatus is what the policy's pods are found to be.
type DatabasePolicyStatus struct {
	// observedGeneration is the generation of the spec this status is about.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// matched is how many pods the selector matches.
	// +optional
	Matched int32 `json:"matched"`
	// ready is how many of them their node's agent has found to be instances, treats
	// as the policy says now and has brought to where the policy wants them.
	// +optional
	Ready int32 `json:"ready"`
	// instances lists the matched pods, at most 128; agents and metrics have all.
	// +optional
	// +listType=map
	// +listMapKey=pod
	// +kubebuilder:validation:MaxItems=128
	Instances []InstanceStatus `json:"instances,omitempty"`
	// conditions are Accepted and Applied, and Alive once an instance looked dead.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// InstanceStatus is one matched pod.
type InstanceStatus struct {
	// pod is its name.
	Pod string `json:"pod"`
	// node is where it runs; empty before it is scheduled.
	// +optional
	Node string `json:"node,omitempty"`
	// container runs the server.
	// +optional
	Container string `json:"container,omitempty"`
	// cluster it belongs to.
	// +optional
	Cluster string `json:"cluster,omitempty"`
	// role in that cluster, by the pod's label or else by its server's word; empty where it is
	// unknown.
	// +optional
	Role string `json:"role,omitempty"`
	// numaNode is the one NUMA node it is confined to, by the kernel's word.
	// +optional
	NUMANode *int32 `json:"numaNode,omitempty"`
	// ready says that the agent knows it, goes by the policy as it is now, and has it
	// where the policy wants it.
	Ready bool `json:"ready"`
	// dead says that the server answers nobody: neither its own node nor two others.
	// +optional
	Dead bool `json:"dead,omitempty"`
	// message says what is missing.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// DatabasePolicyList is a list of policies.
//
// +kubebuilder:object:root=true
type DatabasePolicyList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []DatabasePolicy `json:"items"`
}
