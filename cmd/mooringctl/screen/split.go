package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	// maxRunningLines bounds the running statements on the screen. JSON has all of them.
	maxRunningLines = 5
	// minStatementWidth is what a list of records leaves to its statements, even if the lines then wrap.
	minStatementWidth = 48
	// minShortenedWidth has room for a verb and a table.
	minShortenedWidth = 24
)

// Split breaks down the load by wait class.
type Split struct {
	// ByClass is the load of each wait class. It is nil if no time was split.
	ByClass       map[state.WaitClass]float64 `json:"loadByWaitClass,omitempty"`
	DiskReadBytes float64                     `json:"diskReadBytes,omitempty"`
	Abandoned     float64                     `json:"abandoned,omitempty"`
}

// Running is a long statement in flight.
type Running struct {
	Instance  string  `json:"instance"`
	Digest    string  `json:"digest"`
	Operation string  `json:"operation,omitempty"`
	Text      string  `json:"text,omitempty"`
	Age       float64 `json:"ageSeconds"`
	Blocked   bool    `json:"blocked,omitempty"`
	name      string
}

func splitOf(s *trend.Summary, c trend.Counts, load state.TimeSplit) Split {
	out := Split{DiskReadBytes: s.Rate(c.Time.DiskReadBytes), Abandoned: s.Rate(c.Abandoned)}
	if load.Total() > 0 {
		out.ByClass = map[state.WaitClass]float64{}
		for _, class := range state.WaitClasses() {
			out.ByClass[class] = s.Load(load.Of(class))
		}
	}
	return out
}

func (s Split) share(class state.WaitClass) float64 {
	var total float64
	for _, c := range state.WaitClasses() {
		total += s.ByClass[c]
	}
	if total <= 0 {
		return 0
	}
	return s.ByClass[class] / total
}

// mainClasses formats the two largest wait classes. It omits a class with less than 10% of the time.
func (s Split) mainClasses() string {
	classes := state.WaitClasses()
	slices.SortStableFunc(classes, func(a, b state.WaitClass) int { return cmp.Compare(s.ByClass[b], s.ByClass[a]) })
	var parts []string
	for _, c := range classes[:2] {
		if share := s.share(c); share >= 0.1 {
			parts = append(parts, fmt.Sprintf("%s %.0f%%", c, 100*share))
		}
	}
	return cmp.Or(strings.Join(parts, " "), "-")
}

func runningOf(n *trend.Sample) (out []Running) {
	for _, r := range n.Running {
		out = append(out, Running{
			Instance: n.ID, name: n.Name, Digest: r.Digest, Operation: r.Operation, Text: r.Text,
			Age: r.Age.Seconds(), Blocked: r.Blocked,
		})
	}
	return out
}

// splitLines renders the instances' time by wait class, followed by an empty line. It returns nil if
// there is no data.
func (f *Frame) splitLines() []string {
	t := table{
		head: []string{
			"STATEMENT TIME", "CPU", "RUN QUEUE", "QUEUED", "DISK", "CLIENT", "ASLEEP", "UNATTRIBUTED", "READ MiB/S", "ABANDONED/S",
		},
		left: map[int]bool{0: true},
	}
	for _, in := range f.Instances {
		if in.ByClass == nil {
			continue
		}
		row := []string{in.Name}
		for _, class := range state.WaitClasses() {
			row = append(row, units.FixedPercent(in.share(class)))
		}
		t.add(append(row, units.CompactNumber(in.DiskReadBytes/(1<<20)), units.CompactNumber(in.Abandoned))...)
	}

	if len(t.rows) == 0 {
		return nil
	}
	return append(t.lines(), "")
}

// runningLines renders the running statements, followed by an empty line. It returns nil if there are
// none.
func (f *Frame) runningLines(columns int) []string {
	if len(f.Running) == 0 {
		return nil
	}

	t := table{
		head: []string{"RUNNING FOR", "BLOCKED ON", "INSTANCE", "DIGEST", "TEXT"},
		left: map[int]bool{1: true, 2: true, 3: true, 4: true},
	}
	for _, r := range f.Running[:min(len(f.Running), maxRunningLines)] {
		t.add(units.CompactDuration(toDuration(r.Age)), dash(r.Blocked, "client"), r.name, r.Digest, cmp.Or(r.Text, r.Operation))
	}

	t.fitStatements(columns)
	return append(t.lines(), "")
}

// fitStatements abbreviates the statements in the last column to fit the remaining width.
func (t *table) fitStatements(columns int) {
	last := len(t.head) - 1
	room := columns - Width(t.lines()[0]) + Width(t.head[last])
	for _, row := range t.rows {
		if room >= minShortenedWidth && Width(row[last]) > room {
			row[last] = sqltext.Shorten(row[last], room)
		}
	}
}
