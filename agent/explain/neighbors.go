package explain

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/state"
)

// KindNeighbor is the kind of a finding that names a noisy neighbor.
const KindNeighbor = "noisy-neighbor"

const kindSuspect = "suspected-neighbor"

var waitCauses = map[state.WaitCauseKind]struct{ title, next string }{
	state.CauseHost: {
		"work outside pods competes for the %s",
		"ask an administrator to check the node's services; on cgroup v1, this includes disk requests that the kernel charges to no pod",
	},
	state.CauseOwnLoad:       {"the database waits behind its own work for the %s", "reduce its load, or give it more capacity"},
	state.CauseSlowerStorage: {"the %s has become slower, without a queue", "check the storage system and the volume's limits"},
	state.CauseMoreReads:     {"statements read more from the %s than usual", "check for a changed plan or a smaller cache"},
	state.CauseUnknown:       {"it is unknown whether other pods compete for the %s", "see the limitations in docs/isolation.md"},
}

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
			Title:    fmt.Sprintf("Pod %s %s", n.Pod, competes(n)),
			Evidence: []string{n.Evidence, n.Action}, Next: neighborAdvice[n.Resource] + " (see docs/isolation.md).",
		}
	})
}

// WithAnonymousNeighbors is like WithNeighbors, but reveals neither a neighbor's name nor its usage or grade.
func (p Page) WithAnonymousNeighbors(s *state.Isolation) Page {
	return p.withNeighbors(s, func(n state.NoisyNeighbor) Finding {
		return Finding{
			Title:    "another pod on the node " + competes(n),
			Evidence: []string{"only the node's administrators can see the pod and its usage"},
			Next:     "ask an administrator to limit or move that pod (see docs/isolation.md)",
		}
	})
}

func competes(n state.NoisyNeighbor) string {
	if n.Suspected {
		return "is suspected of competing for the " + n.Resource.Label()
	}
	return "competes for the " + n.Resource.Label()
}

func (p Page) withNeighbors(s *state.Isolation, describe func(state.NoisyNeighbor) Finding) Page {
	if s == nil {
		return p
	}
	p.Findings = slices.Clone(p.Findings)
	for _, n := range slices.SortedStableFunc(slices.Values(s.Neighbors), lastEndFirst) {
		if !n.Until.IsZero() && n.Until.Before(p.From) || n.Since.After(p.To) {
			continue
		}
		at := slices.IndexFunc(p.Findings, func(f Finding) bool {
			own := slices.Contains(ownWork, f.Kind)
			return f.Severity < Warning || f.Severity == Warning && !own && (n.Until.IsZero() || !f.Until.IsZero())
		})
		if at < 0 {
			at = len(p.Findings)
		}
		f := describe(n)
		f.Kind, f.Subject, f.Severity, f.Since, f.Until = KindNeighbor, string(n.Resource), Warning, n.Since, n.Until
		if n.Suspected {
			f.Kind, f.Severity, at = kindSuspect, Notice, len(p.Findings)
		}
		// Without their names, several neighbors look the same.
		overlaps := func(o Finding) bool { return o.Title == f.Title && (f.Until.IsZero() || !f.Until.Before(o.Since)) }
		if i := slices.IndexFunc(p.Findings, overlaps); i < 0 {
			p.Findings = insertCause(p.Findings, at, f, neighborEffects[n.Resource])
		} else if f.Since.Before(p.Findings[i].Since) {
			p.Findings[i].Since = f.Since
		}
	}
	for _, c := range s.Causes {
		if text := waitCauses[c.Kind]; !c.Since.After(p.To) {
			p.Findings = append(p.Findings, Finding{
				Kind: string(c.Kind), Severity: Notice, Since: c.Since, Title: fmt.Sprintf(text.title, c.Resource.Label()),
				Subject: string(c.Resource), Evidence: []string{c.Evidence}, Next: text.next,
			})
		}
	}
	return p
}

// lastEndFirst puts the active neighbors before all others.
func lastEndFirst(a, b state.NoisyNeighbor) int {
	if a.Until.IsZero() || b.Until.IsZero() {
		return a.Until.Compare(b.Until)
	}
	return b.Until.Compare(a.Until)
}

// ownWork ranks above a neighbor, because it is why the instance needs more of the resource.
var ownWork = []string{KindHeavy, KindCalls, KindLoop, KindLoginStorm, KindBackground}

var neighborEffects = map[state.SharedResource]string{
	state.SharedCPU: KindQueue, state.SharedDisk: KindIO, state.SharedPageCache: KindIO, state.SharedNetwork: KindClient,
}

// insertCause puts a confirmed, active neighbor in the place of its effect, and any other at the given index.
func insertCause(all []Finding, at int, f Finding, effect string) []Finding {
	i := slices.IndexFunc(all, func(e Finding) bool { return e.Kind == effect && e.Until.IsZero() && e.Severity > Notice })
	if i < 0 || f.Kind != KindNeighbor || !f.Until.IsZero() {
		return slices.Insert(all, at, f)
	}
	e := all[i]
	f.Severity, f.Effects = e.Severity, append([]string{e.Kind}, e.Effects...)
	f.Evidence = slices.Concat(f.Evidence, []string{"effect: " + e.Title}, e.Evidence)
	all[i] = f
	return all
}
