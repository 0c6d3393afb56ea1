package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ClusterSize is the desired size of one database cluster.
type ClusterSize struct {
	// cluster is the name of the database cluster.
	Cluster string `json:"cluster"`
	// container is the container in which a server was last found.
	// +optional
	Container string `json:"container,omitempty"`
	// dataDirectory is the data directory of that server.
	// +optional
	DataDirectory string `json:"dataDirectory,omitempty"`
	// logDirectory is the log directory of that server, if it is on a volume of its own.
	// +optional
	LogDirectory string `json:"logDirectory,omitempty"`
	// cpu is the desired CPU limit.
	// +optional
	CPU DesiredLimit `json:"cpu,omitzero"`
	// memory is the desired memory limit.
	// +optional
	Memory DesiredLimit `json:"memory,omitzero"`
	// cache is the desired size of the server's own cache, if a resize has set it.
	// +optional
	Cache *resource.Quantity `json:"cache,omitempty"`
	// memoryNeed is approximately the smallest memory limit that the measured usage tolerates.
	// +optional
	MemoryNeed *resource.Quantity `json:"memoryNeed,omitempty"`
	// oomKilledAt is approximately when a member was last OOM-killed at the desired size.
	// +optional
	OOMKilledAt *metav1.MicroTime `json:"oomKilledAt,omitempty"`
}

// DesiredLimit is the limit that every member of a database cluster gets.
type DesiredLimit struct {
	// limit is omitted while the pod templates decide.
	// +optional
	Limit *resource.Quantity `json:"limit,omitempty"`
	// reason classifies the evidence for the limit, such as Throttled or Requested.
	// +optional
	Reason string `json:"reason,omitempty"`
	// resetAt is when a decrease, a manual resize or a changed template last replaced the limit.
	// +optional
	ResetAt *metav1.MicroTime `json:"resetAt,omitempty"`
	// templates has the limit of each pod template, so that a change is recognized.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Templates []TemplateLimit `json:"templates,omitempty"`
}

// TemplateLimit is the limit with which an owner created its newest pod.
type TemplateLimit struct {
	// owner is the name of the pod's owner.
	// +optional
	Owner string `json:"owner,omitempty"`
	// revision is the revision of the template, if the owner sets one.
	// +optional
	Revision string `json:"revision,omitempty"`
	// limit is omitted if it is unknown.
	// +optional
	Limit *resource.Quantity `json:"limit,omitempty"`
	// podUID is the UID of the pod.
	PodUID string `json:"podUID"`
	// createdAt is when the pod was created.
	// +optional
	CreatedAt metav1.Time `json:"createdAt,omitzero"`
}
