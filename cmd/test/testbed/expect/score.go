package expect

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Invalid is the verdict of a live case whose clients did not experience what it describes.
const Invalid = "invalid"

// minValidShare keeps a run from passing because little happened in it.
const minValidShare = 0.75

// Record is an earlier result: Right of Of incidents had the right diagnosis.
type Record struct{ Right, Of int }

// Score has the names of the cases of a run, by their result.
type Score struct {
	// Right and Missed are incidents.
	Right, Missed []string
	// Healthy and FalseWarnings are controls.
	Healthy, FalseWarnings []string
	// NotHappened has both kinds. They are no evidence for or against the diagnosis.
	NotHappened []string
}

// ScoreOf sorts cases by their verdicts, which are Invalid or results of Incident.Verdict.
func ScoreOf(verdicts map[string]string) (s Score) {
	for _, name := range slices.Sorted(maps.Keys(verdicts)) {
		switch verdict := verdicts[name]; verdict {
		case "right":
			s.Right = append(s.Right, name)
		case "healthy":
			s.Healthy = append(s.Healthy, name)
		case "false":
			s.FalseWarnings = append(s.FalseWarnings, name)
		case Invalid:
			s.NotHappened = append(s.NotHappened, name)
		default:
			s.Missed = append(s.Missed, name+" ("+verdict+")")
		}
	}
	return s
}

// Check returns an error for any false warning, and for a score below the record. It compares the numbers of misses, so
// that an incident that did not happen, or was not selected, does not lower the score.
func (s Score) Check(recorded Record) error {
	var errs []error
	if len(s.Missed) > recorded.Of-recorded.Right {
		errs = append(errs, fmt.Errorf("below the recorded score of %d of %d: missed %s",
			recorded.Right, recorded.Of, list(s.Missed)))
	}
	if len(s.FalseWarnings) > 0 {
		errs = append(errs, fmt.Errorf("false warnings: %s", list(s.FalseWarnings)))
	}

	valid := len(s.Right) + len(s.Missed) + len(s.Healthy) + len(s.FalseWarnings)
	if all := valid + len(s.NotHappened); valid == 0 || float64(valid) < minValidShare*float64(all) {
		errs = append(errs, fmt.Errorf("no score: only %d of %d cases happened; check their loads and the selection", valid, all))
	}
	return errors.Join(errs...)
}

func (s Score) String() string {
	return fmt.Sprintf("right: %d of %d incidents\nhealthy: %d of %d controls\nmissed: %s\nfalse warnings: %s\ndid not happen: %s",
		len(s.Right), len(s.Right)+len(s.Missed), len(s.Healthy), len(s.Healthy)+len(s.FalseWarnings),
		list(s.Missed), list(s.FalseWarnings), list(s.NotHappened))
}

func list(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}
