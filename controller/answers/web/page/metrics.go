package page

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/report"
)

// Metrics that reports do not have.
const (
	totalLoad   measure.Figure = "load"
	meanLatency measure.Figure = "meanSeconds"
	cpuLimit    measure.Figure = "cpuLimitCores"
)

func waitSeries() (all []series) {
	for _, class := range state.WaitClasses() {
		name := class.Label()
		if class == state.WaitAsleep {
			name += " (lock or other wait)"
		}
		all = append(all, series{measure.Load + measure.Figure(class), name, "area " + string(class)})
	}
	return all
}

// stepsOf converts the steps of a reply. Their load includes running statements, so that a chart shows a lock wait
// while it lasts.
func stepsOf(r *agentpb.DiagnoseReply, from time.Time, peers []string) (steps []measure.Step) {
	history := proto.CloneOf(&agentpb.HistoryReply{Steps: r.GetSteps()})
	for _, s := range history.Steps {
		s.TimeSplit = cmp.Or(s.GetLoad(), s.GetTimeSplit())
	}

	waits := waitSeries()
	for i, s := range report.StepsWithNetwork(history, peers) {
		for _, w := range waits {
			if v, ok := s.Figures[w.figure]; ok {
				s.Figures[totalLoad] += v
			}
		}
		if mean := history.Steps[i].GetMean(); mean != nil {
			s.Figures[meanLatency] = mean.AsDuration().Seconds()
		}
		if limit := history.Steps[i].GetCpuLimitMillicores(); limit > 0 {
			s.Figures[cpuLimit] = float64(limit) / 1000
		}

		s.At = s.Start.Sub(from).Seconds()
		steps = append(steps, s.Step)
	}
	return steps
}

// summarize returns the average of a metric where it was measured. Percentiles have none, so it returns the highest.
func summarize(steps []measure.Step, f measure.Figure) (_ float64, known bool) {
	var sum, weights float64
	for _, s := range steps {
		if _, hidden := s.Figures[measure.ErrorsSeen]; hidden && f == measure.Errors {
			return 0, false
		}
		if v, ok := s.Figures[f]; ok {
			weight := s.Seconds
			if f == meanLatency {
				weight *= s.Figures[measure.Rate]
			}
			sum = sum + v*weight
			weights = weights + weight
		}
	}

	if f == measure.P99 {
		return peak(steps, f), weights > 0
	}
	return sum / weights, weights > 0
}

// overPeriod is summarize, but takes the rates of a statement from its totals, as the table does. Its steps cover
// only the time in which it was among the heaviest.
func (p *instancePage) overPeriod(r *agentpb.DiagnoseReply, steps []measure.Step, f measure.Figure) (_ float64, known bool) {
	if p.digest != "" && len(r.GetDigests()) > 0 {
		switch d := r.GetDigests()[0]; f {
		case totalLoad:
			return d.GetLoad(), true
		case measure.Rate:
			return d.GetCallsPerSecond(), true
		case measure.Errors:
			return d.GetErrorsPerSecond(), d.ErrorsPerSecond != nil
		}
	}
	return summarize(steps, f)
}

func (p *instancePage) summary() g.Node {
	one := func(f measure.Figure, label, suffix string) g.Node {
		v, known := p.overPeriod(p.reply, p.steps, f)
		if !known {
			return h.Div(h.Dt(g.Text(label)), h.Dd(h.Small(g.Text("unknown"))))
		}
		if before, ok := p.overPeriod(p.earlier.Diagnosis.Value, p.earlierSteps, f); ok {
			suffix += " (was " + valueText(f, before) + ")"
		}
		return h.Div(h.Dt(g.Text(label)), h.Dd(g.Text(valueText(f, v)), h.Small(g.Text(suffix))))
	}
	limit := ""
	if cores, ok := p.steps[len(p.steps)-1].Figures[cpuLimit]; ok {
		limit = " of " + number(cores)
	}

	return h.Dl(h.Class("summary"),
		one(totalLoad, "Average load", ""), one(measure.Rate, "Calls/s", ""), one(meanLatency, "Mean latency", ""),
		one(measure.P99, "Highest p99", ""), one(measure.Errors, "Errors/s", ""),
		g.If(p.digest == "", one(measure.CPU, "CPU cores", limit)),
	)
}

func (p *instancePage) chart(title string, lines ...series) chart {
	return chart{view: p.axis, title: title, unit: lines[0].figure, lines: lines, steps: p.steps, earlier: p.earlierSteps}
}

// load renders the controls, the summary and the chart of the load.
func (p *instancePage) load() g.Node {
	if len(p.steps) == 0 {
		return h.Section(h.Class("card"), p.toolbar(), empty("Nothing was recorded in this period."))
	}

	c := p.chart("Load by wait class", series{cpuLimit, "CPU limit", "limit"})
	c.unit = totalLoad
	c.areas = waitSeries()
	c.wide = true
	c.marks = p.marks()
	drawn := c.draw()
	notes := []string{"Load is the average number of running statements."}
	if _, measured := summarize(p.steps, totalLoad); !measured {
		drawn = empty("Statements were not measured in this period.")
	} else if drawn == nil {
		drawn = empty("There was no load in this period.")
	} else if !p.export {
		notes = append(notes, "Drag to select a period.")
	}

	if slices.ContainsFunc(p.reply.GetExplain().GetFindings(), isProblem) {
		notes = append(notes, "Bars at the top mark incidents.")
	}
	if p.axis.from.After(p.from) {
		notes = append(notes, "The history starts at "+p.clock(p.axis.from)+".")
	}

	missing := "there is nothing to compare with: " + cmp.Or(p.earlier.Error, "no data from the "+p.compare+" before")
	return h.Section(h.Class("card"), p.toolbar(),
		g.If(p.compare != "" && len(p.earlierSteps) == 0, h.P(h.Class("alert"), text(sentence(missing)))),
		p.summary(), drawn, note(strings.Join(notes, " ")))
}

func empty(message string) g.Node { return h.P(h.Class("empty"), g.Text(message)) }

// metrics renders the small charts, and names those that would be flat or empty.
func (p *instancePage) metrics() g.Node {
	simple := func(title string, f measure.Figure) chart { return p.chart(title, series{f, "selected", "a"}) }
	charts := []chart{
		simple("Calls per second", measure.Rate),
		p.chart("Latency", series{measure.P99, "p99", "a"}, series{meanLatency, "mean", "b"}),
		simple("Errors per second", measure.Errors),
	}
	if p.digest == "" {
		charts = append(charts,
			p.chart("CPU cores", series{measure.CPU, "used", "a"}, series{cpuLimit, "limit", "limit"}),
			simple("Memory", measure.MemoryInUse), simple("Connections", measure.Connections),
			simple("Replication lag", measure.Lag), simple("Client round-trip time", measure.RoundTrip),
			simple("Retransmissions per second", measure.Retransmissions), simple("Resets per second", measure.Resets),
			simple("Failed connects per second", measure.FailedConnects))
	}

	var drawn g.Group
	var zero, unknown []string
	for _, c := range charts {
		if node := c.draw(); node != nil {
			drawn = append(drawn, node)
		} else if _, known := summarize(p.steps, c.unit); known {
			zero = append(zero, c.title)
		} else {
			unknown = append(unknown, c.title)
		}
	}

	return g.If(len(p.steps) > 0, card("Metrics", h.Div(h.Class("small-charts"), drawn),
		g.If(zero != nil, note("Zero wherever measured: "+joined(zero...))),
		g.If(unknown != nil, note("Not measured: "+joined(unknown...)))))
}

// separator is between the parts of a line.
const separator = " · "

// joined separates the texts that are not empty.
func joined(texts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(texts), func(s string) bool { return s == "" }), separator)
}
