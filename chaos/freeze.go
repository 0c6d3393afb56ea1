package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// maxFreeze is shorter than MaxDuration, because the kernel never ends a freeze by itself, and a primary
// that is unavailable for longer is usually rebuilt.
const maxFreeze = 5 * time.Minute

func freeze() Kind {
	return Kind{
		Name:        "freeze",
		Help:        "Suspends all processes of the instance to simulate a hung machine.",
		Family:      Process,
		Symptom:     UnreadRequests,
		Needs:       "freeze",
		Ending:      Guarded,
		MaxDuration: maxFreeze,
		plan:        planFreeze,
	}
}

func planFreeze(*params) build {
	return func(t Target, _ time.Duration) ([]change.Change, error) {
		if err := checkFreezer(t); err != nil {
			return nil, err
		}
		f := t.Freezer
		return []change.Change{{Class: change.Freeze, File: &f}}, nil
	}
}
