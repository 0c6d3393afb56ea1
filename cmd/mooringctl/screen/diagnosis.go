package screen

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

// Diagnosis renders the output of `kubectl mooring diagnose`.
type Diagnosis struct {
	Columns int
	Zone    *time.Location
	// Brief omits the digests and the lists of what was measured.
	Brief bool
	// Past is true if the window does not end now.
	Past bool
	// Ended is true if the output has already reported an exit of the container.
	Ended bool
	// Wide shows all evidence of long findings.
	Wide bool
}

// findings returns a view that omits the date on the given day.
func (d Diagnosis) findings(day time.Time) findingView {
	view := findingView{columns: d.Columns, clock: clockFor(day, d.Zone)}
	if !d.Wide {
		view.flag = "-o wide"
	}
	return view
}

// Instance renders the findings, blockers and top digests of an instance. r and blocking may be nil.
func (d Diagnosis) Instance(name string, r *agentpb.DiagnoseReply, blocking *agentpb.Blocking) string {
	page := r.GetExplain()
	if page == nil && blocking == nil {
		return ""
	}
	if page == nil {
		return Sections(name, Blockers(blocking))
	}

	verdict := outlineOf(page).VerdictFor(d.Past, d.Ended)
	if n := len(page.GetNotMeasured()); d.Brief && n > 0 {
		verdict += fmt.Sprintf(" (%d not measured, see -o wide)", n)
	}

	text := Sections(pageFindings(name, page, verdict, d.findings(page.GetTo().AsTime())), Blockers(blocking))
	if d.Brief {
		return text
	}
	return Sections(text, d.digests(r.GetDigests()), sessionLoad(r.GetLoad(), "this window"), pageCoverage(page, d.Columns))
}

func (d Diagnosis) digests(all []*agentpb.DigestLoad) string {
	if len(all) == 0 {
		return ""
	}

	t := table{head: strings.Fields("LOAD CALLS/S MEAN TIME DIGEST TEXT"), left: map[int]bool{3: true, 4: true, 5: true}}
	for _, x := range all {
		split := TimeSplit(x.GetTimeSplit())
		t.add(units.CompactNumber(x.GetLoad()), units.CompactNumber(x.GetCallsPerSecond()),
			dash(x.Mean != nil, units.CompactDuration(x.GetMean().AsDuration())),
			dash(split.Total() > 0, fmt.Sprintf("%s %.0f%%", split.Largest(), 100*split.Share(split.Largest()))),
			x.GetId(), cmp.Or(x.GetText(), "-"))
	}

	t.fitStatements(d.Columns)
	return strings.Join(t.lines(), "\n")
}

// Layers renders the comparison of gateways and data nodes, with its findings.
func (d Diagnosis) Layers(l *agentpb.Layers) string {
	return Sections(explain.LayersText(l), d.findings(time.Now()).text(l.GetFindings()...))
}

// Sections sanitizes the texts that are not empty, and separates them by empty lines.
func Sections(texts ...string) string {
	var kept []string
	for _, t := range texts {
		t = strings.Trim(t, "\n")
		if t != "" {
			kept = append(kept, CleanLines(t)+"\n")
		}
	}
	return strings.Join(kept, "\n")
}
