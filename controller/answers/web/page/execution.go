package page

import (
	"fmt"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// waitSegments divides a part of a bar among the wait classes of a record, and describes them.
func waitSegments(x *agentpb.Record, from, width float64) (segments, legend g.Group) {
	if x.GetTimeSplit() == nil {
		return g.Group{segment("area unattributed", from, from+width)}, nil
	}

	shares := waitsOf(&agentpb.DigestLoad{TimeSplit: x.GetTimeSplit()})
	for _, w := range waitSeries() {
		if share := shares[w.figure]; share >= 0.005 {
			segments = append(segments, segment(w.class, from, from+share*width))
			from = from + share*width
			spent := seconds(share * x.GetDuration().AsDuration().Seconds())
			legend = append(legend, h.Span(h.I(h.Class(w.class)), h.B(g.Text(spent)), g.Text(" "+w.name)))
		}
	}
	return segments, legend
}

// execution shows one record, and where its time went.
func (p *recordsPage) execution(r query.Record) g.Node {
	x := r.Record.Value
	around := view{namespace: p.namespace, pod: x.GetPod(), now: p.now}.between(r.Start().Add(-defaultPeriod/4),
		r.End().Add(defaultPeriod/4))
	var facts g.Group
	fact := func(name, value string) {
		facts = append(facts, g.If(value != "", h.Div(h.Dt(g.Text(name)), h.Dd(text(value)))))
	}
	fact("Ended", r.End().In(p.now.Location()).Format("Jan 2, 15:04:05.000 MST"))
	fact("Took", seconds(r.Duration().Seconds()))
	fact("Member", joined(r.Place(), x.GetNode()))
	fact("Kind", joined(x.GetKind(), prefixed("class ", x.GetClass())))
	fact("Error", errorText(x.GetEngine(), x.GetCode()))
	if x.GetAbandoned() {
		fact("Abandoned", "the client left before the reply")
	}

	fact("User", joined(x.GetUser(), prefixed("role ", x.GetRole()), prefixed("database ", x.GetDatabase())))
	fact("Client", joined(r.Workload, x.GetClient(), x.GetApplication(), prefixed("through ", x.GetProxy())))
	fact("Rows", measure.RowsOf(x))
	fact("Size", fmt.Sprintf("%s in, %d out", units.Counted(x.GetRequestBytes(), "byte"), x.GetResponseBytes()))
	fact("Tables", strings.Join(x.GetTables(), ", "))
	fact("Tags", joined(r.Tags()...))
	fact("Audit rules", strings.Join(x.GetRules(), ", "))
	fact("Trace context", x.GetTraceparent())
	segments, legend := waitSegments(x, 0, 1)
	split := g.Node(note("Only a slow statement has its time split into waits."))
	if legend != nil {
		split = g.Group{bar("where the time went", segments), h.P(h.Class("waits"), legend)}
	}

	return h.Section(h.Class("card execution"), sqlBlock(printable(r.Text())), split, h.Dl(h.Class("facts"), facts), h.P(
		around.link(h.Class("button"), g.Text("Open the instance")), g.Text(" "),
		g.If(agentpb.IsStatement(x.GetDigest()), around.statementButton(x.GetDigest()))))
}

// layers draws the time of a request in each gateway and shard on one axis.
func (p *recordsPage) layers() g.Node {
	path := p.reply.Path
	if path == nil || len(path.Steps)+len(path.Unknown) < 2 {
		return nil
	}

	start, length := path.Span()
	share := func(d time.Duration) float64 { return d.Seconds() / length.Seconds() }
	step := func(r query.Record) g.Node {
		segments, legend := waitSegments(r.Record.Value, share(r.Start().Sub(start)), share(r.Duration()))
		took := seconds(r.Duration().Seconds())
		return h.Li(
			h.Div(p.executionLink(r, text(r.Place())), h.B(g.Text(" "+took+" ")),
				g.If(r.Probable, h.Mark(g.Text("probable"))), h.Code(h.Class("sql"), text(r.Text()))),
			h.Div(bar(took, segments), h.Small(h.Class("waits"), legend)))
	}
	unknown := func(u query.UnknownStep) g.Node {
		return h.Li(h.Div(text(u.Name+" "), badge(agentpb.HealthUnknown)), note(sentence(u.Reason)))
	}
	method := "Records with the trace ID " + path.TraceID + ". "
	if path.TraceID == "" {
		method = "This execution has no trace context. "
	}

	return h.Section(h.Class("card layers"), h.H2(text(capitalized(path.Summary()))),
		h.Ul(g.Map(path.Steps, step), g.Map(path.Unknown, unknown)),
		note(method+"A probable record matches only by its statement and time. Positions depend on the clocks of the nodes."))
}

// errorLog counts the lines of the server's log.
func (p *instancePage) errorLog() dataTable {
	t := dataTable{title: "Log", columns: []string{"Class", "Lines"}, note: "Mooring keeps no text of the server's error log."}
	for _, c := range p.reply.GetErrorLog() {
		t.add(textCell(c.GetCode()), numberCell(float64(c.GetCount())))
	}
	return t
}

// loadByTags returns a table for each business tag.
func (p *instancePage) loadByTags() (all []dataTable) {
	for _, dimension := range agentpb.TagDimensions(p.reply.GetLoad()) {
		t := p.loadBy(dimension)
		t.title = capitalized(strings.Replace(dimension, ":", " ", 1))
		t.columns[0] = t.title
		t.note = t.note + " Statements without this tag are not listed."
		all = append(all, t)
	}
	return all
}
