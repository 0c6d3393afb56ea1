package symptom

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// These symptoms keep a page from claiming that there are no problems when the agent cannot know.

// Gaps returns the reasons for which requests in the window were not read.
func Gaps(v *period.View) []state.Gap {
	return v.Window.Unread.WithTLSText(v.History.TLSText).SampledGaps(v.Window.Total.Calls, v.Engine, v.History.TLSShare)
}

// FindUnread finds that replies were not read.
func FindUnread(v *period.View) *Symptom {
	if !v.Window.ErrorsUnknown() {
		return nil
	}
	return &Symptom{Comparison: v.Whole(), Kind: KindCoverage, Advice: advice.ForGaps(Gaps(v), ServerCountsErrors(v))}
}

// ServerCountsErrors reports whether the server has counted the errors that were not read.
func ServerCountsErrors(v *period.View) bool {
	return v.HasReportedErrors(&v.Window) && period.ReportsAllErrors(v.Engine)
}

// Incomplete is traffic that was not counted, or counted without its text.
type Incomplete struct {
	Symptom
	// Unsampled is a share of the statements, and Unseen of the bytes. Each is 0 if it is negligible.
	Unsampled, Unseen float64
}

// FindIncomplete finds an Incomplete.
func FindIncomplete(v *period.View) *Incomplete {
	w := &v.Window
	s := &Incomplete{Symptom: Symptom{Comparison: v.Whole(), Kind: KindCoverage, Advice: advice.AssumeLowerBound}}
	var calls uint64 // digests count each statement of a pipeline, and the total counts requests
	for i := range w.Digests {
		calls += w.Digests[i].Calls
	}

	unsampled := period.Ratio(period.Digest(w, state.DigestUnsampled).Calls, max(calls, w.Total.Calls))
	if unsampled >= threshold.UnseenShare.Value() {
		s.Unsampled = unsampled
		s.Advice = s.Advice.Then(advice.CheckCompression)
	}
	if unseen := w.UnseenShare(); unseen >= threshold.UnseenShare.Value() {
		s.Unseen = unseen
	}
	if s.Unseen > 0 && w.Activity.Connections.UnaccountedBytes > 0 && w.Lost.Uncounted == 0 {
		s.Advice = advice.ReportUnaccounted
	}

	if w.Lost.Uncounted > 0 {
		s.Advice = s.Advice.Then(advice.CheckProbeCapacity)
	} else if s.Unsampled+s.Unseen == 0 {
		return nil
	}
	return s
}

// FindSilentSessions finds sessions that are older than a new history, as an incident can be.
func FindSilentSessions(v *period.View) *Symptom {
	if v.Window.Sessions.Silent == 0 || v.First > 0 || v.Engine.Wire() == state.WireRedis {
		return nil
	}
	return &Symptom{Comparison: v.Whole(), Kind: KindCoverage, Advice: advice.CheckSilentSessions}
}
