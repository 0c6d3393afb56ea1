package query

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// v1alpha1.DiagnosticQuerySpec documents and validates the fields of these requests.

// Selection chooses instances of a namespace. The zero value chooses all.
type Selection struct {
	Pod      string `json:"pod,omitempty"`
	Policy   string `json:"policy,omitempty"`
	Database string `json:"database,omitempty"`
}

// PeriodRequest asks about a window of the history, and optionally about one statement.
type PeriodRequest struct {
	Selection
	At            *metav1.Time `json:"at,omitempty"`
	WindowSeconds int32        `json:"windowSeconds,omitempty"`
	Digest        string       `json:"digest,omitempty"`
}

// PlanRequest asks for the execution plans of a statement.
type PlanRequest struct {
	Pod    string `json:"pod,omitempty"`
	Digest string `json:"digest,omitempty"`
}

// RecordsRequest asks for one page of a search.
type RecordsRequest struct {
	PeriodRequest
	Records *v1alpha1.RecordSearch `json:"records,omitempty"`
}

// Clone returns a request whose search can be changed.
func (r RecordsRequest) Clone() RecordsRequest {
	r.Records = r.Records.DeepCopy()

	return r
}

// CompareRequest asks whether a database is as good as before. WindowSeconds is the length of the periods around a change.
type CompareRequest struct {
	Selection
	WindowSeconds int32                       `json:"windowSeconds,omitempty"`
	Compare       *v1alpha1.ComparisonRequest `json:"compare,omitempty"`
}

// PolicyRequest asks about the pods of a DatabasePolicy.
type PolicyRequest struct {
	Policy string `json:"policy,omitempty"`
}

// AuditRequest asks for what the agents read in the servers of a database, or of all.
type AuditRequest struct {
	Policy       string       `json:"policy,omitempty"`
	Database     string       `json:"database,omitempty"`
	Refresh      bool         `json:"refresh,omitempty"`
	ChangesSince *metav1.Time `json:"changesSince,omitempty"`
}

// TemplatesRequest asks which templates a policy's database can run.
type TemplatesRequest struct {
	Policy    string   `json:"policy,omitempty"`
	Templates []string `json:"templates,omitempty"`
}

// CapacityRequest asks what fills when.
type CapacityRequest struct {
	Pool string `json:"pool,omitempty"`
}

// FitRequest asks for the nodes on which a pod or new workloads fit.
type FitRequest struct {
	Pod  string               `json:"pod,omitempty"`
	Pool string               `json:"pool,omitempty"`
	Fit  *v1alpha1.FitRequest `json:"fit,omitempty"`
}

// LossRequest asks what survives the loss of nodes.
type LossRequest struct {
	Pool    string `json:"pool,omitempty"`
	Without string `json:"without,omitempty"`
}

// NUMARequest asks for the placement of instances.
type NUMARequest struct {
	Selection
	Node string `json:"node,omitempty"`
}

// FleetRequest asks for the present state of each instance.
type FleetRequest struct {
	// Skip can save the work for namespaces that the caller will drop from the reply. It works only inside the controller.
	Skip func(namespace string) bool `json:"-"`
}

// NodesRequest asks for one node, or for all.
type NodesRequest struct {
	Node string `json:"node,omitempty"`
}

// MetricsRequest asks for metrics of agents or of the controller.
type MetricsRequest struct {
	Metrics *v1alpha1.MetricsSelection `json:"metrics,omitempty"`
}
