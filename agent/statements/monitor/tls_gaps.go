package monitor

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// gapQuiet is how long an instance without probes must have no TLS clients before its gap ends. Clients that connect
// for one statement at a time therefore make one gap.
const gapQuiet = time.Minute

// gapTracker finds the periods in which an audit could not see the statements inside an instance's TLS.
type gapTracker struct {
	// began is when the audit was first seen, and ticked when it was last seen.
	began, ticked time.Time
	// requests is the number of unread TLS requests at that time.
	requests uint64
	// resumed is the end of the last pause that was recorded.
	resumed time.Time
	// open is the ongoing gap of an instance without probes.
	open record.Gap
}

// recordGaps records the gaps of an instance's audit since the previous tick.
func (mo *Monitor) recordGaps(in *state.InstanceStatus, pauses []probe.TLSPause, now time.Time) {
	if in.Statements == nil {
		return
	}

	recorder := mo.records.Recorder()
	tracker := &mo.tlsStatusOf(in.ID).gaps
	var gaps []record.Gap
	if !audits(mo.policyOf(&in.Instance)) {
		*tracker = gapTracker{}
	} else {
		gaps = tracker.update(in, pauses, now)
	}
	if len(gaps) == 0 {
		recorder.EndGap(in.ID)
	}

	for _, g := range gaps {
		recorder.Gap(g)
	}
}

// update returns the gaps that have ended since the previous call, and the ongoing one.
func (t *gapTracker) update(in *state.InstanceStatus, pauses []probe.TLSPause, now time.Time) []record.Gap {
	var requests uint64
	for _, o := range in.Operations {
		if o.Name == "tls" {
			requests += o.Count
		}
	}
	if t.began.IsZero() {
		t.began = now
		t.ticked = now
		t.requests = requests
	}

	used := in.Statements.EncryptedConnections > 0 || requests > t.requests
	gaps := t.withoutProbes(in.ID, missingProbes(in.Statements.TLSText, pauses), used, now)
	t.ticked = now
	t.requests = requests
	return append(gaps, t.paused(in.ID, pauses, now)...)
}

// missingProbes returns why an instance has no probes, or "" if it has some. Probes that fail to resume are in a pause.
func missingProbes(text *state.TLSText, pauses []probe.TLSPause) string {
	switch {
	case text == nil:
		return record.GapDisabled
	case text.State == state.TLSTextUnsupported && len(pauses) == 0:
		return record.GapUnsupported
	}
	return ""
}

// withoutProbes tracks the gap of an instance that has no probes for the given reason. There is a gap only while
// clients use TLS. Its bounds are the ticks around that use.
func (t *gapTracker) withoutProbes(id, reason string, used bool, now time.Time) (gaps []record.Gap) {
	since := t.ticked
	if t.open.Ongoing && (reason != t.open.Reason || !used && now.Sub(t.open.Until) >= gapQuiet) {
		if used {
			t.open.Until = now
			since = now
		}
		t.open.Ongoing = false
		gaps = append(gaps, t.open)
	}

	if reason != "" && used {
		if !t.open.Ongoing {
			t.open = record.Gap{ID: id, Reason: reason, Since: since, Ongoing: true}
		}
		t.open.Until = now
	}
	if t.open.Ongoing {
		gaps = append(gaps, t.open)
	}
	return gaps
}

// paused returns a gap for each pause that is not yet recorded as ended.
func (t *gapTracker) paused(id string, pauses []probe.TLSPause, now time.Time) (gaps []record.Gap) {
	for _, p := range pauses {
		g := record.Gap{ID: id, Reason: record.GapSampled, Since: p.Since, Until: p.Until}
		if g.Since.Before(t.began) {
			g.Since = t.began
		}

		switch {
		case p.Until.IsZero():
			g.Until = now
			g.Ongoing = true
		case p.Until.After(t.resumed) && p.Until.After(t.began):
			t.resumed = p.Until
		default:
			continue
		}
		gaps = append(gaps, g)
	}
	return gaps
}
