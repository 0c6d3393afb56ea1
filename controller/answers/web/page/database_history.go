package page

import (
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// atGateways is the figure for the same metric, measured at the gateways.
func atGateways(f measure.Figure) measure.Figure { return f + " at the gateways" }

// seriesSteps converts the series of the shards and of the gateways.
func (p databasePage) seriesSteps() (steps []measure.Step) {
	add := func(f measure.Figure, values []float32) {
		length := p.To.Sub(p.From).Seconds() / float64(len(values))
		for i, v := range values {
			if i == len(steps) {
				steps = append(steps, measure.Step{At: float64(i) * length, Seconds: length, Figures: measure.Figures{}})
			}
			if v >= 0 {
				steps[i].Figures[f] = float64(v)
			}
		}
	}
	for _, s := range []*query.Series{p.ShardSeries, p.GatewaySeries} {
		if s == nil {
			continue
		}
		for f, values := range map[measure.Figure][]float32{measure.Rate: s.Calls, meanLatency: s.Latency, measure.Errors: s.Errors} {
			if s == p.GatewaySeries && p.ShardSeries != nil {
				f = atGateways(f)
			}
			add(f, values)
		}
	}
	return steps
}

// traffic renders the controls, and the calls, latency and errors over time.
func (p databasePage) traffic() g.Node {
	main := p.ShardSeries
	where := "shards"
	if main == nil {
		main = p.GatewaySeries
		where = "gateways"
	}
	if main == nil {
		return h.Section(h.Class("card"), p.toolbar(), empty("No statements were measured in this period."))
	}

	axis := p.between(p.From, p.To)
	steps := p.seriesSteps()
	chartOf := func(title string, f measure.Figure) chart {
		lines := []series{{f, where, "a"}}
		if p.ShardSeries != nil && p.GatewaySeries != nil {
			lines = append(lines, series{atGateways(f), "gateways", "b"})
		}
		return chart{view: axis, title: title, unit: f, lines: lines, steps: steps, marks: p.changeMarks(axis, false)}
	}
	calls := chartOf("Calls per second", measure.Rate)
	calls.wide = true
	calls.marks = g.Group{p.incidentMarks(axis), p.changeMarks(axis, true)}
	small := func(c chart) g.Node {
		if drawn := c.draw(); drawn != nil {
			return drawn
		}
		message := "Unknown in this period."
		if _, known := summarize(steps, c.unit); known {
			message = "Zero wherever measured."
		}
		return h.Figure(h.Class("chart"), h.FigCaption(h.B(g.Text(c.title))), empty(message))
	}
	return h.Section(h.Class("card traffic"), p.toolbar(), activitySummary(main.Total, where), small(calls),
		h.Div(h.Class("small-charts"),
			small(chartOf("Mean latency", meanLatency)), small(chartOf("Errors per second", measure.Errors))),
		note("The sums have the members that were measured. Bars mark incidents, and vertical lines failovers and changes."))
}

func activitySummary(a *query.Activity, where string) g.Node {
	one := func(label string, c cell) g.Node { return h.Div(h.Dt(g.Text(label)), h.Dd(c.content)) }
	return h.Dl(h.Class("summary"), one("Calls/s at the "+where, numberCell(a.CallsPerSecond)),
		one("Mean latency", meanCell(a)), one("Errors/s", errorsCell(a)), one("Average load", numberCell(a.Load)))
}

func meanCell(a *query.Activity) cell {
	if a.MeanSeconds == 0 {
		return durationCell(nil)
	}
	return cell{g.Text(seconds(a.MeanSeconds)), true, a.MeanSeconds}
}

func errorsCell(a *query.Activity) cell {
	if a.ErrorsUnknown {
		return optionalCell(nil)
	}
	return numberCell(a.ErrorsPerSecond)
}

// incidentView leads to the member that has an incident, or else to the database at that time.
func (p databasePage) incidentView(x query.MemberFinding) view {
	if x.Member == "" {
		v := p.around(x.Finding.Value)
		v.finding = ""
		return v
	}
	return p.ofMember(x.Member).around(x.Finding.Value)
}

func (p databasePage) incidentMarks(axis view) (all g.Group) {
	problems := slices.Concat(p.Incidents, p.Findings)
	// Critical ones are drawn last.
	slices.SortStableFunc(problems, func(a, b query.MemberFinding) int {
		return query.CompareHealth(b.Finding.Value.GetSeverity(), a.Finding.Value.GetSeverity())
	})
	for _, x := range problems {
		all = append(all, axis.incidentBar(x.Finding.Value, x.Title(), p.incidentView(x)))
	}
	return all
}

// changeMarks draws a line for each change. A failover gets its label first.
func (p databasePage) changeMarks(axis view, withLabels bool) (all g.Group) {
	const labelWidth = 0.06
	var labeled []float64
	for _, failovers := range []bool{true, false} {
		for _, c := range p.Changes {
			if failovers != (c.Kind == query.ChangeFailover) || !isMarked(c.Kind) {
				continue
			}

			x := axis.position(c.Time)
			class := "change"
			if failovers {
				class += " failover"
			}

			title := g.El("title", text(joined(p.clock(c.Time), c.Member, c.Detail)))
			mark := g.Group{shape("line", class, title, "x1", percent(x), "x2", percent(x), "y1", "-12", "y2", "100%")}
			if withLabels && !slices.ContainsFunc(labeled, func(o float64) bool { return max(o-x, x-o) < labelWidth }) {
				labeled = append(labeled, x)
				mark = append(mark, shape("text", "time "+class, g.Group{title, text(changeName(c.Kind))}, "x", percent(x), "y", "-15"))
			}
			all = append(all, p.changeMark(c.Time, c.Kind, x, title, mark))
		}
	}
	return all
}

func (p databasePage) incidentList() g.Node {
	item := func(x query.MemberFinding) g.Node {
		f := x.Finding.Value
		return h.Li(badge(f.GetSeverity()), h.Small(g.Text(" "+p.when(f))), p.incidentView(x).link(text(capitalized(x.Title()))))
	}
	missing := "Incidents may be missing, because the history of these members cannot be read: " + joinNames(p.MissingHistory) + "."
	title := "Incidents in this period"
	if p.WholeHistory {
		title = "Incidents in the last 14 days"
	}

	return h.Aside(h.Class("card incidents"),
		h.H2(g.Text(title), g.If(p.Incidents != nil, h.Small(g.Textf(" (%d)", len(p.Incidents))))),
		h.Ul(h.Class("events"), g.Map(p.Incidents, item)),
		g.If(p.MissingHistory != nil, note(missing)),
		g.If(p.Incidents == nil && p.MissingHistory == nil, note("None was recorded.")))
}

func (p databasePage) changes() g.Node {
	marked := p.changeTable(isMarked)
	firstCalls := p.changeTable(isFirstCall)
	return g.If(p.Changes != nil, h.Section(h.Class("card changes"),
		h.H2(g.Text("Failovers and changes")),
		marked.draw(),
		g.If(firstCalls.rows != nil, folded(units.Counted(len(firstCalls.rows), "new statement"), firstCalls.draw())),
	))
}

func (p databasePage) changeTable(hasKind func(string) bool) dataTable {
	t := dataTable{columns: []string{"Change", "Kind", "Member", "Time"}}
	for _, c := range slices.Backward(p.Changes) {
		if hasKind(c.Kind) {
			t.add(p.changeCell(c.Kind, c.Detail), textCell(changeName(c.Kind)),
				cell{content: p.ofMember(c.Member).ofDigest("").link(text(c.Member))},
				p.changeTimeCell(c.Time, c.Kind))
		}
	}
	return t
}
