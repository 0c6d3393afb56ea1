// Package recording saves what an agent has measured in a scenario, so that a unit test can repeat its decisions.
//
// An agent with the build tag "scenario" writes a capture to its state directory. Import reduces that to a recording,
// which has measurements and nothing that is derived from them. Intervals, steps and findings can therefore change
// without new recordings. A replay cannot affect the measurements: they show the caps and limits of the original run.
//
// Fields are stored under their Go names. A new field is zero in older recordings. A stored field that no longer
// exists is an error, until it is listed in formerFields.
package recording

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
)

// formerFields maps a stored field, such as "state.Digest.Rows", to its new name, or to "" if it was removed.
var formerFields = map[string]string{}

// Tick is the input of the decisions of one tick.
type Tick struct {
	// First is true after each start of the agent.
	First    bool
	Snapshot state.Snapshot
	// Resizing and CPUCapped are by instance.
	Resizing, CPUCapped map[string]bool
	// Exhausted is when a pod's own limit last invoked the OOM killer, by UID.
	Exhausted map[string]time.Time
	// Step is nil if the neighbor detector skipped the snapshot.
	Step *Step
}

// Step is the input of the neighbor detector.
type Step struct {
	Time  time.Time
	Rules state.IsolationRules
	Pods  map[string]*neighbor.Pod
	Node  Node
	// Failed lists the caps that could not be applied.
	Failed []neighbor.Key
}
