package page

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func statementText(digest, sql string) string { return printable(query.StatementLabel(digest, sql)) }

// statementLink renders a statement on one line. An exported page wraps it instead.
func (v view) statementLink(digest, sql string) g.Node {
	sql = statementText(digest, sql)
	code := h.Code(h.Class("sql"), h.Title(sql), g.Text(sql))
	if digest == "" {
		return code
	}
	return v.ofDigest(digest).link(code)
}

// waitsOf returns the share of each wait class in a digest's load.
func waitsOf(d *agentpb.DigestLoad) measure.Figures {
	f := stepsOf(&agentpb.DiagnoseReply{Steps: []*agentpb.HistoryStep{{
		Length: durationpb.New(time.Second), Statements: true, Load: d.GetLoadSplit(), TimeSplit: d.GetTimeSplit(),
	}}}, time.Time{}, nil)[0].Figures
	shares := measure.Figures{}
	for _, w := range waitSeries() {
		if f[w.figure] > 0 {
			shares[w.figure] = f[w.figure] / f[totalLoad]
		}
	}
	return shares
}

// waitCells returns a bar of a digest's waits, on which highest is the full width, and its main wait in words.
func waitCells(d *agentpb.DigestLoad, highest float64) (load, mainWait cell) {
	var segments []g.Node
	var labels []string
	var at, largest float64
	shares := waitsOf(d)
	mainWait = textCell("")
	for i, w := range waitSeries() {
		share := shares[w.figure]
		if share < 0.005 || highest <= 0 {
			continue
		}

		label := state.WaitClasses()[i].Label() + " " + percentage(share)
		end := at + share*d.GetLoad()/highest
		segments = append(segments, segment(w.class, at, end))
		labels = append(labels, label)
		at = end
		if share > largest {
			largest = share
			mainWait = cell{content: g.Group{h.I(h.Class(w.class)), g.Text(label)}}
		}
	}
	return loadCell(d.GetLoad(), joined(labels...), segments...), mainWait
}

func (p *instancePage) statements() dataTable {
	t := dataTable{
		title:   "Statements",
		columns: []string{"Statement", "Load", "Main wait", "Trend", "Calls/s", "Mean", "p99", "Errors/s"},
		note:    "The history keeps the heaviest statements of each step, so light ones can be undercounted. p99 is the highest.",
	}
	all := slices.SortedStableFunc(slices.Values(p.reply.GetDigests()), func(a, b *agentpb.DigestLoad) int {
		return cmp.Compare(b.GetLoad(), a.GetLoad())
	})

	var highest float32
	for _, d := range all {
		highest = max(highest, highestOf(d.GetTrend()))
	}

	for _, d := range all {
		load, wait := waitCells(d, all[0].GetLoad())
		calls := numberCell(d.GetCallsPerSecond())
		mean := durationCell(d.GetMean())
		trend := cell{sparkline(d.GetTrend(), highest), true, float64(highestOf(d.GetTrend()))}
		t.add(cell{content: p.statementLink(d.GetId(), d.GetText())}, load, wait, trend, calls, mean,
			durationCell(d.GetP99()), optionalCell(d.ErrorsPerSecond))
	}
	return t
}

// statement renders the top of a statement's page.
func (p *instancePage) statement() g.Node {
	content := empty("This statement was not among the heaviest in this period.")
	switch digests := p.reply.GetDigests(); {
	case p.shown.Error != "":
		content = h.P(h.Class("alert"), text(sentence(p.shown.Error)))
	case len(digests) > 0:
		shares := waitsOf(digests[0])
		content = g.Group{
			sqlBlock(statementText(p.digest, digests[0].GetText())),
			h.P(h.Class("waits"), g.Map(waitSeries(), func(w series) g.Node {
				share := shares[w.figure]
				return g.If(share >= 0.001, h.Span(h.I(h.Class(w.class)), h.B(g.Text(percentage(share))), g.Text(" "+w.name)))
			})),
		}
	}
	return h.Section(h.Class("card"), content)
}
