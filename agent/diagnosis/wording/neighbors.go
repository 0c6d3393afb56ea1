package wording

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Neighbor words a noisy neighbor. Unless it is named, nothing identifies it.
func Neighbor(n state.NoisyNeighbor, named bool) (title string, evidence []string) {
	competes := " competes for the " + n.Resource.Label()
	if n.Suspected {
		competes = " is suspected of competing for the " + n.Resource.Label()
	}
	if named {
		return "Pod " + n.Pod + competes, []string{n.Evidence, n.Action}
	}
	return "another pod on the node" + competes, []string{"only the node's administrators can see the pod and its usage"}
}

var waitCauses = map[state.WaitCauseKind]string{
	state.CauseHost:          "work outside pods competes for the %s",
	state.CauseOwnLoad:       "the database waits behind its own work for the %s",
	state.CauseSlowerStorage: "the %s has become slower, without a queue",
	state.CauseMoreReads:     "statements read more from the %s than usual",
	state.CauseUnknown:       "it is unknown whether other pods compete for the %s",
}

// WaitCause returns the title of a wait that no neighbor explains.
func WaitCause(c state.WaitCause) string { return fmt.Sprintf(waitCauses[c.Kind], c.Resource.Label()) }

// Effect returns the evidence for a finding that a cause outside the instance replaces.
func Effect(title string) string { return "effect: " + title }

// SourceDown returns the title of a replica's lag if the pod from which it replicates is down.
func SourceDown(pod string) string { return "replication is interrupted while " + pod + " is down" }
