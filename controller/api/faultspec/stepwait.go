package faultspec

import (
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// TurnOf returns how long a workflow step may wait for other operations before it starts. lengths has
// the fault duration of each experiment. The step's timeout must cover both the wait and the longest
// fault. Parallel steps wait together, so the shortest limit applies.
func TurnOf(step *v1alpha1.WorkflowStep, lengths map[string]time.Duration) (time.Duration, error) {
	if len(step.Run) > 0 {
		longest := time.Duration(0)
		for _, name := range step.Run {
			longest = max(longest, lengths[name])
		}
		limit, err := step.Timeout.Or(longest + TurnWithin)
		return max(0, limit-longest), err
	}

	least := time.Duration(-1)
	for i := range step.Parallel {
		if len(step.Parallel[i].Run) == 0 {
			continue
		}
		wait, err := TurnOf(step.Parallel[i].Step(), lengths)
		if err != nil {
			return 0, err
		}
		if least < 0 || wait < least {
			least = wait
		}
	}
	return max(0, least), nil
}
