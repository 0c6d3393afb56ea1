package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// Conditions of a ChaosExperiment.
const (
	// TargetsResolved is true when every target is one known instance.
	TargetsResolved = "TargetsResolved"
	// FaultActive is true while the fault is active on every target.
	FaultActive = "Active"
	// EffectObserved is true once the kernel applied the fault on every target.
	EffectObserved = "EffectObserved"
	// RecoveryVerified is true when every target has its original settings again. For a custom command,
	// it is true when the revert command has succeeded.
	RecoveryVerified = "RecoveryVerified"
	// SteadyState is true while no guard is violated. Only experiments with guards have it.
	SteadyState = "SteadyState"
	// WithinBlastRadius is false if the controller stopped the fault because another member or its node failed, or
	// because maintenance started.
	WithinBlastRadius = "WithinBlastRadius"
	// CutShort is true if the fault ended before its deadline on a target, and unknown if it may have. Other
	// experiments do not have it. Unless the reason is ContainerExited, the experiment does not pass.
	CutShort = "CutShort"
)

// ExperimentPhase is the lifecycle phase of an experiment.
//
// +kubebuilder:validation:Enum=Pending;Active;Recovering;Recovered;Aborted;DryRun;Refused;Failed
type ExperimentPhase string

// Phases of an experiment.
const (
	ExperimentPending    ExperimentPhase = "Pending"
	ExperimentActive     ExperimentPhase = "Active"
	ExperimentRecovering ExperimentPhase = "Recovering"
	// ExperimentRecovered means that the fault ended as specified and left no residue. Mooring cannot
	// revert the effect of a signal on a server; RecoveryVerified states this. CutShort states whether the fault
	// ended early, for example with its agent or container.
	ExperimentRecovered ExperimentPhase = "Recovered"
	// ExperimentAborted means ended by spec.abort, by deletion, by a guard or because of a wider outage.
	ExperimentAborted ExperimentPhase = "Aborted"
	// ExperimentDryRun means that the fault was checked and planned on every target, but not injected.
	ExperimentDryRun ExperimentPhase = "DryRun"
	// ExperimentRefused means that the experiment never started. The conditions give the reason.
	ExperimentRefused ExperimentPhase = "Refused"
	// ExperimentFailed means that the experiment started but did not run as specified, or that its
	// rollback was not verified.
	ExperimentFailed ExperimentPhase = "Failed"
)

// ChaosExperiment injects a fault into instances of one DatabasePolicy for a limited time. It runs once. The
// fault expires even if the controller, the agent and the API server are all unavailable.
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
// +kubebuilder:printcolumn:name="Cut short",type=string,JSONPath=`.status.conditions[?(@.type=="CutShort")].reason`
// +kubebuilder:printcolumn:name="RTO",type=string,JSONPath=`.status.verdict.recoveryTime`,priority=1
// +kubebuilder:printcolumn:name="RPO",type=string,JSONPath=`.status.verdict.dataLossWindow`,priority=1
// +kubebuilder:printcolumn:name="Report",type=string,JSONPath=`.status.report`,priority=1
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type ChaosExperiment struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the fault, its targets and its duration.
	// +required
	// +kubebuilder:validation:XValidation:rule="self.target == oldSelf.target && self.fault == oldSelf.fault && self.duration == oldSelf.duration && self.onControlLoss == oldSelf.onControlLoss && self.onAgentRestart == oldSelf.onAgentRestart && self.onContainerRestart == oldSelf.onContainerRestart && has(self.guards) == has(oldSelf.guards) && (!has(self.guards) || self.guards == oldSelf.guards) && has(self.metrics) == has(oldSelf.metrics) && (!has(self.metrics) || self.metrics == oldSelf.metrics) && has(self.canary) == has(oldSelf.canary) && (!has(self.canary) || self.canary == oldSelf.canary) && has(self.scenario) == has(oldSelf.scenario) && (!has(self.scenario) || self.scenario == oldSelf.scenario) && has(self.startingDeadline) == has(oldSelf.startingDeadline) && (!has(self.startingDeadline) || self.startingDeadline == oldSelf.startingDeadline) && has(self.startAt) == has(oldSelf.startAt) && (!has(self.startAt) || self.startAt == oldSelf.startAt) && (has(self.allowWiderOutage) && self.allowWiderOutage) == (has(oldSelf.allowWiderOutage) && oldSelf.allowWiderOutage) && (has(self.dryRun) && self.dryRun) == (has(oldSelf.dryRun) && oldSelf.dryRun)",message="the spec cannot be changed, except for abort, suspend and priority; delete the experiment and create another"
	// +kubebuilder:validation:XValidation:rule="has(self.acceptRisks) == has(oldSelf.acceptRisks) && (!has(self.acceptRisks) || self.acceptRisks == oldSelf.acceptRisks)",message="acceptRisks cannot be changed; delete the experiment and create another"
	// +kubebuilder:validation:XValidation:rule="!(has(oldSelf.abort) && oldSelf.abort) || (has(self.abort) && self.abort)",message="abort cannot be unset"
	Spec ChaosExperimentSpec `json:"spec"`
	// status is the observed state of the experiment.
	// +optional
	Status ChaosExperimentStatus `json:"status,omitempty"`
}

// ChaosExperimentSpec describes a fault, its targets and its duration.
type ChaosExperimentSpec struct {
	// target selects the instances that receive the fault.
	// +required
	Target ChaosTarget `json:"target"`
	// fault is the fault to inject. Set exactly one of its fields.
	// +required
	Fault Fault `json:"fault"`
	// duration is how long the fault lasts on each target, from 1s to 24h.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Duration metav1.Duration `json:"duration"`
	// guards define the steady state. The controller stops the fault if a guard is violated.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=6
	Guards []Guard `json:"guards,omitempty"`
	// metrics are limits on Prometheus queries. The controller stops the fault if one is violated. Requires the
	// controller's --prometheus flag.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=6
	Metrics []MetricGuard `json:"metrics,omitempty"`
	// canary measures write downtime and lost commits with a client of its own. Requires the canary component.
	// +optional
	Canary *Canary `json:"canary,omitempty"`
	// onControlLoss specifies what the agent does if it loses contact with the controller. Recover stops the
	// fault. ContinueUntilDeadline keeps the fault active until its deadline.
	// +optional
	// +kubebuilder:default=Recover
	OnControlLoss OnControlLoss `json:"onControlLoss,omitempty"`
	// onAgentRestart specifies what happens after the agent is restarted or replaced, which ends the fault on its
	// node. End does not inject the fault again. Resume injects it again for the remaining time.
	// +optional
	// +kubebuilder:default=End
	OnAgentRestart OnRestart `json:"onAgentRestart,omitempty"`
	// onContainerRestart specifies what happens after the target container exits, which ends most faults. End does
	// not inject the fault again. Resume injects it into the new container for the remaining time. Network faults
	// and faults on whole volumes stay active across container restarts.
	// +optional
	// +kubebuilder:default=End
	OnContainerRestart OnRestart `json:"onContainerRestart,omitempty"`
	// allowWiderOutage keeps the fault active when other members of the database cluster or their nodes fail. The
	// availability limit is still checked before the fault starts.
	// +optional
	AllowWiderOutage bool `json:"allowWiderOutage,omitempty"`
	// acceptRisks lets the fault run despite these risks. UnconfirmedCopy: it removes a primary, and no other member is
	// confirmed to have the data. BlockedCommits: it removes a member that the primary's commits may need.
	// Maintenance: a rollout, a drain or a backup is in progress, or starts later. LivenessRestart: a liveness probe
	// restarts a server whose data may not survive.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=5
	AcceptRisks []Risk `json:"acceptRisks,omitempty"`
	// scenario documents the purpose of the experiment and its emergency steps. It appears in the report and does
	// not affect the fault.
	// +optional
	Scenario *Scenario `json:"scenario,omitempty"`
	// priority orders experiments that are waiting to start. The highest priority starts first. Among equal
	// priorities, the oldest experiment starts first.
	// +optional
	// +kubebuilder:validation:Minimum=-1000
	// +kubebuilder:validation:Maximum=1000
	Priority int32 `json:"priority,omitempty"`
	// startAt delays the experiment until this time, such as 2027-03-06T22:00:00Z. The experiment is rejected if it
	// has not started five minutes plus startingDeadline later. A dry run ignores this field.
	// +optional
	StartAt *metav1.Time `json:"startAt,omitempty"`
	// startingDeadline is how long the experiment may wait for a temporary obstacle to clear, such as another
	// experiment in progress. Defaults to 10s.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('24h')",message="must be from 10s to 24h"
	StartingDeadline *crdtypes.Duration `json:"startingDeadline,omitempty"`
	// suspend prevents the experiment from starting until it is unset. It does not affect an experiment that has
	// started; set abort to stop one.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// dryRun runs all checks and plans the fault without injecting it.
	// +optional
	DryRun bool `json:"dryRun,omitempty"`
	// abort stops the experiment immediately. It can be set at any time and cannot be unset.
	// +optional
	Abort bool `json:"abort,omitempty"`
}

// OnControlLoss specifies what happens to a fault when the agent loses contact with the controller.
//
// +kubebuilder:validation:Enum=Recover;ContinueUntilDeadline
type OnControlLoss string

// Values of OnControlLoss.
const (
	Recover               OnControlLoss = "Recover"
	ContinueUntilDeadline OnControlLoss = "ContinueUntilDeadline"
)

// OnRestart specifies whether a fault is injected again after its agent or container restarts.
//
// +kubebuilder:validation:Enum=End;Resume
type OnRestart string

// Values of OnRestart.
const (
	End    OnRestart = "End"
	Resume OnRestart = "Resume"
)

// ChaosTarget selects instances of one policy.
//
// +kubebuilder:validation:XValidation:rule="!has(self.site) || !has(self.role) && !has(self.pods) && !has(self.selector)",message="site selects all instances in the site and cannot be combined with role, pods or selector"
// +kubebuilder:validation:XValidation:rule="!has(self.site) || has(self.count) && type(self.count) == string && self.count == '100%'",message="site selects all instances in the site: set count to 100%"
type ChaosTarget struct {
	// policy is the name of the DatabasePolicy, in the same namespace, that declares the instances.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Policy string `json:"policy"`
	// selector restricts the target to pods with matching labels.
	// +optional
	Selector *metav1.LabelSelector `json:"selector,omitempty"`
	// cluster restricts the target to one database cluster.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Cluster string `json:"cluster,omitempty"`
	// role restricts the target to instances that have this role when the fault starts.
	// +optional
	Role Role `json:"role,omitempty"`
	// pods restricts the target to the pods with these names.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	// +kubebuilder:validation:items:MaxLength=253
	Pods []string `json:"pods,omitempty"`
	// site selects all instances on the nodes of one zone or other failure domain. It requires a count of 100%, and
	// cannot be combined with role, pods or selector.
	// +optional
	Site *Site `json:"site,omitempty"`
	// count is how many of the matching instances receive the fault, as a number or a percentage. A percentage is
	// rounded down, to a minimum of one instance. The experiment's UID determines which instances are chosen.
	// +optional
	// +kubebuilder:default=1
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 && self <= 1000000 : self.matches('^([1-9]|[1-9][0-9]|100)%$')",message="must be a number from 1 to 1000000 or a percentage such as 50%"
	Count *intstr.IntOrString `json:"count,omitempty"`
}

// Fault is one kind of fault with its parameters. Set exactly one field.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:MaxProperties=1
type Fault struct {
	// networkDelay delays every packet that the instance receives.
	// +optional
	NetworkDelay *NetworkDelay `json:"networkDelay,omitempty"`
	// networkLoss drops packets that the instance receives or sends.
	// +optional
	NetworkLoss *NetworkLoss `json:"networkLoss,omitempty"`
	// networkDuplicate duplicates packets that the instance receives.
	// +optional
	NetworkDuplicate *NetworkDuplicate `json:"networkDuplicate,omitempty"`
	// networkReorder reorders packets that the instance receives.
	// +optional
	NetworkReorder *NetworkReorder `json:"networkReorder,omitempty"`
	// networkCorrupt flips one bit in packets that the instance receives.
	// +optional
	NetworkCorrupt *NetworkCorrupt `json:"networkCorrupt,omitempty"`
	// networkBandwidth limits the incoming bandwidth of the instance.
	// +optional
	NetworkBandwidth *NetworkBandwidth `json:"networkBandwidth,omitempty"`
	// networkImpair combines several network faults, such as delay and packet loss.
	// +optional
	NetworkImpair *NetworkImpair `json:"networkImpair,omitempty"`
	// networkPartition drops all packets between the instance and its peers.
	// +optional
	NetworkPartition *NetworkPartition `json:"networkPartition,omitempty"`
	// networkRefuse refuses new connections to the instance.
	// +optional
	NetworkRefuse *NetworkRefuse `json:"networkRefuse,omitempty"`
	// networkReset resets connections to the instance when the instance sends a response on them.
	// +optional
	NetworkReset *NetworkReset `json:"networkReset,omitempty"`
	// statementDelay delays the requests that match one statement.
	// +optional
	StatementDelay *StatementDelay `json:"statementDelay,omitempty"`
	// statementError fails the requests that match one statement.
	// +optional
	StatementError *StatementError `json:"statementError,omitempty"`
	// dnsError makes the instance's DNS queries return an error or time out.
	// +optional
	DNSError *DNSError `json:"dnsError,omitempty"`
	// dnsWrong makes the instance's DNS queries resolve to an incorrect address.
	// +optional
	DNSWrong *DNSWrong `json:"dnsWrong,omitempty"`
	// dnsDelay delays the responses to the instance's DNS queries.
	// +optional
	DNSDelay *DNSDelay `json:"dnsDelay,omitempty"`
	// ioError fails reads or writes on the file system of the data directory.
	// +optional
	IOError *IOError `json:"ioError,omitempty"`
	// diskFull fails writes and file creation as if no space were left on the device.
	// +optional
	DiskFull *DiskFull `json:"diskFull,omitempty"`
	// diskReadOnly makes the data device, or selected files, read-only.
	// +optional
	DiskReadOnly *UnreachableFiles `json:"diskReadOnly,omitempty"`
	// diskCorruption makes reads of data files return one corrupted byte.
	// +optional
	DiskCorruption *DiskCorruption `json:"diskCorruption,omitempty"`
	// fileMissing makes files appear not to exist when the instance opens them.
	// +optional
	FileMissing *UnreachableFiles `json:"fileMissing,omitempty"`
	// fileDenied denies the instance permission to open files.
	// +optional
	FileDenied *UnreachableFiles `json:"fileDenied,omitempty"`
	// fileLocked prevents files from being deleted, renamed or truncated.
	// +optional
	FileLocked *UnreachableFiles `json:"fileLocked,omitempty"`
	// descriptorExhaustion simulates running out of file descriptors: the instance cannot open files or accept
	// connections.
	// +optional
	DescriptorExhaustion *DescriptorExhaustion `json:"descriptorExhaustion,omitempty"`
	// startDenied prevents any program from starting in the instance's pod.
	// +optional
	StartDenied *StartDenied `json:"startDenied,omitempty"`
	// freeze pauses all processes of the instance.
	// +optional
	Freeze *Freeze `json:"freeze,omitempty"`
	// schedulingDelay periodically pauses all threads of the instance for a short time.
	// +optional
	SchedulingDelay *SchedulingDelay `json:"schedulingDelay,omitempty"`
	// cpuThrottle lowers the CPU limit of the instance.
	// +optional
	CPUThrottle *CPUThrottle `json:"cpuThrottle,omitempty"`
	// memoryPressure restricts the instance to less memory than it currently uses, without killing processes.
	// +optional
	MemoryPressure *MemoryPressure `json:"memoryPressure,omitempty"`
	// threadLimit prevents the instance from creating threads and processes.
	// +optional
	ThreadLimit *ThreadLimit `json:"threadLimit,omitempty"`
	// diskThrottle limits the instance's I/O on the disk that contains its data directory or another declared
	// directory. The fault is rejected if other workloads have data on the same file system.
	// +optional
	DiskThrottle *DiskThrottle `json:"diskThrottle,omitempty"`
	// diskDelay adds latency to each I/O request on the volume that contains the instance's data directory or
	// another declared directory.
	// +optional
	DiskDelay *DiskDelay `json:"diskDelay,omitempty"`
	// processHang pauses one process of the instance while the others keep running.
	// +optional
	ProcessHang *ProcessHang `json:"processHang,omitempty"`
	// processKill sends one signal to the server. It completes immediately and cannot be rolled back. The duration
	// is the deadline for sending the signal.
	// +optional
	ProcessKill *ProcessKill `json:"processKill,omitempty"`
	// containerKill kills the instance's container and all its processes, once.
	// +optional
	ContainerKill *ContainerKill `json:"containerKill,omitempty"`
	// podKill deletes the instance's pod, once. The duration is how long the controller waits for a replacement
	// pod.
	// +optional
	PodKill *PodKill `json:"podKill,omitempty"`
	// clockSkew shifts the wall clock of a PostgreSQL or Redis server.
	// +optional
	ClockSkew *ClockSkew `json:"clockSkew,omitempty"`
	// cpuBurn consumes CPU time within the instance's own CPU limit.
	// +optional
	CPUBurn *CPUBurn `json:"cpuBurn,omitempty"`
	// memoryLoad consumes memory in the instance's pod, and releases it when the database needs it.
	// +optional
	MemoryLoad *MemoryLoad `json:"memoryLoad,omitempty"`
	// diskFill fills the file system of the data directory or of another declared directory. The file system must
	// be dedicated to the instance.
	// +optional
	DiskFill *DiskFill `json:"diskFill,omitempty"`
	// nodeIsolate disconnects all databases on the instance's node from the network at the same time. Like
	// nodeRestart and nodePowerOff, it supports one target at a time. The node's agent and the policies of all
	// instances on the node must allow node faults.
	// +optional
	NodeIsolate *NodeFault `json:"nodeIsolate,omitempty"`
	// nodeRestart reboots the instance's node without a shutdown. By default it syncs the file systems first, so
	// no writes are lost. The duration is how long the reboot may take.
	// +optional
	NodeRestart *NodeFault `json:"nodeRestart,omitempty"`
	// nodePowerOff syncs the file systems of the instance's node, powers it off, and powers it on again when the
	// fault ends.
	// +optional
	NodePowerOff *NodeFault `json:"nodePowerOff,omitempty"`
	// ioHang blocks the instance's attempts to open or read files on its data volume until the fault ends.
	// +optional
	IOHang *IOHang `json:"ioHang,omitempty"`
	// connectionFlood opens connections to the server that never log in.
	// +optional
	ConnectionFlood *ConnectionFlood `json:"connectionFlood,omitempty"`
	// portOccupied binds the server's port as soon as the server exits, as another program would.
	// +optional
	PortOccupied *PortOccupied `json:"portOccupied,omitempty"`
	// customCommand runs a command from the agent's allowlist, and runs the matching revert command when the fault
	// ends.
	// +optional
	CustomCommand *CustomCommand `json:"customCommand,omitempty"`
	// tableLock locks one table so that the application's statements wait. Requires spec.probe in the policy.
	// +optional
	TableLock *TableLock `json:"tableLock,omitempty"`
	// queryBurst runs small statements on the server in addition to the client load. Requires spec.probe in the
	// policy.
	// +optional
	QueryBurst *QueryBurst `json:"queryBurst,omitempty"`
}
