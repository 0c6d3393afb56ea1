package trend

import (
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

// AddTexts adds the texts of the counted and running digests.
func (s *Sample) AddTexts(texts map[string]string) {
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
