package explain

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/state"
)

// mainWait returns the largest wait class if statements spend most of their time waiting, and otherwise "".
func mainWait(t state.TimeSplit) state.WaitClass {
	if 2*(t.CPU+t.Unattributed) >= t.Total() {
		return ""
	}
	t.CPU, t.Unattributed = 0, 0
	return t.Largest()
}

// adviceFor returns the next step for a statement with the given time split.
func adviceFor(t state.TimeSplit) string {
	const plan = "compare its current plan with the previous one (EXPLAIN); check for a dropped index, stale statistics"
	switch mainWait(t) {
	case state.WaitRunQueue:
		return "the time goes to waiting for a CPU: check the instance's CPU limit and cpuset, and what else uses its CPUs"
	case state.WaitQueued:
		return "the time passes before the server reads the request: find what occupies its threads with mooringctl top"
	case state.WaitClient:
		return "the time goes to waiting for the client: make it read faster or fetch fewer rows, then check the network"
	case state.WaitAsleep:
		return "the time is spent asleep: look for a blocker with mooringctl sessions; " +
			"if there is none, check synchronous replication and log flushes"
	case state.WaitDisk:
		const volume = "the time goes to waiting for disk: check the volume's latency and limits"
		if t.DiskReadBytes == 0 {
			return volume
		}
		return volume + ", whether the data still fits in memory, and whether a new plan reads more of it (EXPLAIN)"
	}
	if t.CPU > t.Unattributed {
		return plan + " or table growth"
	}
	return "it is unknown where the time goes: " + plan + ", table growth or a lock wait"
}

// slowGroup contains digests that are slow at the same time and for the same reason, the heaviest first.
type slowGroup struct {
	// cause is the kind of a finding that explains them. Without one, wait is their common wait class, if any.
	cause   string
	wait    state.WaitClass
	digests []slowed
}

// groupByCause groups slow digests. general means that most digests are slow, so that any cause explains them.
func groupByCause(all []slowed, earlier []Finding, general bool) (groups []slowGroup) {
	for _, s := range all {
		g := slowGroup{wait: mainWait(s.in.Time)}
		if cause := overlappingCause(earlier, s.run); cause != "" && general {
			// Prefer the cause of the digest's own wait.
			if i := slices.IndexFunc(earlier, func(f Finding) bool {
				return g.wait != "" && classOf[f.Kind] == g.wait && f.added > 0 && f.run.overlaps(s.run)
			}); i >= 0 {
				cause = earlier[i].Kind
			}
			g = slowGroup{cause: cause}
		}
		i := slices.IndexFunc(groups, func(o slowGroup) bool {
			return o.cause == g.cause && o.wait == g.wait && (g.cause != "" || g.wait != "" && o.digests[0].run.overlaps(s.run))
		})
		if i < 0 {
			i, groups = len(groups), append(groups, g)
		}
		groups[i].digests = append(groups[i].digests, s)
	}
	return groups
}

// slowGroup returns one finding for a group.
func (v *view) slowGroup(g slowGroup) Finding {
	if len(g.digests) == 1 {
		return v.slowDigest(g.digests[0])
	}
	f := Finding{Kind: KindSlowDigest, Title: fmt.Sprintf("%d statements became slower", len(g.digests))}
	if g.wait != "" {
		f.Title += ", mostly " + g.wait.Label()
	}
	r := g.digests[0].run
	var total state.TimeSplit
	for i, s := range g.digests {
		one := v.slowDigest(s)
		f.Severity, f.impact = max(f.Severity, one.Severity), f.impact+one.impact
		r, total = run{min(r.from, s.run.from), max(r.to, s.run.to)}, total.Plus(s.in.Time)
		if i < maxDigestFindings {
			f.Evidence = slices.Concat(f.Evidence, []string{"digest " + s.id + ": " + one.Evidence[0]}, v.details(s.in))
		}
	}
	f.Next = adviceFor(total)
	return v.finding(r, f)
}
