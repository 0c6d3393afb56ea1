package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// action is something that a fault does to an instance. Two faults with the same action conflict only if they also
// match the same packets or files; see change.Change.Meets.
type action int

const (
	holdPackets action = iota // delay or modify packets in a netem queue
	losePackets
	refuseConnections
	resetConnections
	answerDNS
	alterStatements

	failReads
	failWrites
	failOpens
	failDeletes
	failDescriptors
	alterReads

	lowerCPU
	useCPU
)

// Excludes reports whether two kinds can never run together on one instance, whatever their parameters.
// A WholeNode fault excludes all other faults on its node.
func (k Kind) Excludes(other Kind) bool {
	switch {
	case k.WholeNode() || other.WholeNode():
		return true
	case k.Family != other.Family:
		return false
	case k.actions == nil || other.actions == nil || k.Name == other.Name && !k.hasSelector():
		return true
	}
	return k.queues() && other.queues() && (k.duplicates() || other.duplicates())
}

// Meets reports whether two kinds conflict only if they select the same packets or files.
func (k Kind) Meets(other Kind) bool {
	return k.Family == other.Family && !k.Excludes(other) &&
		slices.ContainsFunc(k.actions, func(a action) bool { return slices.Contains(other.actions, a) })
}

// hasSelector reports whether the fault can be limited to some packets or files.
func (k Kind) hasSelector() bool {
	return slices.ContainsFunc(k.Params, func(p Param) bool { return p.Name == "peers" || p.Name == "path" })
}

// queues reports whether the fault can queue packets.
func (k Kind) queues() bool {
	return slices.Contains(k.actions, holdPackets)
}

// duplicates reports whether the fault can duplicate packets. The kernel allows no other netem qdisc in
// a tree with one that duplicates (check_netem_in_tree in net/sched/sch_netem.c).
func (k Kind) duplicates() bool { return k.Name == "net-duplicate" || k.Name == "net-impair" }

// conflicts returns an error if an active fault excludes k, whatever the parameters.
func (k Kind) conflicts(in state.Instance, active []state.Fault) error {
	for _, f := range active {
		if f.Phase == state.FaultEnded {
			continue
		}

		other, err := Find(f.Kind)
		if k.WholeNode() || err == nil && other.WholeNode() {
			return fmt.Errorf("fault %q (%s on %q) is active on this node, and a node fault cannot run with any other fault: wait for it to end, or stop it first", f.UID, f.Kind, f.Instance)
		}
		if f.Instance != in.ID || err == nil && k.Family != other.Family {
			continue
		}
		if f.Phase == state.FaultStuck {
			return fmt.Errorf("instance %q still has fault %q (%s), whose rollback could not be verified: inspect that fault first", in.ID,
				f.UID, f.Kind)
		}

		if err != nil || k.Excludes(other) {
			return fmt.Errorf("instance %q already has fault %q (%s) until %s: wait for it to end, or stop it first",
				in.ID, f.UID, f.Kind, f.Deadline.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// checkOverlap returns an error if the changes conflict with an active fault on the same packets or files.
func (k Kind) checkOverlap(changes []change.Change, t Target, active []state.Fault) error {
	for _, f := range active {
		other, err := Find(f.Kind)
		if err != nil || f.Phase == state.FaultEnded || f.Instance != t.Instance.ID || !k.Meets(other) {
			continue
		}

		var theirs []change.Change
		_, b, err := parseSpec(Spec{UID: f.UID, Kind: f.Kind, Instance: f.Instance, Params: f.Params, Duration: 1})
		if err == nil {
			theirs, err = b(t, 0)
		}
		// If the active fault cannot be planned for comparison, assume a conflict.
		if err != nil || slices.ContainsFunc(changes, func(c change.Change) bool { return slices.ContainsFunc(theirs, c.Meets) }) {
			what := "packets"
			instead := "stop that fault first, or choose other peers, ports or statements; overlapping faults are allowed if the narrower one is stronger and the other has no rate limit; use net-impair to combine effects on the same packets"
			if k.Family == IO {
				what = "files"
				instead = "choose another path or operation, or stop that fault first"
			}
			return fmt.Errorf("instance %q already has fault %q (%s) for the same %s until %s: %s",
				t.Instance.ID, f.UID, f.Kind, what, f.Deadline.UTC().Format(time.RFC3339), instead)
		}
	}
	return nil
}
