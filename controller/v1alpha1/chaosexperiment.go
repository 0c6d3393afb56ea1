package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Conditions of a ChaosExperiment.
const (
	// TargetsResolved is true when every target is one known instance.
	TargetsResolved = "TargetsResolved"
	// FaultActive is true while the fault is in force on every target.
	FaultActive = "Active"
	// EffectObserved is true once the kernel applied the fault on every target.
	EffectObserved = "EffectObserved"
	// RecoveryVerified is true when every target reads as it did before; of a custom command,
	// when the one that takes it back has succeeded.
	RecoveryVerified = "RecoveryVerified"
	// SteadyState is true as long as every guard holds. It is there where there are any.
	SteadyState = "SteadyState"
)

// ExperimentPhase is where an experiment stands.
// +kubebuilder:validation:Enum=Pending;Active;Recovering;Recovered;Aborted;DryRun;Refused;Failed
type ExperimentPhase string

// Phases of an experiment.
const (
	ExperimentPending    ExperimentPhase = "Pending"
	ExperimentActive     ExperimentPhase = "Active"
	ExperimentRecovering ExperimentPhase = "Recovering"
	// ExperimentRecovered means over at its deadline, or earlier as its spec says,
	// with nothing left behind. What a signal did to a server is not Mooring's to take
	// back: RecoveryVerified says so.
	ExperimentRecovered ExperimentPhase = "Recovered"
	// ExperimentAborted means ended by spec.abort, by deletion or by a guard.
	ExperimentAborted ExperimentPhase = "Aborted"
	// ExperimentDryRun means checked and planned on every target, as asked, and
	// nothing broken.
	ExperimentDryRun ExperimentPhase = "DryRun"
	// ExperimentRefused means never begun, for the reason in the conditions.
	ExperimentRefused ExperimentPhase = "Refused"
	// ExperimentFailed means begun, and then not carried out as asked, or not seen to have left
	// nothing behind.
	ExperimentFailed ExperimentPhase = "Failed"
)

// ChaosExperiment breaks instances of one policy on purpose, for a while. It is
// carried out once, and it ends by itself also where controller, agent and API
// server are gone.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=chaos,categories=mooring
// +kubebuilder:printcolumn:name="Fault",type=string,JSONPath=`.status.fault`
// +kubebuilder:printcolumn:name="Policy",type=string,JSONPath=`.spec.target.policy`
// +kubebuilder:printcolumn:name="Duration",type=string,JSONPath=`.spec.duration`
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="Verdict",type=string,JSONPath=`.status.verdict.outcome`
// +kubebuilder:printcolumn:name="Hits",type=integer,JSONPath=`.status.hits`
// +kubebuilder:printcolumn:name="RTO",type=string,JSONPath=`.status.verdict.recoveryTime`,priority=1
// +kubebuilder:printcolumn:name="RPO",type=string,JSONPath=`.status.verdict.dataLossWindow`,priority=1
// +kubebuilder:printcolumn:name="Report",type=string,JSONPath=`.status.report`,priority=1
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type ChaosExperiment struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +required
	// +kubebuilder:validation:XValidation:rule="self.target == oldSelf.target && self.fault == oldSelf.fault && self.duration == oldSelf.duration && self.onControlLoss == oldSelf.onControlLoss && self.onAgentRestart == oldSelf.onAgentRestart && self.onContainerRestart == oldSelf.onContainerRestart && has(self.guards) == has(oldSelf.guards) && (!has(self.guards) || self.guards == oldSelf.guards) && has(self.metrics) == has(oldSelf.metrics) && (!has(self.metrics) || self.metrics == oldSelf.metrics) && has(self.scenario) == has(oldSelf.scenario) && (!has(self.scenario) || self.scenario == oldSelf.scenario) && has(self.startingDeadline) == has(oldSelf.startingDeadline) && (!has(self.startingDeadline) || self.startingDeadline == oldSelf.startingDeadline) && (has(self.dryRun) && self.dryRun) == (has(oldSelf.dryRun) && oldSelf.dryRun)",message="the spec cannot be changed, except for abort, suspend and priority; delete the experiment and create another"
	// +kubebuilder:validation:XValidation:rule="!(has(oldSelf.abort) && oldSelf.abort) || (has(self.abort) && self.abort)",message="abort cannot be taken back"
	Spec ChaosExperimentSpec `json:"spec"`
	// +optional
	Status ChaosExperimentStatus `json:"status,omitempty"`
}

// ChaosExperimentSpec says what is broken, how, and for how long.
type ChaosExperimentSpec struct {
	// target says which instances.
	// +required
	Target ChaosTarget `json:"target"`
	// fault is what happens to them.
	// +required
	Fault Fault `json:"fault"`
	// duration is how long the fault lasts on each target.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Duration metav1.Duration `json:"duration"`
	// guards are what has to stay so meanwhile, or else the fault is ended.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=6
	Guards []Guard `json:"guards,omitempty"`
	// metrics are values of the cluster's Prometheus that have to keep their limits, too.
	// The controller has to be told of one.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=6
	Metrics []MetricGuard `json:"metrics,omitempty"`
	// onControlLoss says what an agent does that no longer hears from the
	// controller: Recover ends the fault, ContinueUntilDeadline goes on.
	// +optional
	// +kubebuilder:default=Recover
	OnControlLoss OnControlLoss `json:"onControlLoss,omitempty"`
	// onAgentRestart says what becomes of the fault when its agent is restarted or
	// replaced, which ends it on the node: End leaves it ended, Resume has the new
	// agent start it again for the time that is left.
	// +optional
	// +kubebuilder:default=End
	OnAgentRestart OnRestart `json:"onAgentRestart,omitempty"`
	// onContainerRestart says what becomes of the fault when the container that it is on
	// ends, which takes most faults with it: End leaves it ended, Resume starts it again on
	// the next one for the time that is left. Faults of the network and of whole volumes go on.
	// +optional
	// +kubebuilder:default=End
	OnContainerRestart OnRestart `json:"onContainerRestart,omitempty"`
	// scenario says what the experiment is for and what to do when it goes wrong. It is
	// for people, and stands in the report.
	// +optional
	Scenario *Scenario `json:"scenario,omitempty"`
	// priority decides who begins first of those that wait for others or for a place: the
	// highest, and of equal ones the oldest.
	// +optional
	// +kubebuilder:validation:Minimum=-1000
	// +kubebuilder:validation:Maximum=1000
	Priority int32 `json:"priority,omitempty"`
	// startingDeadline is how long the experiment may wait for what keeps it from beginning
	// and may pass, such as others that are under way; 10s where it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('24h')",message="must be from 10s to 24h"
	StartingDeadline *Duration `json:"startingDeadline,omitempty"`
	// suspend keeps the experiment from beginning until it is unset. What has begun goes on:
	// to end it, set abort.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// dryRun has everything checked and planned and nothing broken.
	// +optional
	DryRun bool `json:"dryRun,omitempty"`
	// abort ends the experiment now. It can be set at any time and not unset.
	// +optional
	Abort bool `json:"abort,omitempty"`
}

// OnControlLoss says what a fault does without its controller.
// +kubebuilder:validation:Enum=Recover;ContinueUntilDeadline
type OnControlLoss string

// What a fault does without its controller.
const (
	Recover               OnControlLoss = "Recover"
	ContinueUntilDeadline OnControlLoss = "ContinueUntilDeadline"
)

// OnRestart says what becomes of a fault that ended with its agent or its container.
// +kubebuilder:validation:Enum=End;Resume
type OnRestart string

// What becomes of a fault that ended with its agent or its container.
const (
	End    OnRestart = "End"
	Resume OnRestart = "Resume"
)

// ChaosTarget selects instances of one policy.
type ChaosTarget struct {
	// policy is the DatabasePolicy of the same namespace whose instances these are.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Policy string `json:"policy"`
	// selector narrows them by pod label.
	// +optional
	Selector *metav1.LabelSelector `json:"selector,omitempty"`
	// cluster narrows them to one database cluster.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Cluster string `json:"cluster,omitempty"`
	// role narrows them to the role they have at the moment the fault begins.
	// +optional
	Role Role `json:"role,omitempty"`
	// pods narrows them to these pods.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	// +kubebuilder:validation:items:MaxLength=253
	Pods []string `json:"pods,omitempty"`
	// count is how many of those that match are broken, as a number or a percentage
	// rounded down, at least one. Which ones is decided by the experiment's uid.
	// +optional
	// +kubebuilder:default=1
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 && self <= 1000000 : self.matches('^([1-9]|[1-9][0-9]|100)%$')",message="must be a number from 1 to 1000000 or a percentage such as 50%"
	Count *intstr.IntOrString `json:"count,omitempty"`
}

// Fault is exactly one kind of fault with its parameters.
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:MaxProperties=1
type Fault struct {
	// networkDelay delays every packet that the instance receives.
	// +optional
	NetworkDelay *NetworkDelay `json:"networkDelay,omitempty"`
	// networkLoss drops packets that the instance receives, or sends.
	// +optional
	NetworkLoss *NetworkLoss `json:"networkLoss,omitempty"`
	// networkDuplicate has packets arrive twice.
	// +optional
	NetworkDuplicate *NetworkDuplicate `json:"networkDuplicate,omitempty"`
	// networkReorder has packets overtake others.
	// +optional
	NetworkReorder *NetworkReorder `json:"networkReorder,omitempty"`
	// networkCorrupt changes one bit of packets that the instance receives.
	// +optional
	NetworkCorrupt *NetworkCorrupt `json:"networkCorrupt,omitempty"`
	// networkBandwidth limits how much the instance receives in a second.
	// +optional
	NetworkBandwidth *NetworkBandwidth `json:"networkBandwidth,omitempty"`
	// networkImpair has the line be bad in several ways at once, such as late and lossy.
	// +optional
	NetworkImpair *NetworkImpair `json:"networkImpair,omitempty"`
	// networkPartition loses every packet between the instance and its peers.
	// +optional
	NetworkPartition *NetworkPartition `json:"networkPartition,omitempty"`
	// networkRefuse has clients refused that connect to the instance.
	// +optional
	NetworkRefuse *NetworkRefuse `json:"networkRefuse,omitempty"`
	// networkReset ends connections to the instance when it answers on them.
	// +optional
	NetworkReset *NetworkReset `json:"networkReset,omitempty"`
	// statementDelay delays one statement.
	// +optional
	StatementDelay *StatementDelay `json:"statementDelay,omitempty"`
	// statementError has one statement fail.
	// +optional
	StatementError *StatementError `json:"statementError,omitempty"`
	// dnsError has the instance's questions for names answered with an error, or not at all.
	// +optional
	DNSError *DNSError `json:"dnsError,omitempty"`
	// dnsWrong has the names that the instance asks for resolve to a wrong address.
	// +optional
	DNSWrong *DNSWrong `json:"dnsWrong,omitempty"`
	// dnsDelay has the instance's questions for names answered late.
	// +optional
	DNSDelay *DNSDelay `json:"dnsDelay,omitempty"`
	// ioError makes reads or writes of the data directory's file system fail.
	// +optional
	IOError *IOError `json:"ioError,omitempty"`
	// diskFull has writes and new files fail for want of space.
	// +optional
	DiskFull *DiskFull `json:"diskFull,omitempty"`
	// diskReadOnly has the data device, or some files, refuse every change.
	// +optional
	DiskReadOnly *UnreachableFiles `json:"diskReadOnly,omitempty"`
	// diskCorruption has reads of data files bring a wrong byte.
	// +optional
	DiskCorruption *DiskCorruption `json:"diskCorruption,omitempty"`
	// fileMissing has files not be there when they are opened.
	// +optional
	FileMissing *UnreachableFiles `json:"fileMissing,omitempty"`
	// fileDenied has files refuse to be opened.
	// +optional
	FileDenied *UnreachableFiles `json:"fileDenied,omitempty"`
	// fileLocked keeps files from being deleted, renamed and truncated.
	// +optional
	FileLocked *UnreachableFiles `json:"fileLocked,omitempty"`
	// descriptorExhaustion has the instance open no file and take no connection.
	// +optional
	DescriptorExhaustion *DescriptorExhaustion `json:"descriptorExhaustion,omitempty"`
	// startDenied keeps every program from being started in the instance's pod.
	// +optional
	StartDenied *StartDenied `json:"startDenied,omitempty"`
	// freeze stops every process of the instance.
	// +optional
	Freeze *Freeze `json:"freeze,omitempty"`
	// schedulingDelay keeps every thread of the instance from running for a moment, again and
	// again.
	// +optional
	SchedulingDelay *SchedulingDelay `json:"schedulingDelay,omitempty"`
	// cpuThrottle leaves the instance less CPU time than it has.
	// +optional
	CPUThrottle *CPUThrottle `json:"cpuThrottle,omitempty"`
	// memoryPressure leaves the instance less memory than it uses, and kills nothing.
	// +optional
	MemoryPressure *MemoryPressure `json:"memoryPressure,omitempty"`
	// threadLimit keeps the instance from starting threads and processes.
	// +optional
	ThreadLimit *ThreadLimit `json:"threadLimit,omitempty"`
	// diskThrottle slows down the disk that holds the instance's data, or another of its
	// directories, for it alone. It is refused where others have data on the same file system.
	// +optional
	DiskThrottle *DiskThrottle `json:"diskThrottle,omitempty"`
	// diskDelay has each request to the volume that holds the instance's data, or another of its
	// directories, take longer.
	// +optional
	DiskDelay *DiskDelay `json:"diskDelay,omitempty"`
	// processHang has one process of the instance stand still while the others go on.
	// +optional
	ProcessHang *ProcessHang `json:"processHang,omitempty"`
	// processKill sends the server one signal. It is over at once and cannot be taken
	// back; the duration is how late it may be sent.
	// +optional
	ProcessKill *ProcessKill `json:"processKill,omitempty"`
	// containerKill kills the instance's container with all its processes, once.
	// +optional
	ContainerKill *ContainerKill `json:"containerKill,omitempty"`
	// podKill deletes the instance's pod, once. The duration is how long another one is
	// waited for that takes its place.
	// +optional
	PodKill *PodKill `json:"podKill,omitempty"`
	// clockSkew has the wall clock of a PostgreSQL or Redis server be wrong.
	// +optional
	ClockSkew *ClockSkew `json:"clockSkew,omitempty"`
	// cpuBurn uses up the processor time of the instance's own limit.
	// +optional
	CPUBurn *CPUBurn `json:"cpuBurn,omitempty"`
	// memoryLoad takes the memory of the instance's pod, and gives back what the
	// database needs.
	// +optional
	MemoryLoad *MemoryLoad `json:"memoryLoad,omitempty"`
	// diskFill fills the file system of the data directory, or of another one, which must be
	// the instance's own.
	// +optional
	DiskFill *DiskFill `json:"diskFill,omitempty"`
	// nodeIsolate has all databases of the instance's node lose the network at once. Like
	// the next two it is for one target at a time, and the node's agent and the policies of
	// all instances there have to allow it.
	// +optional
	NodeIsolate *NodeFault `json:"nodeIsolate,omitempty"`
	// nodeRestart has the instance's node restart at once, as after a failure of its power.
	// The duration is how long it may take.
	// +optional
	NodeRestart *NodeFault `json:"nodeRestart,omitempty"`
	// nodePowerOff switches the instance's node off, and on again at the end.
	// +optional
	NodePowerOff *NodeFault `json:"nodePowerOff,omitempty"`
	// ioHang has whoever in the instance opens or reads a file on the volume of its
	// data wait until the fault is over.
	// +optional
	IOHang *IOHang `json:"ioHang,omitempty"`
	// connectionFlood opens connections to the server on which nobody logs in.
	// +optional
	ConnectionFlood *ConnectionFlood `json:"connectionFlood,omitempty"`
	// portOccupied has another program take the server's port once the server ends.
	// +optional
	PortOccupied *PortOccupied `json:"portOccupied,omitempty"`
	// customCommand runs a command that the node's operator allows, and at the end the
	// one that takes back what it did.
	// +optional
	CustomCommand *CustomCommand `json:"customCommand,omitempty"`
	// tableLock keeps a lock on one table, so that the application's statements wait. It
	// needs the policy's spec.probe.
	// +optional
	TableLock *TableLock `json:"tableLock,omitempty"`
	// queryBurst asks the server small statements beside its clients. It needs the
	// policy's spec.probe.
	// +optional
	QueryBurst *QueryBurst `json:"queryBurst,omitempty"`
}
