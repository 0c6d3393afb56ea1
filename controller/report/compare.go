package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// Table compares reports. Each row has a name, followed by one cell per report. For a report with
// several targets, it shows the most affected target.
func Table(all ...*Report) [][]string {
	lines := []struct {
		name string
		of   func(*Report) string
	}{
		{"fault", func(r *Report) string { return r.Plan.Fault }},
		{"started", func(r *Report) string {
			if r.Began.IsZero() {
				return "never"
			}
			return r.Began.UTC().Format("2006-01-02 15:04:05Z")
		}},
		{"duration", func(r *Report) string { return units.Seconds(r.Lasted) }},
		{"targets", func(r *Report) string { return strconv.Itoa(len(r.Targets)) }},
		{"hits", func(r *Report) string { return fmt.Sprint(r.Hits) }},
		{"outcome", func(r *Report) string { return r.Verdict.Outcome }},
		{"server", func(r *Report) string { return string(cmp.Or(r.Verdict.Server, ImpactUnknown)) }},
		{"clients", func(r *Report) string { return string(cmp.Or(r.Verdict.Clients, ImpactUnknown)) }},
		{"recovery", (*Report).worstRecovery},
		{"recovery time (RTO)", func(r *Report) string { return r.worstOf(recoveryTime).Value(r.Canary, "at most") }},
		{"data-loss window (RPO)", func(r *Report) string { return r.worstOf(dataLoss).Value(r.Canary, "about") }},
		{"statements per second", func(r *Report) string { return r.worst(measure.Rate, false) }},
		{"p99 latency", func(r *Report) string { return r.worst(measure.P99, true) }},
		{"errors per second", func(r *Report) string { return r.worst(measure.Errors, true) }},
		{FigureTitle(measure.RoundTrip), func(r *Report) string { return r.worst(measure.RoundTrip, true) }},
		{FigureTitle(measure.Retransmissions), func(r *Report) string { return r.worst(measure.Retransmissions, true) }},
		{FigureTitle(measure.Resets), func(r *Report) string { return r.worst(measure.Resets, true) }},
		{FigureTitle(measure.FailedConnects), func(r *Report) string { return r.worst(measure.FailedConnects, true) }},
		{"replication lag", func(r *Report) string { return r.worst(measure.Lag, true) }},
	}
	var out [][]string
	for _, l := range lines {
		cells := []string{l.name}
		for _, r := range all {
			cells = append(cells, l.of(r))
		}
		out = append(out, cells)
	}
	return out
}

// worst formats a metric before and during the fault, for the most affected target. up is true if higher
// values are worse.
func (r *Report) worst(f measure.Figure, up bool) string {
	if f == measure.Errors && slices.ContainsFunc(r.Targets, func(t Target) bool { return t.ErrorsUnknown != "" }) {
		return "unknown"
	}

	t := r.MostAffected(f, up)
	if t == nil {
		return "not measured"
	}

	text := f.Text(t.Before) + " → " + f.Text(t.During)
	if before := t.Before[f]; before > 0 {
		text += fmt.Sprintf(" (×%s)", units.Number(t.During[f]/before))
	}
	return text
}

// MostAffected returns the target on which a metric worsened most, or nil if it was not measured on any.
func (r *Report) MostAffected(f measure.Figure, up bool) *Target {
	var worst *Target
	hurt := 0.0
	for i := range r.Targets {
		t := &r.Targets[i]
		before, known := t.Before[f]
		during, measured := t.During[f]
		if !known || !measured {
			continue
		}

		by := during - before
		if !up {
			by = -by
		}
		if worst == nil || by > hurt {
			worst = t
			hurt = by
		}
	}
	return worst
}

// worstRecovery describes the worst recovery among the targets.
func (r *Report) worstRecovery() string {
	order := map[RecoveryState]int{Undisturbed: 1, Recovered: 2, Unknown: 3, NotYet: 4}
	worst := Recovery{State: Unknown}
	for i := range r.Targets {
		x := r.Targets[i].Recovery
		if i == 0 || order[x.State] > order[worst.State] || x.State == worst.State && x.Seconds > worst.Seconds {
			worst = x
		}
	}

	gone := slices.IndexFunc(r.Targets, func(t Target) bool { return t.ClientsGone != "" })
	if gone >= 0 && worst.State != NotYet {
		return r.Targets[gone].RecoveryText()
	}
	return recoveryText(worst)
}
