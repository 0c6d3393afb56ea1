package state

import "time"

// Collector is the status of one data source in the last tick.
type Collector struct {
	Name     string        `json:"name"`
	Duration time.Duration `json:"duration"`
	Err      string        `json:"error,omitempty"`
}

// Collectors whose errors affect other components. They exist only if the agent uses Kubernetes.
const (
	// CollectorAPIServer is the latest readiness check of the API server.
	CollectorAPIServer = "api-server"
	// CollectorPods is the pod informer. It reports an error until its first sync.
	CollectorPods = "pods"
)

// Collectors of per-statement data. An error means that some data is being lost.
const (
	// CollectorEvents reads events from the kernel. It exists while the statement probe is on.
	CollectorEvents = "events"
	// CollectorRecords writes records. It exists if records go to a file or standard output.
	CollectorRecords = "records"
)
