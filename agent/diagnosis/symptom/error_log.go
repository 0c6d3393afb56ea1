package symptom

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
)

// loggedProblems are the classes of lines that are findings. Those that put data at risk are warnings, because no
// measurement shows them. The harm of the others is measured where it occurs.
var loggedProblems = []struct {
	class  state.LogClass
	atRisk bool
	advice advice.Advice
}{
	{state.LogCorruption, true, advice.KeepDamagedCopy},
	{state.LogIOError, true, advice.CheckFailingDisk},
	{state.LogWraparound, true, advice.ReadServerLog},
	{state.LogArchive, true, advice.ReadServerLog},
	{state.LogCrash, false, advice.ReadServerLog},
	{state.LogDiskFull, false, advice.ReadServerLog},
	{state.LogNoMemory, false, advice.ReadServerLog},
	{state.LogNoFiles, false, advice.ReadServerLog},
}

// Logged is one class of lines in the server's log.
type Logged struct {
	Symptom
	Class state.LogClass
	Lines uint64
}

func linesOf(s *trend.Summary, class state.LogClass) uint64 {
	if i := slices.IndexFunc(s.ErrorLog.Counts, func(c state.LogCount) bool { return c.Class == class }); i >= 0 {
		return s.ErrorLog.Counts[i].Lines
	}
	return 0
}

// LogsProblem reports whether a step has a line that is a finding.
func LogsProblem(s *trend.Summary) bool {
	for _, p := range loggedProblems {
		if linesOf(s, p.class) > 0 {
			return true
		}
	}
	return false
}

// FindLogged finds the problems in the server's log. Like unexpected access, each lasts for a while after its last line.
func FindLogged(v *period.View) (found []*Logged) {
	for _, p := range loggedProblems {
		var first, last *period.Step
		var lines uint64
		for i := range v.Steps {
			s := &v.Steps[i]
			n := linesOf(s, p.class)
			if n == 0 || i < v.First && v.To.Sub(s.End()) >= accessHold {
				continue
			}
			if last == nil || s.Start.Sub(last.End()) >= accessHold { // earlier lines belong to an earlier incident
				first = s
				lines = 0
			}
			last = s
			lines += n
		}
		if lines == 0 {
			continue
		}
		x := &Logged{Symptom{Comparison: v.Whole(), Kind: KindErrorLog, Subject: string(p.class), Advice: p.advice}, p.class, lines}

		x.Span = (period.Span{Since: first.Start})
		if v.To.Sub(last.End()) >= accessHold {
			x.Until = last.End()
		}

		if p.atRisk {
			x.Loss = period.AtRisk()
		}
		found = append(found, x)
	}
	return found
}
