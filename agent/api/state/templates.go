package state

import (
	"slices"
	"time"
)

// Template counts the finished transactions that ran the same digests, in the same order of first use. How often
// a statement or a loop repeats does not change the template.
type Template struct {
	// ID is sixteen hexadecimal digits, and is the same on all instances. DigestOther combines the transactions
	// that are not tracked individually, and has no steps.
	ID string `json:"id"`
	// Since is when the counters started.
	Since time.Time `json:"since,omitzero"`
	// Calls counts transactions. The outcome of those that are not in Commits or Rollbacks is unknown.
	Calls      uint64 `json:"calls"`
	Commits    uint64 `json:"commits"`
	Rollbacks  uint64 `json:"rollbacks"`
	Statements uint64 `json:"statements"`
	// Busy is the time in the database. Idle is the time between statements: in the application or the network.
	Busy  time.Duration  `json:"busy"`
	Idle  time.Duration  `json:"idle"`
	Steps []TemplateStep `json:"steps,omitempty"`
}

// TemplateStep counts the statements of one digest in all transactions of a Template.
type TemplateStep struct {
	// Digest and Text are as in RunningStatement. DigestOther also combines the steps that do not fit.
	Digest string        `json:"digest"`
	Text   string        `json:"text,omitempty"`
	Calls  uint64        `json:"calls"`
	Busy   time.Duration `json:"busy"`
	// Idle is the time from the replies to the next statement.
	Idle time.Duration `json:"idle"`
}

// Plus returns the sum of two counts of one template.
func (t Template) Plus(more Template) Template { return t.add(more, 1) }

func (t Template) add(o Template, sign time.Duration) Template {
	n := uint64(sign)
	t.Calls = t.Calls + n*o.Calls
	t.Statements = t.Statements + n*o.Statements
	t.Commits = t.Commits + n*o.Commits
	t.Rollbacks = t.Rollbacks + n*o.Rollbacks
	t.Busy = t.Busy + sign*o.Busy
	t.Idle = t.Idle + sign*o.Idle
	t.Steps = slices.Clone(t.Steps) // snapshots share them
	for i := range min(len(t.Steps), len(o.Steps)) {
		s := &t.Steps[i]
		x := o.Steps[i]
		s.Calls = s.Calls + n*x.Calls
		s.Busy = s.Busy + sign*x.Busy
		s.Idle = s.Idle + sign*x.Idle
	}
	return t
}

// TemplatesBetween returns the increase of each template that had calls between two readings.
func TemplatesBetween(old, now []Template) (active []Template) {
	for _, t := range now {
		i := slices.IndexFunc(old, func(o Template) bool { return o.ID == t.ID && o.Since.Equal(t.Since) })
		switch {
		case i < 0 || t.Calls < old[i].Calls:
			active = append(active, t)
		case t.Calls > old[i].Calls:
			active = append(active, t.add(old[i], -1))
		}
	}
	return active
}
