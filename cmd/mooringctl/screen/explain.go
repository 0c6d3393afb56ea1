package screen

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"google.golang.org/protobuf/types/known/timestamppb"
)

const widened = "the period is wider than requested, because only longer intervals are left of that time"

// WritePage prints the reply of the Explain RPC, wrapped to the given width. It shortens long findings.
func WritePage(w io.Writer, r *agentpb.ExplainReply, columns int, zone *time.Location) error {
	return writePage(w, r, columns, zone, "--long")
}

// WriteLongPage is like WritePage with all evidence.
func WriteLongPage(w io.Writer, r *agentpb.ExplainReply, columns int, zone *time.Location) error {
	return writePage(w, r, columns, zone, "")
}

func writePage(w io.Writer, r *agentpb.ExplainReply, columns int, zone *time.Location, flag string) error {
	view := findingView{columns, clockFor(r.GetTo().AsTime(), zone), flag}
	_, err := io.WriteString(w, pageFindings(r.GetInstance(), r, outlineOf(r).Verdict(), view)+pageCoverage(r, columns))
	return err
}

// outlineOf converts what a verdict needs.
func outlineOf(r *agentpb.ExplainReply) *explain.Page {
	p := explain.Page{From: r.GetFrom().AsTime(), To: r.GetTo().AsTime(), Checked: r.GetChecked()}
	v := r.GetVerdict()
	p.Evidence = state.Verdict{
		Value: v.GetValue(), Basis: v.GetBasis(), Reason: v.GetReason(), Measured: v.GetMeasured(), Next: v.GetNext(),
	}
	for _, f := range r.GetFindings() {
		// The reply's verdict already includes the findings that count.
		p.Findings = append(p.Findings, explain.Finding{Severity: severity(f.GetSeverity()), Until: p.To})
	}
	return &p
}

// clockFor returns a formatter that omits the date on the given day.
func clockFor(day time.Time, zone *time.Location) func(*timestamppb.Timestamp) string {
	return func(t *timestamppb.Timestamp) string {
		at := t.AsTime().In(zone)
		if at.Format(time.DateOnly) != day.In(zone).Format(time.DateOnly) {
			return at.Format(time.DateTime)
		}
		return at.Format(time.TimeOnly)
	}
}

func pageFindings(name string, r *agentpb.ExplainReply, verdict string, view findingView) string {
	var b strings.Builder
	columns := view.columns
	clock := view.clock
	writeLine(&b, columns, "", "", fmt.Sprintf("%s (%s)  %s to %s, history of %s",
		name, r.GetEngine(), clock(r.GetFrom()), clock(r.GetTo()), units.CompactDuration(r.GetHistory().AsDuration())))
	writeLine(&b, columns, "", "", verdict)
	if r.GetWidened() {
		writeLine(&b, columns, "", "", widened)
	}

	b.WriteString(view.text(r.GetFindings()...))
	if len(r.GetChanges()) > 0 {
		b.WriteString("\nChanges:\n")
	}

	for _, c := range r.GetChanges() {
		writeLine(&b, columns, "  ", clock(c.GetTime())+" ", c.GetKind()+": "+c.GetDetail())
	}
	return b.String()
}

func pageCoverage(r *agentpb.ExplainReply, columns int) string {
	var b strings.Builder
	list := func(head string, items []string) {
		if len(items) == 0 {
			return
		}
		fmt.Fprintf(&b, "\n%s\n", head)
		for _, i := range items {
			writeLine(&b, columns, "  ", "", i)
		}
	}
	list("Checked:", r.GetChecked())
	list("Not measured:", r.GetNotMeasured())
	return b.String()
}

func severity(name string) explain.Severity {
	for s := explain.Notice; s <= explain.Critical; s++ {
		if s.String() == name {
			return s
		}
	}
	return explain.Notice
}
