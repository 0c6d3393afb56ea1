package explain

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// ruleSeverities maps the values of state.FindingRule.Severity.
var ruleSeverities = map[string]Severity{
	Critical.String(): Critical, Warning.String(): Warning, Notice.String(): Notice, state.Silenced: Notice,
}

// Adjust returns the findings with the severity of the first rule that matches each. It is idempotent.
func Adjust(findings []Finding, rules state.FindingRules) []Finding {
	findings = slices.Clone(findings)
	list := rules.List()
	for i := range findings {
		findings[i].adjust(list)
	}
	return findings
}

func (f *Finding) adjust(rules []state.FindingRule) {
	name := trendbook.SeverityFor(rules, f.Kind, state.Session{User: f.User, Application: f.Application, Digest: f.Digest})
	severity := ruleSeverities[name]
	silenced := name == state.Silenced
	if severity == 0 || severity == f.Severity && silenced == f.Silenced {
		return
	}

	f.Evidence = slices.Insert(slices.Clone(f.Evidence), min(f.ChainLines, len(f.Evidence)),
		wording.Adjusted(f.Severity.String(), name))
	f.Severity = severity
	f.Silenced = silenced
	if silenced {
		f.Title = wording.Silenced(f.Title)
	}
}

// WithRules adjusts the findings that were added to a page after Explain.
func (p Page) WithRules(rules state.FindingRules) Page {
	before := p.Findings
	p.Findings = Adjust(before, rules)
	if !slices.EqualFunc(before, p.Findings, func(a, b Finding) bool { return a.Severity == b.Severity }) {
		slices.SortStableFunc(p.Findings, func(a, b Finding) int { return cmp.Compare(b.Severity, a.Severity) })
	}
	return p
}
