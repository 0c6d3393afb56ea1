// Package budget limits all optional work on a server: plans, index trials, inspections and statistics.
//
// They share one allowance of the server's time. Each job estimates its memory and locks before it asks, and stops when
// the server runs short of memory or connections. Work that does not fit is declined with the reason.
package budget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// Burst is the server's time that is available at once. It returns at timePercent of one CPU, or of a lower limit.
	// A request is charged with its duration, which includes its CPU time, so a busy server gets less work.
	Burst       = 1500 * time.Millisecond
	timePercent = 10
	// overdraft lets a job finish after a slow request.
	overdraft = 2 * Burst
	// loginTime is about the CPU time of a new PostgreSQL backend.
	loginTime = 5 * time.Millisecond

	// A job may add memoryPercent of the container's limit, or unlimitedMemory if there is none. Only a plan and an
	// inspection can need that much concurrently.
	memoryPercent   = 2
	unlimitedMemory = 256 << 20
	// minFreeMemory has room for a session.
	minFreeMemory = 16 << 20
	lockPercent   = 8
	// A job takes at most one freeDivisor-th of the memory and locks that are free.
	freeDivisor = 4

	// The count of connections can be 15 seconds old, so a twentieth of the limit stays free, within these bounds.
	minSpareConnections = 2
	maxSpareConnections = 20
	// firstCountDelay is how long after its login the probe's first count can take to appear in a snapshot.
	firstCountDelay = 2 * time.Second
)

// Declined is the error for work that does not fit. It can fit later.
type Declined struct{ Reason, Remedy string }

func (d *Declined) Error() string { return d.Reason + ": " + d.Remedy }

// IsDeclined reports whether an error is or wraps a Declined.
func IsDeclined(err error) bool {
	_, ok := errors.AsType[*Declined](err)
	return ok
}

var (
	errTime       = &Declined{"Mooring has used up its share of the server's time", "try again in a minute"}
	errUnmeasured = &Declined{"the agent has no measurements of the server", "try again when it runs"}
)

// Budget is that of one server. It is safe for concurrent use.
type Budget struct {
	status  func() *state.InstanceStatus
	created time.Time

	mu sync.Mutex
	// repaid is when all of Burst is available again.
	repaid      time.Time
	connections int64
}

// New takes a function that returns the server's latest measurements, or nil.
func New(status func() *state.InstanceStatus) *Budget {
	return &Budget{status: status, created: time.Now()}
}

func (b *Budget) resources() state.Resources {
	if in := b.status(); in != nil {
		return in.Resources
	}
	return state.Resources{}
}

// repayment returns how long some of the server's time takes to return.
func (b *Budget) repayment(d time.Duration) time.Duration {
	const oneCPU = 1000
	millicores := min(oneCPU, cmp.Or(b.resources().CPUMillicores, oneCPU))
	return d * 100 / timePercent * oneCPU / time.Duration(millicores)
}

// Spend charges the duration of a request.
func (b *Budget) Spend(d time.Duration) {
	repayment := b.repayment(d)
	b.mu.Lock()
	defer b.mu.Unlock()
	if now := time.Now(); b.repaid.Before(now) {
		b.repaid = now
	}
	b.repaid = b.repaid.Add(repayment)
}

// delay is positive while less than an estimate is available.
func (b *Budget) delay(estimate time.Duration) time.Duration {
	rest := b.repayment(Burst - estimate)
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(0, time.Until(b.repaid)) - rest
}

// Afford declines unless an estimate of the server's time is available now.
func (b *Budget) Afford(estimate time.Duration) error {
	if b.delay(estimate) > 0 {
		return errTime
	}
	return b.checkMemory()
}

// Wait returns when an estimate of at most Burst is available. It declines at once if ctx would end first.
func (b *Budget) Wait(ctx context.Context, estimate time.Duration) error {
	for delay := b.delay(estimate); delay > 0; delay = b.delay(estimate) {
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < delay {
			return errTime
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return errTime
		}
	}
	return nil
}

// Continue declines the next request of a job that has a connection.
func (b *Budget) Continue() error {
	if count, ok := b.counted(); ok && count.Used >= count.Limit {
		return tooFewConnections(count)
	}
	return b.Afford(-overdraft)
}

// Memory returns the bytes that one job may add to the server by what it opens and reads.
func (b *Budget) Memory() int64 {
	limit := b.resources().MemoryLimitBytes
	if limit == 0 {
		return unlimitedMemory
	}
	return min(limit/100*memoryPercent, b.Headroom())
}

// Headroom returns the bytes that one request may take for work that a client's own statement also causes.
func (b *Budget) Headroom() int64 {
	r := b.resources()
	if r.MemoryLimitBytes == 0 {
		return unlimitedMemory
	}
	return max(0, r.MemoryLimitBytes-r.MemoryInUseBytes) / freeDivisor
}

func (b *Budget) checkMemory() error {
	r := b.resources()
	if r.MemoryLimitBytes == 0 || r.MemoryLimitBytes-r.MemoryInUseBytes >= minFreeMemory {
		return nil
	}
	return &Declined{
		Reason: fmt.Sprintf("the server's container has less than %dMi of free memory", minFreeMemory>>20),
		Remedy: "raise its memory limit",
	}
}

// Locks returns how many entries of a server's lock table one job may hold.
func Locks(size, used int64) int64 {
	return max(0, min(size*lockPercent/100, (size-used)/freeDivisor))
}

// Connect admits a login. Call release when its connection has ended.
func (b *Budget) Connect(ctx context.Context) (release func(), _ error) {
	if b.status() == nil {
		return nil, errUnmeasured
	}
	if err := b.checkMemory(); err != nil {
		return nil, err
	}

	b.awaitFirstCount(ctx)
	if err := b.takeConnection(); err != nil {
		return nil, err
	}

	b.Spend(loginTime)
	return sync.OnceFunc(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.connections--
	}), nil
}

// awaitFirstCount gives up, because a server can have no limit, or hide it from the probe's account.
func (b *Budget) awaitFirstCount(ctx context.Context) {
	if _, ok := b.counted(); ok {
		return
	}
	select {
	case <-time.After(time.Until(b.created.Add(firstCountDelay))):
	case <-ctx.Done():
	}
}

func (b *Budget) takeConnection() error {
	count, ok := b.counted()
	spare := min(max(minSpareConnections, count.Limit/20), maxSpareConnections)
	b.mu.Lock()
	defer b.mu.Unlock()
	if ok && count.Used+b.connections+spare >= count.Limit {
		return tooFewConnections(count)
	}
	b.connections++
	return nil
}

// counted returns the probe's latest count of connections, if they have a limit.
func (b *Budget) counted() (state.Supply, bool) {
	in := b.status()
	if in == nil || in.Active == nil {
		return state.Supply{}, false
	}
	i := slices.IndexFunc(in.Active.Supplies, func(s state.Supply) bool { return s.Kind == state.SupplyConnections && s.Limit > 0 })
	if i < 0 {
		return state.Supply{}, false
	}
	return in.Active.Supplies[i], true
}

func tooFewConnections(count state.Supply) error {
	return &Declined{
		Reason: fmt.Sprintf("%d of the server's %d connections are in use, and Mooring leaves the rest to clients", count.Used,
			count.Limit),
		Remedy: "close idle connections, or raise the limit",
	}
}
