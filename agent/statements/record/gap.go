package record

import "time"

// Reasons for an audit gap.
const (
	// GapSampled means that the TLS probes were detached to stay within their CPU budget.
	GapSampled = "sampled"
	// GapUnsupported means that the TLS probes could not be attached.
	GapUnsupported = "unsupported"
	// GapDisabled means that clients used TLS and the policy does not set tlsText.
	GapDisabled = "disabled"
	// GapLost means that the probe lost statements or logins, for example for lack of capacity.
	GapLost = "lost"
	// GapProbe and GapStopped are only for Missed: the probe has dropped events, or no agent was keeping records.
	GapProbe   = "probe"
	GapStopped = "stopped"
	// So is GapCut: audit rules could not see all tables of a statement.
	GapCut = "cut"
	// And GapUnresolved: they did not know all views and partitions of their tables.
	GapUnresolved = "unresolved"
	// And GapUnwatched: the server was running before an agent first saw it.
	GapUnwatched = "unwatched"
	// GapUnrecorded, with a kind appended, is only for the reply to a search: the settings do not record all of that kind.
	GapUnrecorded = "unrecorded-"
)

// UnrecordedHeader lists, in the header of a stream, the requested kinds that the settings record only in part.
const UnrecordedHeader = "mooring-unrecorded"

// gapReminder is the interval between the records of a gap that has not ended.
const gapReminder = time.Minute

// Gap is a period in which the audit of an instance missed statements.
type Gap struct {
	ID, Reason   string
	Since, Until time.Time
	// Ongoing is true if the gap had not ended at Until.
	Ongoing bool
}

// openGap is the ongoing gap of an instance, if it has one.
type openGap struct {
	Gap
	// recorded is the time up to which the gap has been recorded. It starts at Since.
	recorded time.Time
}

// Gap records a gap that has ended. An ongoing gap may be reported any number of times. It is recorded once a minute,
// and when its instance or the recorder goes away.
func (r *Recorder) Gap(g Gap) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w, ok := r.watched[g.ID]
	if !ok {
		return
	}

	open := &w.gap
	if g.Reason == GapLost {
		open = &w.loss
	}
	if !open.Since.Equal(g.Since) {
		r.endGap(open)
		open.recorded = g.Since
	}

	open.Gap = g
	if !g.Ongoing || g.Until.Sub(open.recorded) >= gapReminder {
		r.emitGap(open)
	}
}

// EndGap ends the ongoing TLS gap of an instance, if it has one, at the time that was last reported.
func (r *Recorder) EndGap(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if w, ok := r.watched[id]; ok {
		r.endGap(&w.gap)
	}
}

func (r *Recorder) endGap(g *openGap) {
	if g.Ongoing {
		g.Ongoing = false
		r.emitGap(g)
	}
}

// flushGaps records the part of each ongoing gap that has no record yet.
func (r *Recorder) flushGaps() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.watched {
		for _, g := range []*openGap{&w.gap, &w.loss} {
			if g.Ongoing && g.Until.After(g.recorded) {
				r.emitGap(g)
			}
		}
	}
}

func (r *Recorder) emitGap(g *openGap) {
	g.recorded = g.Until
	rec := Record{
		Time: g.Until, Kind: KindGap, Since: g.Since, Reason: g.Reason, Ongoing: g.Ongoing,
		DurationSeconds: g.Until.Sub(g.Since).Seconds(),
	}
	r.keep(g.ID, &rec)
	r.emit(g.ID, rec, true)
}

// isAuditKind reports whether a kind is an audit record. Subscribers of these kinds also receive gap
// records.
func isAuditKind(kind string) bool {
	return kind != KindSlow && kind != KindFailed && kind != KindTransaction
}
