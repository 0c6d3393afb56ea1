package trendbook

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

// keepTexts keeps the texts of the fine steps, which the counters lose with a digest or with the server.
func (r *ring) keepTexts(step *trend.Summary, now *trend.Sample) {
	outdated := false
	for id := range step.DigestIDs {
		text := now.Digest(id).Text
		outdated = outdated || !state.IsSpecialDigest(id) && (r.texts[id] == "" || text != "" && text != r.texts[id])
	}
	if !outdated {
		return
	}

	known := map[string]string{}
	kept := map[string]string{}
	steps := []trend.Summary{*step}
	if len(r.texts) > 2*max(r.keptTexts, trend.StepDigests) {
		maps.Copy(known, r.texts)
		steps = trend.AppendUnpacked(nil, r.fine...)
	} else {
		maps.Copy(kept, r.texts)
	}

	now.AddTexts(known)
	for i := range steps {
		for id := range steps[i].DigestIDs {
			if text := known[id]; text != "" {
				kept[id] = text
			}
		}
	}
	if len(steps) > 1 {
		r.keptTexts = len(kept)
	}
	r.texts = kept
}

// WithoutTexts returns a copy of h that has no statement text.
func (h History) WithoutTexts() History {
	remove := func(string) string { return "" }
	h.Texts = nil
	h.Points = slices.Clone(h.Points)
	for i := range h.Points {
		h.Points[i].Sessions = h.Points[i].Sessions.MapTexts(remove)
	}
	h.Current.Sessions = h.Current.Sessions.MapTexts(remove)
	h.Blocking = trend.SessionSummary{Blocking: h.Blocking}.MapTexts(remove).Blocking
	return h
}
