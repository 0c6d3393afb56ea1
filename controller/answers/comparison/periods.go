package comparison

import (
	"errors"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// maxPause is the longest time between two steps of one change, such as the restarts of a rolling update.
	maxPause = 5 * time.Minute
	// MaxTransition is the longest change whose end is found.
	MaxTransition = time.Hour
	// reconnectTime is how long clients get to return after the last step of a change.
	reconnectTime = 15 * time.Second
	// maxRestarts is how often a change restarts one member: for a switchover, and for its update. More is a crash loop.
	maxRestarts = 2
	// A change has started up to recordLag before its record.
	recordLag = 30 * time.Second
	// MaxRecordLag is the lag of settings and plans. The agent reads them only once a minute.
	MaxRecordLag = 75 * time.Second
)

// ErrNotRecorded means that the history has no change of the requested kind.
var ErrNotRecorded = errors.New("the history has no such change")

// EarlierDays are the ages of the days that show what is usual at a time of day.
func EarlierDays() []int { return []int{1, 2, 7} }

// Periods are the times that are compared.
type Periods struct {
	// Change is zero unless the periods surround one.
	Change time.Time
	Before query.Span
	After  query.Span
	// Complete is true if After has its whole length.
	Complete bool
}

// Between returns the periods for two spans, of which the later one can end in the future.
func Between(before, after query.Span, now time.Time) Periods {
	p := Periods{Before: before, After: after, Complete: !after.To.After(now)}
	if !p.Complete {
		p.After.To = slices.MaxFunc([]time.Time{after.From, now}, time.Time.Compare)
	}
	return p
}

// Around returns the periods of a length before and after a change that started within a span. The later one starts at
// settled or, if that is zero, when the restarts, role changes and resizes that follow the change have ended.
func Around(start query.Span, settled time.Time, length time.Duration, changes []query.Change, now time.Time) Periods {
	if settled.IsZero() {
		settled = endOfChange(start.To, changes).Add(reconnectTime)
	}

	before := query.Span{From: start.From.Add(-length), To: start.From}
	p := Between(before, query.Span{From: settled, To: settled.Add(length)}, now)
	p.Change = start.To
	return p
}

func endOfChange(start time.Time, changes []query.Change) time.Time {
	type key struct {
		member string
		kind   string
	}
	counts := map[key]int{}

	end := start
	for _, c := range changes {
		if !interrupts(c) || c.Time.Before(start) {
			continue
		}

		k := key{c.Member, c.Kind}
		counts[k]++
		crashes := c.Kind == string(state.ChangeRestart) && counts[k] > maxRestarts
		if crashes || c.Time.Sub(end) > maxPause || c.Time.Sub(start) > MaxTransition {
			break
		}
		end = c.Time
	}
	return end
}

// AnyKind selects the last recorded change that a user has made.
const AnyKind = "last"

// RecordedKinds are the values that select a recorded change.
func RecordedKinds() []string {
	return []string{
		AnyKind, query.ChangeFailover, string(state.ChangeRestart), string(state.ChangeSetting), string(state.ChangeDDL),
		string(state.ChangeResize), string(state.ChangeRole), string(state.ChangeFault), string(state.ChangePlan),
	}
}

// FindRecorded returns the span in which the last change of a kind has started, if that was recorded within a period.
// One step of a rolling change stands for all of them.
func FindRecorded(changes []query.Change, kind string, within query.Span) (_ query.Span, found bool) {
	isByUser := func(c query.Change) bool {
		return interrupts(c) || c.Kind != string(state.ChangePlan) && slices.Contains(RecordedKinds(), c.Kind)
	}

	for i, c := range slices.Backward(changes) {
		selected := c.Kind == kind || kind == AnyKind && isByUser(c)
		if !selected || c.Time.After(within.To) || c.Time.Before(within.From) {
			continue
		}

		first := c
		for _, earlier := range slices.Backward(changes[:i]) {
			rolling := interrupts(c) && interrupts(earlier) && earlier.Kind != changeStart && first.Time.Sub(earlier.Time) <= maxPause
			adjacent := (earlier.Kind == c.Kind || isByUser(earlier) && earlier.Kind != changeStart) &&
				first.Time.Sub(earlier.Time) <= sameEvent
			if (rolling || adjacent) && c.Time.Sub(earlier.Time) <= MaxTransition {
				first = earlier
			}
		}

		lag := recordLag
		if first.Kind == string(state.ChangeSetting) || first.Kind == string(state.ChangePlan) {
			lag = MaxRecordLag
		}
		return query.Span{From: first.Time.Add(-lag), To: first.Time}, true
	}
	return query.Span{}, false
}
