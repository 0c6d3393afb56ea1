package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// Frame is one refresh of `mooringctl top`. Times are in seconds and rates are per second.
type Frame struct {
	Time     time.Time `json:"time"`
	Node     string    `json:"node"`
	Agent    string    `json:"agent"`
	Probe    string    `json:"probe"`
	Interval float64   `json:"intervalSeconds"`
	// Lost is the number of statements or connections that the probe missed in the interval. Partial is
	// the number of statements counted without their text, record or error code. Both cover the whole
	// node.
	Lost      uint64     `json:"lost"`
	Partial   uint64     `json:"partlyCounted"`
	Instances []Instance `json:"instances"`
	Digests   []Digest   `json:"digests"`
	// Transactions are the templates of the transactions that ended in the interval.
	Transactions []Transaction `json:"transactions,omitempty"`
	// Running are the long statements in flight, oldest first.
	Running []Running `json:"running,omitempty"`
	// Ended has the connections that ended in about the last minute, with the failures first.
	Ended []Ended `json:"endedConnections,omitempty"`
	// Namespace replaces Node, Agent and Probe in a frame of the kubectl plugin. Missing describes the instances
	// without data.
	Namespace string   `json:"namespace,omitempty"`
	Missing   []string `json:"missing,omitempty"`
	// Databases sum up those with several shards.
	Databases    []*query.Database `json:"databases,omitempty"`
	databaseView DatabaseView
}

// Instance is the activity of one instance in the interval. Values that are not measured are null.
type Instance struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Engine string `json:"engine"`
	// New is true if the instance appeared during the interval, so it has no rates yet.
	New bool `json:"new,omitempty"`
	// Restarted is true if the server restarted during the interval.
	Restarted         bool     `json:"restarted,omitempty"`
	Timed             bool     `json:"statementsTimed"`
	Calls             float64  `json:"calls"`
	Errors            float64  `json:"errors"`
	Mean              float64  `json:"meanSeconds"`
	P99               float64  `json:"p99Seconds"`
	InFlight          int      `json:"inFlight"`
	Connections       int      `json:"connections"`
	Load              float64  `json:"load"`
	CPU               *float64 `json:"cpuCores"`
	CPUOfLimit        *float64 `json:"cpuOfLimit"`
	Throttled         *float64 `json:"throttledShare"`
	MemoryOfLimit     *float64 `json:"memoryOfLimit"`
	Blocked           *float64 `json:"blockedShare"`
	OpenTransactions  int      `json:"openTransactions"`
	OldestTransaction float64  `json:"oldestTransactionSeconds"`
	// Waits is the average number of waiters for each type of wait. See trend.Lately for the time
	// window.
	Waits     map[string]float64 `json:"waits"`
	FsyncMean *float64           `json:"fsyncMeanSeconds"`
	// ErrorsUnknown marks Errors as a lower bound. UnreadShare is the fraction of requests whose
	// replies were not read, and Gaps give the causes and remedies.
	ErrorsUnknown bool        `json:"errorsUnknown,omitempty"`
	UnreadShare   float64     `json:"unreadShare,omitempty"`
	Gaps          []state.Gap `json:"gaps,omitempty"`
	// TLSShare is the fraction of time in which text inside TLS is read, if it is sampled.
	TLSShare float64 `json:"tlsSampledShare,omitempty"`
	Split
}

// Digest is the activity of one statement digest in the interval.
type Digest struct {
	Instance  string  `json:"instance"`
	ID        string  `json:"digest"`
	Operation string  `json:"operation,omitempty"`
	Load      float64 `json:"load"`
	// Share is the digest's fraction of the instance's load.
	Share   float64 `json:"share"`
	Calls   float64 `json:"calls"`
	Mean    float64 `json:"meanSeconds"`
	P99     float64 `json:"p99Seconds"`
	RowsPer float64 `json:"rowsPerCall"`
	Errors  float64 `json:"errors"`
	Text    string  `json:"text,omitempty"`
	// RowsUnknown is true if RowsPer was not measured.
	RowsUnknown bool `json:"rowsUnknown,omitempty"`
	// ErrorsUnknown marks Errors and RowsPer as lower bounds.
	ErrorsUnknown bool `json:"errorsUnknown,omitempty"`
	// Batched is the part of Calls whose time, rows and errors are attributed to a batch. TimeUnknown is
	// true if all calls were batched or are still running, so Mean, P99, RowsPer and Errors are unknown.
	Batched     float64 `json:"batched,omitempty"`
	TimeUnknown bool    `json:"timeUnknown,omitempty"`
	Split
	name string
}

// Sorts returns the sort keys of a frame. Names sort in ascending order, and metrics in descending
// order.
func Sorts() []string { return []string{"load", "calls", "errors", "mean", "p99", "name"} }

// Build computes a frame from two samples of the same node. An instance that is missing from the older
// sample has no rates.
func Build(old, now []trend.Sample, digests int, by string) Frame {
	was := make(map[string]*trend.Sample, len(old))
	for i := range old {
		was[old[i].ID] = &old[i]
	}

	f := Frame{Instances: []Instance{}, Digests: []Digest{}}
	for i := range now {
		n := &now[i]
		o := was[n.ID]
		fresh := o == nil
		if fresh {
			o = n
		}

		s := trend.Between(o, n, len(n.Digests))
		f.Lost = max(f.Lost, s.Lost.Uncounted)
		f.Partial = max(f.Partial, s.Lost.Partial)
		in := instanceOf(n, &s)
		in.New = fresh
		f.Instances = append(f.Instances, in)
		f.Digests = append(f.Digests, digestsOf(o, n, &s)...)
		f.Running = append(f.Running, runningOf(n)...)
		f.Ended = append(f.Ended, endedOf(n)...)
		f.Transactions = append(f.Transactions, transactionsOf(o, n, &s)...)
	}

	slices.SortStableFunc(f.Running, func(a, b Running) int { return cmp.Compare(b.Age, a.Age) })
	sortEnded(f.Ended)
	f.sort(by)
	f.sortTransactions(by)
	f.Digests = f.Digests[:min(max(digests, 0), len(f.Digests))]
	return f
}

func instanceOf(n *trend.Sample, s *trend.Summary) Instance {
	in := Instance{
		ID: n.ID, Name: n.Name, Engine: n.Engine, Restarted: s.Restarts > 0, Timed: s.Statements,
		Calls: s.Rate(s.Total.Calls), Errors: s.Rate(s.Total.Errors), Mean: s.Total.Mean().Seconds(), P99: s.P99.Seconds(),
		InFlight: n.InFlight, Connections: n.Connections, Load: s.Load(s.Total.Active()),
		OpenTransactions: n.OpenTransactions, OldestTransaction: n.OldestTransaction.Seconds(), Waits: map[string]float64{},
		ErrorsUnknown: s.ErrorsUnknown(), UnreadShare: s.Unread.Share(s.Total.Calls),
		Gaps: s.Unread.SampledGaps(s.Total.Calls, state.Engine(n.Engine), n.TLSShare), TLSShare: n.TLSShare,
		Split: splitOf(s, s.Total, s.LoadSplit),
	}
	// The agent samples some waits less often than frames are drawn. Use its last sampling window for
	// them, or most frames would show zero.
	lately := s
	if l := n.Lately; l != nil {
		fsync := l.Waits[trend.Fsync]
		lately = &trend.Summary{Length: l.Length, Waits: l.Waits, Fsync: trend.Quick{Known: fsync.Known, Count: l.Fsyncs, Sum: fsync.Total}}
	}

	for w := range trend.WaitCount {
		of := s
		if w.Sampled() {
			of = lately
		}
		if m := of.Waits[w]; m.Known {
			in.Waits[w.String()] = of.Load(m.Total)
		}
	}

	if s.CPU.Known {
		used := s.Load(s.CPU.Total)
		in.CPU = &used
		in.CPUOfLimit = share(used*1000, float64(s.Limits.CPUMillicores))
		if t := s.Waits[trend.Throttled]; t.Known {
			in.Throttled = share(s.Load(t.Total), s.Load(t.Total)+used)
		}
	}

	in.MemoryOfLimit = share(float64(s.Limits.MemoryInUse), float64(s.Limits.MemoryBytes))
	if c := s.Waits[trend.Client]; c.Known {
		blocked := 0.0
		if p := share(c.Total.Seconds(), s.Total.Busy.Seconds()); p != nil {
			blocked = min(1, *p)
		}
		in.Blocked = &blocked
	}
	if lately.Fsync.Known {
		mean := lately.Fsync.Mean().Seconds()
		in.FsyncMean = &mean
	}
	return in
}

// share returns a/b, or nil if b is not positive.
func share(a, b float64) *float64 {
	if b <= 0 {
		return nil
	}
	r := a / b
	return &r
}

func digestsOf(o, n *trend.Sample, s *trend.Summary) []Digest {
	known := make(map[string]*trend.Digest, len(n.Digests))
	for i := range n.Digests {
		known[n.Digests[i].ID] = &n.Digests[i]
	}

	before := make(map[string]state.TimeSplit, len(o.Digests))
	for _, d := range o.Digests {
		before[d.ID] = d.LoadSplit
	}

	var listed time.Duration // unlike the total, it includes logins
	for _, d := range s.Digests {
		listed += d.Active()
	}

	var out []Digest
	for _, d := range s.Digests {
		load := d.Time // without a reading of the load, only finished statements count
		if now := known[d.ID].LoadSplit; now != (state.TimeSplit{}) {
			load = now.Since(before[d.ID])
		}

		r := Digest{
			Instance: n.ID, name: n.Name, ID: d.ID, Operation: known[d.ID].Operation, Text: known[d.ID].Text,
			Load: s.Load(d.Active()), Calls: s.Rate(d.Calls), Mean: d.Mean().Seconds(), P99: d.P99.Seconds(), Errors: s.Rate(d.Errors),
			RowsUnknown:   measure.RowsUnknown(state.Engine(n.Engine), known[d.ID].Operation, d.Rows),
			ErrorsUnknown: repliesUnread(d.ID, state.Engine(n.Engine), s.Unread),
			Batched:       s.Rate(d.Batched), TimeUnknown: d.Timed() == 0, Split: splitOf(s, d.Counts, load),
		}
		if p := share(float64(d.Rows), float64(d.Timed())); p != nil {
			r.RowsPer = *p
		}

		if p := share(d.Active().Seconds(), max(listed, s.Total.Active()).Seconds()); p != nil {
			r.Share = min(1, *p)
		}
		out = append(out, r)
	}
	return out
}

// sort orders the instances and digests. Ties are sorted by name, so that rows keep their position
// between frames.
func (f *Frame) sort(by string) {
	slices.SortStableFunc(f.Instances, func(a, b Instance) int {
		var c int
		switch by {
		case "load":
			c = cmp.Compare(b.Load, a.Load)
		case "calls":
			c = cmp.Compare(b.Calls, a.Calls)
		case "errors":
			c = cmp.Compare(b.Errors, a.Errors)
		case "mean":
			c = cmp.Compare(b.Mean, a.Mean)
		case "p99":
			c = cmp.Compare(b.P99, a.P99)
		}
		return cmp.Or(c, cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	slices.SortStableFunc(f.Digests, func(a, b Digest) int {
		var c int
		switch by {
		case "load":
			c = cmp.Compare(b.Load, a.Load)
		case "calls":
			c = cmp.Compare(b.Calls, a.Calls)
		case "errors":
			c = cmp.Compare(b.Errors, a.Errors)
		case "mean":
			c = cmp.Compare(b.Mean, a.Mean)
		case "p99":
			c = cmp.Compare(b.P99, a.P99)
		}
		return cmp.Or(c, cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.ID, b.ID))
	})
}

// Lines renders the frame and truncates each line to the given width.
func (f *Frame) Lines(columns int) []string {
	head := fmt.Sprintf("node %s  agent %s  probe %s", f.Node, f.Agent, f.Probe)
	if f.Namespace != "" {
		head = "namespace " + f.Namespace
	}

	head += fmt.Sprintf("  %s  over %s", f.Time.Local().Format(time.TimeOnly), units.CompactDuration(toDuration(f.Interval)))
	if f.Lost > 0 {
		head += fmt.Sprintf("  %d not counted", f.Lost)
	}
	if f.Partial > 0 {
		head += fmt.Sprintf("  %d without text or record", f.Partial)
	}

	lines := []string{Clean(head), ""}
	lines = append(lines, f.databaseLines(columns)...)
	onlyDatabases := len(f.Instances) == 0 && len(f.Databases) > 0
	if !onlyDatabases {
		lines = append(lines, f.instanceLines()...)
	}

	for _, missing := range f.Missing {
		lines = append(lines, Clean(missing))
	}
	if !onlyDatabases {
		lines = append(lines, f.detailLines(columns)...)
	}

	for i := range lines {
		lines[i] = Cut(lines[i], columns)
	}
	return lines
}

func (f *Frame) detailLines(columns int) (lines []string) {
	lines = append(lines, f.gapLines()...)
	lines = append(lines, "")
	lines = append(lines, f.failedLines()...)
	lines = append(lines, f.runningLines(columns)...)
	lines = append(lines, f.digestLines(columns)...)
	lines = append(lines, "")
	lines = append(lines, f.splitLines()...)
	lines = append(lines, f.waitLines()...)
	lines = append(lines, f.transactionLines(columns)...)
	return append(lines, f.closedLines()...)
}

func toDuration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

func (f *Frame) instanceLines() []string {
	t := table{
		head: strings.Fields("INSTANCE ENGINE CALLS/S ERR/S MEAN P99 INFL LOAD CPU% THR% MEM% BLK% TX OLDEST NOTE"),
		left: map[int]bool{0: true, 1: true, 14: true},
	}
	part := func(p *float64) string {
		if p == nil {
			return "-"
		}
		return units.FixedPercent(*p)
	}
	for _, in := range f.Instances {
		rates := !in.New && in.Timed
		known := in.Blocked != nil
		note := ""
		switch {
		case in.New:
			note = "new"
		case in.Restarted:
			note = "restarted"
		case !in.Timed:
			note = "not timed"
		}

		cpu := part(in.CPUOfLimit)
		if in.CPUOfLimit == nil && in.CPU != nil {
			cpu = units.CompactNumber(*in.CPU) + "c"
		}

		t.add(in.Name, in.Engine, dash(rates, units.CompactNumber(in.Calls)), dash(rates, lowerBound(in.Errors, in.ErrorsUnknown)),
			dash(rates, units.CompactDuration(toDuration(in.Mean))), dash(rates, units.CompactDuration(toDuration(in.P99))),
			dash(known, fmt.Sprint(in.InFlight)), dash(rates, units.CompactNumber(in.Load)), cpu, part(in.Throttled),
			part(in.MemoryOfLimit), part(in.Blocked),
			dash(known, fmt.Sprint(in.OpenTransactions)), dash(known, units.CompactDuration(toDuration(in.OldestTransaction))), note)
	}

	if len(f.Instances) == 0 {
		return append(t.lines(), "no instances")
	}
	return t.lines()
}

func (f *Frame) digestLines(columns int) []string {
	t := table{head: strings.Fields("LOAD SHARE CALLS/S MEAN P99 ROWS/CALL ERR/S"), left: map[int]bool{}}
	abandoned := slices.ContainsFunc(f.Digests, func(d Digest) bool { return d.Abandoned > 0 })
	if abandoned {
		t.head = append(t.head, "ABND/S")
	}

	figures := len(t.head)
	split := slices.ContainsFunc(f.Digests, func(d Digest) bool { return d.ByClass != nil })
	if split {
		t.head = append(t.head, "TIME")
	}

	t.head = append(t.head, "INSTANCE", "DIGEST", "TEXT")
	for i := figures; i < len(t.head); i++ {
		t.left[i] = true
	}

	for _, d := range slices.DeleteFunc(slices.Clone(f.Digests), f.isSummed) {
		row := []string{units.CompactNumber(d.Load), units.FixedPercent(d.Share), units.CompactNumber(d.Calls),
			units.CompactDuration(toDuration(d.Mean)), units.CompactDuration(toDuration(d.P99)),
			dash(!d.RowsUnknown || d.ErrorsUnknown, lowerBound(d.RowsPer, d.ErrorsUnknown)), lowerBound(d.Errors, d.ErrorsUnknown)}
		if d.TimeUnknown {
			row = append(row[:3], unknown, unknown, unknown, unknown)
			if d.Load == 0 {
				row[0] = "-"
				row[1] = "-"
			}
		}

		if abandoned {
			row = append(row, units.CompactNumber(d.Abandoned))
		}
		if split {
			row = append(row, d.mainClasses())
		}
		t.add(append(row, d.name, d.ID, d.Text)...)
	}

	t.fitStatements(columns)
	if len(f.Digests) == 0 {
		return append(t.lines(), "no statements in this interval")
	}
	if len(t.rows) == 0 {
		return nil
	}
	return t.lines()
}

// waitLines renders the average number of waiters for each resource.
func (f *Frame) waitLines() []string {
	t := table{
		head: []string{"WAITING FOR", "THROTTLED", "RUN QUEUE", "I/O", "MEMORY", "FSYNC", "CLIENT", "FSYNC MEAN"},
		left: map[int]bool{0: true},
	}
	for _, in := range f.Instances {
		row := []string{in.Name}
		for w := range trend.WaitCount {
			n, known := in.Waits[w.String()]
			row = append(row, dash(known && !in.New, units.CompactNumber(n)))
		}
		mean := "-"
		if in.FsyncMean != nil && !in.New {
			mean = units.CompactDuration(toDuration(*in.FsyncMean))
		}
		t.add(append(row, mean)...)
	}
	return t.lines()
}
