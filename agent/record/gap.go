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
)

// gapReminder is the interval between the records of a gap that has not ended.
const gapReminder = time.Minute

// Gap is a period in which the audit of an instance could not see the statements inside TLS.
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
	if !w.gap.Since.Equal(g.Since) {
		r.endGap(w)
		w.gap.recorded = g.Since
	}
	w.gap.Gap = g
	if !g.Ongoing || g.Until.Sub(w.gap.recorded) >= gapReminder {
		r.emitGap(w)
	}
}

// EndGap ends the ongoing gap of an instance, if it has one, at the time that was last reported.
func (r *Recorder) EndGap(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if w, ok := r.watched[id]; ok {
		r.endGap(w)
	}
}

func (r *Recorder) endGap(w *watched) {
	if w.gap.Ongoing {
		w.gap.Ongoing = false
		r.emitGap(w)
	}
}

// flushGaps records the part of each ongoing gap that has no record yet.
func (r *Recorder) flushGaps() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.watched {
		if w.gap.Ongoing && w.gap.Until.After(w.gap.recorded) {
			r.emitGap(w)
		}
	}
}

func (r *Recorder) emitGap(w *watched) {
	g := &w.gap
	g.recorded = g.Until
	r.emit(g.ID, Record{
		Time: g.Until, Kind: KindGap, Since: g.Since, Reason: g.Reason, Ongoing: g.Ongoing,
		DurationSeconds: g.Until.Sub(g.Since).Seconds(),
	}, true)
}

// isAuditKind reports whether a kind is an audit record. Subscribers of these kinds also receive gap
// records.
func isAuditKind(kind string) bool {
	return kind != KindSlow && kind != KindFailed && kind != KindTransaction
}
