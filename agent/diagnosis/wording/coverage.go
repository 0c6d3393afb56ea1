package wording

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Unread words replies that were not read.
func Unread(t *Text, s *symptom.Symptom) {
	t.title = "the error rate is unknown"
	if symptom.ServerCountsErrors(t.view) {
		t.title = "errors are known only from the server's counters"
	}
	t.say(": the agent cannot read %s of requests", units.Percent(s.Now.Unread.Share(s.Now.Total.Calls)))
	for _, gap := range symptom.Gaps(t.view) {
		t.fact("%s", gap.Text)
	}
}

// Incomplete words traffic that was not fully counted.
func Incomplete(t *Text, s *symptom.Incomplete) {
	over := units.Duration(s.Now.Length)
	lost := s.Now.Lost
	t.say("monitoring data is incomplete")
	if s.Unsampled > 0 {
		t.fact("%s of statements are counted without their text (digest unsampled), over %s", units.Percent(s.Unsampled), over)
	}
	if lost.Uncounted > 0 {
		t.fact("statements or connections were not counted %s on this node, over %s", units.Times(lost.Uncounted), over)
	}

	if s.Unseen > 0 {
		t.fact("the probe observed %s of connection bytes, over %s", units.Percent(1-s.Unseen), over)
	}
	if c := s.Now.Activity.Connections; s.Unseen > 0 && c.UnaccountedBytes > 0 {
		t.fact("clients and the server exchanged %s that belong to no counted request", units.Bytes(c.UnaccountedBytes))
	}
	if lost.Partial > 0 {
		t.fact("statements were counted without their text, record or error code %s on this node", units.Times(lost.Partial))
	}
}

// SilentSessions words sessions that are older than the history.
func SilentSessions(t *Text, s *symptom.Symptom) {
	t.say("the state of %s is unknown", units.Counted(s.Now.Sessions.Silent, "session"))
	t.facts = UnknownSessions("", s.Now.Sessions.Silent, 0)
}

// UnknownSessions describes the sessions whose state the agent cannot see. The counts are those of state.Sessions.
func UnknownSessions(engine state.Engine, silent, unreadable int) (notes []string) {
	if silent > 0 {
		notes = append(notes, units.Counted(silent, "session")+
			" without a request since monitoring started: a statement or transaction may be open")
	}

	switch wire := engine.Wire(); {
	case wire == state.WireMongoDB:
		notes = append(notes, "idle MongoDB transactions: only the active probe sees them, once they block an operation")
	case unreadable > 0 && wire != state.WireRedis:
		notes = append(notes, units.Counted(unreadable, "session")+
			" with TLS or compression: a transaction may be open")
	}
	return notes
}

func sessionGaps(v *period.View) []string {
	if !v.Window.Statements {
		return recentNotes(v)
	}
	s := &v.Window.Sessions
	gaps := slices.Concat(UnknownSessions(v.Engine, s.Silent, s.Unreadable), recentNotes(v))
	for _, e := range s.Access {
		if e.Kind == state.AccessUnchecked {
			gaps = append(gaps, "unexpected logins: the user or address was not visible "+units.Times(e.Count))
		}
	}
	return gaps
}

// recentNotes returns the notes from the time of the reported blocker, or else the latest ones.
func recentNotes(v *period.View) []string {
	if b := symptom.FindBlocker(v); b != nil && b.Run.To < v.Last() {
		return b.End().Sessions.Notes
	}
	return v.Steps[v.Last()].Sessions.Plus(v.Current.Sessions).Notes
}

// maxGaps limits the gaps that a page lists.
const maxGaps = 5

// missingPeriods describes the gaps between the points of the window.
func missingPeriods(v *period.View) (out []string) {
	for i := v.First + 1; i < len(v.Steps); i++ {
		from := v.Steps[i-1].End()
		if gap := v.Steps[i].Start.Sub(from); gap >= trend.Step/10 {
			out = append(out, fmt.Sprintf("%s from %s UTC: a gap in the history", units.Duration(gap), from.UTC().Format(time.DateTime)))
		}
	}
	if len(out) > maxGaps {
		out = append(out[:maxGaps], units.Counted(len(out)-maxGaps, "later gap"))
	}
	return out
}

// NotMeasured lists the metrics that are unavailable, each with the reason.
func NotMeasured(v *period.View, reader advice.Reader) []string {
	s := &v.Window
	out := missingPeriods(v)
	add := func(missing bool, what string) {
		if missing {
			out = append(out, what)
		}
	}
	if age := v.To.Sub(v.Steps[len(v.Steps)-1].End()); age > time.Minute {
		add(true, fmt.Sprintf("the last %s: the agent did not see the instance in this period", units.Duration(age)))
	}

	add(!s.Statements, "statements: timing is disabled or unavailable (see "+reader.Command("status")+")")
	add(s.Statements && !s.Waits[trend.Client].Known,
		"digests, transactions and blocked clients: the agent's statement probe does not report them")
	for _, gap := range symptom.Gaps(v) {
		add(true, gap.Text+"; "+gap.Reason.Remedy(reader.Command("doctor")))
	}

	out = append(out, sessionGaps(v)...)
	if share := s.Total.Time.Share(state.WaitUnattributed); share >= threshold.UnseenShare.Value() {
		add(true, fmt.Sprintf("the cause of %s of statement time: it is unattributed, as for pooled threads, "+
			"parallel workers and counters that this kernel lacks (see %s)", units.Percent(share), reader.Command("doctor")))
	}

	add(!s.Activity.HasNetwork, "the network: TCP retransmissions are not read for this instance")
	add(!s.Limits.Known, "CPU and memory: the instance's cgroup is unreadable or shared")
	add(!s.Waits[trend.RunQueue].Known, "CPU wait: run queue delay is not measured on this node")
	add(!s.Waits[trend.IO].Known, "I/O stalls: io.pressure is unavailable (requires CONFIG_PSI and cgroup v2)")
	add(!s.Waits[trend.Memory].Known, "memory stalls: memory.pressure is unavailable (requires CONFIG_PSI and cgroup v2)")
	gateway := v.Engine.Gateway()
	opaque := v.Engine.Traits().OpaquePool
	add(opaque, "the connection pool: this gateway's connections do not show its size")
	add(gateway && !opaque && s.PoolSize == 0, "the connection pool: no connection to a data node was found")
	add(!s.Fsync.Known && !s.Block.Known && !gateway, "fsync and block I/O latency: not measured on this node")
	add(!s.Limits.LocalKnown, "remote NUMA memory: the instance is not pinned to one NUMA node")
	add(s.Limits.LocalWithCache, "impact of remote NUMA memory: cgroup v1 includes page cache, which pinning does not migrate")
	lagUnknown := !s.Replication.Known && !s.Replication.Stopped && !gateway
	add(lagUnknown && s.Replication.ProbeFailing, "replication: the active probe is failing (see "+reader.Command("instances")+")")
	lagUnknown = lagUnknown && !s.Replication.ProbeFailing
	add(lagUnknown && s.Replication.Role == "", "replication: the instance has no active probe, or reports no role")
	add(lagUnknown && s.Replication.Role == state.RoleReplica, "replication lag in seconds: the server does not report it")
	followed := s.Activity.Connections.Known
	add(s.Statements && !followed, "connections that fail outside a statement or login (see "+reader.Command("doctor")+")")
	add(s.Statements && !followed && s.SocketBytes == 0, "coverage: socket byte counters are not read on this node")
	add(!v.Norm().Known(), "baseline: the history has fewer than three steps with statements")
	return append(out, suppliesNotMeasured(v.Engine, v.Supplies)...)
}

// NoData says that a window has no steps.
func NoData(window time.Duration) string {
	return "all metrics: the agent has no data for this instance from the last " + units.Duration(window)
}
