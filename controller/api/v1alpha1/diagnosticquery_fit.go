package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// FitRequest is either a new size for the query's pod, or workloads that do not exist yet.
type FitRequest struct {
	// cpu is the new CPU limit of the pod's database container.
	// +optional
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// memory is the new memory limit of that container.
	// +optional
	Memory *resource.Quantity `json:"memory,omitempty"`
	// storage is the new size of its data volume.
	// +optional
	Storage *resource.Quantity `json:"storage,omitempty"`
	// workloads has the scheduling constraints of new pods and their claims, as JSON. It is not encrypted.
	// +optional
	// +kubebuilder:validation:MaxLength=524288
	Workloads string `json:"workloads,omitempty"`
}
