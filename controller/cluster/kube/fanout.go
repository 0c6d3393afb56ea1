package kube

import (
	"errors"
	"sync/atomic"
)

// ParallelizeUpTo is Parallelize with a limit on the calls that run at a time. They start in their order.
func ParallelizeUpTo(limit, n int, do func(i int)) {
	var next atomic.Int64
	Parallelize(min(limit, n), func(int) {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			do(i)
		}
	})
}

// ErrTooLarge is the result for a member whose reply exceeds the Allowance.
var ErrTooLarge = errors.New("the answer is too large to include this member: select a smaller policy or a pod")

// allowanceBytes is in the encoding of the agents' replies, which take several times that in memory.
const allowanceBytes = 16 << 20

// Allowance limits the replies that one request keeps. The zero value is ready, and safe for concurrent use.
type Allowance struct{ used atomic.Int64 }

// Take returns ErrTooLarge if a reply of that size must be dropped.
func (a *Allowance) Take(bytes int) error {
	if a.used.Add(int64(bytes)) > allowanceBytes {
		a.used.Add(-int64(bytes))
		return ErrTooLarge
	}
	return nil
}
