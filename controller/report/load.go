package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func loadOf(class state.WaitClass) measure.Figure { return measure.Load + measure.Figure(class) }

func LoadFigures() (all []measure.Figure) {
	for _, class := range state.WaitClasses() {
		all = append(all, loadOf(class))
	}
	return all
}

// loadAdvice contains the advice for each wait class. Unattributed time has no known cause.
var loadAdvice = map[state.WaitClass]string{
	state.WaitCPU:      "find the statements that use the CPU with `kubectl mooring top`",
	state.WaitRunQueue: "raise the CPU limit, give the instance dedicated CPU cores, or reduce the number of active connections",
	state.WaitQueued:   "find the statements that occupy the server's threads with `kubectl mooring top`",
	state.WaitDisk:     waits[measure.Waiting+"io"][1],
	state.WaitClient:   waits[measure.Waiting+"client"][1],
	state.WaitAsleep:   "check for lock waits and synchronous replication, and for a slow log flush",
}

// explainByLoad adds to f the wait class that accounts for most of the latency increase during the
// fault. It returns false if no class does, or if that time is unattributed.
func (t *Target) explainByLoad(f *Finding, injected fault) bool {
	figures := t.underFault()
	if t.Before[measure.Rate] <= 0 || figures[measure.Rate] <= 0 {
		return false
	}

	before := t.Before.Interval()
	during := figures.Interval()
	added := func(class state.WaitClass) float64 {
		return max(0, during.Waits().Of(class).Seconds()/figures[measure.Rate]-before.Waits().Of(class).Seconds()/t.Before[measure.Rate])
	}
	var total float64
	for _, class := range state.WaitClasses() {
		total += added(class)
	}

	class := slices.MaxFunc(state.WaitClasses(), func(a, b state.WaitClass) int { return cmp.Compare(added(a), added(b)) })
	if added(class) <= total/2 {
		return false
	}

	evidence := fmt.Sprintf("%.0f%% of the added time per statement: %s", 100*added(class)/total, class.Label())
	if during.Estimated() && class != state.WaitUnattributed {
		evidence += " (" + state.EstimatedNote + ")"
	}

	f.Evidence = append(f.Evidence, evidence)
	// Prefer a more specific cause. Sessions also sleep or queue while they wait for a task that lacks a
	// resource, and run-queue time includes throttling.
	grew := func(w measure.Figure) bool { return figures[measure.Waiting+w] > t.Before[measure.Waiting+w]+0.05 }
	throttled := during.Throttled() && during.ThrottledTime > before.ThrottledTime
	advice, known := loadAdvice[class]
	if !known || grew("memory") || class == state.WaitRunQueue && throttled ||
		(class == state.WaitAsleep || class == state.WaitQueued) && (throttled || grew("fsync") || grew("io")) {
		return false
	}

	if injected.causesClass(class) {
		advice = ownFaultAdvice
	}

	f.Title = f.Title + ": " + class.Label()
	f.Next = advice
	return true
}

func statementsAbandoned(t *Target, _ *Report) *Finding {
	if max(t.underFault()[measure.Abandoned], t.After[measure.Abandoned]) <= 1.5*t.Before[measure.Abandoned] {
		return nil
	}
	return &Finding{warning, "Clients gave up on statements", t.Changed(measure.Abandoned),
		"set a statement timeout on the server below that of the clients, and check that a retry cannot repeat a write"}
}
