package state

import "time"

// Resizes describes the resizes that were requested directly from the agent. The controller tracks its
// own resizes.
type Resizes struct {
	UnderWay []Resize `json:"underWay,omitempty"`
	// Ended counts the finished resizes by outcome, since the agent started.
	Ended map[ResizeEnd]ResizeCount `json:"-"`
}

// Resize is a resize in progress.
type Resize struct {
	Instance string `json:"instance"`
	// Phase has the same values as the phase of an InstanceResize target.
	Phase   string `json:"phase"`
	Percent int    `json:"percent"`
}

// ResizeEnd is the outcome of a resize.
type ResizeEnd struct {
	// Phase is the final phase, as in an InstanceResize target.
	Phase string
	// Reason is why the resize was rejected: "invalid", "no_room", "not_allowed" or "later". It is empty
	// if the resize started.
	Reason string
}

// ResizeCount is the number and total duration of the resizes with one outcome.
type ResizeCount struct {
	Count uint64
	Took  time.Duration
}
