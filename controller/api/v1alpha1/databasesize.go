package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DatabaseSize stores the sizes that recreated pods get. The controller writes one with the name of each
// DatabasePolicy that has such sizes. It has no owner and no status, so that it outlives the policy and a backup
// contains all of it.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=dbsize,categories=mooring
// +kubebuilder:printcolumn:name="Engine",type=string,JSONPath=`.spec.engine`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type DatabaseSize struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec contains the sizes.
	// +required
	Spec DatabaseSizeSpec `json:"spec"`
}

// DatabaseSizeSpec contains the stored sizes of one policy.
type DatabaseSizeSpec struct {
	// engine is the policy's engine. A policy with another engine does not inherit the sizes.
	Engine string `json:"engine"`
	// clusters has the sizes for the policy's spec.autoscale.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=512
	Clusters []ClusterSize `json:"clusters,omitempty"`
	// pods has the limits for the policy's spec.resize.reapply.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1024
	Pods []PodLimit `json:"pods,omitempty"`
}

// PodLimit is a limit that a manual resize gave to a pod.
type PodLimit struct {
	// pod is the name of the pod.
	Pod string `json:"pod"`
	// podUID is the UID of the last pod that got the limit.
	PodUID string `json:"podUID"`
	// resource is cpu or memory.
	// +kubebuilder:validation:Enum=cpu;memory
	Resource string `json:"resource"`
	// limit is the verified limit.
	Limit resource.Quantity `json:"limit"`
	// templateLimit is the limit with which the pod was created.
	// +optional
	TemplateLimit *resource.Quantity `json:"templateLimit,omitempty"`
	// cache is the size that the resize gave the server's cache, if it changed that.
	// +optional
	Cache *resource.Quantity `json:"cache,omitempty"`
	// revision is the revision of the pod's template, if its owner sets one.
	// +optional
	Revision string `json:"revision,omitempty"`
	// resizeUID is the UID of the InstanceResize, which may no longer exist.
	ResizeUID string `json:"resizeUID"`
	// resizedAt is when the limit was verified.
	ResizedAt metav1.MicroTime `json:"resizedAt"`
	// settings has the target, cache, soak, approval and timeout of that resize, as JSON.
	Settings string `json:"settings"`
	// message says why a recreated pod does not have the limit.
	// +optional
	Message string `json:"message,omitempty"`
}

// DatabaseSizeList is a list of stored sizes.
//
// +kubebuilder:object:root=true
type DatabaseSizeList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []DatabaseSize `json:"items"`
}
