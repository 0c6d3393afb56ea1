// Package symptom detects what is wrong with an instance, as values without text. A detector knows no other detector.
// It states what its symptom costs the clients and which resources it holds, and returns nil if it finds nothing.
package symptom

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Account is something that clients wait for or fail on, and that another symptom can hold.
type Account string

// The accounts.
const (
	// CPU is the wait for a CPU, and Execution the added time on one.
	CPU       Account = "cpu"
	Execution Account = "execution"
	// Disk is the wait for the disk, and DiskDemand the added requests to it.
	Disk       Account = "disk"
	DiskDemand Account = "disk-demand"
	Memory     Account = "memory"
	// Sleep is any wait for another session or server, and Lock a long one with a known blocker.
	Sleep Account = "sleep"
	Lock  Account = "lock"
	// Threads and Pool are the queues in front of a server and in a gateway.
	Threads Account = "threads"
	Pool    Account = "pool"
	// Replies is the wait for clients to read, and Application the time between the statements of a transaction.
	Replies     Account = "network"
	Application Account = "application"
	// These are the ways in which a server gets more work.
	Calls      Account = "calls"
	Cost       Account = "cost"
	NewWork    Account = "new-work"
	Background Account = "background"
	// Statement and Transaction are single ones that take long.
	Statement   Account = "statement"
	Transaction Account = "transaction"
	// These are the ways in which requests fail.
	Deadlock Account = "deadlock"
	Errors   Account = "errors"
	Patience Account = "patience"
	Logins   Account = "logins"
	Sessions Account = "sessions"
	Server   Account = "server"
)

// Shares has a share between 0 and 1 for some accounts.
type Shares map[Account]float64

func all(accounts ...Account) Shares { return Shares{}.with(accounts...) }

func (s Shares) with(accounts ...Account) Shares {
	for _, a := range accounts {
		s[a] = 1
	}
	return s
}

// The kinds of holders.
const (
	byStatement   = "statement"
	byTransaction = "transaction"
	bySession     = "session"
	bySnapshot    = "snapshot"
	byStandby     = "standby"
	byClients     = "clients"
	byBackground  = "background"
	byLimit       = "limit"
)

// Symptom is what all detectors report. Most embed it in a type with their own figures.
type Symptom struct {
	*period.Comparison
	// Kind, Subject and Digest are as in a finding.
	Kind, Subject, Digest string
	Advice                advice.Advice

	// Loss is what this symptom itself costs. It is booked to Account.
	Loss    period.Loss
	Account Account
	// Holds has its share of other accounts. Behind passes its own loss on, as far as no symptom holds its account.
	Holds, Behind Shares
	// Holder is the kind of thing that causes it. It is empty for a mere wait.
	Holder string
	// Load ranks symptoms without a loss. It is a number of sessions or CPUs.
	Load float64

	// Session is who causes it. If it comes from samples, SenderOf is what they are of, and SenderShare its part.
	Session     state.Session
	SenderOf    string
	SenderShare float64
	// Chain is the lock wait that it is about.
	Chain *state.Blocking

	// Vague is true if it says where time goes, but not why. Usual is true if it is not known to be a change.
	Vague, Usual bool
	// Excused is true if the policy makes it a notice, so that it must not hide another problem.
	Excused bool
	// Distinct is true if it cannot be a side effect of another slowdown, however small it is in comparison.
	Distinct bool
}

// Common returns the part that all symptoms have.
func (s *Symptom) Common() *Symptom { return s }

// blame makes a session the cause.
func (s *Symptom) blame(x state.Session) {
	s.Session = x
	s.Digest = x.Digest
}

// findSender looks for the application behind some digests or logins.
func (s *Symptom) findSender(of ...string) {
	s.Session, s.SenderShare = s.Sender(of...)
	s.SenderOf = of[0]
}

// lostTime returns the sessions that a comparison loses to one resource. The comparison may be nil.
type lostTime func(*period.Comparison) float64

func lostTo(class state.WaitClass) lostTime {
	return func(c *period.Comparison) float64 { return c.Lost(class) }
}

// delayBy returns the slowdown and its lost sessions, or those of the creep if no slowdown shows much of that wait.
func delayBy(v *period.View, lost lostTime) (*period.Comparison, float64) {
	const much = 0.25

	sudden := lost(v.Slowdown)
	gradual := lost(v.Creep)
	if !matters(v.Creep, gradual) || sudden >= much*gradual && v.Slowdown.Until.IsZero() {
		return v.Slowdown, sudden
	}

	return v.Creep, gradual
}

// waitFor returns the symptom of a wait for a resource: in the slowdown if statements lose time to it, and otherwise
// while its own counters show a shortage. pressure estimates the affected share of the work from those counters.
func waitFor(v *period.View, a Account, wait lostTime, short period.Condition, pressure period.Metric) *Symptom {
	s := &Symptom{Comparison: v.Episode(short), Account: a}
	slow, lost := delayBy(v, wait)
	switch {
	case slow != nil && (matters(slow, lost) || lost > 0 && short(slow.Now)):
		s.Comparison = slow
		s.Loss.Seconds = lost
	case s.Comparison == nil:
		return nil
	case !s.Now.Statements:
		s.Loss.Exposed = pressure(s.Now)
	case !s.Norm.Known():
		s.Usual = true
		s.Loss.Exposed = withoutBaseline(s.Comparison, pressure(s.Now))
	}

	s.Load = pressure(s.Now)
	return s
}

// withoutBaseline keeps an affected share only if it is too large to be usual, because the agent may have started
// during an incident. Once that is open, it does not grow old.
func withoutBaseline(c *period.Comparison, share float64) float64 {
	if share < threshold.HarmCritical.Value() || c.IsOld() && c.View.History.Baseline == nil {
		return 0
	}
	c.AsChange()
	return share
}

// matters reports whether a number of sessions is a visible part of a slowdown, or enough to keep the others waiting.
func matters(c *period.Comparison, lost float64) bool {
	total := c.Lost(state.WaitClasses()...)
	return lost > min(threshold.SecondLoad.Value(), threshold.HolderShare.Value()*total)
}

// delays returns the share of each account in the time that statements lose inside the server.
func delays(c *period.Comparison) Shares {
	if c == nil {
		return Shares{}
	}
	return Shares{
		CPU: c.Lost(state.WaitRunQueue), Execution: c.Lost(state.WaitCPU), Replies: c.Lost(state.WaitClient),
		Disk: lostToDisk(c), Sleep: lostAsleep(c),
	}.scaled(1)
}

func (s Shares) sum() (total float64) {
	for _, a := range slices.Sorted(maps.Keys(s)) { // the order affects the rounding
		total += s[a]
	}
	return total
}

// scaled modifies the values so that they add up to a total.
func (s Shares) scaled(total float64) Shares {
	factor := period.Ratio(total, s.sum())
	for a := range s {
		s[a] *= factor
	}
	return s
}
