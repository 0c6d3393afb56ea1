package page

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// ExportComparison writes a comparison as one self-contained file. It shows times in the zone of now.
func ExportComparison(w io.Writer, r *query.Comparison, now time.Time) error {
	p := newComparisonReport(view{namespace: r.Namespace, database: r.Database, now: now, export: true}, r)
	return writeExport(w, Main{title: "Comparison of " + r.Database, body: p.draw(nil, nil)})
}

// comparisonReport draws a comparison. Its view covers both periods.
type comparisonReport struct {
	view
	report *query.Comparison
}

func newComparisonReport(v view, r *query.Comparison) comparisonReport {
	return comparisonReport{view: v.exactly(query.Span{From: r.Before.From, To: r.After.To}), report: r}
}

// exactly is between for a span that the controller's clock has chosen.
func (v view) exactly(s query.Span) view {
	v.from = s.From.In(v.now.Location())
	v.to = v.from.Add(max(s.Length(), minPeriod))
	return v
}

func (p comparisonReport) fileName() string {
	return p.report.Database + "-comparison-" + p.report.After.From.In(p.now.Location()).Format("20060102-1504") + ".html"
}

func (p comparisonReport) draw(buttons, form g.Node) g.Node {
	r := p.report
	scope := h.H1(text(r.Namespace + " / " + r.Database + ": is it as good as before?"))
	if !p.export {
		scope = h.H1(p.fleetLink(), p.link(text(r.Database)), g.Text("Is it as good as before?"))
	}

	return h.Div(h.Class("comparison"),
		h.Header(h.Class("title"), scope, buttons),
		verdictCard(r, "", p.periods(), form),
		h.Div(h.Class("split"), p.checks(), p.whatChanged()),
		p.charts(),
		p.statementChanges(),
		g.Map(r.Statements, p.statementDetail),
		p.losses(),
		p.groups(),
		g.Map(r.Notes, func(s string) g.Node { return note(sentence(s)) }),
	)
}

func verdictLevel(v query.Verdict) string {
	levels := map[query.Verdict]string{query.AsGood: "ok", query.Worse: "critical"}
	return cmp.Or(levels[v], "unknown")
}

func verdictBadge(v query.Verdict) g.Node {
	return h.Span(h.Class("badge "+verdictLevel(v)), text(capitalized(v.Text())))
}

func verdictCard(r *query.Comparison, remark string, content ...g.Node) g.Node {
	return h.Section(h.Class("card answer "+verdictLevel(r.Verdict)),
		h.Div(verdictBadge(r.Verdict), h.H2(text(capitalized(r.Reason))), h.Small(g.Text(remark))),
		g.Group(content))
}

func (p comparisonReport) periods() g.Node {
	r := p.report
	one := func(label, value string) g.Node { return h.Span(h.B(g.Text(label+": ")), g.Text(value)) }
	span := func(s query.Span) string {
		if s.Length() == 0 {
			return "starts at " + p.clock(s.From)
		}
		return p.exactly(s).title()
	}

	return h.P(h.Class("periods"),
		one("Before", span(r.Before)),
		g.If(!r.Change.IsZero(), one("Change", p.clock(r.Change))),
		one("After", span(r.After)),
		g.If(len(r.EarlierDays) > 0, one("Usual", r.EarlierDaysText())),
		g.If(r.Pending, one("Not final", "more evidence can change this verdict")),
	)
}

func (p comparisonReport) checks() g.Node {
	return card("Checks", h.Table(h.Class("checks"), h.TBody(g.Map(p.report.Checks, func(c query.Check) g.Node {
		return h.Tr(h.Th(text(capitalized(c.Name))), h.Td(verdictBadge(c.Verdict)), h.Td(text(capitalized(c.Message))))
	}))))
}

func (p comparisonReport) whatChanged() g.Node {
	var items g.Group
	for _, c := range p.report.Changes {
		items = append(items, h.Li(h.Small(text(joined(p.clock(c.Time), changeName(c.Kind), c.Member))), text(c.Detail)))
	}
	for _, d := range p.report.Differences {
		items = append(items, h.Li(h.Small(text(d.Name+" of the "+d.Group.String())), text(d.Before+" → "+d.After)))
	}
	for _, i := range p.report.Interruptions {
		title := fmt.Sprintf("Interruption of the %s, %s to %s", i.Group, p.clock(i.From), p.clock(i.To))
		items = append(items, h.Li(h.Small(text(title)), text(i.Text())))
	}

	return card("What changed",
		h.Ul(h.Class("changed"), items),
		g.If(len(items) == 0, note("Nothing that Mooring has recorded.")))
}

// stepsIn returns the points that overlap a span, with times from its start.
func (p comparisonReport) stepsIn(span query.Span) []measure.Step {
	var steps []measure.Step
	for _, point := range p.report.Series {
		if !point.To.After(span.From) || !point.From.Before(span.To) {
			continue
		}

		figures := measure.Figures{measure.Rate: point.CallsPerSecond}
		if point.OwnSeconds >= 0 {
			figures[meanLatency] = point.OwnSeconds
		}
		if point.ErrorsPerSecond >= 0 {
			figures[measure.Errors] = point.ErrorsPerSecond
		}
		steps = append(steps, measure.Step{At: point.From.Sub(span.From).Seconds(), Seconds: point.Length().Seconds(), Figures: figures})
	}
	return steps
}

// charts draws periods that are close on one axis, and others on top of each other.
func (p comparisonReport) charts() g.Node {
	r := p.report
	whole := query.Span{From: r.Before.From, To: r.After.To}
	base := chart{view: p.view, steps: p.stepsIn(whole), marks: p.periodMarks()}
	remark := "The shaded time between both periods is not judged."
	if whole.Length() > 3*(r.Before.Length()+r.After.Length()) {
		axis := query.Span{From: r.After.From, To: r.After.From.Add(max(r.Before.Length(), r.After.Length()))}
		base = chart{view: p.exactly(axis), steps: p.stepsIn(r.After), earlier: p.stepsIn(r.Before)}
		remark = "The dotted line is the earlier period."
	}

	var drawn g.Group
	for _, s := range []series{
		{meanLatency, "Own time per call", "a"},
		{measure.Rate, "Calls per second", "a"},
		{measure.Errors, "Errors per second", "a"},
	} {
		c := base
		c.title = s.name
		c.unit = s.figure
		c.lines = []series{{s.figure, "measured", s.class}}
		drawn = append(drawn, c.draw())
	}

	drawn = slices.DeleteFunc(drawn, func(n g.Node) bool { return n == nil })
	return g.If(len(drawn) > 0, h.Section(h.Class("card"), h.Div(h.Class("small-charts"), drawn),
		note("Own time omits the waits for clients, and for CPUs that other pods use. "+remark)))
}

func (p comparisonReport) periodMarks() g.Node {
	from := p.position(p.report.Before.To)
	to := p.position(p.report.After.From)
	marks := g.Group{shape("rect", "transition", nil, "x", percent(from), "width", percent(max(0, to-from)), "height", "100%")}

	for _, c := range p.report.Changes {
		x := percent(p.position(c.Time))
		title := g.El("title", text(joined(p.clock(c.Time), c.Member, c.Detail)))
		marks = append(marks, shape("line", "change", title, "x1", x, "x2", x, "y2", "100%"))
	}
	return marks
}

func timeOfCall(v float64) cell {
	if v <= 0 {
		return durationCell(nil)
	}
	return cell{g.Text(seconds(v)), true, v}
}

func ratioCell(ratio float64) cell {
	if ratio <= 0 {
		return durationCell(nil)
	}
	return cell{g.Text(units.Digits(ratio) + "×"), true, ratio}
}

func pairCell(before, after string, value float64) cell {
	return cell{g.Text(before + " → " + after), true, value}
}

func ratesCell(before, after query.Cost) cell {
	return pairCell(number(before.CallsPerSecond), number(after.CallsPerSecond), after.CallsPerSecond)
}

func errorSharesCell(before, after query.Cost) cell {
	share := -1.0
	if after.Errors != nil {
		share = float64(*after.Errors) / float64(max(1, after.Calls))
	}
	return pairCell(before.ErrorsText(), after.ErrorsText(), share)
}

func (p comparisonReport) statementChanges() g.Node {
	levels := map[query.Trend]string{
		query.TrendSlower:    "critical",
		query.TrendFailing:   "critical",
		query.TrendUncertain: "unknown",
		query.TrendFaster:    "ok",
	}

	t := dataTable{columns: []string{"Statement", "Trend", "On", "Before", "After", "Ratio", "Calls/s", "Errors"}}
	for _, s := range p.report.Statements {
		trend := text(capitalized(string(s.Trend)))
		if levels[s.Trend] != "" {
			trend = h.Span(h.Class("badge "+levels[s.Trend]), trend)
		}

		t.add(cell{content: p.exactly(p.report.After).statementLink(s.Digest, s.Text)}, cell{content: trend}, textCell(s.Where()),
			timeOfCall(s.Before.OwnSeconds), timeOfCall(s.After.OwnSeconds), ratioCell(s.Ratio()),
			ratesCell(s.Before, s.After), errorSharesCell(s.Before, s.After))
	}
	return g.If(len(t.rows) > 0, h.Section(h.Class("card tables"), h.H2(g.Text("Statements")), t.draw()))
}

// statementDetail renders a statement that was reworded, or that has changed and has a plan.
func (p comparisonReport) statementDetail(s query.StatementChange) g.Node {
	before := s.PlanBefore.Value
	after := s.PlanAfter.Value
	if after == nil && s.FormerDigest == "" && s.Trend != query.TrendSlower {
		return nil
	}

	var plans g.Group
	switch {
	case s.PlanChanged():
		plans = g.Group{p.plan("Plan before", before, after, nil), p.plan("Plan after", after, before, nil)}
	case before != nil && after != nil:
		plans = g.Group{p.plan("Same plan as before", after, after, nil)}
	case after != nil:
		plans = g.Group{p.plan("Plan after", after, after, nil)}
	}

	var difference g.Node
	if s.Cause != "" {
		difference = h.P(text(sentence(s.DifferenceText() + " on the " + s.Where())))
	}

	return card(capitalized(string(s.Trend))+": digest "+printable(s.Digest),
		sqlBlock(statementText(s.Digest, s.Text)),
		g.If(s.FormerDigest != "", g.Group{note("It replaces:"), sqlBlock(statementText(s.FormerDigest, s.FormerText))}),
		difference,
		h.Div(h.Class("plans"), plans))
}

func (p comparisonReport) losses() g.Node {
	codes := dataTable{title: "New errors", columns: []string{"Code", "Before", "After"}}
	for _, e := range p.report.Errors {
		codes.add(textCell(e.Code), countCell(e.Before), countCell(e.After))
	}

	clients := dataTable{title: "Clients that did not return", columns: []string{"Client", "State", "Last seen"}}
	for _, c := range p.report.Clients {
		clients.add(textCell(c.Name()), textCell(capitalized(c.Fate())),
			cell{g.Text(p.clock(c.LastSeen)), true, c.LastSeen.Sub(p.from).Seconds()})
	}

	copies := dataTable{title: "Lost copies", columns: []string{"Pod", "Shard", "Reason"}}
	for _, c := range p.report.Copies {
		copies.add(textCell(c.Pod), textCell(c.Shard), textCell(capitalized(c.Reason)))
	}

	return g.Map([]dataTable{codes, clients, copies}, func(t dataTable) g.Node { return g.If(len(t.rows) > 0, card(t.title, t.draw())) })
}

func (p comparisonReport) groups() g.Node {
	t := dataTable{columns: []string{"Members", "Pods", "Calls/s", "Own time", "Same mix", "Outside waits", "Errors"}}
	for _, x := range p.report.SlowestGroups() {
		pods := joinNames(slices.Sorted(slices.Values(x.MembersAfter)))
		former := joinNames(slices.Sorted(slices.Values(x.MembersBefore)))
		if former != pods {
			pods = strings.TrimSpace(former + " → " + pods)
		}

		t.add(textCell(capitalized(x.String())), textCell(pods), ratesCell(x.Before, x.After),
			pairCell(seconds(x.Before.OwnSeconds), seconds(x.After.OwnSeconds), x.After.OwnSeconds), ratioCell(x.Ratio),
			pairCell(seconds(x.Before.OutsideSeconds), seconds(x.After.OutsideSeconds), x.After.OutsideSeconds),
			errorSharesCell(x.Before, x.After))
	}

	return g.If(len(t.rows) > 0, card("Shards and roles", t.draw(),
		note("Same mix is the ratio of the own time if each statement were called as often as before.")))
}
