package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// StatementLabel returns the text of a statement, or describes a digest that has none.
func StatementLabel(digest, text string) string {
	combined := map[string]string{
		state.DigestOther:     "(other statements)",
		state.DigestUnsampled: "(statements whose text was not read)",
		state.DigestTLS:       "(encrypted statements)",
		state.DigestNone:      "(requests without a text, such as logins)",
		state.DigestBatch:     "(pipelines of several statements)",
	}
	return cmp.Or(combined[digest], text, "(digest "+digest+", no text available)")
}

// Where names the groups of the statement.
func (s *StatementChange) Where() string {
	if len(s.Groups) == 0 {
		return ""
	}

	first := s.Groups[0]
	if len(s.Groups) > 1 {
		first.Shard = fmt.Sprintf("%d shards", len(s.Groups))
	}
	return first.String()
}

// CauseText describes Cause.
func (s *StatementChange) CauseText() string {
	texts := map[string]string{
		"cpu":          "work on a CPU",
		"disk":         "waiting for the disk",
		"asleep":       "waiting for locks or replicas",
		"queued":       "waiting behind other statements",
		"throttled":    "waiting at the CPU limit",
		"unattributed": "time without a known wait class",
	}
	return texts[s.Cause]
}

// Text describes what the clients met.
func (i *Interruption) Text() string {
	var parts []string
	if i.LostSeconds >= 1 {
		parts = append(parts, "the calls of about "+units.Seconds(i.LostSeconds)+" are missing")
	}
	if i.Errors > 0 {
		parts = append(parts, units.Counted(i.Errors, "statement")+" failed")
	}
	if i.FailedConnections > 0 {
		parts = append(parts, units.Counted(i.FailedConnections, "connection")+" failed")
	}
	return cmp.Or(strings.Join(parts, ", "), "no calls are missing, and the servers saw no failure")
}

// Name is the client's workload with its address.
func (c *MissingClient) Name() string {
	if c.Workload == "" {
		return c.Address
	}
	return c.Workload + " (" + c.Address + ")"
}

// Fate says what is known about the client's pod.
func (c *MissingClient) Fate() string {
	if c.Running {
		return "its pod still runs"
	}
	return "it has ended, or is outside the cluster"
}

// ErrorsText is the share of the calls that failed.
func (c Cost) ErrorsText() string {
	if c.Errors == nil {
		return "unknown"
	}
	return units.Percent(float64(*c.Errors) / float64(max(1, c.Calls)))
}

// DifferenceText describes where most of the change in a call's time is.
func (s *StatementChange) DifferenceText() string {
	text := "more " + s.CauseText()
	if s.After.OwnSeconds < s.Before.OwnSeconds {
		text = "less " + s.CauseText()
	}

	before := s.Before.RowsPerCall
	after := s.After.RowsPerCall
	if max(before, after) > 2*min(before, after) && max(before, after) >= 2 {
		text += fmt.Sprintf(", and %s rows per call instead of %s", units.Number(after), units.Number(before))
	}
	return text
}

// EarlierDaysText lists the earlier days that were considered.
func (r *Comparison) EarlierDaysText() string {
	var ages []string
	for _, age := range r.EarlierDays {
		ages = append(ages, units.Counted(age, "day"))
	}
	return "the same times " + strings.Join(ages, ", ") + " earlier"
}

// SlowestGroups returns the groups that had calls, starting with the one that has slowed most.
func (r *Comparison) SlowestGroups() []GroupChange {
	groups := slices.DeleteFunc(slices.Clone(r.Groups), func(g GroupChange) bool { return g.Before.Calls+g.After.Calls == 0 })
	slices.SortStableFunc(groups, func(a, b GroupChange) int { return cmp.Compare(b.Ratio, a.Ratio) })
	return groups
}
