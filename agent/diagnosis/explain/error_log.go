package explain

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// LogCounts lists the classes of an error log, the most frequent first.
func LogCounts(log state.ErrorLog) []state.LogCount { return wording.LogCounts(log) }

// LogsProblem reports whether the error log of a step causes a finding.
func LogsProblem(s *trend.Summary) bool { return symptom.LogsProblem(s) }
