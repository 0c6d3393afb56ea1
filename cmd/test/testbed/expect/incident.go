package expect

import (
	"regexp"
	"slices"
	"strings"
)

// Incident is the correct diagnosis of an incident. The zero value is a healthy control.
type Incident struct {
	// Cause has patterns for the title and evidence of the first warning.
	Cause []string `json:"cause,omitempty"`
	// Second is a pattern for another warning. Either cause may then come first.
	Second string `json:"second,omitempty"`
	// Misleads is a pattern for advice that no warning may give.
	Misleads string `json:"misleads,omitempty"`
}

// Finding is a finding as a DBA reads it.
type Finding struct {
	Kind, Severity, Title, Next string
	Evidence                    []string
}

func (f Finding) says(patterns ...string) bool {
	text := f.Title + "\n" + strings.Join(f.Evidence, "\n")
	return !slices.ContainsFunc(patterns, func(p string) bool { return !regexp.MustCompile("(?i)" + p).MatchString(text) })
}

// Warnings returns the findings other than notices.
func Warnings(all []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return f.Severity == "notice" })
}

// Verdict returns "right" or "healthy" for correct warnings, and otherwise "false", "silent", "misleading" or "wrong".
func (in Incident) Verdict(warnings []Finding) string {
	misleads := func(f Finding) bool { return in.Misleads != "" && regexp.MustCompile(in.Misleads).MatchString(f.Next) }
	both := func(a, b Finding) bool { return a.says(in.Cause...) && b.says(in.Second) }
	switch {
	case in.Cause == nil && len(warnings) == 0:
		return "healthy"
	case in.Cause == nil:
		return "false"
	case len(warnings) == 0:
		return "silent"
	case slices.ContainsFunc(warnings, misleads):
		return "misleading"
	case in.Second == "" && warnings[0].says(in.Cause...):
		return "right"
	case in.Second != "" && len(warnings) > 1 && (both(warnings[0], warnings[1]) || both(warnings[1], warnings[0])):
		return "right"
	}
	return "wrong"
}
