package faultspec

import "time"

const (
	// Lease is how long a fault stays active after the controller last renewed it.
	Lease = 15 * time.Second
	// StartAllowance is added to a fault's deadline, so that the time needed to start the fault does not
	// shorten it.
	StartAllowance = 2 * time.Second
	// StartWithin is how long an experiment waits for a transient problem to clear. It is also the
	// minimum startingDeadline.
	StartWithin = 10 * time.Second
	// VerdictWithin is how long a workflow waits for the verdict of a finished experiment. It allows one
	// minute to observe the databases, one each for unreachable and slow agents, and time for other reports.
	VerdictWithin = 5 * time.Minute
)

// Defaults for fields that a resource omits.
const (
	// LateStart is how late a scheduled experiment may start. It also applies to work that became due
	// while no controller was running.
	LateStart = 5 * time.Minute
	// ApprovedWithin is how long a workflow waits for an approval.
	ApprovedWithin = 24 * time.Hour
	// TurnWithin is how long a workflow step waits for other operations in its database clusters.
	TurnWithin = 10 * time.Minute
	// SettledFor is how long databases must stay healthy in a settled step. SettledWithin is the timeout
	// of that step.
	SettledFor    = 30 * time.Second
	SettledWithin = 15 * time.Minute
)
