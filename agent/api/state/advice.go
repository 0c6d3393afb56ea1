package state

// Advice is a sizing recommendation from package profile. It is never applied automatically.
type Advice struct {
	// CPUMillicores and MemoryBytes are the recommended limits, or 0 if no change is recommended.
	CPUMillicores int64 `json:"cpuMillicores,omitempty"`
	MemoryBytes   int64 `json:"memoryBytes,omitempty"`
	// Partner is the ID of the instance on this node whose busy hours best complement this one's.
	// Complement is the fraction (0 to 1) of their summed CPU peaks that they save by sharing CPUs.
	Partner    string  `json:"partner,omitempty"`
	Complement float64 `json:"complement,omitempty"`
}
