package page

import (
	"net/url"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/report"
)

func (e *Experiment) reportPath() string {
	return "reports/" + url.PathEscape(e.Namespace) + "/" + url.PathEscape(e.Name)
}

func (e *Experiment) comparisonPath(other string) string {
	return e.reportPath() + "/beside/" + url.PathEscape(other)
}

// reports renders links to the HTML and JSON reports, and to a comparison with the previous run.
func (e *Experiment) reports() g.Node {
	links := g.Group{h.A(h.Href(e.reportPath()+"/html"), g.Text("page")), g.Text(" · "), h.A(h.Href(e.reportPath()+"/json"), g.Text("JSON"))}
	if e.Before != "" {
		links = append(links, g.Text(" · "), h.A(h.Href(e.comparisonPath(e.Before)), g.Text("compare with previous run")))
	}
	return links
}

// drills lists the reports of workflows. It returns nil if there are none.
func drills(all []Drill) g.Node {
	if len(all) == 0 {
		return nil
	}
	titles := []string{"Workflow", "Phase", "Report", "Ended (UTC)", "Namespace", "Steps", "Result", "File"}
	return g.Group{h.H2(g.Text("Workflows")), table("", titles, g.Map(all, func(d Drill) g.Node {
		links := g.Text("archived file only")
		if d.Report {
			path := "drills/" + url.PathEscape(d.Namespace) + "/" + url.PathEscape(d.Name)
			links = g.Group{h.A(h.Href(path+"/html"), g.Text("page")), g.Text(" · "), h.A(h.Href(path+"/json"), g.Text("JSON"))}
		}
		x := Experiment{Phase: d.Phase}
		return row(titles, g.Text(d.Name), x.phase(), links, g.Text(clock(d.Ended)), g.Text(d.Namespace), g.Text(d.Progress), g.Group{h.Class("says"), g.Text(d.Says)}, g.Group{h.Class("says"), g.Text(d.File)})
	}))}
}

// Reports lists the reports of workflows and experiments in the given order. left is the number of
// omitted experiments.
func Reports(workflows []Drill, all []Experiment, left int) Main {
	titles := []string{"Experiment", "Phase", "Report", "Ended (UTC)", "Namespace", "Fault", "Policy", "File"}
	return Main{title: "Reports", body: g.Group{
		h.H1(g.Text("Reports")),
		h.P(h.Class("soft"), g.Text("Each experiment that started gets a report 90 seconds after it ends. Deleting the experiment deletes its report, but not the archived file.")),
		drills(workflows),
		g.If(len(workflows) > 0, h.H2(g.Text("Experiments"))),
		table("", titles, g.Map(all, func(e Experiment) g.Node {
			links := g.Text("archived file only")
			if e.Report {
				links = e.reports()
			}
			return row(titles, h.A(h.Href(e.path()), g.Text(e.Name)), e.phase(), links, g.Text(clock(e.Ended)), g.Text(e.Namespace), g.Text(e.Fault), g.Text(e.Policy), g.Group{h.Class("says"), g.Text(e.File)})
		})),
		g.If(len(all) == 0, h.P(h.Class("soft"), g.Text("No reports found."))),
		g.If(left > 0, h.P(h.Class("soft"), g.Textf("%d older reports are not shown.", left))),
	}}
}

// Beside compares two runs of an experiment. others are further runs that the user can select instead of
// b.
func Beside(a, b Experiment, one, other *report.Report, others []Experiment) Main {
	return Main{title: a.Name + " and " + b.Name, static: true, body: g.Group{
		h.Small(g.Text("Comparison of two runs in namespace " + a.Namespace)), h.H1(g.Text(a.Name + " and " + b.Name)),
		h.P(g.Text("Reports: "), h.A(h.Href(a.reportPath()+"/html"), g.Text(a.Name)), g.Text(" · "), h.A(h.Href(b.reportPath()+"/html"), g.Text(b.Name))),
		report.Beside(a.Name, b.Name, one, other),
		g.If(len(others) > 0, g.Group{
			h.H2(g.Text("Other runs of this experiment")),
			h.Ul(g.Map(others, func(e Experiment) g.Node {
				return h.Li(h.A(h.Href(a.comparisonPath(e.Name)), g.Text(e.Name)), h.Small(g.Text(" "+clock(e.Ended)+", "+e.Phase)))
			})),
		}),
	}}
}
