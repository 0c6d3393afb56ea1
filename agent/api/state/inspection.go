package state

// InspectionPolicy is agentpb.InspectionPolicy in JSON, so that it can be compared with ==. Empty selects the defaults.
type InspectionPolicy string

// AlertThresholds are shares from 0 to 1. A zero selects the default.
type AlertThresholds struct {
	// CPU, Memory and Connections are shares of their limits, and Throttled is one of the CPU demand.
	CPU         float64 `json:"cpu,omitempty"`
	Throttled   float64 `json:"throttled,omitempty"`
	Memory      float64 `json:"memory,omitempty"`
	Connections float64 `json:"connections,omitempty"`
}
