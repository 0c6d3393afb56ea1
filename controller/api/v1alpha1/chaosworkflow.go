package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// WorkflowComplete is the condition of a ChaosWorkflow that is true when every step has succeeded.
const WorkflowComplete = "Complete"

// WorkflowPhase is the lifecycle phase of a workflow.
//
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

// Over reports whether the phase is final.
func (p WorkflowPhase) Over() bool {
	return p == WorkflowSucceeded || p == WorkflowFailed || p == WorkflowAborted
}

// ChaosWorkflow runs a sequence of steps. A step runs one or more experiments, pauses, waits for approval, or
// waits until the databases are healthy. Each experiment is created as a separate ChaosExperiment and is
// subject to the usual safety limits.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=chaoswf,categories=mooring
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="Progress",type=string,JSONPath=`.status.progress`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Complete")].message`
// +kubebuilder:printcolumn:name="Report",type=string,JSONPath=`.status.report`,priority=1
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 180",message="the name must be at most 180 characters, because experiment names append a step and a name to it"
type ChaosWorkflow struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the experiments and the order of the steps.
	// +required
	// +kubebuilder:validation:XValidation:rule="self.experiments == oldSelf.experiments && self.steps == oldSelf.steps",message="experiments and steps cannot be changed; create a new workflow with a different name"
	// +kubebuilder:validation:XValidation:rule="!(has(oldSelf.abort) && oldSelf.abort) || (has(self.abort) && self.abort)",message="abort cannot be unset"
	Spec ChaosWorkflowSpec `json:"spec"`
	// status is the observed state of the workflow.
	// +optional
	Status ChaosWorkflowStatus `json:"status,omitempty"`
}

// ChaosWorkflowSpec describes the experiments of a workflow and the order of its steps.
//
// +kubebuilder:validation:XValidation:rule="self.steps.all(s, (!has(s.run) || s.run.all(r, self.experiments.exists_one(e, e.name == r))) && (!has(s.parallel) || s.parallel.all(p, !has(p.run) || p.run.all(r, self.experiments.exists_one(e, e.name == r)))))",message="run must refer to experiments defined in this workflow"
// +kubebuilder:validation:XValidation:rule="self.steps.all(s, !has(s.parallel) || s.parallel.all(p, self.steps.exists_one(t, t.name == p.name || has(t.parallel) && t.parallel.exists(q, q.name == p.name))))",message="step names must be unique, including those of parallel steps"
type ChaosWorkflowSpec struct {
	// experiments defines the experiments that steps refer to by name.
	// +required
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Experiments []WorkflowExperiment `json:"experiments"`
	// steps run in sequence.
	// +required
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Steps []WorkflowStep `json:"steps"`
	// rights declares the permissions that the templates need in addition to creating experiments. The API server
	// checks them for the user who creates the workflow or approves a step. A template that needs an undeclared
	// permission is rejected.
	// +optional
	Rights *WorkflowRights `json:"rights,omitempty"`
	// onFailure specifies what happens after a step fails. Stop ends the workflow. Continue runs the next step.
	// +optional
	// +kubebuilder:default=Stop
	OnFailure OnFailure `json:"onFailure,omitempty"`
	// approved lists the names of the approved steps. Add a step's name to approve it.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=32
	Approved []string `json:"approved,omitempty"`
	// reapproved repeats approvals that did not satisfy a policy's fourEyes. Append a step from approved to approve
	// it again as the current user.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=32
	Reapproved []string `json:"reapproved,omitempty"`
	// suspend prevents further steps from starting. It does not affect a step in progress.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// abort stops the current step and skips the remaining steps. It can be set at any time and cannot be unset.
	// +optional
	Abort bool `json:"abort,omitempty"`
}

// WorkflowRights declares the permissions that a workflow's templates need, because the API server does not
// inspect the templates when it admits the workflow.
type WorkflowRights struct {
	// deletePods must be true if a template uses podKill.
	// +optional
	DeletePods bool `json:"deletePods,omitempty"`
	// listPodsIn lists the other namespaces that faults use as peerNamespace.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=2
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=63
	ListPodsIn []string `json:"listPodsIn,omitempty"`
	// getSecrets lists the Secrets with which canaries log in.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=2
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=253
	GetSecrets []string `json:"getSecrets,omitempty"`
}

// OnFailure specifies what a workflow does after a step fails.
//
// +kubebuilder:validation:Enum=Stop;Continue
type OnFailure string

// What a workflow does after a step that failed.
const (
	FailureStop     OnFailure = "Stop"
	FailureContinue OnFailure = "Continue"
)

// WorkflowExperiment applies a ChaosTemplate to the instances of a policy. The template supplies the fault,
// the hypothesis and the emergency steps.
type WorkflowExperiment struct {
	// name identifies the experiment in steps.
	// +required
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// template is the name of a ChaosTemplate in the same namespace.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Template string `json:"template"`
	// policy is the name of the DatabasePolicy that declares the target instances.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Policy string `json:"policy"`
	// cluster restricts the target to one database cluster.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Cluster string `json:"cluster,omitempty"`
	// selector restricts the target to pods with matching labels.
	// +optional
	Selector *metav1.LabelSelector `json:"selector,omitempty"`
	// pods restricts the target to the pods with these names.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	// +kubebuilder:validation:items:MaxLength=253
	Pods []string `json:"pods,omitempty"`
	// set overrides fields of the template's fault by name, such as statement. It must include every field in the
	// template's spec.ask. List fields cannot be overridden.
	// +optional
	// +kubebuilder:validation:MaxProperties=8
	Set map[string]FaultValue `json:"set,omitempty"`
	// duration overrides the template's fault duration.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Duration *crdtypes.Duration `json:"duration,omitempty"`
	// acceptRisks adds to the risks that the template accepts; see the ChaosExperiment field of this name.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=5
	AcceptRisks []Risk `json:"acceptRisks,omitempty"`
	// canary replaces the template's canary. If it has no objectives, those of the template apply. Its Secret must
	// be listed in rights.getSecrets.
	// +optional
	Canary *Canary `json:"canary,omitempty"`
}

// FaultValue is the value of a fault field, as a string.
//
// +kubebuilder:validation:MaxLength=1024
type FaultValue string

// WorkflowStep is one step of a workflow. Set exactly one of run, pause, approval, settled and parallel.
//
// +kubebuilder:validation:XValidation:rule="[has(self.run), has(self.pause), has(self.approval), has(self.settled), has(self.parallel)].filter(x, x).size() == 1",message="a step must specify exactly one of run, pause, approval, settled and parallel"
// +kubebuilder:validation:XValidation:rule="!has(self.timeout) || has(self.run)",message="timeout applies only to run: use approval.timeout or settled.timeout"
// +kubebuilder:validation:XValidation:rule="!has(self.parallel) || self.parallel.all(p, p.name != self.name)",message="step names must be unique, including those of parallel steps"
type WorkflowStep struct {
	// name is the unique name of the step.
	// +required
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// run lists the experiments to start together. The step finishes when all of them have a verdict, about two
	// minutes after they end. The step fails if the databases did not recover, or if a canary's result is not Passed.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=32
	Run []string `json:"run,omitempty"`
	// timeout is the time limit for run, from 10s to 168h. When it expires, unfinished experiments are aborted and
	// the step fails. Before it starts, a step waits for other operations in its database clusters for up to the
	// timeout minus the duration of its faults, or for 10m if no timeout is set.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="must be from 10s to 168h"
	Timeout *crdtypes.Duration `json:"timeout,omitempty"`
	// pause waits for a fixed time, from 1s to 24h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Pause *crdtypes.Duration `json:"pause,omitempty"`
	// approval waits until a user adds the step's name to spec.approved.
	// +optional
	Approval *Approval `json:"approval,omitempty"`
	// settled waits until the databases are healthy.
	// +optional
	Settled *Settled `json:"settled,omitempty"`
	// parallel lists steps that start together. The step finishes when all of them have finished.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=2
	// +kubebuilder:validation:MaxItems=4
	Parallel []ParallelStep `json:"parallel,omitempty"`
}

// ParallelStep is one of several steps that run concurrently. Set exactly one of run, pause and settled. An
// approval cannot run in parallel with other steps.
//
// +kubebuilder:validation:XValidation:rule="[has(self.run), has(self.pause), has(self.settled)].filter(x, x).size() == 1",message="a parallel step must specify exactly one of run, pause and settled"
// +kubebuilder:validation:XValidation:rule="!has(self.timeout) || has(self.run)",message="timeout applies only to run: use settled.timeout"
type ParallelStep struct {
	// name is the unique name of the step.
	// +required
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// run lists the experiments to start together, as in a sequential step.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=32
	Run []string `json:"run,omitempty"`
	// timeout is the time limit for run, from 10s to 168h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="must be from 10s to 168h"
	Timeout *crdtypes.Duration `json:"timeout,omitempty"`
	// pause waits for a fixed time, from 1s to 24h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	Pause *crdtypes.Duration `json:"pause,omitempty"`
	// settled waits until the databases are healthy.
	// +optional
	Settled *Settled `json:"settled,omitempty"`
}

// Step converts p to a sequential step.
func (p *ParallelStep) Step() *WorkflowStep {
	return &WorkflowStep{Name: p.Name, Run: p.Run, Timeout: p.Timeout, Pause: p.Pause, Settled: p.Settled}
}

// Approval is a manual approval gate.
type Approval struct {
	// question is the text shown to the approver.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Question string `json:"question"`
	// timeout is how long to wait for approval, from 1m to 168h. Defaults to 24h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1m') && duration(self) <= duration('168h')",message="must be from 1m to 168h"
	Timeout *crdtypes.Duration `json:"timeout,omitempty"`
}

// Settled waits until the databases of a policy are healthy. Every instance must be ready and discovered by
// its agent. If roles are known, each database cluster must have a primary.
type Settled struct {
	// policy is the name of the DatabasePolicy whose instances are checked.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Policy string `json:"policy"`
	// maxReplicationDelay is the maximum replication lag, from 0s to 24h. Requires spec.probe in the policy. A
	// replica with unknown lag is unhealthy. Redis and Valkey replicas report no lag, and are healthy while
	// replication is running.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('24h')",message="must be from 0s to 24h"
	MaxReplicationDelay *crdtypes.Duration `json:"maxReplicationDelay,omitempty"`
	// for is how long the databases must stay healthy without interruption, from 1s to 24h. Defaults to 30s.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="must be from 1s to 24h"
	For *crdtypes.Duration `json:"for,omitempty"`
	// timeout is how long to wait for the databases to become healthy, from 10s to 168h. Defaults to 15m.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="must be from 10s to 168h"
	Timeout *crdtypes.Duration `json:"timeout,omitempty"`
}

// ChaosWorkflowStatus is the observed state of a workflow.
type ChaosWorkflowStatus struct {
	// observedGeneration is the generation of the spec that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is the lifecycle phase of the workflow.
	// +optional
	Phase WorkflowPhase `json:"phase,omitempty"`
	// requestedBy is the user who created the workflow. It is empty if the user is unknown.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	RequestedBy string `json:"requestedBy,omitempty"`
	// progress is the number of finished steps out of the total.
	// +optional
	Progress string `json:"progress,omitempty"`
	// report is the name of the ConfigMap, in the same namespace, that contains the report as HTML and JSON. It is
	// created after the workflow finishes and its experiments have their reports.
	// +optional
	Report string `json:"report,omitempty"`
	// reportURL is the location of the archived report.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	ReportURL string `json:"reportURL,omitempty"`
	// steps is the state of each step that has started. Parallel steps are listed after their parent step.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=160
	Steps []WorkflowStepStatus `json:"steps,omitempty"`
	// waitsSince is when the next step started waiting for other operations in its database clusters.
	// +optional
	WaitsSince *metav1.MicroTime `json:"waitsSince,omitempty"`
	// templates records the UID and generation of each ChaosTemplate when the workflow started. The workflow does
	// not run a template that has changed since.
	// +optional
	// +kubebuilder:validation:MaxProperties=16
	Templates map[string]string `json:"templates,omitempty"`
	// approvals maps each approved step to the user who approved it.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Approvals map[string]string `json:"approvals,omitempty"`
	// conditions contains the Complete condition.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// admitted is the last spec that the controller admitted. It is set only on Kubernetes before 1.30.
	// +optional
	Admitted *AdmittedSpec `json:"admitted,omitempty"`
}

// StepState is the state of a step.
//
// +kubebuilder:validation:Enum=Running;Done;Failed;Aborted
type StepState string

// States of a step.
const (
	StepRunning StepState = "Running"
	StepDone    StepState = "Done"
	StepFailed  StepState = "Failed"
	StepAborted StepState = "Aborted"
)

// WorkflowStepStatus is the observed state of one step.
type WorkflowStepStatus struct {
	// name is the name of the step.
	Name string `json:"name"`
	// state is the state of the step.
	State StepState `json:"state"`
	// startedAt is when the step started.
	// +optional
	StartedAt *metav1.MicroTime `json:"startedAt,omitempty"`
	// endedAt is when the step finished.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// settledSince is when the databases last became healthy, for a settled step.
	// +optional
	SettledSince *metav1.MicroTime `json:"settledSince,omitempty"`
	// experiments lists the ChaosExperiments of the step.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=8
	Experiments []StepExperiment `json:"experiments,omitempty"`
	// approvedBy is the user who approved the step. It is empty if the user is unknown.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	ApprovedBy string `json:"approvedBy,omitempty"`
	// message describes what the step is waiting for, or why it failed.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// StepExperiment is one ChaosExperiment of a step.
type StepExperiment struct {
	// name is the name of the ChaosExperiment.
	Name string `json:"name"`
	// phase is the last observed phase of the experiment.
	// +optional
	Phase ExperimentPhase `json:"phase,omitempty"`
	// outcome is the outcome in the experiment's verdict.
	// +optional
	Outcome ExperimentOutcome `json:"outcome,omitempty"`
	// canary is the canary's result in the experiment's verdict. The step fails unless it is Passed or not set.
	// +optional
	Canary CanaryResult `json:"canary,omitempty"`
	// cutShort is true if the fault ended early although its targets kept running, which fails the step.
	// +optional
	CutShort bool `json:"cutShort,omitempty"`
	// message describes why the experiment did not succeed.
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
