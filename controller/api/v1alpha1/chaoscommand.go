package v1alpha1

// CustomCommand selects a command from the allowlist of the node's agent.
type CustomCommand struct {
	// command is the name of the command in the agent's allowlist.
	// +required
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`
	Command string `json:"command"`
	// arguments are the values of the command's parameters, by name.
	// +optional
	// +kubebuilder:validation:MaxProperties=16
	Arguments map[string]CommandArgument `json:"arguments,omitempty"`
}

// CommandArgument is passed to the program unchanged. It must not contain a comma.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=256
// +kubebuilder:validation:Pattern=`^[^,]+$`
type CommandArgument string
