package trend

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// DigestIDs yields the digests that a summary refers to. It can repeat them.
func (s *Summary) DigestIDs(yield func(string) bool) {
	for i := range s.Digests {
		if !yield(s.Digests[i].ID) {
			return
		}
	}
	for _, r := range s.Running {
		if !yield(r.Digest) {
			return
		}
	}
	for _, t := range s.Templates {
		for _, step := range t.Steps {
			if !yield(step.Digest) {
				return
			}
		}
	}
	for _, c := range s.Changes {
		if c.Digest != "" && !yield(c.Digest) {
			return
		}
	}
}

// addTexts adds the texts of the counted and running digests.
func (s *Sample) addTexts(texts map[string]string) {
	for i := range s.listed {
		if d := &s.listed[i]; d.Text != "" {
			texts[d.ID] = d.Text
		}
	}
	for _, t := range s.Templates {
		for _, step := range t.Steps {
			if step.Text != "" {
				texts[step.Digest] = step.Text
			}
		}
	}
	for _, r := range s.Running {
		if r.Text != "" {
			texts[r.Digest] = r.Text
		}
	}
}

// keepTexts keeps the texts of the fine steps, which the counters lose with a digest or with the server.
func (r *ring) keepTexts(step *Summary, now *Sample) {
	outdated := false
	for id := range step.DigestIDs {
		text := now.digest(id).Text
		outdated = outdated || !state.IsSpecialDigest(id) && (r.texts[id] == "" || text != "" && text != r.texts[id])
	}
	if !outdated {
		return
	}
	known, kept, steps := map[string]string{}, map[string]string{}, []Summary{*step}
	if len(r.texts) > 2*max(r.keptTexts, StepDigests) {
		maps.Copy(known, r.texts)
		steps = appendUnpacked(nil, r.fine...)
	} else {
		maps.Copy(kept, r.texts)
	}
	now.addTexts(known)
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
	h.Texts, h.Points = nil, slices.Clone(h.Points)
	for i := range h.Points {
		h.Points[i].Sessions = h.Points[i].Sessions.MapTexts(remove)
	}
	h.Current.Sessions = h.Current.Sessions.MapTexts(remove)
	h.Blocking = SessionSummary{Blocking: h.Blocking}.MapTexts(remove).Blocking
	return h
}

// MapTexts returns a copy of s in which f has replaced each statement text. A Summary has no other texts.
func (s SessionSummary) MapTexts(f func(string) string) SessionSummary {
	replace := func(x *state.Session) {
		if x.Text != "" {
			x.Text = f(x.Text)
		}
	}
	if s.Blocking != nil {
		s.Blocking = new(*s.Blocking)
		s.Blocking.Chain = slices.Clone(s.Blocking.Chain)
		for i := range s.Blocking.Chain {
			replace(&s.Blocking.Chain[i].Session)
		}
	}
	for _, x := range []**state.Session{&s.Oldest, &s.Unread} {
		if *x != nil {
			*x = new(**x)
			replace(*x)
		}
	}
	s.Holders = slices.Clone(s.Holders)
	for i := range s.Holders {
		replace(&s.Holders[i].Session)
	}
	s.Access = slices.Clone(s.Access)
	for i := range s.Access {
		replace(&s.Access[i].Session)
	}
	return s
}
