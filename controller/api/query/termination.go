package query

import (
	"cmp"
	"fmt"
	"time"
)

// Termination is the last exit of a container, as its kubelet reports it.
type Termination struct {
	Pod       string    `json:"pod"`
	Container string    `json:"container"`
	Time      time.Time `json:"time"`
	Reason    string    `json:"reason,omitempty"`
	ExitCode  int32     `json:"exitCode"`
	Restarts  int32     `json:"restarts"`
	// State is "running", "terminated" or the reason why the container waits.
	State string `json:"state"`
	// Previous is true if the log of this run is the container's previous one.
	Previous bool `json:"previous"`
	// Log has the last error lines, or else LogError has the reason. Only the user's own client reads them.
	Log      []string `json:"log,omitempty"`
	LogError string   `json:"logError,omitempty"`
}

// String describes the exit in the local time zone.
func (t *Termination) String() string {
	return fmt.Sprintf("container %s ended at %s: %s, exit code %d (restarts: %d, now: %s)",
		t.Container, t.Time.Local().Format(time.DateTime), cmp.Or(t.Reason, "unknown reason"), t.ExitCode, t.Restarts, t.State)
}
