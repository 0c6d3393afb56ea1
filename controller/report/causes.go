package report

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// ownFaultAdvice replaces advice that would only undo the fault.
const ownFaultAdvice = "the injected fault caused this. Check that the clients tolerate it, and run `kubectl mooring diagnose` if it continues"

// Diagnosed is a finding of an agent's own diagnosis.
type Diagnosed struct {
	Finding
	Since time.Time
}

// suspends reports whether the fault stops the server's threads, which the kernel can count as any kind of wait.
func (f fault) suspends() bool { return f.kind == "freeze" || f.kind == "process-hang" }

// slows reports whether the fault is meant to delay statements.
func (f fault) slows() bool {
	_, classes := f.injectedWaits()
	return classes != nil || f.delay > 0 || f.kind == "net-bandwidth"
}

// injectedWaits has the waits that each kind of fault causes by design.
func (f fault) injectedWaits() ([]measure.Figure, []state.WaitClass) {
	switch f.kind {
	case "cpu-throttle", "cpu-burn", "scheduling-delay", "query-burst":
		return []measure.Figure{"throttled", "run-queue"}, []state.WaitClass{state.WaitCPU, state.WaitRunQueue, state.WaitQueued}
	case "disk-delay", "disk-throttle", "io-hang":
		return []measure.Figure{"io", "fsync"}, []state.WaitClass{state.WaitDisk, state.WaitAsleep}
	case "memory-pressure", "memory-load":
		return []measure.Figure{"memory", "io"}, []state.WaitClass{state.WaitDisk}
	case "table-lock", "statement-delay":
		return nil, []state.WaitClass{state.WaitAsleep}
	}
	return nil, nil
}

func (f fault) causesWait(wait measure.Figure) bool {
	waits, _ := f.injectedWaits()
	return slices.ContainsFunc(waits, func(w measure.Figure) bool { return measure.Waiting+w == wait })
}

func (f fault) causesClass(class state.WaitClass) bool {
	_, classes := f.injectedWaits()
	return slices.Contains(classes, class)
}

// addDiagnosed copies the agent's findings. The agent does not know of the fault, so it looks for other causes.
func (t *Target) addDiagnosed(r *Report, all []Diagnosed) {
	for _, f := range all[:min(maxLines, len(all))] {
		induced := f.Since.After(r.Began.Add(-longStep)) && !f.Since.After(r.Ended)
		if induced && parseFault(r.Plan.Fault).suspends() {
			continue
		}
		if induced {
			f.Next = "this started with the injected fault. Run `kubectl mooring diagnose` if it continues"
		}

		t.Findings = append(t.Findings,
			Finding{Severity: f.Severity, Title: clip(f.Title), Evidence: clipped(f.Evidence), Next: clip(f.Next)})
	}
}
