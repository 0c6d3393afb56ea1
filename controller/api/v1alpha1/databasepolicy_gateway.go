package v1alpha1

// GatewaySpec identifies the process of a pooler or router.
type GatewaySpec struct {
	// executable is the program's file name without its directory, as in `readlink /proc/PID/exe`. Defaults to
	// that of the engine.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:Pattern=`^[^/]+$`
	Executable string `json:"executable,omitempty"`
	// port is the TCP port for clients. Statements on other ports are ignored.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port,omitempty"`
}
