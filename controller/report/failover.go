package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/measure"
)

// failedOver is in the message of each verdict that names a failover.
const failedOver = " failed over from "

// Failover is a change of a shard's primary after the fault started.
type Failover struct {
	// From and To are pods.
	From string `json:"from"`
	To   string `json:"to"`
}

// findFailover returns nil unless one member was the primary before the fault, and one other has become it since.
func (c *Cluster) findFailover() *Failover {
	var before, promoted []string
	for _, m := range c.Members {
		if m.initialRole() == Primary {
			before = append(before, m.Pod)
		} else if n := len(m.Roles); n > 0 && m.Roles[n-1].Role == Primary && slices.ContainsFunc(m.Roles, isReplica) {
			promoted = append(promoted, m.Pod)
		}
	}
	if len(before) != 1 || len(promoted) != 1 || before[0] == promoted[0] {
		return nil
	}
	return &Failover{From: before[0], To: promoted[0]}
}

func isReplica(s RoleStep) bool { return s.Role == Replica }

// addFailovers starts the verdict with the failovers. The recovery of a target says nothing about them, because it
// counts from the end of the fault.
func (r *Report) addFailovers() {
	const maxNamed = 3
	var sentences []string
	for i := range r.Clusters {
		if c := &r.Clusters[i]; c.Failover != nil {
			sentences = append(sentences, c.failoverSentence(r.Canary))
		}
	}
	if more := len(sentences) - maxNamed; more > 0 {
		sentences = append(sentences[:maxNamed], fmt.Sprintf("Further failovers: %d.", more))
	}
	r.Verdict.Text = strings.Join(append(sentences, r.Verdict.Text), " ")
}

func (c *Cluster) failoverSentence(canary *Canary) string {
	text := fmt.Sprintf("Database cluster %s%s%s to %s", c.Title(), failedOver, c.Failover.From, c.Failover.To)
	if s := c.RecoveryTime.Seconds; s != nil && *s > 0 {
		text += ", with an outage of " + c.RecoveryTime.Value(canary, "at most")
	}
	return clip(text) + "."
}

// wasDeposed reports whether a target was the primary, and has become a replica since the fault started.
func (t *Target) wasDeposed(r *Report, m *Memory) bool {
	n := len(m.Roles)
	return t.Role == string(Primary) && n > 0 && m.Roles[n-1].Role == Replica && m.Roles[n-1].Since.After(r.Began)
}

func deposed(t *Target, _ *Report) *Finding {
	return &Finding{warning, "The instance lost the primary role, so its clients moved to another",
		t.Changed(measure.Rate, measure.Connections),
		"compare the recovery time (RTO) and the data loss (RPO) of its shard with your objectives"}
}
