package agentpb

import (
	"fmt"
	"strings"
)

// Results of Diagnosis.Health, from the worst to the best.
const (
	HealthCritical = "critical"
	HealthWarning  = "warning"
	HealthUnknown  = "unknown"
	HealthSilenced = "silenced"
	HealthOK       = "ok"
)

// Open reports whether a finding's problem continues.
func (f *Finding) Open() bool { return f.GetUntil() == nil && f.GetRecovered() == nil }

// Worst returns the most important open finding, or nil.
func (d *Diagnosis) Worst() (worst *Finding) {
	for _, f := range d.GetFindings() {
		switch {
		case !f.Open():
		case worst == nil,
			f.GetSeverity() != worst.GetSeverity() && f.GetSeverity() == HealthCritical,
			f.GetSeverity() == worst.GetSeverity() && f.GetKind() == d.GetLeading():
			worst = f
		}
	}
	return worst
}

// Health returns the one word that lists and pages show for an instance.
func (d *Diagnosis) Health() string {
	switch worst := d.Worst(); {
	case d == nil:
		return HealthUnknown
	case worst.GetSeverity() == HealthCritical, d.GetVerdict().GetBasis() == BasisNoAnswer:
		return HealthCritical
	case worst != nil:
		return HealthWarning
	case len(d.GetSilenced()) > 0:
		return HealthSilenced
	case d.GetVerdict().GetValue() == VerdictUnknown:
		return HealthUnknown
	}
	return HealthOK
}

// Summary gives the reason for any Health other than HealthOK on one line. It returns "" without a diagnosis.
func (d *Diagnosis) Summary() string {
	var parts []string
	if v := d.GetVerdict(); v.GetBasis() == BasisNoAnswer || d.Health() == HealthUnknown && v != nil {
		parts = append(parts, v.Text())
	}
	if f := d.Worst(); f != nil {
		parts = append(parts, fmt.Sprintf("%s (%s)", f.GetTitle(), f.GetKind()))
	}
	if kinds := d.GetSilenced(); len(kinds) > 0 {
		parts = append(parts, "silenced by policy: "+strings.Join(kinds, ", "))
	}
	return strings.Join(parts, "; ")
}
