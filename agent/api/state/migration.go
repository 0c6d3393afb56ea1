package state

import "time"

// LastMove describes an instance's last memory migration between NUMA nodes, and its effect on latency.
type LastMove struct {
	// To lists the destination nodes, such as "0-1".
	To    string    `json:"to"`
	Began time.Time `json:"began"`
	// Ended is zero while the migration is in progress.
	Ended time.Time `json:"ended,omitzero"`
	// Before covers the minute before the migration. After covers up to one minute after it.
	Before StatementTimes `json:"before,omitzero"`
	During StatementTimes `json:"during,omitzero"`
	After  StatementTimes `json:"after,omitzero"`
}

// StatementTimes contains latency percentiles, averaged over ten-second intervals as in reports.
type StatementTimes struct {
	P50 time.Duration `json:"p50"`
	P99 time.Duration `json:"p99"`
	// Measured is the total length of the intervals. It is 0 if no statement was timed.
	Measured time.Duration `json:"measured"`
}
