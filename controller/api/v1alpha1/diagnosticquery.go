package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// QueryType is the command that a DiagnosticQuery serves.
//
// +kubebuilder:validation:Enum=Top;Sessions;Diagnose;Inspect;Audit;Indexes;Incidents;Fleet;Period;Database;Plan;Records;Metrics;Login;NUMA;Templates;Capacity;Fit;Loss;Nodes;Compare
type QueryType string

// Types of queries.
const (
	QueryTop       QueryType = "Top"
	QuerySessions  QueryType = "Sessions"
	QueryDiagnose  QueryType = "Diagnose"
	QueryInspect   QueryType = "Inspect"
	QueryIncidents QueryType = "Incidents"
	// QueryFleet and QueryPeriod have the data of the web UI.
	QueryFleet  QueryType = "Fleet"
	QueryPeriod QueryType = "Period"
	// QueryDatabase has the data of a database's page.
	QueryDatabase QueryType = "Database"
	// QueryPlan has the execution plans of one statement of a pod.
	QueryPlan QueryType = "Plan"
	// QueryAudit is QueryInspect with the checks of settings, accounts, schemas, workload, backups and placement.
	QueryAudit QueryType = "Audit"
	// QueryIndexes has the index plan of each database.
	QueryIndexes QueryType = "Indexes"
	// QueryLogin has the grants that the account of a policy's active probe lacks.
	QueryLogin QueryType = "Login"
	// QueryNUMA has the NUMA nodes that instances run on. For one pod, it also has the cost of each migration.
	QueryNUMA QueryType = "NUMA"
	// QueryTemplates says which templates a policy's database can run.
	QueryTemplates QueryType = "Templates"
	// QueryRecords searches the stored records.
	QueryRecords QueryType = "Records"
	// QueryCompare says whether a database is as good as it was in an earlier period.
	QueryCompare QueryType = "Compare"
	// QueryMetrics has metrics of agents or of the controller.
	QueryMetrics QueryType = "Metrics"
	// QueryCapacity has the allocation and usage of pools, nodes and volumes.
	QueryCapacity QueryType = "Capacity"
	// QueryFit finds the nodes for a pod or for new workloads.
	QueryFit QueryType = "Fit"
	// QueryLoss predicts what survives the loss of nodes.
	QueryLoss QueryType = "Loss"
	// QueryNodes has the nodes of the web UI, with their NUMA nodes and instances.
	QueryNodes QueryType = "Nodes"
)

// DiagnosticQuery is a short-lived request of kubectl mooring for live data about the databases in its namespace.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=diagq
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Type",type=string,JSONPath=`.spec.type`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type DiagnosticQuery struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request. The controller rejects a query whose spec was changed.
	// +required
	Spec DiagnosticQuerySpec `json:"spec"`
	// status is the controller's reply.
	// +optional
	Status DiagnosticQueryStatus `json:"status,omitempty"`
}

// DiagnosticQuerySpec selects the data and the instances.
type DiagnosticQuerySpec struct {
	// type selects the data.
	// +required
	Type QueryType `json:"type"`
	// pod restricts the query to one pod.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Pod string `json:"pod,omitempty"`
	// policy restricts the query to the pods of one DatabasePolicy.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Policy string `json:"policy,omitempty"`
	// database restricts the query to the shards and gateways of one database.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Database string `json:"database,omitempty"`
	// templates names the ChaosTemplates or built-in templates of a query of type Templates.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=253
	Templates []string `json:"templates,omitempty"`
	// node restricts the query to one node.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Node string `json:"node,omitempty"`
	// digest restricts Period, Database and Records to one statement, and selects that of Plan.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Digest string `json:"digest,omitempty"`
	// allNamespaces extends Inspect, Audit, Fleet, Capacity, Loss and Nodes to all namespaces. It is accepted only in
	// the controller's namespace.
	// +optional
	AllNamespaces bool `json:"allNamespaces,omitempty"`
	// refresh makes Audit and Indexes read the servers again. Otherwise their results can be a day old.
	// +optional
	Refresh bool `json:"refresh,omitempty"`
	// changesSince is the time from which Audit lists changes. Defaults to that of the previous inspection.
	// +optional
	ChangesSince *metav1.Time `json:"changesSince,omitempty"`
	// at is the end of the window of Diagnose, Incidents, Period and Records. Defaults to now. With it,
	// Top also covers a window.
	// +optional
	At *metav1.Time `json:"at,omitempty"`
	// windowSeconds is the length of that window. Defaults to 300.
	// +optional
	// +kubebuilder:validation:Minimum=30
	// +kubebuilder:validation:Maximum=1209600
	WindowSeconds int32 `json:"windowSeconds,omitempty"`
	// records is the search of a query of type Records. Unlike the reply, it is not encrypted.
	// +optional
	Records *RecordSearch `json:"records,omitempty"`
	// compare has the periods of a query of type Compare.
	// +optional
	Compare *ComparisonRequest `json:"compare,omitempty"`
	// metrics selects the data of a query of type Metrics, which is accepted only in the controller's namespace.
	// +optional
	Metrics *MetricsSelection `json:"metrics,omitempty"`
	// pool restricts Capacity, Fit and Loss to the nodes of one NodePool.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Pool string `json:"pool,omitempty"`
	// fit is the question of a query of type Fit.
	// +optional
	Fit *FitRequest `json:"fit,omitempty"`
	// without selects the nodes that a query of type Loss assumes to be lost, like the flag --without.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Without string `json:"without,omitempty"`
	// publicKey is the P-256 key for which the reply is encrypted.
	// +required
	// +kubebuilder:validation:MaxLength=128
	PublicKey []byte `json:"publicKey"`
}

// MetricsSelection selects metrics. They have no statements, users or clients.
type MetricsSelection struct {
	// nodes lists the nodes whose agents are read. If it is empty, the controller is.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=253
	Nodes []string `json:"nodes,omitempty"`
	// prefixes selects the metrics whose names start with one of these.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=128
	Prefixes []string `json:"prefixes"`
}

// DiagnosticQueryStatus has either a reply or an error.
type DiagnosticQueryStatus struct {
	// reply is encrypted, so that etcd, its backups and audit logs contain no statements, users or clients.
	// ---
	// With the format "byte", the API server would match each large reply against a regular expression.
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=string
	// +optional
	Reply []byte `json:"reply,omitempty"`
	// error is why there is no reply.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Error string `json:"error,omitempty"`
}

// DiagnosticQueryList is a list of queries.
//
// +kubebuilder:object:root=true
type DiagnosticQueryList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []DiagnosticQuery `json:"items"`
}
