package page

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func isProblem(f *agentpb.Finding) bool {
	return f.GetSeverity() == agentpb.HealthCritical || f.GetSeverity() == agentpb.HealthWarning
}

// span returns the times of a finding. open is the end of one that has none.
func span(f *agentpb.Finding, open time.Time) (from, to time.Time) {
	if f.GetUntil() != nil {
		open = f.GetUntil().AsTime()
	}
	return f.GetSince().AsTime(), open
}

func (v view) when(f *agentpb.Finding) string {
	from, to := span(f, v.to)
	start := v.clock(from)
	if f.GetSinceAtLeast() {
		start += " or earlier"
	}
	if f.GetUntil() == nil {
		return "since " + start
	}
	return start + ", for " + seconds(to.Sub(from).Round(time.Second).Seconds())
}

// around returns the instance's view of an incident, with some time before and after it.
func (v view) around(f *agentpb.Finding) view {
	from, to := span(f, v.now)
	// Older history has longer steps.
	margin := max(time.Minute, to.Sub(from)/2, min(v.now.Sub(to)/50, 20*time.Minute).Round(time.Minute))

	v = v.between(from.Add(-margin), to.Add(margin))
	if f.GetUntil() == nil {
		v = v.last((to.Sub(from) + 2*margin).Round(time.Minute))
	}

	v.digest = ""
	v.finding = fmt.Sprint(f.GetKind(), ".", from.Unix())
	return v
}

// isAbout reports whether the view was opened for a finding. A new diagnosis can date its start a little differently.
func (v view) isAbout(f *agentpb.Finding) bool {
	kind, start, _ := strings.Cut(v.finding, ".")
	unix, err := strconv.ParseInt(start, 10, 64)
	return err == nil && kind == f.GetKind() && f.GetSince().AsTime().Sub(time.Unix(unix, 0)).Abs() <= stepInterval
}

func changeName(kind string) string {
	if kind == "ddl" {
		return "DDL"
	}
	return capitalized(kind)
}

// isFirstCall reports whether a kind of change is the first call of a statement. Ad hoc statements cause many.
func isFirstCall(kind string) bool { return kind == "statement" }

// isMarked reports whether the charts show a kind of change.
func isMarked(kind string) bool { return !isFirstCall(kind) }

// changeCell has the whole text of DDL, which has no page of its own.
func (v view) changeCell(kind, detail string) cell {
	if kind == string(state.ChangeDDL) {
		return cell{content: sqlBlock(printable(detail))}
	}
	return cell{content: v.statementLink("", detail)}
}

// incidentBar marks a problem above a chart whose axis is v. It returns nil for a notice, and outside the period.
func (v view) incidentBar(f *agentpb.Finding, title string, target view) g.Node {
	from, to := span(f, v.to)
	if !isProblem(f) || to.Before(v.from) || from.After(v.to) {
		return nil
	}

	x := v.position(from)
	y := "-8"
	height := "4"
	if f.GetSeverity() == agentpb.HealthCritical {
		y = "-10"
		height = "8"
	}

	return target.link(h.TabIndex("-1"), shape("rect", "incident "+f.GetSeverity(),
		g.El("title", text(joined(f.GetSeverity(), title, v.when(f)))),
		"x", percent(x), "width", percent(max(v.position(to)-x, 0.004)), "y", y, "height", height, "rx", "2"))
}

// marks draws the incidents as bars above the load chart, and the changes as lines across it.
func (p *instancePage) marks() (all g.Group) {
	problems := p.incidents()
	for _, f := range p.reply.GetExplain().GetFindings() {
		problems = append(problems, incident{f, p.server})
	}
	// Critical ones are drawn last, and thicker.
	slices.SortStableFunc(problems, func(a, b incident) int { return cmp.Compare(b.GetSeverity(), a.GetSeverity()) })
	for _, in := range problems {
		all = append(all, p.axis.incidentBar(in.Finding, in.GetTitle(), in.view(p.view)))
	}
	labeled := -1.0
	for _, c := range p.reply.GetExplain().GetChanges() {
		if !isMarked(c.GetKind()) {
			continue
		}

		x := p.axis.position(c.GetTime().AsTime())
		title := g.El("title", text(joined(p.clock(c.GetTime().AsTime()), c.GetDetail())))
		mark := g.Group{shape("line", "change", title, "x1", percent(x), "x2", percent(x), "y1", "-12", "y2", "100%")}
		if x-labeled > 0.05 { // otherwise the labels would overlap
			labeled = x
			mark = append(mark, shape("text", "time change", g.Group{title, text(changeName(c.GetKind()))}, "x", percent(x), "y", "-15"))
		}
		all = append(all, p.changeMark(c.GetTime().AsTime(), c.GetKind(), x, title, mark))
	}
	return all
}

// incident is a finding of the history, with the server that has it.
type incident struct {
	*agentpb.Finding
	server string
}

func (in incident) view(from view) view {
	from.server = in.server
	return from.around(in.Finding)
}

// incidents returns those of the whole history, starting with the latest critical one.
func (p *instancePage) incidents() (all []incident) {
	for _, server := range p.period.Incidents {
		if len(p.period.Incidents) == 1 {
			server.Name = ""
		}
		for _, in := range server.Diagnosis.Value.GetIncidents().GetItems() {
			all = append(all, incident{in.GetFinding(), server.Name})
		}
	}

	slices.SortStableFunc(all, func(a, b incident) int {
		return cmp.Or(cmp.Compare(a.GetSeverity(), b.GetSeverity()), b.GetSince().AsTime().Compare(a.GetSince().AsTime()))
	})
	return all
}

func (p *instancePage) changes(title string, hasKind func(string) bool) dataTable {
	t := dataTable{
		title:   title,
		columns: []string{"Change", "Kind", "Time"},
		note:    "A statement has the time at which its step ended.",
	}
	for _, c := range slices.Backward(p.reply.GetExplain().GetChanges()) {
		at := c.GetTime().AsTime()
		if hasKind(c.GetKind()) {
			t.add(p.changeCell(c.GetKind(), c.GetDetail()), textCell(changeName(c.GetKind())),
				p.changeTimeCell(at, c.GetKind()))
		}
	}
	return t
}

// incidentList leads to the incidents of the whole history.
func (p *instancePage) incidentList() g.Node {
	if p.export || len(p.period.Incidents) == 0 {
		return nil
	}

	all := p.incidents()
	var notes []string
	for _, server := range p.period.Incidents {
		notes = append(notes, server.Diagnosis.Value.GetIncidents().GetNotes()...)
		if server.Error != "" {
			notes = append(notes, server.Error)
		}
	}
	if len(all)+len(notes) == 0 {
		notes = []string{"none was recorded"}
	}

	return h.Aside(h.Class("card"), h.H2(g.Text("Incidents in the last 14 days"), g.If(all != nil, h.Small(g.Textf(" (%d)", len(all))))),
		h.Ul(h.Class("events"), g.Map(all, func(in incident) g.Node {
			v := in.view(p.view)
			return h.Li(badge(in.GetSeverity()), h.Small(g.Text(" "+p.when(in.Finding))), v.link(p.headline(in.GetTitle())))
		})), g.Map(notes, func(s string) g.Node { return note(sentence(s)) }))
}
