package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// Canary configures a client that commits numbered writes during an experiment and reads them back afterwards.
type Canary struct {
	// service is the name of the Service, in the same namespace, through which applications write.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	Service string `json:"service"`
	// port is the port of the Service. Required only if the Service has several ports.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port,omitempty"`
	// secretRef names a Secret in the same namespace with the keys username and password, and ca.crt if tls is
	// VerifyCA. The canary needs a Role that allows it to get this Secret.
	// +required
	SecretRef SecretReference `json:"secretRef"`
	// database is the database in which the canary creates its table or collection. Defaults to mooring_canary.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[^\x00-\x1f\x7f]*$`
	Database string `json:"database,omitempty"`
	// tls specifies whether the login uses TLS. Prefer is VerifyCA if the Secret has ca.crt or the policy's probe verifies
	// certificates. Otherwise it uses TLS if the server offers it, and like Require accepts any certificate.
	// VerifyCA verifies the server's certificate against ca.crt in the Secret.
	// +optional
	// +kubebuilder:validation:Enum=Disable;Prefer;Require;VerifyCA
	// +kubebuilder:default=Prefer
	TLS ProbeTLSMode `json:"tls,omitempty"`
	// sentinelMaster is the name of the master in Redis Sentinel. If it is set, service leads to the Sentinels, and
	// the canary asks them for the primary.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:Pattern=`^[-A-Za-z0-9_.]*$`
	SentinelMaster string `json:"sentinelMaster,omitempty"`
	// recoveryTimeout is how long after the fault the canary waits for writes to succeed and for all instances to
	// rejoin. Defaults to 5m.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('1h')",message="must be from 10s to 1h"
	RecoveryTimeout *crdtypes.Duration `json:"recoveryTimeout,omitempty"`
	// maxWriteRate is the most writes per second from the baseline until the failover ends. At other times, the canary
	// writes ten times a second. Defaults to 1000, or to 10 if all targets are replicas or a guard counts the
	// primary's statements.
	// +optional
	// +kubebuilder:validation:Minimum=10
	// +kubebuilder:validation:Maximum=10000
	MaxWriteRate int32 `json:"maxWriteRate,omitempty"`
	// maxFastWrites is the most writes at that rate, which bounds the storage that they need. The canary then
	// continues with ten writes a second. Defaults to 200000.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=500000
	MaxFastWrites int32 `json:"maxFastWrites,omitempty"`
	// objectives are limits on what the canary measures. Missing one fails the experiment.
	// +optional
	Objectives *Objectives `json:"objectives,omitempty"`
}

// Objectives are the recovery time and recovery point objectives of an experiment.
type Objectives struct {
	// maxDowntime is the longest acceptable write downtime.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="must not be negative"
	MaxDowntime *crdtypes.Duration `json:"maxDowntime,omitempty"`
	// maxConnectDowntime is the longest acceptable time in which new clients cannot connect.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="must not be negative"
	MaxConnectDowntime *crdtypes.Duration `json:"maxConnectDowntime,omitempty"`
	// maxLostCommits is the highest acceptable number of acknowledged commits that are lost. Only synchronous
	// replication can meet a limit of 0.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxLostCommits *int64 `json:"maxLostCommits,omitempty"`
}

// CanaryPhase is the lifecycle phase of the canary in one experiment.
//
// +kubebuilder:validation:Enum=Writing;Completed;Failed
type CanaryPhase string

// Phases of the canary.
const (
	// CanaryWriting means that the canary has measured its baseline, so the fault can start.
	CanaryWriting CanaryPhase = "Writing"
	// CanaryCompleted means that the measurements are final.
	CanaryCompleted CanaryPhase = "Completed"
	// CanaryFailed means that the canary could not measure. All results are unknown.
	CanaryFailed CanaryPhase = "Failed"
)

// CanaryStatus is what the canary measured. A missing result is unknown. The time of the fault comes from the
// target's node, and all other times from the canary's.
type CanaryStatus struct {
	// phase is the lifecycle phase of the canary.
	// +required
	Phase CanaryPhase `json:"phase"`
	// message explains a failure or a missing result, and reports if the Service led to a replica.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	Message string `json:"message,omitempty"`
	// pod is the name of the canary pod.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Pod string `json:"pod,omitempty"`
	// unrecovered is true if the database had not fully recovered within recoveryTimeout. The results may then be
	// incomplete.
	// +optional
	Unrecovered bool `json:"unrecovered,omitempty"`
	// acknowledged is the number of commits that the database acknowledged.
	// +optional
	Acknowledged int64 `json:"acknowledged,omitempty"`
	// downtime describes the periods in which no write was acknowledged.
	// +optional
	Downtime *WriteDowntime `json:"downtime,omitempty"`
	// connectDowntime describes the periods in which a new client could not log in to the primary.
	// +optional
	ConnectDowntime *WriteDowntime `json:"connectDowntime,omitempty"`
	// latency is the latency of acknowledged commits.
	// +optional
	Latency *WriteLatency `json:"latency,omitempty"`
	// lostCommits describes the acknowledged commits that were missing after recovery.
	// +optional
	LostCommits *LostCommits `json:"lostCommits,omitempty"`
	// unknownWrites describes the writes that were sent but never answered. They do not count as lost.
	// +optional
	UnknownWrites *UnknownWrites `json:"unknownWrites,omitempty"`
	// splitBrain describes when two instances accepted writes. It is not set for multi-primary clusters.
	// +optional
	SplitBrain *SplitBrain `json:"splitBrain,omitempty"`
	// timeline lists the observed steps of the failover in order.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Timeline []FailoverEvent `json:"timeline,omitempty"`
}

// Period is a span of time.
type Period struct {
	// start is when the period started.
	Start metav1.MicroTime `json:"start"`
	// end is when the period ended.
	End metav1.MicroTime `json:"end"`
}

// WriteDowntime describes the periods in which no write, or no login, succeeded.
type WriteDowntime struct {
	// total is the sum of all periods.
	Total metav1.Duration `json:"total"`
	// ongoing is true if the attempts still failed when the canary stopped. The total is then a lower bound.
	// +optional
	Ongoing bool `json:"ongoing,omitempty"`
	// periods lists the longest periods in order. Each lasts from one success to the next.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Periods []Period `json:"periods,omitempty"`
}

// WriteLatency is the latency of acknowledged commits before, during and after the fault.
type WriteLatency struct {
	// before is the latency before the fault.
	// +optional
	Before *LatencySummary `json:"before,omitempty"`
	// during is the latency while the fault was active.
	// +optional
	During *LatencySummary `json:"during,omitempty"`
	// after is the latency after the fault.
	// +optional
	After *LatencySummary `json:"after,omitempty"`
}

// LatencySummary summarizes the latency of a set of commits.
type LatencySummary struct {
	// commits is the size of the set.
	Commits int64 `json:"commits"`
	// p50 is the median.
	P50 metav1.Duration `json:"p50"`
	// p99 is the 99th percentile.
	P99 metav1.Duration `json:"p99"`
	// max is the highest latency.
	Max metav1.Duration `json:"max"`
}

// LostCommits describes the acknowledged commits that were missing after recovery.
type LostCommits struct {
	// count is the number of lost commits.
	Count int64 `json:"count"`
	// window lasts from the acknowledgment of the first lost commit to that of the last.
	// +optional
	Window *Period `json:"window,omitempty"`
	// replication says whether commits waited for another server before the fault. Unless it is Synchronous, a count
	// of zero does not show that other clients lost nothing.
	// +optional
	Replication ReplicationMode `json:"replication,omitempty"`
	// evidence names the settings from which replication was determined, or says why it is unknown.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Evidence string `json:"evidence,omitempty"`
	// blindSpot is the longest gap between acknowledged writes from the start of the fault until the failover, apart
	// from downtime. The canary can miss the loss of a shorter period.
	// +optional
	BlindSpot *metav1.Duration `json:"blindSpot,omitempty"`
}

// ReplicationMode says whether a commit is acknowledged only after another server has received it.
//
// +kubebuilder:validation:Enum=Synchronous;Asynchronous;Unknown
type ReplicationMode string

// Modes of replication.
const (
	ReplicationSynchronous  ReplicationMode = "Synchronous"
	ReplicationAsynchronous ReplicationMode = "Asynchronous"
	ReplicationUnknown      ReplicationMode = "Unknown"
)

// UnknownWrites describes the writes that were sent but never answered.
type UnknownWrites struct {
	// count is the number of such writes.
	Count int64 `json:"count"`
	// writes lists the first of them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Writes []UnknownWrite `json:"writes,omitempty"`
}

// UnknownWrite is one write that was sent but never answered.
type UnknownWrite struct {
	// number is the sequence number of the write.
	Number int64 `json:"number"`
	// sentAt is when the write was sent.
	SentAt metav1.MicroTime `json:"sentAt"`
	// committed says whether the write was present after recovery. It is not set if the canary could not read.
	// +optional
	Committed *bool `json:"committed,omitempty"`
}

// SplitBrain describes when two instances of a single-primary cluster accepted writes.
type SplitBrain struct {
	// periods lists when several instances accepted writes. It is empty if that was never observed.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Periods []SplitBrainPeriod `json:"periods,omitempty"`
	// unobserved lists the running instances that did not answer the canary while another accepted writes. Whether
	// they accepted writes from other clients at that time is unknown.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=253
	Unobserved []string `json:"unobserved,omitempty"`
}

// SplitBrainPeriod is a period in which several instances accepted writes.
type SplitBrainPeriod struct {
	Period `json:",inline"`
	// pods are the instances that accepted writes.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=253
	Pods []string `json:"pods"`
}

// FailoverStep is a step of a failover.
//
// +kubebuilder:validation:Enum=Fault;Detection;Promotion;FirstWrite;Rejoined
type FailoverStep string

// Steps of a failover.
const (
	// StepFault is the start of the fault.
	StepFault FailoverStep = "Fault"
	// StepDetection is when the cluster first showed that it had noticed the loss of the primary.
	StepDetection FailoverStep = "Detection"
	// StepPromotion is when another instance first accepted a direct write.
	StepPromotion FailoverStep = "Promotion"
	// StepFirstWrite is the first acknowledged write through the Service after the downtime.
	StepFirstWrite FailoverStep = "FirstWrite"
	// StepRejoined is when the old primary, or the target in a multi-primary cluster, served current data again.
	StepRejoined FailoverStep = "Rejoined"
)

// FailoverEvent is an observed step of a failover.
type FailoverEvent struct {
	// step names what happened.
	Step FailoverStep `json:"step"`
	// time is when it was observed.
	Time metav1.MicroTime `json:"time"`
	// pod is the instance that the step concerns.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Pod string `json:"pod,omitempty"`
	// evidence says what was observed.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Evidence string `json:"evidence,omitempty"`
}
