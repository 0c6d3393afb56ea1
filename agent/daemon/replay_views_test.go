package daemon

import (
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/agent/storage/history"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// view returns the current decisions about an instance. ok is false if the agent makes none of this kind.
func (r *replayedAgent) view(v expect.View, in *state.InstanceStatus) (lines []string, ok bool) {
	switch v {
	case expect.Diagnosis, expect.Explanation:
		page, err := r.explained(v, in, explain.DefaultSince)
		return findingLines(printedFindings(page)), err == nil
	case expect.Alerts:
		return alertLines(in.Diagnosis), in.Diagnosis != nil
	case expect.Sizes:
		return sizeLines(in), in.Autoscale != nil && in.Interval.Measured()
	case expect.Neighbors:
		all, _ := r.detector.Findings(in.PodUID) // a cap starts before the next snapshot shows it
		return neighborLines(all), r.current.Step != nil
	}

	r.t.Fatalf("unknown view %q: see package expect", v)
	return nil, false
}

func (r *replayedAgent) explained(v expect.View, in *state.InstanceStatus, since time.Duration) (explain.Page, error) {
	x, _ := r.archive.Find(func(x trendbook.Identity) bool { return x.ID == in.ID })
	withNeighbors := explain.Page.WithAnonymousNeighbors
	if v == expect.Explanation {
		withNeighbors = explain.Page.WithNeighbors
	}
	now := r.Snapshot().Time
	page, _, err := r.components().ExplainPeriod(r.t.Context(), history.Query{Identity: x, From: now.Add(-since), To: now}, withNeighbors)
	return page, err
}

func printedFindings(page explain.Page) (all []expect.Finding) {
	for _, f := range rpc.PageToPB(page).GetFindings() {
		all = append(all, expect.Finding{
			Kind: f.GetKind(), Severity: f.GetSeverity(), Title: f.GetTitle(), Evidence: f.GetEvidence(), Next: f.GetNext(),
		})
	}
	return all
}

func findingLines(all []expect.Finding) (lines []string) {
	for _, f := range all {
		lines = append(lines, fmt.Sprintf("%s %s: %s %s %s", f.Severity, f.Kind, f.Title, strings.Join(f.Evidence, " "), f.Next))
	}
	return lines
}

func alertLines(d *state.Diagnosis) (lines []string) {
	if d == nil {
		return nil
	}

	for _, f := range d.Findings {
		if f.Until.IsZero() {
			lines = append(lines, f.Severity+" "+f.Kind)
		}
	}

	for _, kind := range d.Silenced {
		lines = append(lines, state.Silenced+" "+kind)
	}
	return lines
}

func sizeLines(in *state.InstanceStatus) []string {
	if in.Autoscale == nil {
		return nil
	}

	line := func(resource string, d state.Demand, size int64) string {
		direction := "keep"
		if d.Wanted > size {
			direction = "grow"
		} else if d.Wanted > 0 && d.Wanted < size {
			direction = "shrink"
		}
		return fmt.Sprintf("%s %s %s: %s", resource, direction, d.Reason, d.Evidence)
	}
	return []string{
		line("cpu", in.Autoscale.CPU, in.Resources.CPUMillicores),
		line("memory", in.Autoscale.Memory, in.Resources.MemoryLimitBytes),
		line("volume", in.Autoscale.Volume, in.Autoscale.VolumeBytes),
	}
}

func neighborLines(all []state.NoisyNeighbor) (lines []string) {
	for _, n := range all {
		subject := " " + n.Pod + " for the " + n.Resource.Label()
		switch {
		case !n.Until.IsZero():
			lines = append(lines, "resolved"+subject)
		case n.Suspected:
			lines = append(lines, "suspected"+subject)
		default:
			lines = append(lines, "named"+subject)
		}

		if n.Capped {
			lines = append(lines, "capped"+subject)
		}
	}
	return lines
}
