package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Role is the replication role that a server reported to active probes.
type Role string

// The roles. NoRole is a server that responds but is neither primary nor replica, such as a router.
// Silent is a server that does not respond, and Untold one whose role is unknown.
const (
	Primary Role = "primary"
	Replica Role = "replica"
	NoRole  Role = "none"
	Silent  Role = "silent"
	Untold  Role = "unknown"
)

// Turn is a role change that an agent recorded.
type Turn struct {
	// Since is when the new role was first seen, and After is when the previous role was last seen.
	// After is zero if no previous role is known.
	Since, After time.Time
	Role         Role
}

// Bystander is a member of a target's database cluster that is not a target itself.
type Bystander struct {
	Pod, Node, Cluster string
	// Shard is empty if it is unknown.
	Shard string
	// UID is the pod's UID.
	UID string
	Memory
}

// replaces reports whether b is the replacement pod of target x and has been scheduled to a node.
func (b *Bystander) replaces(x *v1alpha1.ChaosTargetStatus) bool {
	return b.Node != "" && (b.Pod == x.Pod || b.UID != "" && b.UID == x.Replacement)
}

// Cluster describes how the shard of a target recovered, or its whole database cluster if the shard is unknown.
type Cluster struct {
	Name    string   `json:"name"`
	Shard   string   `json:"shard,omitempty"`
	Members []Member `json:"members"`
	// RecoveryTime (RTO) is an upper bound on the time without a working primary. The true value can be
	// lower by up to its Resolution.
	RecoveryTime Found `json:"recoveryTime"`
	// DataLoss (RPO) estimates the period of writes that the new primary was missing. It is that
	// server's replication lag, measured Resolution seconds before the failover.
	DataLoss Found `json:"dataLossWindow"`
	// Failover is absent unless another member is known to have become the primary.
	Failover *Failover `json:"failover,omitempty"`
}

// Found is the RTO or RPO that an experiment determined.
type Found struct {
	// Seconds is nil if the value is unknown.
	Seconds    *float64 `json:"seconds,omitempty"`
	Resolution float64  `json:"resolutionSeconds,omitempty"`
	// Measured is true if the canary measured Seconds. It is then neither a bound nor an estimate, and
	// Resolution is the interval between the canary's attempts.
	Measured bool `json:"measured,omitempty"`
	// Text gives the evidence for the value, or the reason why it is unknown.
	Text string `json:"text"`
}

// Value formats the result. how qualifies an estimate, for example "at most" or "about".
func (f *Found) Value(c *Canary, how string) string {
	switch {
	case f.Seconds == nil:
		return "unknown"
	case f.Measured:
		return c.Format(time.Duration(*f.Seconds*float64(time.Second))) + " (measured)"
	case *f.Seconds == 0:
		return "0 s"
	}
	return how + " " + units.Seconds(*f.Seconds)
}

// Member is an instance of a database cluster.
type Member struct {
	Pod   string     `json:"pod"`
	Node  string     `json:"node"`
	Roles []RoleStep `json:"roles,omitempty"`
	// Missing explains why there is no data for the instance.
	Missing string `json:"missing,omitempty"`
	// steps contains the statement rate and replication lag over time.
	steps []activity
	// probed, probeFailure and inGroup are copied from the instance's Memory.
	probed         bool
	probeFailure   string
	inGroup        bool
	cluster, shard string
	target         bool
}

// RoleStep is the role of a server from one role change to the next.
type RoleStep struct {
	// At and After are Turn.Since and Turn.After, in seconds after the fault started.
	At    float64 `json:"at"`
	After float64 `json:"after"`
	Role  Role    `json:"role"`
}

// span is an interval, in seconds after the fault started.
type span struct{ from, to float64 }

// activity is the statement rate and replication lag of an instance in one step. A negative value means not
// measured.
type activity struct {
	span
	rate, lag float64
	// oldest is the age of the oldest running statement, and abandoned the rate of those whose client gave up.
	oldest, abandoned float64
	// p99 is 0 if no statement has ended.
	p99 float64
}

// newMember converts an instance's history to the report's time.
func (r *Report) newMember(m Bystander, steps []measure.Step) Member {
	x := Member{Pod: m.Pod, Node: m.Node, Missing: clip(m.Missing), cluster: m.Cluster, shard: m.Shard}
	x.probed = m.Probed
	x.probeFailure = m.ProbeFailure
	x.inGroup = m.InGroup
	for _, t := range m.Roles[:min(maxEvents, len(m.Roles))] {
		s := RoleStep{At: round(t.Since.Sub(r.Began).Seconds()), Role: t.Role}

		s.After = s.At
		if !t.After.IsZero() {
			s.After = min(s.At, round(t.After.Sub(r.Began).Seconds()))
		}

		x.Roles = append(x.Roles, s)
	}
	slices.SortStableFunc(x.Roles, func(a, b RoleStep) int { return cmp.Compare(a.At, b.At) })
	measured := func(f measure.Figures, name measure.Figure) float64 {
		if v, ok := f[name]; ok {
			return v
		}
		return -1
	}
	for _, s := range steps {
		rate, known := answeredRate(s.Figures)
		if !known {
			rate = -1
		}
		x.steps = append(x.steps, activity{
			span: span{s.At, s.End()}, rate: rate, lag: measured(s.Figures, measure.Lag),
			oldest: s.Figures[measure.OldestRunning], abandoned: s.Figures[measure.Abandoned], p99: s.Figures[measure.P99],
		})
	}
	return x
}

// estimateRecovery computes the RTO and RPO of each targeted shard.
func (r *Report) estimateRecovery() {
	for i := range r.Clusters {
		c := &r.Clusters[i]
		slices.SortStableFunc(c.Members, func(a, b Member) int { return cmp.Compare(a.Pod, b.Pod) })
		if doubt := c.mixedShards(); doubt != "" {
			c.RecoveryTime = Found{Text: doubt}
			c.DataLoss = Found{Text: doubt}
		} else if c.hasKnownPrimary() {
			c.RecoveryTime = c.withoutPrimary(r)
			c.DataLoss = c.estimateDataLoss(r)
			c.Failover = c.findFailover()
		} else {
			c.RecoveryTime = c.withoutAnswers(r)
			c.DataLoss = Found{Text: c.whyNoPrimary()}
		}

		c.RecoveryTime.Text = clip(c.RecoveryTime.Text)
		c.DataLoss.Text = clip(c.DataLoss.Text)
		for j := range c.Members {
			m := &c.Members[j]
			*m = Member{Pod: m.Pod, Node: m.Node, Roles: m.Roles, Missing: m.Missing}
			if i >= maxCurves {
				m.Roles = nil
			}
		}
	}
}

// leaderless returns the name of a database cluster that had lost its primary, and had no role change in
// the last longStep of the report. It returns "" if there is none.
func (r *Report) leaderless() string {
	has := func(m Member) bool {
		n := len(m.Roles)
		return n == 0 || m.Roles[n-1].Role == Primary || m.Roles[n-1].Role == Untold || r.To-m.Roles[n-1].At < longStep.Seconds()
	}
	for i := range r.Clusters {
		if c := &r.Clusters[i]; c.hasKnownPrimary() && !slices.ContainsFunc(c.Members, has) {
			return c.Title()
		}
	}
	return ""
}

// hasKnownPrimary reports whether any member reported the primary role at some time.
func (c *Cluster) hasKnownPrimary() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool {
		return slices.ContainsFunc(m.Roles, func(s RoleStep) bool { return s.Role == Primary })
	})
}

// whyNoPrimary explains why no primary is known.
func (c *Cluster) whyNoPrimary() string {
	for _, m := range c.Members {
		if m.Missing != "" {
			return fmt.Sprintf("there is no data for %s: %s", m.Pod, m.Missing)
		}
	}

	for _, m := range c.Members {
		if m.probeFailure != "" {
			return fmt.Sprintf("the active probe of %s is failing (%s)", m.Pod, m.probeFailure)
		}
	}
	if slices.ContainsFunc(c.Members, func(m Member) bool { return m.probed || len(m.Roles) > 0 }) {
		return "no server reported the primary role to its active probe"
	}
	return "this measurement requires a database login; set `probe` in the DatabasePolicy"
}

// primaryPeriods returns the periods in which a member was certainly a working primary, and those in which it
// possibly was.
func (m *Member) primaryPeriods(r *Report) (certain, possible []span) {
	if len(m.Roles) == 0 {
		return nil, []span{{0, r.To}}
	}

	possible = []span{{math.Inf(-1), m.Roles[0].At}}
	for i, s := range m.Roles {
		last := r.To
		next := r.To
		if i+1 < len(m.Roles) {
			last = m.Roles[i+1].After
			next = m.Roles[i+1].At
		}
		if s.Role == Primary {
			certain = append(certain, span{s.At, last})
		}

		if s.Role == Primary || s.Role == Untold {
			possible = append(possible, span{s.After, next})
		}
	}

	// Clients may be cut off from a primary that its agent reaches.
	if usual := m.baselineRate(); usual >= 1 {
		certain = without(certain, m.stallPeriods(r, stalledShare*usual))
	}
	// A short freeze can fall between two probes.
	if m.target && parseFault(r.Plan.Fault).freezes() {
		certain = without(certain, []span{{0, r.Lasted}})
	}
	return without(certain, m.blockedPeriods(r)), possible
}

// baselineRate returns the member's average statements per second before the fault.
func (m *Member) baselineRate() float64 {
	var sum, length float64
	for _, s := range m.steps {
		if s.to <= 0 && s.rate >= 0 {
			sum = sum + s.rate*(s.to-s.from)
			length = length + s.to - s.from
		}
	}
	return sum / max(length, 1)
}

// withoutPrimary computes how long the cluster had no working primary.
func (c *Cluster) withoutPrimary(r *Report) Found {
	var certain, possible []span
	for i := range c.Members {
		sure, maybe := c.Members[i].primaryPeriods(r)
		certain = append(certain, sure...)
		possible = append(possible, maybe...)
	}

	most, since, until := gaps(certain, r.To)
	least, _, _ := gaps(possible, r.To)
	from := r.at(since).UTC().Format(time.TimeOnly)
	switch {
	case most == 0:
		return Found{Seconds: &most, Text: fmt.Sprintf("%s remained the primary and responded throughout", c.primary(r, r.To))}
	case until >= r.To && least > 0:
		return Found{
			Text: fmt.Sprintf("the outage was still in progress when the report was created; no primary had responded since %s", from),
		}
	case until >= r.To:
		return Found{Text: fmt.Sprintf("it is unknown whether any primary answered statements after %s", from)}
	}

	text := fmt.Sprintf("no responding primary was observed for a period starting at %s", from)
	if c.wasBlocked(r) {
		text = fmt.Sprintf("statements on the primary were blocked for a period starting at %s", from)
	}
	if least > 0 {
		text = fmt.Sprintf("no primary responded from %s, for at least %s", from, units.Seconds(least))
	}
	if before, after := c.primary(r, since), c.primary(r, r.To); before != "" {
		text += fmt.Sprintf("; the primary was %s before and %s afterwards", before, after)
	}

	for _, m := range c.Members {
		if len(m.Roles) == 0 {
			text += "; there is no data for " + m.Pod
		}
	}
	return Found{Seconds: &most, Resolution: round(most - least), Text: text}
}

// wasBlocked reports whether statements were blocked on a member that has been a primary.
func (c *Cluster) wasBlocked(r *Report) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool {
		return slices.ContainsFunc(m.Roles, func(s RoleStep) bool { return s.Role == Primary }) && m.blockedPeriods(r) != nil
	})
}

// primary returns the pod that was certainly the primary at the given time, or "".
func (c *Cluster) primary(r *Report, at float64) string {
	for i := range c.Members {
		certain, _ := c.Members[i].primaryPeriods(r)
		if slices.ContainsFunc(certain, func(s span) bool { return s.from <= at && s.to >= at }) {
			return c.Members[i].Pod
		}
	}
	return ""
}

// minStatementsPerStep is the minimum number of statements per baseline step that is needed to detect an outage. With
// fewer, an almost empty step may only mean that clients were idle.
const minStatementsPerStep = 20

// withoutAnswers estimates the RTO as the time in which the whole cluster answered almost no statements.
func (c *Cluster) withoutAnswers(r *Report) Found {
	usual := 0.0
	step := 0.0
	least := math.Inf(1)
	for i := range c.Members {
		m := &c.Members[i]
		if !slices.ContainsFunc(m.steps, func(s activity) bool { return s.rate >= 0 }) {
			return Found{Text: c.whyNoPrimary()}
		}
		usual += m.baselineRate()
		for _, s := range m.steps {
			step = max(step, s.to-s.from)
			least = min(least, s.to-s.from)
		}
	}

	if usual*least < minStatementsPerStep {
		return Found{Text: "there were too few statements to measure an outage, and " + c.whyNoPrimary()}
	}

	var answered []span
	for i := range c.Members {
		m := &c.Members[i]
		stalls := m.stallPeriods(r, max(stalledShare*m.baselineRate(), usual/float64(20*len(c.Members))))
		answered = append(answered, without([]span{{0, r.To}}, slices.Concat(stalls, m.blockedPeriods(r)))...)
	}

	stood, since, until := gaps(answered, r.To)
	switch {
	case stood == 0 && len(c.Members) > 1:
		return Found{Text: c.whyNoPrimary()} // replicas may have answered
	case stood == 0 && c.Members[0].unusualWait() > 0:
		return Found{Text: fmt.Sprintf("statements waited for %s, which can be an outage shorter than a sample, and %s",
			units.Seconds(c.Members[0].unusualWait()), c.whyNoPrimary())}
	case stood == 0:
		return Found{
			Seconds:    &stood,
			Resolution: step,
			Text:       "the cluster answered statements throughout, sampled every " + units.Seconds(step),
		}
	case until >= r.To:
		return Found{
			Text: fmt.Sprintf("the outage was still in progress when the report was created; almost no statements were answered after %s",
				r.at(since).UTC().Format(time.TimeOnly)),
		}
	}

	return Found{
		Seconds:    &stood,
		Resolution: step,
		Text: fmt.Sprintf("estimated from the statement rate, sampled every %s: almost no statements were answered from %s",
			units.Seconds(step), r.at(since).UTC().Format(time.TimeOnly)),
	}
}

// unusualWait returns the longest wait of statements since the fault began, in seconds. It returns 0 unless that is at
// least a second, and twice the longest wait before the fault.
func (m *Member) unusualWait() float64 {
	var before, since float64
	for _, s := range m.steps {
		if s.to <= 0 {
			before = max(before, s.p99, s.oldest)
		} else {
			since = max(since, s.p99, s.oldest)
		}
	}

	if since < max(1, 2*before) {
		return 0
	}
	return since
}

// estimateDataLoss estimates the RPO from the replication lag of promoted replicas.
func (c *Cluster) estimateDataLoss(r *Report) Found {
	var all []Found
	unheard := ""
	for i := range c.Members {
		m := &c.Members[i]
		if len(m.Roles) == 0 {
			unheard = m.Pod
		}

		was := Role("")
		for _, s := range m.Roles {
			if s.Role == Primary && was == Replica && s.At > 0 {
				all = append(all, c.lagAtPromotion(r, m, s))
			}
			if s.Role == Primary || s.Role == Replica {
				was = s.Role
			}
		}
	}

	switch {
	case len(all) > 0:
		return slices.MaxFunc(all, func(a, b Found) int { return cmp.Compare(a.sortKey(), b.sortKey()) })
	case unheard != "":
		return Found{Text: fmt.Sprintf("it is unknown whether %s was promoted", unheard)}
	case c.primary(r, r.To) == "":
		return Found{Text: "the cluster had no primary when the report was created"}
	}
	return Found{Seconds: new(float64), Text: "no replica was promoted, so no data was lost in a failover"}
}

// sortKey returns the value for comparisons. An unknown value is greater than any other.
func (f *Found) sortKey() float64 {
	if f.Seconds == nil {
		return math.Inf(1)
	}
	return *f.Seconds
}

// lagAtPromotion returns the lag of a promoted replica at the time when the previous primary was last seen.
// Later values are misleading, because the reported lag keeps growing although nothing is written.
func (c *Cluster) lagAtPromotion(r *Report, heir *Member, took RoleStep) Found {
	change := math.Inf(-1)
	for i := range c.Members {
		certain, _ := c.Members[i].primaryPeriods(r)
		for _, s := range certain {
			if &c.Members[i] != heir && s.from < took.At {
				change = max(change, min(s.to, took.After))
			}
		}
	}

	if math.IsInf(change, -1) {
		change = took.After
	}

	known := activity{lag: -1}
	for _, s := range heir.steps {
		if s.lag >= 0 && s.to <= change {
			known = s
		}
	}
	if known.lag < 0 {
		return Found{Text: fmt.Sprintf("the replication lag of %s before its promotion is unknown", heir.Pod)}
	}

	before := round(change - known.to)
	return Found{Seconds: &known.lag, Resolution: before,
		Text: fmt.Sprintf("estimated from replication lag: %s was promoted, and its last known lag was %s, measured %s before the failover",
			heir.Pod, units.Seconds(known.lag), units.Seconds(before))}
}

// without subtracts the intervals in cut from those in all.
func without(all, cut []span) []span {
	for _, c := range cut {
		var left []span
		for _, s := range all {
			if s.from < c.from {
				left = append(left, span{s.from, min(s.to, c.from)})
			}
			if s.to > c.to {
				left = append(left, span{max(s.from, c.to), s.to})
			}
		}
		all = left
	}
	return all
}

// gaps finds the gaps that no span covers between the start of the fault and end. It returns their
// total length, the start of the first and the end of the last.
func gaps(all []span, end float64) (sum, since, until float64) {
	all = append(slices.Clone(all), span{end, end})
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	at := 0.0
	for _, s := range all {
		if from := min(s.from, end); from > at {
			if sum == 0 {
				since = at
			}
			sum = sum + from - at
			until = from
		}
		at = max(at, s.to)
	}
	return round(sum), since, until
}
