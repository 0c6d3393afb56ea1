package collect

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// throttledTime combines the throttled times of a container and its pod, which are separate before Linux 6.6. The
// kernel often throttles both together, so it adds the larger increase of each reading. The zero value is ready for use.
type throttledTime struct {
	started bool
	// container and pod are the last readings. pod is nil if it was not read.
	container time.Duration
	pod       *time.Duration
	total     time.Duration
}

// combine replaces the container's throttled time in r with that of both.
func (t *throttledTime) combine(r *state.Resources) {
	increase := r.CPUThrottled - t.container
	switch {
	case r.PodCPUThrottled == nil:
	case !t.started:
		// The past cannot be combined. Any other start than 0 would make a restart of the agent look like an increase.
		increase = 0
	case t.pod != nil:
		increase = max(increase, *r.PodCPUThrottled-*t.pod)
	}

	t.started = true
	t.container = r.CPUThrottled
	t.pod = r.PodCPUThrottled
	t.total += increase

	r.CPUThrottled = t.total
}
