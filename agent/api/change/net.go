package change

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// NetNamespace identifies a network namespace.
type NetNamespace struct {
	Inode uint64 `json:"inode"`
	// PID and Started identify a process in the namespace. The kernel reuses inode numbers, so a fault
	// starts only while this process is running.
	PID     int    `json:"pid"`
	Started uint64 `json:"started"`
}

// NetSockets selects the sockets of the processes in one cgroup.
type NetSockets struct {
	// Version, Path and CgroupID are those of state.Cgroup.
	Version  int    `json:"version"`
	Path     string `json:"path"`
	CgroupID uint64 `json:"cgroupId"`
	// Dir is the cgroup's directory, on cgroup v1 in the net_cls hierarchy. Prepare fills it.
	Dir string `json:"dir,omitempty"`
}

// Direction selects packets as the instance sees them.
type Direction string

// The directions of a delay.
const (
	Ingress        Direction = ""
	Egress         Direction = "egress"
	BothDirections Direction = "both"
)

// Where describes the traffic that a rule acts on. Rules with the same result share one set of slots.
func (r *NetRule) Where() string {
	switch {
	case r.Sockets != nil:
		return fmt.Sprintf("the host network sockets of cgroup %d", r.Sockets.CgroupID)
	case r.Namespace != nil:
		return fmt.Sprintf("network namespace %d", r.Namespace.Inode)
	}
	return fmt.Sprintf("interface %d", r.Link)
}

// HoldsReceived reports whether the rule queues packets that the instance receives.
func (r *NetRule) HoldsReceived() bool { return r.Holds() && r.Delayed != Egress }

// HoldsSent reports whether the rule queues packets that the instance sends.
func (r *NetRule) HoldsSent() bool { return r.Holds() && r.Delayed != Ingress }

// Holds reports whether the rule needs a queue to delay, duplicate, corrupt or rate-limit packets. Other
// rules drop or rewrite packets immediately.
func (r *NetRule) Holds() bool {
	return r.Delay != 0 || r.DuplicatePPM != 0 || r.CorruptPPM != 0 || r.BytesPerSecond != 0
}

// Received reports whether the rule affects packets that the instance receives.
func (r *NetRule) Received() bool {
	return r.HoldsReceived() || r.LossPPM > 0 || r.SpoiltPPM > 0 || r.DNSCode > 0 || r.DNSAddress.IsValid()
}

// Turn returns the rule's evaluation order for received packets. Rules that drop packets come first,
// then rules that rewrite them. Queueing rules follow, from most to least specific: by statement, by
// peer, by port, and unrestricted. Evaluation stops at the first rule that queues the packet.
func (r *NetRule) Turn() int {
	switch {
	case !r.Holds() && r.LossPPM > 0:
		return 1
	case !r.Holds():
		return 2
	case r.Statement != "":
		return 3
	case len(r.Peers) > 0:
		return 4
	case len(r.Ports) > 0:
		return 5
	}
	return 6
}

// Meets reports whether two rules on one interface conflict, so that some packet would not get the
// effect of both.
func (r *NetRule) Meets(o *NetRule) bool {
	return (r.hides(o) || o.hides(r) || r.redundantWith(o)) &&
		overlap(r.Peers, o.Peers, netip.Prefix.Overlaps) &&
		overlap(r.Ports, o.Ports, func(a, b uint16) bool { return a == b }) &&
		(r.Statement == "" || o.Statement == "" ||
			r.Statement == o.Statement || matchesPrefix(r.Statement, o.Statement) || matchesPrefix(o.Statement, r.Statement))
}

// hides reports whether r suppresses an effect of o on packets that match both rules.
func (r *NetRule) hides(o *NetRule) bool {
	switch {
	case r.HoldsReceived() && o.HoldsReceived(), r.HoldsSent() && o.HoldsSent():
		// A packet enters only one queue. That is acceptable if this queue's effects are all at least as
		// severe.
		return r.Turn() == o.Turn() || r.Turn() < o.Turn() && !r.covers(o)
	case r.DNSCode > 0 && o.DNSAddress.IsValid():
		return true // a DNS error contains no address
	case r.SpoiltPPM > 0 && o.Statement != "":
		return true // a corrupted statement no longer matches by text
	}

	dropsIngress := r.LossPPM == 1_000_000
	dropsEgress := r.Sent == Drop && r.SentPPM == 1_000_000
	// Total egress loss drops resets. Total loss in either direction prevents connection refusals and
	// DNS responses.
	return dropsEgress && o.Sent == Reset || (dropsIngress || dropsEgress) && (o.Sent == Refuse || r.matchesDNS(o))
}

// matchesDNS reports whether r matches the DNS responses that o rewrites. The peers of r count as DNS
// servers only if r specifies port 53 or o also specifies peers.
func (r *NetRule) matchesDNS(o *NetRule) bool {
	return (o.DNSCode > 0 || o.DNSAddress.IsValid()) &&
		(slices.Contains(r.Ports, 53) || len(r.Ports) == 0 && (len(r.Peers) == 0 || len(o.Peers) > 0))
}

// covers reports whether r is at least as severe as o in minimum delay, average delay, loss, duplication
// and corruption. A bandwidth limit in o is never covered, because packets in r's queue would bypass it.
func (r *NetRule) covers(o *NetRule) bool {
	return r.Delay-r.Jitter >= o.Delay-o.Jitter && r.Delay >= o.Delay && o.BytesPerSecond == 0 &&
		r.LossPPM >= o.LossPPM && r.DuplicatePPM >= o.DuplicatePPM && r.CorruptPPM >= o.CorruptPPM && r.ReorderPPM == o.ReorderPPM
}

// redundantWith reports whether two rules without a queue have a redundant effect. Two loss rules can both drop
// packets, so they conflict only if they are equally specific.
func (r *NetRule) redundantWith(o *NetRule) bool {
	lose := r.Turn() == 1 && o.Turn() == 1 || r.Sent == Drop && o.Sent == Drop
	return lose && (r.Peers == nil) == (o.Peers == nil) && (r.Ports == nil) == (o.Ports == nil) ||
		r.Sent != "" && r.Sent != Drop && r.Sent == o.Sent ||
		r.SpoiltPPM > 0 && o.SpoiltPPM > 0 ||
		r.DNSCode > 0 && o.DNSCode > 0 ||
		r.DNSAddress.IsValid() && r.DNSAddress.BitLen() == o.DNSAddress.BitLen()
}

// overlap reports whether two lists overlap. An empty list matches everything.
func overlap[T any](a, b []T, same func(T, T) bool) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(x T) bool {
		return slices.ContainsFunc(b, func(y T) bool { return same(x, y) })
	})
}

// matchesPrefix reports whether a statement matches a prefix pattern, which ends with an ellipsis.
func matchesPrefix(one, with string) bool {
	for _, end := range []string{"…", "..."} {
		if beginning, open := strings.CutSuffix(with, end); open {
			return strings.HasPrefix(one, beginning)
		}
	}
	return false
}
