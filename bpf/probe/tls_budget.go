package probe

import (
	"cmp"
	"time"
)

// TLSBudget is the fraction of one CPU that the TLS probes may cost one server. A statement costs at least four
// traps of one to ten microseconds each.
const TLSBudget = 0.05

const (
	// tlsWindow is the period whose budget a target can use in one burst. It is also the shortest pause, because
	// attaching and detaching a uprobe briefly blocks fork on the whole node.
	tlsWindow = 10 * time.Second
	// The cost of attached probes is read at tlsBusyPoll while they exceed their budget, and otherwise at tlsIdlePoll.
	tlsBusyPoll = 25 * time.Millisecond
	tlsIdlePoll = 250 * time.Millisecond
)

// tlsBudget is a rate of CPU use, and the period over which it can be saved up.
type tlsBudget struct {
	rate   float64
	window time.Duration
}

func (b tlsBudget) orDefault() tlsBudget { return cmp.Or(b, tlsBudget{TLSBudget, tlsWindow}) }

func (b tlsBudget) over(d time.Duration) time.Duration { return time.Duration(b.rate * float64(d)) }

// tlsAccount decides when the probes of a target are attached. It is a leaky bucket: their cost adds to a debt, which
// time pays off at the budget's rate. A slice ends when the debt exceeds the budget of one window, and the pause lasts
// until all of it is paid. Whatever a slice overshoots therefore lengthens the pause.
type tlsAccount struct {
	tlsBudget
	// cost is the total cost at the time updated.
	updated    time.Time
	cost, debt time.Duration
	// cleared is when the debt was last zero or, for a new slice, when that began.
	cleared time.Time
	// checked and checkedCost mark the beginning of the window in which the load is compared with the budget.
	checked     time.Time
	checkedCost time.Duration
	// share is the attached fraction of the latest slice and pause, or 0 while the probes stay attached.
	share float64
}

// begin starts a slice. cost is the total so far, here and below.
func (a *tlsAccount) begin(cost time.Duration, now time.Time) {
	a.charge(cost, now)
	a.cleared = now
	a.checked = now
	a.checkedCost = cost
}

func (a *tlsAccount) charge(cost time.Duration, now time.Time) {
	if !a.updated.IsZero() {
		a.debt = max(0, a.debt+cost-a.cost-a.over(now.Sub(a.updated)))
	}
	a.cost = cost
	a.updated = now
}

// poll charges attached probes. It returns when to poll again, or false if the slice must end.
func (a *tlsAccount) poll(cost time.Duration, now time.Time) (time.Duration, bool) {
	a.charge(cost, now)
	if a.debt > a.over(a.window) {
		return 0, false
	}
	if elapsed := now.Sub(a.checked); elapsed >= a.window {
		if cost-a.checkedCost <= a.over(elapsed) {
			a.share = 0
		}
		a.checked = now
		a.checkedCost = cost
	}

	if a.debt == 0 {
		a.cleared = now
		if a.share == 0 {
			return tlsIdlePoll, true
		}
	}
	return tlsBusyPoll, true
}

// end charges probes that stopped reading at the time stopped and are detached now. It returns how long they must
// stay detached.
func (a *tlsAccount) end(cost time.Duration, stopped, now time.Time) time.Duration {
	a.charge(cost, now)
	pause := max(a.window, time.Duration(float64(a.debt)/a.rate))
	a.share = float64(stopped.Sub(a.cleared)) / float64(now.Sub(a.cleared)+pause)
	return pause
}

// rest skips a pause, in which no cost arises. The cost of attaching afterwards counts against the next slice.
func (a *tlsAccount) rest(now time.Time) { a.charge(a.cost, now) }

// busiestServer gives each of the PostgreSQL servers that share a target its own budget, by charging only the part of
// the cost that the busiest one causes. The zero value charges all of it.
type busiestServer struct {
	compared time.Time
	requests map[uint32]uint64
	// others is the share of the remaining servers in the latest requests.
	others         float64
	total, charged time.Duration
}

// compare takes the cumulative requests by slot.
func (b *busiestServer) compare(requests map[uint32]uint64, now time.Time) {
	var all, most uint64
	for slot, n := range requests {
		added := n - min(n, b.requests[slot])
		all = all + added
		most = max(most, added)
	}
	b.compared = now
	b.requests = requests
	b.others = float64(all-most) / float64(max(1, all))
}

// charge takes the cumulative cost of the target, and returns that of its busiest server.
func (b *busiestServer) charge(total time.Duration) time.Duration {
	b.charged += time.Duration((1 - b.others) * float64(total-b.total))
	b.total = total
	return b.charged
}
