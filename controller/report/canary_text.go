package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const clockMillis = "15:04:05.000"

// stepTitles are the display names of the steps of a failover.
var stepTitles = map[v1alpha1.FailoverStep]string{
	v1alpha1.StepFault: "Fault", v1alpha1.StepDetection: "Detection", v1alpha1.StepPromotion: "Promotion",
	v1alpha1.StepFirstWrite: "First successful write", v1alpha1.StepRejoined: "Instance rejoined",
}

// A Section is a titled table of plain text. Cells may contain any characters.
type Section struct {
	Title string
	Head  []string
	Rows  [][]string
}

// Sections presents the measurements, the objectives and the timeline. It omits empty tables.
func (c *Canary) Sections() []Section {
	all := []Section{c.measurements(), c.objectives(), c.timeline(), c.latency(), c.unknownWrites()}
	return slices.DeleteFunc(all, func(s Section) bool { return len(s.Rows) == 0 })
}

func (c *Canary) measurements() Section {
	s := Section{Title: "Measured by the canary through Service " + c.Service}
	add := func(name, value string) { s.Rows = append(s.Rows, []string{name, value}) }
	if c.HasSplitBrain() {
		add("SPLIT BRAIN", c.splitBrain())
	}

	add("Write downtime", withDetail(c.downtime(c.writes()), c.downtimeDetail(c.writes())))
	add("Could not connect", withDetail(c.downtime(c.logins()), c.downtimeDetail(c.logins())))
	add("Lost commits", withDetail(c.lost(), c.lostDetail()))
	if mode := c.ReplicationMode(); mode != "" {
		add("Replication", mode)
	}

	add("Unknown writes", withDetail(c.unanswered(), c.unansweredDetail()))
	if !c.HasSplitBrain() {
		add("Split brain", withDetail(c.splitBrainState(), c.splitBrainDetail()))
	}
	if c.Message != "" {
		add("Message", c.Message)
	}
	return s
}

func (c *Canary) objectives() Section {
	s := Section{Title: "Objectives"}
	for _, o := range c.Objectives {
		s.Rows = append(s.Rows, []string{o.Name, string(o.Result), o.Message})
	}
	return s
}

func (c *Canary) timeline() Section {
	s := Section{Title: "Failover timeline", Head: []string{"UTC", "From fault", "Step", "Pod", "Evidence"}}
	for _, e := range c.Timeline {
		s.Rows = append(s.Rows, []string{Clock(e.Time.Time), Offset(e.Time.Sub(c.Origin())), StepTitle(e.Step), e.Pod, e.Evidence})
	}
	return s
}

func (c *Canary) latency() Section {
	s := Section{Title: "Commit latency", Head: []string{"Period", "Commits", "p50", "p99", "Max"}}
	if c.Latency == nil {
		return s
	}

	for i, l := range []*v1alpha1.LatencySummary{c.Latency.Before, c.Latency.During, c.Latency.After} {
		period := []string{"Before the fault", "During the fault", "After the fault"}[i]
		if l == nil || l.Commits == 0 {
			s.Rows = append(s.Rows, []string{period, "0", "-", "-", "-"})
			continue
		}
		s.Rows = append(s.Rows, []string{
			period, strconv.FormatInt(l.Commits, 10), units.Seconds(l.P50.Seconds()), units.Seconds(l.P99.Seconds()),
			units.Seconds(l.Max.Seconds()),
		})
	}
	return s
}

func (c *Canary) unknownWrites() Section {
	s := Section{Title: "Writes of unknown outcome", Head: []string{"Write", "Sent (UTC)", "After recovery"}}
	u := c.UnknownWrites
	if u == nil {
		return s
	}

	for _, w := range u.Writes {
		found := "not checked"
		if w.Committed != nil {
			found = map[bool]string{true: "committed", false: "not committed"}[*w.Committed]
		}
		s.Rows = append(s.Rows, []string{strconv.FormatInt(w.Number, 10), Clock(w.SentAt.Time), found})
	}
	if u.Count > int64(len(u.Writes)) {
		s.Title += fmt.Sprintf(" (first %d of %d)", len(u.Writes), u.Count)
	}
	return s
}

// Origin is the start of the fault on the canary's clock, or the first event if the canary did not record that.
func (c *Canary) Origin() time.Time {
	if e := c.event(v1alpha1.StepFault); e != nil {
		return e.Time.Time
	}
	if len(c.Timeline) > 0 {
		return c.Timeline[0].Time.Time
	}
	return time.Time{}
}

func (c *Canary) downtime(d outage) string {
	if d.WriteDowntime == nil {
		return "unknown"
	}
	return d.atLeast() + c.Format(d.Total.Duration)
}

// atLeast returns the prefix for a downtime that had not ended, or "".
func (d outage) atLeast() string {
	if d.ongoing() {
		return "at least "
	}
	return ""
}

func (c *Canary) downtimeDetail(d outage) string {
	switch {
	case d.WriteDowntime == nil || len(d.Periods) == 0:
		return ""
	case d.Ongoing:
		return d.attempts + " had not resumed when the canary stopped"
	case len(d.Periods) == 1:
		return period(d.Periods[0])
	default:
		longest := slices.MaxFunc(d.Periods, func(a, b v1alpha1.Period) int { return cmp.Compare(length(a), length(b)) })
		return fmt.Sprintf("in several periods, the longest %s from %s", c.Format(length(longest)), period(longest))
	}
}

func (c *Canary) lost() string {
	if c.LostCommits == nil {
		return "unknown"
	}
	return strconv.FormatInt(c.LostCommits.Count, 10)
}

func (c *Canary) lostDetail() string {
	l := c.LostCommits
	if l == nil {
		return ""
	}

	text := fmt.Sprintf("of %d acknowledged", c.Acknowledged)
	if window, known := c.lossWindow(); known && l.Count > 0 {
		text += fmt.Sprintf("; window of %s, %s", c.Format(window), period(*l.Window))
	}
	if c.unprovenZero() {
		text += "; " + c.blindSpot()
	}
	return text
}

// blindSpot says what a count of zero does not show. It requires unprovenZero.
func (c *Canary) blindSpot() string {
	mode := "replication is asynchronous"
	if c.LostCommits.Replication != v1alpha1.ReplicationAsynchronous {
		mode = "the replication mode is unknown"
	}
	return fmt.Sprintf("%s, so a loss of up to %s, the longest gap between writes, can go unseen", mode, units.PreciseSeconds(c.writeGap()))
}

// ReplicationMode returns the replication mode before the fault, or "" if the canary did not record one.
func (c *Canary) ReplicationMode() string {
	if c.LostCommits == nil {
		return ""
	}
	return withDetail(strings.ToLower(string(c.LostCommits.Replication)), c.LostCommits.Evidence)
}

func (c *Canary) unanswered() string {
	if c.UnknownWrites == nil {
		return "unknown"
	}
	return strconv.FormatInt(c.UnknownWrites.Count, 10)
}

func (c *Canary) unansweredDetail() string {
	if c.UnknownWrites == nil || c.UnknownWrites.Count == 0 {
		return ""
	}
	return "sent but never answered; not counted as lost"
}

func (c *Canary) splitBrainState() string {
	switch {
	case c.HasSplitBrain():
		return "detected"
	case c.SplitBrain == nil:
		return "not checked"
	case c.missedInstance():
		return "unknown"
	}
	return "none"
}

func (c *Canary) splitBrainDetail() string {
	switch {
	case c.HasSplitBrain():
		return c.splitBrain()
	case c.SplitBrain == nil:
		return ""
	case c.missedInstance():
		return "the canary could not check " + strings.Join(clipped(c.SplitBrain.Unobserved), ", ") +
			" while another instance accepted writes"
	}
	return "checked on each instance"
}

// splitBrain describes the periods in which several instances accepted writes. There must be at least one.
func (c *Canary) splitBrain() string {
	var pods []string
	var total time.Duration
	for _, p := range c.SplitBrain.Periods {
		pods = append(pods, p.Pods...)
		total = total + length(p.Period)
	}
	slices.Sort(pods)
	return fmt.Sprintf("%s accepted writes concurrently for %s, starting at %s UTC",
		strings.Join(clipped(slices.Compact(pods)), " and "), c.Format(total), Clock(c.SplitBrain.Periods[0].Start.Time))
}

func StepTitle(s v1alpha1.FailoverStep) string { return cmp.Or(stepTitles[s], string(s)) }

func withDetail(value, detail string) string {
	if detail == "" {
		return value
	}
	return value + " (" + detail + ")"
}

func Offset(d time.Duration) string { return fmt.Sprintf("%+.1f s", d.Seconds()) }
func Clock(t time.Time) string      { return t.UTC().Format(clockMillis) }
func commits(n int64) string        { return units.Counted(n, "commit") }

func period(p v1alpha1.Period) string {
	return Clock(p.Start.Time) + " to " + Clock(p.End.Time) + " UTC"
}
