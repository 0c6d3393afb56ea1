package explain

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/state"
)

// KindNeighbor is the kind of a finding that names a noisy neighbor.
const KindNeighbor = "noisy-neighbor"

var neighborAdvice = map[state.SharedResource]string{
	state.SharedCPU:       "Lower the neighbor's CPU limit, or protect or throttle CPU in the NodePool",
	state.SharedDisk:      "Move the neighbor to another disk, or protect or throttle the disk in the NodePool",
	state.SharedPageCache: "Give the neighbor a memory limit, or protect Memory in the NodePool",
	state.SharedNetwork:   "Limit the neighbor's outgoing bandwidth, or move it to another node",
}

// WithNeighbors adds the noisy neighbors in the page's window, each before the warnings that it may explain. They
// name pods of other namespaces, so the result is only for the node's administrators.
func (p Page) WithNeighbors(s *state.Isolation) Page {
	return p.withNeighbors(s, func(n state.NoisyNeighbor) Finding {
		return Finding{
			Title:    fmt.Sprintf("Pod %s competes for the %s", n.Pod, n.Resource.Label()),
			Evidence: []string{n.Evidence, n.Action}, Next: neighborAdvice[n.Resource] + " (see docs/isolation.md).",
		}
	})
}

// WithAnonymousNeighbors is like WithNeighbors, but reveals neither a neighbor's name nor its usage or grade.
func (p Page) WithAnonymousNeighbors(s *state.Isolation) Page {
	return p.withNeighbors(s, func(n state.NoisyNeighbor) Finding {
		return Finding{
			Title:    "another pod on the node competes for the " + n.Resource.Label(),
			Evidence: []string{"only the node's administrators can see the pod and its usage"},
			Next:     "ask an administrator to limit or move that pod (see docs/isolation.md)",
		}
	})
}

func (p Page) withNeighbors(s *state.Isolation, describe func(state.NoisyNeighbor) Finding) Page {
	if s == nil {
		return p
	}
	p.Findings = slices.Clone(p.Findings)
	for _, n := range s.Neighbors {
		if !n.Until.IsZero() && n.Until.Before(p.From) || n.Since.After(p.To) {
			continue
		}
		at := slices.IndexFunc(p.Findings, func(f Finding) bool {
			return f.Severity < Warning || f.Severity == Warning && (n.Until.IsZero() || !f.Until.IsZero())
		})
		if at < 0 {
			at = len(p.Findings)
		}
		f := describe(n)
		f.Kind, f.Subject, f.Severity, f.Since, f.Until = KindNeighbor, string(n.Resource), Warning, n.Since, n.Until
		p.Findings = slices.Insert(p.Findings, at, f)
	}
	return p
}
