package page

import (
	"net/url"
	"strconv"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/report"
)

func (e *Experiment) path() string {
	return "experiments/" + url.PathEscape(e.Namespace) + "/" + url.PathEscape(e.Name)
}

func (e *Experiment) phase() g.Node {
	if e.Phase == "Failed" || e.Phase == "Refused" || e.Phase == "Aborted" {
		return h.Span(h.Class("bad"), g.Text(e.Phase))
	}
	return g.Text(e.Phase)
}

// Experiments lists experiments in the given order. left is the number of omitted experiments.
func Experiments(all []Experiment, left int) Main {
	titles := []string{"Experiment", "Phase", "Created (UTC)", "Namespace", "Fault", "Policy"}
	return Main{title: "Experiments", body: g.Group{
		h.H1(g.Text("Experiments")),
		table("", titles, g.Map(all, func(e Experiment) g.Node {
			return row(titles, h.A(h.Href(e.path()), g.Text(e.Name)), e.phase(), g.Text(clock(e.Created)), g.Text(e.Namespace), g.Text(e.Fault), g.Text(e.Policy))
		})),
		g.If(len(all) == 0, h.P(h.Class("soft"), g.Text("No experiments found."))),
		g.If(left > 0, h.P(h.Class("soft"), g.Textf("%d older experiments are not shown.", left))),
	}}
}

// Main renders the current state of an experiment.
func (c *Course) Main(now time.Time) Main {
	pair := func(title, text string) g.Node {
		if text == "" {
			return nil
		}
		return g.Group{h.Dt(g.Text(title)), h.Dd(g.Text(text))}
	}
	left := ""
	if !c.Over && c.Deadline.After(now) {
		left = c.Deadline.Sub(now).Round(time.Second).String()
	}
	return Main{title: c.Name, body: g.Group{
		h.Small(g.Text("Experiment in namespace " + c.Namespace)), h.H1(g.Text(c.Name)),
		h.Dl(pair("Phase", c.Phase), pair("Fault", c.Fault), pair("Policy", c.Policy), pair("Started", clock(c.Began)), pair("Time remaining", left),
			pair("Ended", clock(c.Ended)), pair("Hits", strconv.FormatInt(c.Hits, 10))),
		g.If(!c.Over, h.P(g.Text("To stop it now: "), h.Code(g.Textf("kubectl mooring chaos abort %s -n %s", c.Name, c.Namespace)))),
		g.If(c.Report, h.P(g.Text("Report: "), c.reports())),
		c.timeline(now),
		c.targets(),
		h.H2(g.Text("Timeline")),
		table("times", []string{"UTC", ""}, g.Map(c.Events, func(e Event) g.Node {
			class := "says"
			if e.Bad {
				class = "says bad"
			}
			return h.Tr(h.Td(g.Text(clock(e.Time))), h.Td(h.Class(class), g.Text(e.Text)))
		})),
		report.Guidance(c.Scenario),
	}}
}

// targets lists each target with its current metrics, or with its result if the experiment has finished.
func (c *Course) targets() g.Node {
	if len(c.Targets) == 0 {
		return nil
	}
	titles := []string{"Instance", "Fault", "Role", "Host", "Hits", "Started (UTC)", "Ended (UTC)", "Rollback verified"}
	if !c.Over {
		titles = []string{"Instance", "Fault", "Role", "Host", "Hits", "Statements/s", "p99", "Errors/s"}
	}
	return table("", titles, g.Map(c.Targets, func(t Target) g.Node {
		i := Instance{Namespace: c.Namespace, Pod: t.Pod, Figures: t.Figures}
		about := []g.Node{h.A(h.Href(instancePath(&i)), g.Text(t.Pod)), g.Group{h.Class("says"), h.B(g.Text(t.State)), g.Text(" " + t.Message)}, g.Text(t.Role), g.Text(t.Node), g.Text(strconv.FormatInt(t.Hits, 10))}
		if !c.Over {
			return row(titles, append(about, i.load()[2:5]...)...)
		}
		back := ""
		if !t.Ended.IsZero() {
			back = "no"
			if t.Recovered {
				back = "yes"
			}
		}
		return row(titles, append(about, g.Text(clock(t.Began)), g.Text(clock(t.Ended)), g.Text(back))...)
	}))
}
