package query

import "time"

// Series has the totals of several members for equal parts of a period. A negative value is unknown.
type Series struct {
	// Calls and Errors are per second, and Latency is the mean in seconds.
	Calls   []float32 `json:"calls"`
	Latency []float32 `json:"latency"`
	Errors  []float32 `json:"errors"`
	// Total is nil if no member was measured in the period.
	Total *Activity `json:"total"`
}

// ChangeFailover is the kind of a Change in which a member became the primary.
const ChangeFailover = "failover"

// Change is a failover, or a change that a member's agent has recorded.
type Change struct {
	Time   time.Time `json:"time"`
	Kind   string    `json:"kind"`
	Member string    `json:"member"`
	Detail string    `json:"detail"`
}

// Gap is a node that ran a member earlier in the period, and has not returned that part of its history.
type Gap struct {
	Member string `json:"member"`
	Node   string `json:"node"`
}
