package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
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
	add("Write downtime", withDetail(c.downtime(), c.downtimeDetail()))
	add("Lost commits", withDetail(c.lost(), c.lostDetail()))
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
		s.Rows = append(s.Rows, []string{clock(e.Time.Time), offset(e.Time.Sub(c.origin())), stepTitle(e.Step), e.Pod, e.Evidence})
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
			period, strconv.FormatInt(l.Commits, 10), seconds(l.P50.Seconds()), seconds(l.P99.Seconds()), seconds(l.Max.Seconds()),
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
		s.Rows = append(s.Rows, []string{strconv.FormatInt(w.Number, 10), clock(w.SentAt.Time), found})
	}
	if u.Count > int64(len(u.Writes)) {
		s.Title += fmt.Sprintf(" (first %d of %d)", len(u.Writes), u.Count)
	}
	return s
}

// origin is the start of the fault on the canary's clock, or the first event if the canary did not record that.
func (c *Canary) origin() time.Time {
	if e := c.event(v1alpha1.StepFault); e != nil {
		return e.Time.Time
	}
	if len(c.Timeline) > 0 {
		return c.Timeline[0].Time.Time
	}
	return time.Time{}
}

func (c *Canary) downtime() string {
	if c.Downtime == nil {
		return "unknown"
	}
	return c.atLeast() + c.format(c.Downtime.Total.Duration)
}

// atLeast returns the prefix for a downtime that had not ended, or "".
func (c *Canary) atLeast() string {
	if c.stillDown() {
		return "at least "
	}
	return ""
}

func (c *Canary) downtimeDetail() string {
	switch d := c.Downtime; {
	case d == nil || len(d.Periods) == 0:
		return ""
	case d.Ongoing:
		return "writes had not resumed when the canary stopped"
	case len(d.Periods) == 1:
		return period(d.Periods[0])
	default:
		longest := slices.MaxFunc(d.Periods, func(a, b v1alpha1.Period) int { return cmp.Compare(length(a), length(b)) })
		return fmt.Sprintf("in several periods, the longest %s from %s", c.format(length(longest)), period(longest))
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
		text += fmt.Sprintf("; window of %s, %s", c.format(window), period(*l.Window))
	}
	return text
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
	case len(c.SplitBrain.Unobserved) > 0:
		return "not observed"
	}
	return "none"
}

func (c *Canary) splitBrainDetail() string {
	switch {
	case c.HasSplitBrain():
		return c.splitBrain()
	case c.SplitBrain == nil:
		return ""
	case len(c.SplitBrain.Unobserved) > 0:
		return "unknown while " + strings.Join(clipped(c.SplitBrain.Unobserved), ", ") + " did not answer"
	}
	return "checked on each instance"
}

// splitBrain describes the periods in which several instances accepted writes. There must be at least one.
func (c *Canary) splitBrain() string {
	var pods []string
	var total time.Duration
	for _, p := range c.SplitBrain.Periods {
		pods, total = append(pods, p.Pods...), total+length(p.Period)
	}
	slices.Sort(pods)
	return fmt.Sprintf("%s accepted writes concurrently for %s, starting at %s UTC",
		strings.Join(clipped(slices.Compact(pods)), " and "), c.format(total), clock(c.SplitBrain.Periods[0].Start.Time))
}

func stepTitle(s v1alpha1.FailoverStep) string { return cmp.Or(stepTitles[s], string(s)) }

func withDetail(value, detail string) string {
	if detail == "" {
		return value
	}
	return value + " (" + detail + ")"
}

func offset(d time.Duration) string { return fmt.Sprintf("%+.1f s", d.Seconds()) }
func clock(t time.Time) string      { return t.UTC().Format(clockMillis) }
func commits(n int64) string        { return count(n, "commit") }

func period(p v1alpha1.Period) string {
	return clock(p.Start.Time) + " to " + clock(p.End.Time) + " UTC"
}

func count(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
