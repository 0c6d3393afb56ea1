package findings

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/explain"
	"github.com/mooring-dev/mooring/agent/state"
)

const (
	// A finding ends when it has been absent for endDelay. If it returns within retention, it is probably
	// periodic, and recurringEndDelay applies.
	endDelay          = 2 * time.Minute
	recurringEndDelay = 15 * time.Minute
	retention         = time.Hour
)

// tracker has the findings of one instance by kind. They start immediately, because explain already requires a
// minimum duration.
type tracker map[string]*tracked

type tracked struct {
	state.Finding
	severity explain.Severity
	lastSeen time.Time
	endDelay time.Duration
}

func (t tracker) observe(findings []explain.Finding, now time.Time) {
	for _, f := range findings {
		seen := cmp.Or(f.Until, now)
		if f.Severity < explain.Warning || now.Sub(seen) >= endDelay {
			continue
		}
		x := t[f.Kind]
		switch {
		case x == nil:
			x = &tracked{Finding: state.Finding{Kind: f.Kind, Since: f.Since}, endDelay: endDelay}
		case !x.Until.IsZero():
			x = &tracked{Finding: state.Finding{Kind: f.Kind, Since: later(f.Since, x.Until)}, endDelay: recurringEndDelay}
		}
		if f.Severity > x.severity {
			x.severity, x.Severity, x.Title = f.Severity, f.Severity.String(), f.Title
		}
		t[f.Kind], x.lastSeen = x, later(x.lastSeen, seen)
	}
}

func (t tracker) expire(now time.Time) {
	for kind, x := range t {
		if absent := now.Sub(x.lastSeen); absent >= retention {
			delete(t, kind)
		} else if absent >= x.endDelay {
			x.Until = x.lastSeen
		}
	}
}

func (t tracker) diagnosis() *state.Diagnosis {
	d := &state.Diagnosis{}
	for _, kind := range slices.Sorted(maps.Keys(t)) {
		d.Findings = append(d.Findings, t[kind].Finding)
	}
	return d
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
