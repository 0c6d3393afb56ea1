package screen

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// pathColumns is the width of the bars of a path.
const pathColumns = 24

// Records renders the output of kubectl mooring records.
type Records struct {
	Columns int
	Zone    *time.Location
	// Wide shows each record in full, instead of a table.
	Wide bool
}

// Sections returns the path of a trace, the records or groups, and what is missing.
func (v Records) Sections(r *query.Records) (sections []string) {
	traced := r.Path != nil && len(r.Path.Steps)+len(r.Path.Unknown) > 1
	if traced {
		sections = append(sections, v.path(r.Path))
	}

	switch {
	case len(r.Groups) > 0:
		sections = append(sections, v.groups(r))
	case v.Wide || r.Path != nil && len(r.Records) == 1:
		for _, x := range r.Records {
			sections = append(sections, v.execution(x))
		}
	case len(r.Records) > 0:
		sections = append(sections, v.list(r.Records))
	}

	var notes strings.Builder
	fmt.Fprintln(&notes, r.Count()+".")
	writeLine(&notes, v.Columns, "", "", strings.TrimSpace(r.Headline()+" "+r.Verdict().Basis().Omissions()))
	for _, line := range r.Dropped(v.Zone) {
		writeLine(&notes, v.Columns, "", "note: ", line)
	}
	return append(sections, notes.String())
}

func shortName(s string) string { return cmp.Or(Cut(Clean(s), sessionNameWidth), "-") }

func leftColumns(n int, except ...int) map[int]bool {
	left := map[int]bool{}
	for i := range n {
		left[i] = !slices.Contains(except, i)
	}
	return left
}

func (v Records) list(all []query.Record) string {
	t := table{head: []string{"ENDED", "MEMBER", "KIND", "TOOK", "USER", "CLIENT", "CODE", "STATEMENT"}}
	t.left = leftColumns(len(t.head), slices.Index(t.head, "TOOK"))
	for _, r := range all {
		x := r.Record.Value
		t.add(r.End().In(v.Zone).Format("01-02 15:04:05.000"), r.Member, x.GetKind(),
			dash(r.Duration() > 0, units.CompactDuration(r.Duration())),
			shortName(x.GetUser()), shortName(cmp.Or(r.Workload, x.GetClient())), shortName(x.GetCode()), r.Text())
	}
	t.fitStatements(max(v.Columns, Width(t.lines()[0])-len("STATEMENT")+minStatementWidth))
	return strings.Join(t.lines(), "\n") + "\n"
}

func (v Records) groups(r *query.Records) string {
	const layout = "01-02 15:04:05"
	t := table{left: leftColumns(len(r.GroupBy))}
	for _, dimension := range r.GroupBy {
		t.head = append(t.head, Clean(strings.ToUpper(dimension)))
	}

	t.head = append(t.head, "RECORDS", "FAILED", "TOTAL", "LONGEST", "FIRST", "LAST")
	byDigest := slices.Contains(r.GroupBy, agentpb.ByDigest)
	if byDigest {
		t.left[len(t.head)] = true
		t.head = append(t.head, "STATEMENT")
	}

	for _, m := range r.Groups {
		g := m.Value
		row := r.KeysOf(m.Value)
		for i := range row {
			row[i] = cmp.Or(row[i], "-")
		}

		row = append(row, fmt.Sprint(g.GetCount()), fmt.Sprint(g.GetFailed()), units.CompactDuration(g.GetTotal().AsDuration()),
			units.CompactDuration(g.GetLongest().AsDuration()), g.GetFirst().AsTime().In(v.Zone).Format(layout),
			g.GetLast().AsTime().In(v.Zone).Format(layout))
		if byDigest {
			row = append(row, Cut(Clean(g.GetText()), sessionTextWidth))
		}
		t.add(row...)
	}
	return strings.Join(t.lines(), "\n") + "\n"
}

// waitsText lists the wait classes of a record, the largest first.
func waitsText(x *agentpb.Record) string {
	split := TimeSplit(x.GetTimeSplit())
	classes := state.WaitClasses()
	slices.SortStableFunc(classes, func(a, b state.WaitClass) int { return cmp.Compare(split.Of(b), split.Of(a)) })
	var parts []string
	for _, c := range classes {
		if split.Of(c) > 0 && split.Share(c) >= 0.01 {
			parts = append(parts, units.CompactDuration(split.Of(c))+" "+c.Label())
		}
	}
	return strings.Join(parts, ", ")
}

func (v Records) execution(r query.Record) string {
	x := r.Record.Value
	var b strings.Builder
	writeLine(&b, v.Columns, "", "", fmt.Sprintf("%s on %s, %s, ended %s", x.GetKind(), r.Place(), units.CompactDuration(r.Duration()),
		r.End().In(v.Zone).Format(time.RFC3339Nano)))
	for _, fact := range [][2]string{
		{"statement", r.Text()}, {"digest", x.GetDigest()}, {"time", waitsText(x)}, {"error", x.GetCode()},
		{"rows", measure.RowsOf(x)}, {"user", x.GetUser()}, {"role", x.GetRole()}, {"database", x.GetDatabase()},
		{"client", strings.TrimSpace(x.GetClient() + " " + r.Workload)}, {"application", x.GetApplication()},
		{"tables", strings.Join(x.GetTables(), ", ")}, {"tags", strings.Join(r.Tags(), ", ")},
		{"audit rules", strings.Join(x.GetRules(), ", ")}, {"trace ID", r.TraceID()},
	} {
		if fact[1] != "" {
			writeLine(&b, v.Columns, "  ", fmt.Sprintf("%-13s", fact[0]+":"), fact[1])
		}
	}
	return b.String()
}

func (v Records) path(p *query.Path) string {
	t := table{head: []string{"WHERE", "TOOK", "MATCH", "TIMELINE", "TIME"}}
	t.left = leftColumns(len(t.head), slices.Index(t.head, "TOOK"))
	start, length := p.Span()
	column := func(at time.Time) int {
		return int(math.Round(pathColumns * at.Sub(start).Seconds() / length.Seconds()))
	}
	for _, r := range p.Steps {
		match := "exact"
		if r.Probable {
			match = "probable"
		}
		from := min(column(r.Start()), pathColumns-1)
		bar := strings.Repeat("·", from) + strings.Repeat("█", max(1, column(r.End())-from))
		t.add(r.Place(), units.CompactDuration(r.Duration()), match, bar, cmp.Or(waitsText(r.Record.Value), "-"))
	}

	for _, u := range p.Unknown {
		t.add(u.Name, "unknown", "-", "", u.Reason)
	}
	return Clean(p.Summary()) + ":\n" + strings.Join(t.lines(), "\n") + "\n"
}
