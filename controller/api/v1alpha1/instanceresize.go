package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// Conditions of an InstanceResize.
const (
	// ResizeAccepted is true when the request can be carried out.
	ResizeAccepted = "Accepted"
	// ResizeComplete is true when the agents have verified the new size of every target. It is false,
	// with a reason, while the resize is in progress or if it did not succeed.
	ResizeComplete = "Complete"
	// ResizeKept is false while a pod that was recreated after the resize has its template's size, or a
	// resized cache has been reset. The condition is absent until that first happens.
	ResizeKept = "Kept"
	// ResizeOperatorConflict is true when the operator of a target may stall or restart the pod because of the
	// resize. It is absent otherwise.
	ResizeOperatorConflict = "OperatorConflict"
)

// ResizePhase is the lifecycle phase of a resize.
//
// +kubebuilder:validation:Enum=Pending;Running;Complete;DryRun;RolledBack;Failed;Refused
type ResizePhase string

// Phases of a resize.
const (
	ResizePending ResizePhase = "Pending"
	ResizeRunning ResizePhase = "Running"
	ResizeDone    ResizePhase = "Complete"
	// ResizeDryRun means that every target was checked and nothing was changed.
	ResizeDryRun     ResizePhase = "DryRun"
	ResizeRolledBack ResizePhase = "RolledBack"
	ResizeFailed     ResizePhase = "Failed"
	ResizeRefused    ResizePhase = "Refused"
)

// InstanceResize changes the CPU and memory of running instances without a restart. It resizes one instance at
// a time, replicas before the primary, and runs once. It can also change the NUMA placement of one instance.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=irz,categories=mooring
// +kubebuilder:printcolumn:name="Policy",type=string,JSONPath=`.spec.target.policy`
// +kubebuilder:printcolumn:name="CPU",type=string,JSONPath=`.spec.resources.cpu`
// +kubebuilder:printcolumn:name="Memory",type=string,JSONPath=`.spec.resources.memory`
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.conditions[?(@.type=="Complete")].reason`
// +kubebuilder:printcolumn:name="Done",type=string,JSONPath=`.status.progress`
// +kubebuilder:printcolumn:name="%",type=integer,JSONPath=`.status.percent`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type InstanceResize struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec selects the instances and specifies their new size.
	// +required
	// +kubebuilder:validation:XValidation:rule="self.target == oldSelf.target && has(self.resources) == has(oldSelf.resources) && (!has(self.resources) || self.resources == oldSelf.resources) && has(self.numa) == has(oldSelf.numa) && (!has(self.numa) || self.numa == oldSelf.numa) && has(self.cache) == has(oldSelf.cache) && (!has(self.cache) || self.cache == oldSelf.cache) && has(self.soak) == has(oldSelf.soak) && (!has(self.soak) || self.soak == oldSelf.soak) && has(self.approval) == has(oldSelf.approval) && (!has(self.approval) || self.approval == oldSelf.approval) && (has(self.aboveRed) && self.aboveRed) == (has(oldSelf.aboveRed) && oldSelf.aboveRed) && has(self.timeout) == has(oldSelf.timeout) && (!has(self.timeout) || self.timeout == oldSelf.timeout) && (has(self.dryRun) && self.dryRun) == (has(oldSelf.dryRun) && oldSelf.dryRun)",message="the spec cannot be changed, except for abort, suspend and approved; delete the resize and create another"
	// +kubebuilder:validation:XValidation:rule="!has(oldSelf.approved) || (has(self.approved) && oldSelf.approved.all(p, p in self.approved))",message="an approval cannot be removed: set suspend to pause the resize"
	// +kubebuilder:validation:XValidation:rule="!(has(oldSelf.abort) && oldSelf.abort) || (has(self.abort) && self.abort)",message="abort cannot be unset"
	// +kubebuilder:validation:XValidation:rule="(has(self.ignoreOperator) && self.ignoreOperator) == (has(oldSelf.ignoreOperator) && oldSelf.ignoreOperator)",message="ignoreOperator cannot be changed; delete the resize and create another"
	// +kubebuilder:validation:XValidation:rule="has(self.acceptRisks) == has(oldSelf.acceptRisks) && (!has(self.acceptRisks) || self.acceptRisks == oldSelf.acceptRisks)",message="acceptRisks cannot be changed; delete the resize and create another"
	Spec InstanceResizeSpec `json:"spec"`
	// status is the observed progress of the resize.
	// +optional
	Status InstanceResizeStatus `json:"status,omitempty"`
}

// CacheHandling specifies what happens to a server's own cache when its memory limit changes.
//
// +kubebuilder:validation:Enum=Leave;Follow
type CacheHandling string

// Values of CacheHandling.
const (
	CacheLeave  CacheHandling = "Leave"
	CacheFollow CacheHandling = "Follow"
)

// ResizeApproval selects the instances that need manual approval before they are resized.
//
// +kubebuilder:validation:Enum=None;Primary;Each
type ResizeApproval string

// Values of ResizeApproval.
const (
	ApprovalNone ResizeApproval = "None"
	// ApprovalPrimary requires approval for the primary, which is resized last. After a switchover, that
	// pod is a replica and needs no approval.
	ApprovalPrimary ResizeApproval = "Primary"
	ApprovalEach    ResizeApproval = "Each"
)

// InstanceResizeSpec selects instances and specifies their new size.
//
// +kubebuilder:validation:XValidation:rule="!has(self.cache) || self.cache != 'Follow' || has(self.resources) && has(self.resources.memory)",message="cache: Follow requires resources.memory"
// +kubebuilder:validation:XValidation:rule="has(self.resources) != has(self.numa)",message="specify exactly one of resources and numa"
// +kubebuilder:validation:XValidation:rule="!has(self.numa) || has(self.target.pods) && size(self.target.pods) == 1 && !has(self.soak)",message="numa requires exactly one pod in target.pods, and no soak"
type InstanceResizeSpec struct {
	// target selects the instances to resize.
	// +required
	Target ResizeTarget `json:"target"`
	// resources is the new size. Requests that equal their limits change with them, so the pod keeps its QoS
	// class.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!has(self.cpu) || type(self.cpu) == int || !self.cpu.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent of cpu must be a whole number below 100"
	// +kubebuilder:validation:XValidation:rule="!has(self.memory) || type(self.memory) == int || !self.memory.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent of memory must be a whole number below 100"
	Resources ResizeResources `json:"resources,omitzero"`
	// numa pins one instance to a NUMA node, or unpins it. Set it instead of resources.
	// +optional
	NUMA *NUMAPin `json:"numa,omitempty"`
	// cache specifies what happens to the server's own cache (the InnoDB buffer pool or Redis maxmemory) when the
	// memory limit changes. Leave does not change it. Follow keeps it at the same proportion of the limit: it
	// grows after the limit grows, and shrinks before the limit shrinks. Follow requires spec.probe in the policy,
	// with an account that may set the cache size.
	// +optional
	// +kubebuilder:default=Leave
	Cache CacheHandling `json:"cache,omitempty"`
	// soak monitors each instance at its new size before the next one is resized. If a limit is violated, that
	// instance and all earlier ones are rolled back. An instance that shrinks is always monitored; these limits
	// take precedence over the default ones.
	// +optional
	Soak *crdtypes.Soak `json:"soak,omitempty"`
	// approval selects the instances that wait until their pod is listed in approved: None, Primary (which is
	// resized last) or Each. The policy's spec.resize can require more approvals.
	// +optional
	Approval ResizeApproval `json:"approval,omitempty"`
	// approved lists the pods that are approved for resizing. Pods can be added at any time.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	// +kubebuilder:validation:items:MaxLength=253
	Approved []string `json:"approved,omitempty"`
	// reapproved repeats approvals that did not satisfy a policy's fourEyes. Append a pod from approved to approve
	// it again as the current user.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=253
	Reapproved []string `json:"reapproved,omitempty"`
	// suspend pauses the resize before the next instance. The current instance and any rollback in progress still
	// complete. It can be set and unset at any time.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// abort rolls the resize back: first the current instance, then the resized instances in reverse order. It can
	// be set until the resize finishes, and cannot be unset.
	// +optional
	Abort bool `json:"abort,omitempty"`
	// aboveRed allows limits that put a node above the red threshold of its NodePool. Such a resize is otherwise
	// rejected. It has no effect in a NodePool that sets forbidAboveRed.
	// +optional
	AboveRed bool `json:"aboveRed,omitempty"`
	// ignoreOperator allows resizing pods whose operator deletes a pod that differs from its template, such as
	// KubeBlocks and ob-operator. Such a resize is otherwise rejected as WouldRestart. Set it only if the operator
	// is configured to ignore in-place resizes.
	// +optional
	IgnoreOperator bool `json:"ignoreOperator,omitempty"`
	// ignoreWindows lets the resize run outside the policy's change windows, for emergencies. It can also be set
	// while the resize waits.
	// +optional
	IgnoreWindows bool `json:"ignoreWindows,omitempty"`
	// acceptRisks lets a decrease start despite these risks. Maintenance: a rollout, a drain or a backup is in progress.
	// UnknownCache: the server's full cache is not known to fit the new memory limit. Other risks do not apply.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=5
	AcceptRisks []Risk `json:"acceptRisks,omitempty"`
	// timeout is how long resizing one instance may take before it is rolled back. For a CPU reduction, it applies
	// to each step.
	// +optional
	// +kubebuilder:default="2m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Timeout crdtypes.Duration `json:"timeout,omitempty"`
	// dryRun runs all checks and plans the resize without changing anything.
	// +optional
	DryRun bool `json:"dryRun,omitempty"`
}

// NUMAPin changes the NUMA placement of a running instance.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.unpin) && self.unpin) || !has(self.node) && !(has(self.force) && self.force)",message="unpin cannot be combined with node or force"
type NUMAPin struct {
	// node is the NUMA node. Defaults to the one that fits best.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1023
	Node *int32 `json:"node,omitempty"`
	// unpin lets the instance use all NUMA nodes again.
	// +optional
	Unpin bool `json:"unpin,omitempty"`
	// force allows a migration that takes more than 10 minutes. Such a pin is otherwise rejected.
	// +optional
	Force bool `json:"force,omitempty"`
}

// ResizeTarget selects instances of one policy.
type ResizeTarget struct {
	// policy is the name of the DatabasePolicy, in the same namespace, that declares the instances.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Policy string `json:"policy"`
	// cluster restricts the target to one database cluster.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Cluster string `json:"cluster,omitempty"`
	// role restricts the target to instances with this role.
	// +optional
	Role Role `json:"role,omitempty"`
	// pods restricts the target to the pods with these names.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	// +kubebuilder:validation:items:MaxLength=253
	Pods []string `json:"pods,omitempty"`
}

// ResizeResources is the size of an instance. Requests that equal their limits change with them, so the pod
// keeps its QoS class.
//
// +kubebuilder:validation:XValidation:rule="has(self.cpu) || has(self.memory)",message="specify cpu, memory or both"
type ResizeResources struct {
	// cpu is the CPU limit.
	// +optional
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// memory is the memory limit.
	// +optional
	Memory *resource.Quantity `json:"memory,omitempty"`
}

// InstanceResizeStatus is the observed progress of a resize.
type InstanceResizeStatus struct {
	// observedGeneration is the generation of the spec that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is the lifecycle phase of the resize.
	// +optional
	Phase ResizePhase `json:"phase,omitempty"`
	// requestedBy is the user who created the resize. It is empty if the user is unknown.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	RequestedBy string `json:"requestedBy,omitempty"`
	// progress is the number of finished targets out of the total.
	// +optional
	Progress string `json:"progress,omitempty"`
	// percent is the progress as a percentage of the expected time. It decreases only during a rollback.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100
	Percent int32 `json:"percent,omitempty"`
	// targets lists the instances in the order in which they are resized.
	// +optional
	// +listType=map
	// +listMapKey=pod
	// +kubebuilder:validation:MaxItems=128
	Targets []ResizeTargetStatus `json:"targets,omitempty"`
	// next is the pod that is waiting for approval.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Next string `json:"next,omitempty"`
	// soak is the effective soak, taken from the spec or the policy.
	// +optional
	Soak *crdtypes.Soak `json:"soak,omitempty"`
	// approval is the effective approval mode: the stricter of the spec's and the policy's.
	// +optional
	Approval ResizeApproval `json:"approval,omitempty"`
	// fourEyes is true if the policy requires approvals from a user other than the requester.
	// +optional
	FourEyes bool `json:"fourEyes,omitempty"`
	// conditions contains Accepted, Complete, Kept and OperatorConflict.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// admitted is the last spec that the controller admitted. It is set only on Kubernetes before 1.30.
	// +optional
	Admitted *AdmittedSpec `json:"admitted,omitempty"`
}

// ResizeTargetStatus is the progress of the resize on one instance.
type ResizeTargetStatus struct {
	// pod is the name of the pod.
	Pod string `json:"pod"`
	// uid is the UID of the pod. It distinguishes the pod from a recreated pod with the same name.
	// +optional
	UID string `json:"uid,omitempty"`
	// container is the container whose limits change.
	// +optional
	Container string `json:"container,omitempty"`
	// node is the node that runs the pod.
	// +optional
	Node string `json:"node,omitempty"`
	// role is the role of the instance when its resize started.
	// +optional
	Role string `json:"role,omitempty"`
	// state is the state of the resize on this target.
	State crdtypes.ResizeState `json:"state"`
	// from is the original size.
	// +optional
	From *ResizeResources `json:"from,omitempty"`
	// asked is the most recently requested size. CPU is reduced in steps of 20%.
	// +optional
	Asked *ResizeResources `json:"asked,omitempty"`
	// memoryStepPercent is by how much each step reduces memory, if the server needs time to follow its limit.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100
	MemoryStepPercent int32 `json:"memoryStepPercent,omitempty"`
	// templateSize is the size of the pod after it was recreated from its template, if that differs from the
	// requested size.
	// +optional
	TemplateSize *ResizeResources `json:"templateSize,omitempty"`
	// ownerPatch is the kubectl command that sets the requested size in the template of the pod's owner. It is set
	// with templateSize, if the owner is known.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	OwnerPatch string `json:"ownerPatch,omitempty"`
	// ownerUID is the UID of the pod's controller.
	// +optional
	OwnerUID string `json:"ownerUID,omitempty"`
	// revision is the revision of the pod's template, if its owner sets one.
	// +optional
	Revision string `json:"revision,omitempty"`
	// cache is the original size of the server's own cache, if spec.cache is Follow.
	// +optional
	Cache *resource.Quantity `json:"cache,omitempty"`
	// newCache is the size that the server's cache gets, if that is the desired size of its database cluster.
	// +optional
	NewCache *resource.Quantity `json:"newCache,omitempty"`
	// requests are the original requests, if the policy scales them.
	// +optional
	Requests *ResizeResources `json:"requests,omitempty"`
	// warning is set if the node does not reserve the growth, or the server cannot use it.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Warning string `json:"warning,omitempty"`
	// down is true if the server was not running, or had just been OOM-killed. Such a target grows first and is not
	// monitored.
	// +optional
	Down bool `json:"down,omitempty"`
	// exits is how often the container had ended when its size was verified.
	// +optional
	Exits int32 `json:"exits,omitempty"`
	// method is the component that wrote the limits: kubelet or agent.
	// +optional
	Method string `json:"method,omitempty"`
	// observedOwner is the kind of the pod's owner, if that owner might restart a resized pod. The first pod of
	// each such kind is observed for one minute before the next pod is resized.
	// +optional
	ObservedOwner string `json:"observedOwner,omitempty"`
	// approvedBy is the user who added the pod to spec.approved. It is empty if the user is unknown.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	ApprovedBy string `json:"approvedBy,omitempty"`
	// guards lists the limits that apply while the instance is monitored.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=6
	Guards []crdtypes.GuardStatus `json:"guards,omitempty"`
	// restarts is the container's restart count when its resize started.
	// +optional
	Restarts int32 `json:"restarts,omitempty"`
	// percent is the progress of this instance, as a percentage.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100
	Percent int32 `json:"percent,omitempty"`
	// now contains live measurements while the instance is being resized. It is updated every few seconds.
	// +optional
	Now *ResizeFigures `json:"now,omitempty"`
	// startedAt is when the resize of this instance, or its latest step, started.
	// +optional
	StartedAt *metav1.MicroTime `json:"startedAt,omitempty"`
	// finishedAt is when the new size was verified or the attempt was abandoned.
	// +optional
	FinishedAt *metav1.MicroTime `json:"finishedAt,omitempty"`
	// message describes the verified limits, or the cause of a delay or failure.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// ResizeFigures contains the current measurements of an instance, reported by its agent. Values that are not
// measured are omitted.
type ResizeFigures struct {
	// at is when the values last changed.
	At metav1.Time `json:"at"`
	// cpu is the CPU limit in the cgroup.
	// +optional
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// cpuUsed is the CPU usage, in cores.
	// +optional
	CPUUsed *resource.Quantity `json:"cpuUsed,omitempty"`
	// memory is the memory limit in the cgroup.
	// +optional
	Memory *resource.Quantity `json:"memory,omitempty"`
	// memoryUsed is the memory usage, excluding page cache.
	// +optional
	MemoryUsed *resource.Quantity `json:"memoryUsed,omitempty"`
	// p99 is the p99 statement latency.
	// +optional
	P99 crdtypes.Duration `json:"p99,omitempty"`
}

// InstanceResizeList is a list of resizes.
//
// +kubebuilder:object:root=true
type InstanceResizeList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []InstanceResize `json:"items"`
}

// PolicyCacheFits is a condition of a DatabasePolicy. It is false while a server's cache exceeds its memory limit or
// has been reset after a resize, and absent otherwise.
const PolicyCacheFits = "CacheFits"
