package report

import (
	"strings"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Measurement is one of a canary's main results, in words.
type Measurement struct {
	Title  string
	Value  string
	Detail string
	// Alarm is true if the result is bad whatever the objective is.
	Alarm bool
	// Objective names the one that limits it, or is empty.
	Objective string
}

// Measurements returns the main results, starting with the RTO.
func (c *Canary) Measurements() []Measurement {
	writes := c.writes()
	logins := c.logins()

	return []Measurement{
		{"Write downtime (RTO)", c.downtime(writes), c.downtimeDetail(writes), writes.ongoing(), v1alpha1.ObjectiveMaxDowntime},
		{"Could not connect", c.downtime(logins), c.downtimeDetail(logins), logins.ongoing(), v1alpha1.ObjectiveMaxConnectDowntime},
		{"Lost commits (RPO)", c.lost(), c.lostDetail(), false, v1alpha1.ObjectiveMaxLostCommits},
		{"Split brain", c.splitBrainState(), c.splitBrainDetail(), c.HasSplitBrain(), ""},
		{"Writes of unknown outcome", c.unanswered(), c.unansweredDetail(), false, ""},
	}
}

// Details returns the tables behind the measurements. They can be empty.
func (c *Canary) Details() []Section {
	return []Section{c.latency(), c.unknownWrites()}
}

// Harm is one way in which a canary was affected, with the periods in which it was.
type Harm struct {
	Title   string
	Detail  string
	Value   string
	Periods []v1alpha1.Period
	// Watched is true if the canary was not affected outside those periods.
	Watched bool
}

// Harms returns what the canary has measured over time.
func (c *Canary) Harms() []Harm {
	var all []Harm

	if c.Downtime != nil {
		all = append(all, Harm{"Write downtime", "no write was acknowledged", c.downtime(c.writes()), c.Downtime.Periods, true})
	}

	if c.ConnectDowntime != nil {
		all = append(all, Harm{"Could not connect", "no new login succeeded", c.downtime(c.logins()), c.ConnectDowntime.Periods, true})
	}

	if c.LostCommits != nil && c.LostCommits.Window != nil {
		window := []v1alpha1.Period{*c.LostCommits.Window}
		all = append(all, Harm{"Lost commits", "acknowledged, but missing after recovery", c.lost(), window, false})
	}

	if c.SplitBrain == nil {
		return all
	}

	for _, p := range c.SplitBrain.Periods {
		detail := strings.Join(clipped(p.Pods), " and ") + " accepted writes"
		all = append(all, Harm{"Split brain", detail, c.Format(length(p.Period)), []v1alpha1.Period{p.Period}, false})
	}

	return all
}
