// Package panics limits the failure of a parser to the input that has caused it. The agent also manages faults and
// pins, so no text of a client and no reply of a server may end it.
//
// The agent has one count of such failures, which it exports as mooring_event_bugs_total.
package panics

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync/atomic"
)

// ErrRecovered is the result of a function that has panicked.
var ErrRecovered = errors.New("internal error in a parser; see the agent log")

// Failure describes a panic without the input.
type Failure struct{ Cause, Stack string }

var (
	count  atomic.Uint64
	latest atomic.Pointer[Failure]
)

// Recover ends a panic and counts it. Defer it directly. It stores ErrRecovered in err, which can be nil.
func Recover(err *error) {
	value := recover()
	if value == nil {
		return
	}

	// Only the runtime's messages are known not to quote the input.
	cause := fmt.Sprintf("panic of type %T", value)
	if fault, ok := value.(runtime.Error); ok {
		cause = fault.Error()
	}
	latest.Store(&Failure{Cause: cause, Stack: string(debug.Stack())})
	count.Add(1)

	if err != nil {
		*err = ErrRecovered
	}
}

// Count returns the number of panics that Recover has ended.
func Count() uint64 { return count.Load() }

// Latest returns the last of those panics, or nil if there was none.
func Latest() *Failure { return latest.Load() }
