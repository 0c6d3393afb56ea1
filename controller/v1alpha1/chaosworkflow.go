package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// WorkflowComplete is the condition of a ChaosWorkflow that is true when every step went
// as asked.
const WorkflowComplete = "Complete"

// WorkflowPhase is where a workflow stands.
// +kubebuilder:validation:Enum=Running;Waiting;Suspended;Succeeded;Failed;Aborted
type WorkflowPhase string

// Phases of a workflow.
const (
	WorkflowRunning WorkflowPhase = "Running"
	// WorkflowWaiting means that a person has to approve the next step.
	WorkflowWaiting   WorkflowPhase = "Waiting"
	WorkflowSuspended WorkflowPhase = "Suspended"
	WorkflowSucceeded WorkflowPhase = "Succeeded"
	WorkflowFailed    WorkflowPhase = "Failed"
	WorkflowAborted   WorkflowPhase = "Aborted"
)

// Over says that no further step is taken.
func (p WorkflowPhase) Over() bool {
	return p == WorkflowSucceeded || p == WorkflowFailed || p == WorkflowAborted
}

// ChaosWorkflow is a drill of several steps, one after another: experiments, alone or
// several at once, pauses, approvals, and waits until the databases are well again. Each
// experiment becomes a ChaosExperiment of its own, with all that limits one.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=chaoswf,categories=mooring
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="Progress",type=string,JSONPath=`.status.progress`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Complete")].message`
// +kubebuilder:printcolumn:name="Report",type=string,JSONPath=`.status.report`,priority=1
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 180",message="the name may have 180 characters, as those of its experiments have step and name behind it"
type ChaosWorkflow struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +required
	// +kubebuilder:validation:XValidation:rule="self.experiments == oldSelf.experiments && self.steps == oldSelf.steps",message="experiments and steps cannot be changed; create another workflow under a name of its own"
	// +kubebuilder:validation:XValidation:rule="!(has(oldSelf.abort) && oldSelf.abort) || (has(self.abort) && self.abort)",message="abort cannot be taken back"
	Spec ChaosWorkflowSpec `json:"spec"`
	// +optional
	Status ChaosWorkflowStatus `json:"status,omitempty"`
}

// ChaosWorkflowSpec says what is done in which order.
// +kubebuilder:validation:XValidation:rule="self.steps.all(s, (!has(s.run) || s.run.all(r, self.experiments.exists_one(e, e.name == r))) && (!has(s.parallel) || s.parallel.all(p, !has(p.run) || p.run.all(r, self.experiments.exists_one(e, e.name == r)))))",message="run has to name experiments of this workflow"
// +kubebuilder:validation:XValidation:rule="self.steps.all(s, !has(s.parallel) || s.parallel.all(p, self.steps.exists_one(t, t.name == p.name || has(t.parallel) && t.parallel.exists(q, q.name == p.name))))",message="each step needs a name of its own, those in parallel as well"
type ChaosWorkflowSpec struct {
	// experiments are what the steps run, by name.
	// +required
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Experiments []WorkflowExperiment `json:"experiments"`
	// steps are taken one after another.
	// +required
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Steps []WorkflowStep `json:"steps"`
	// rights are those that its templates take beyond creating experiments. The API server asks
	// them of whoever creates the workflow or approves a step; a template that takes others is refused.
	// +optional
	Rights *WorkflowRights `json:"rights,omitempty"`
	// onFailure says what happens after a step that did not go as asked: Stop takes no
	// further one, Continue goes on.
	// +optional
	// +kubebuilder:default=Stop
	OnFailure OnFailure `json:"onFailure,omitempty"`
	// approved are the steps that people have approved.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=32
	Approved []string `json:"approved,omitempty"`
	// suspend has no further step begin. What runs goes on.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// abort ends what runs and takes no further step. It can be set at any time and not
	// unset.
	// +optional
	Abort bool `json:"abort,omitempty"`
}

// WorkflowRights says in a workflow what its templates do, which the API server does not look at.
type WorkflowRights struct {
	// deletePods is for podKill.
	// +optional
	DeletePods bool `json:"deletePods,omitempty"`
	// listPodsIn are the other namespaces that faults have for their peerNamespace.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=2
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=63
	ListPodsIn []string `json:"listPodsIn,omitempty"`
}

// OnFailure says what a workflow does after a step that failed.
// +kubebuilder:validation:Enum=Stop;Continue
type OnFailure string

// What a workflow does after a step that failed.
const (
	FailureStop     OnFailure = "Stop"
	FailureContinue OnFailure = "Continue"
)

// WorkflowExperiment is a template for the instances of a policy, so that each experiment
// of a drill says what it proves and what to do when it goes wrong.
type WorkflowExperiment struct {
	// name is what steps call it.
	// +required
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// template is a ChaosTemplate of the same namespace.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Template string `json:"template"`
	// policy is the DatabasePolicy whose instances it is for.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Policy string `json:"policy"`
	// cluster narrows them to one database cluster.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Cluster string `json:"cluster,omitempty"`
	// set gives fields of the template's fault other values, by their names there, such as
	// statement. What the template asks for has to be among them. Lists cannot be set.
	// +optional
	// +kubebuilder:validation:MaxProperties=8
	Set map[string]FaultValue `json:"set,omitempty"`
	// duration is how long the fault lasts, where that is not to be the template's.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Duration *Duration `json:"duration,omitempty"`
}

// FaultValue is the value of a field of a fault, as a text.
// +kubebuilder:validation:MaxLength=1024
type FaultValue string

// WorkflowStep is exactly one thing to do or to wait for.
// +kubebuilder:validation:XValidation:rule="[has(self.run), has(self.pause), has(self.approval), has(self.settled), has(self.parallel)].filter(x, x).size() == 1",message="a step is one of run, pause, approval, settled and parallel"
// +kubebuilder:validation:XValidation:rule="!has(self.timeout) || has(self.run)",message="timeout is for run: approval and settled have their own"
// +kubebuilder:validation:XValidation:rule="!has(self.parallel) || self.parallel.all(p, p.name != self.name)",message="each step needs a name of its own, those in parallel as well"
type WorkflowStep struct {
	// name of the step.
	// +required
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// run names the experiments that begin together. The step is over when all are and have
	// their verdicts, two minutes later or so. It has failed where databases did not recover.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=32
	Run []string `json:"run,omitempty"`
	// timeout is when the experiments of run are aborted that are not over, from 10s to 168h.
	// The step has failed then. Before it begins a step waits for others who are at work in its
	// database clusters: for as long as timeout leaves room for its faults, or 10m without one.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="must be from 10s to 168h"
	Timeout *Duration `json:"timeout,omitempty"`
	// pause lets time pass, from 1s to 24h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Pause *Duration `json:"pause,omitempty"`
	// approval waits until a person approves the step by its name.
	// +optional
	Approval *Approval `json:"approval,omitempty"`
	// settled waits until databases are well.
	// +optional
	Settled *Settled `json:"settled,omitempty"`
	// parallel are steps that begin together. The step is over when all are.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=2
	// +kubebuilder:validation:MaxItems=4
	Parallel []ParallelStep `json:"parallel,omitempty"`
}

// ParallelStep is one of several steps that are taken at once. People are asked by a step that
// has nothing beside it.
// +kubebuilder:validation:XValidation:rule="[has(self.run), has(self.pause), has(self.settled)].filter(x, x).size() == 1",message="a step in parallel is one of run, pause and settled"
// +kubebuilder:validation:XValidation:rule="!has(self.timeout) || has(self.run)",message="timeout is for run: settled has its own"
type ParallelStep struct {
	// name of the step.
	// +required
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// run is as in a step by itself, and so is the rest.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=32
	Run []string `json:"run,omitempty"`
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="must be from 10s to 168h"
	Timeout *Duration `json:"timeout,omitempty"`
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Pause *Duration `json:"pause,omitempty"`
	// +optional
	Settled *Settled `json:"settled,omitempty"`
}

// Step is p as a step by itself.
func (p *ParallelStep) Step() *WorkflowStep {
	return &WorkflowStep{Name: p.Name, Run: p.Run, Timeout: p.Timeout, Pause: p.Pause, Settled: p.Settled}
}

// Approval is a question to people.
type Approval struct {
	// question is what they are to consider.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Question string `json:"question"`
	// timeout is how long it is waited for, from 1m to 168h; 24h where it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1m') && duration(self) <= duration('168h')",message="must be from 1m to 168h"
	Timeout *Duration `json:"timeout,omitempty"`
}

// Settled is when the databases of a policy are well: every instance is ready and known to
// its agent, and where roles are known each database cluster has a primary.
type Settled struct {
	// policy is the DatabasePolicy whose instances are meant.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Policy string `json:"policy"`
	// maxReplicationDelay is how far replicas may be behind, from 0s to 24h. It needs the
	// policy's spec.probe. A replica whose delay is not known is not well, but for Redis and
	// Valkey: they tell none while their replication runs, and that is enough.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('24h')",message="must be from 0s to 24h"
	MaxReplicationDelay *Duration `json:"maxReplicationDelay,omitempty"`
	// for is how long all that has to be so without a break, from 1s to 24h; 30s where it
	// is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	For *Duration `json:"for,omitempty"`
	// timeout is how long it is waited for, from 10s to 168h; 15m where it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="must be from 10s to 168h"
	Timeout *Duration `json:"timeout,omitempty"`
}

// ChaosWorkflowStatus is what became of it.
type ChaosWorkflowStatus struct {
	// observedGeneration is the generation of the spec this status is about.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is where the workflow stands.
	// +optional
	Phase WorkflowPhase `json:"phase,omitempty"`
	// requestedBy is the user who created it, where the webhook is in use.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	RequestedBy string `json:"requestedBy,omitempty"`
	// progress is how many steps are over, of how many.
	// +optional
	Progress string `json:"progress,omitempty"`
	// report is the ConfigMap of the same namespace that holds the report, as a page and as
	// JSON, from when the workflow is over and its experiments have theirs.
	// +optional
	Report string `json:"report,omitempty"`
	// reportURL is where the report is kept as a file as well.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	ReportURL string `json:"reportURL,omitempty"`
	// steps are those that were begun, and how they stand. Those in parallel follow the one that
	// they are in.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=160
	Steps []WorkflowStepStatus `json:"steps,omitempty"`
	// waitsSince is since when the next step waits for others who are at work in its database
	// clusters.
	// +optional
	WaitsSince *metav1.MicroTime `json:"waitsSince,omitempty"`
	// templates says which version of each ChaosTemplate the workflow began with, as its uid and
	// generation. None is run in another.
	// +optional
	// +kubebuilder:validation:MaxProperties=16
	Templates map[string]string `json:"templates,omitempty"`
	// approvals says who approved which step.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Approvals map[string]string `json:"approvals,omitempty"`
	// conditions has Complete.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// StepState is where a step stands.
// +kubebuilder:validation:Enum=Running;Done;Failed;Aborted
type StepState string

// States of a step.
const (
	StepRunning StepState = "Running"
	StepDone    StepState = "Done"
	StepFailed  StepState = "Failed"
	StepAborted StepState = "Aborted"
)

// WorkflowStepStatus is how one step stands.
type WorkflowStepStatus struct {
	// name of the step.
	Name string `json:"name"`
	// state is where it stands.
	State StepState `json:"state"`
	// startedAt is when it began.
	// +optional
	StartedAt *metav1.MicroTime `json:"startedAt,omitempty"`
	// endedAt is when it was over.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// settledSince is since when all is as the step waits for.
	// +optional
	SettledSince *metav1.MicroTime `json:"settledSince,omitempty"`
	// experiments are the ChaosExperiments of the step.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=8
	Experiments []StepExperiment `json:"experiments,omitempty"`
	// approvedBy is who approved the step, where the webhook is in use.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	ApprovedBy string `json:"approvedBy,omitempty"`
	// message says what is waited for, or what went wrong.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// StepExperiment is one ChaosExperiment of a step.
type StepExperiment struct {
	// name of the ChaosExperiment.
	Name string `json:"name"`
	// phase it was in when it was looked at last.
	// +optional
	Phase ExperimentPhase `json:"phase,omitempty"`
	// outcome is the one of its verdict.
	// +optional
	Outcome ExperimentOutcome `json:"outcome,omitempty"`
	// message says why it did not go as asked.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// ChaosWorkflowList is a list of workflows.
//
// +kubebuilder:object:root=true
type ChaosWorkflowList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ChaosWorkflow `json:"items"`
}
