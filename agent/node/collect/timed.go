package collect

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Timed runs one collector and adds its duration and error to the snapshot. A panic counts as an error.
func Timed(next *state.Snapshot, name string, f func() error) {
	start := time.Now()
	err := recovering(f)
	run := state.Collector{Name: name, Duration: time.Since(start)}
	if err != nil {
		run.Err = err.Error()
	}
	next.Collectors = append(next.Collectors, run)
}

// recovering calls f and converts a panic to an error.
func recovering(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	return f()
}
