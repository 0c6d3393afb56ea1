package wording

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Pair is a figure of one copy, and that of its peers.
type Pair struct{ Own, Peers float64 }

func (p Pair) times() string { return seconds(p.Own) + ", against " + seconds(p.Peers) }

// Shard is how one copy differs from its peers.
type Shard struct {
	Name, Shard string
	// Rate has all calls. Mean is in seconds, for the statements that they have in common.
	Rate, Mean Pair
	// Waits has the seconds per call of each class, and Time their sum.
	Waits map[state.WaitClass]Pair
	Time  Pair
	// Digest and Text are those of the statement that differs the most, if one is known.
	Digest, Text string
	// Cause is the title of a finding of the copy that accounts for its waits.
	Cause string
}

// Slow words a slow copy. statement has the means of the digest.
func (s Shard) Slow(statement Pair, unread bool, over time.Duration) (title string, evidence []string) {
	basis := "for the same statements"
	if unread {
		basis = "(both without sleep)"
	}
	title = fmt.Sprintf("%s is %sx slower than its peers", s.subject(), units.Digits(period.Ratio(s.Mean.Own, s.Mean.Peers)))
	evidence = []string{fmt.Sprintf("mean %s %s on its peers, over %s", s.Mean.times(), basis, units.Duration(over))}
	evidence = append(evidence, s.evidence("loses the most time (mean "+statement.times()+")")...)
	if unread && s.Cause == "" {
		evidence = append(evidence, "its requests are compressed or encrypted, so they may differ from those of its peers")
	}
	return title, evidence
}

// Hot words a shard with too large a share of the calls. statement has the rates of the digest.
func (s Shard) Hot(statement Pair, share float32, shards int32, delayed bool) (title string, evidence []string) {
	peers := "few or none" // they report only their heaviest statements
	if statement.Peers > 0 {
		peers = units.Rate(statement.Peers)
	}
	evidence = s.evidence(fmt.Sprintf("adds the most calls (%s, against %s)", units.Rate(statement.Own), peers))
	if delayed {
		evidence = append(evidence, "mean "+s.Mean.times()+" for the same statements on its peers")
	}
	return fmt.Sprintf("uneven load: %s gets %.0f%% of the calls of %d shards", s.subject(), 100*share, shards), evidence
}

func (s Shard) subject() string {
	switch s.Shard {
	case "":
		return "data node " + s.Name
	case s.Name:
		return "shard " + s.Name
	}
	return "shard " + s.Shard + " on " + s.Name
}

// evidence compares the calls, their cost and the waits that matter, and names the statement and the cause.
func (s Shard) evidence(ofDigest string) (lines []string) {
	lines = append(lines, fmt.Sprintf("all calls: %s, against %s on its peers", units.Rate(s.Rate.Own), units.Rate(s.Rate.Peers)))
	var waits []string
	for _, class := range state.WaitClasses() {
		switch wait := s.Waits[class]; {
		case wait.Own == 0 || s.Time.Peers == 0:
		case class == state.WaitCPU:
			lines = append(lines, "CPU time per call: "+wait.times())
		case wait.Own >= threshold.HolderShare.Value()*s.Time.Own:
			waits = append(waits, class.Label()+" "+wait.times())
		}
	}

	if waits != nil {
		lines = append(lines, "waits per call: "+strings.Join(waits, "; "))
	}

	const maxText = 160
	if s.Text != "" {
		ofDigest += ": " + sqltext.Shorten(s.Text, maxText)
	}
	if s.Digest != "" {
		lines = append(lines, "digest "+s.Digest+" "+ofDigest)
	}
	if s.Cause != "" {
		lines = slices.Insert(lines, 0, OfMember(s.Name, s.Cause))
	}
	return lines
}

// Causes joins the titles of a cause and of its effect.
func Causes(cause, effect string) string { return effect + ": " + cause }
