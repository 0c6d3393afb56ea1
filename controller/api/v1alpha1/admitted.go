package v1alpha1

// AdmittedSpec is the last spec that the controller admitted. Changes that bypass its webhook are reverted to it.
type AdmittedSpec struct {
	// generation is the generation of the spec.
	Generation int64 `json:"generation"`
	// spec is the spec as JSON.
	Spec string `json:"spec"`
	// owners are the schedules and workflows that own the object, as KIND/UID, and its verified user annotations, as
	// KEY=USER.
	// +optional
	// +listType=atomic
	Owners []string `json:"owners,omitempty"`
}
