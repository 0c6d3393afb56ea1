package trend

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// DigestSummary contains the activity of one digest in an interval.
type DigestSummary struct {
	ID string
	Counts
	P99 time.Duration
	// BeforeCalls and BeforeBusy are the digest's cumulative timed calls and time at the start of the
	// interval.
	BeforeCalls uint64
	BeforeBusy  time.Duration
	// Operation is the statement type, if it is known.
	Operation string
	// Load is set if calls were running at either end of the interval. It is shared. See Waits.
	Load *state.TimeSplit
}

// Waits breaks down Active by wait class.
func (d *DigestSummary) Waits() state.TimeSplit { return *cmp.Or(d.Load, &d.Time) }

func (d *DigestSummary) join(next *DigestSummary) {
	if d.Load != nil || next.Load != nil {
		d.Load = new(d.Waits().Plus(next.Waits()))
	}
	d.Counts.add(next.Counts)
	d.P99 = max(d.P99, next.P99)
	d.Operation = cmp.Or(d.Operation, next.Operation)
}

// Code is an error code and its number of occurrences.
type Code struct {
	Code  string
	Count uint64
}

// Quick summarizes a Latency over an interval.
type Quick struct {
	Known bool
	Count uint64
	Sum   time.Duration
	P99   time.Duration
}

// Mean returns the mean latency, or 0 if Count is 0.
func (q Quick) Mean() time.Duration {
	return Counts{Calls: q.Count, Busy: q.Sum}.Mean()
}

// Summary contains the activity of one instance in an interval.
type Summary struct {
	Start  time.Time
	Length time.Duration
	// Restarts counts the server restarts in the interval, or in a gap immediately before it.
	Restarts int
	// Downtime is the length of that gap, if the agent saw that the server did not run although its pod stayed.
	Downtime time.Duration `json:",omitempty"`
	// Statements is true if statements were read at both ends of the interval. Otherwise their metrics
	// are zero. Similarly, OOMKills requires known Limits at both ends.
	Statements bool
	Total      Counts
	// LoadSplit breaks down Total.Active by wait class.
	LoadSplit state.TimeSplit
	// Unread is the part of Total that could not be read.
	Unread state.Unread
	// P50 and P99 are latency percentiles. A merged summary has the maximum of its parts.
	P50, P99 time.Duration
	Gauges
	Limits Limits
	// CPU is the time used on CPUs.
	CPU          Meter
	OOMKills     int64
	Waits        [WaitCount]Meter
	Fsync, Block Quick
	Replication  Replication
	// PeerTraffic is set only in the steps of a Book.
	PeerTraffic state.PeerTraffic
	// So is Clients, which has the sorted addresses that were connected. See ClientsOf. It is shared.
	Clients []string `json:",omitempty"`
	// Sessions is also set only by a Book.
	Sessions SessionSummary
	// So are NamedLoad, Changes and Disturbance. NamedLoad identifies users and clients.
	NamedLoad   []state.NamedLoad
	Changes     []state.Change
	Disturbance state.Disturbance
	Activity    Activity
	// ErrorLog is set only by a Book.
	ErrorLog state.ErrorLog `json:",omitzero"`
	// Judgment is set by the continuous diagnosis, shortly after the step has ended.
	Judgment Judgment `json:",omitzero"`
	// Supplies has the last reading of everything that can run out. It is shared.
	Supplies []state.Supply
	// Codes lists the most frequent error codes, in descending order.
	Codes []Code
	// Reported is the server's own count, which overlaps Codes.
	Reported ReportedErrors
	// Digests lists the digests with the most total time, in descending order. It can include aggregates
	// such as "other".
	Digests []DigestSummary
	// Templates lists the transactions with the most total time, without texts.
	Templates []state.Template
	// Running lists the oldest running statements at the end of the interval, without texts. A merged
	// summary has the list that contains the oldest statement.
	Running []state.RunningStatement
	// These fields show how complete the measurements are. See Sample.
	SeenBytes, SocketBytes uint64
	Lost                   Losses
	// HungVolume is the reading at the end of the interval. A merged summary has the maximum of each field.
	HungVolume state.HungVolume `json:",omitzero"`
}

// End returns the end time of the interval.
func (s *Summary) End() time.Time { return s.Start.Add(s.Length) }

// ErrorsUnknown reports whether Total.Errors is only a lower bound, because replies were not read.
func (s *Summary) ErrorsUnknown() bool { return s.Unread.HidesErrors(s.Total.Calls) }

// Rate divides n by the interval's length in seconds.
func (s *Summary) Rate(n uint64) float64 {
	if s.Length <= 0 {
		return 0
	}
	return float64(n) / s.Length.Seconds()
}

// Load divides d by the interval's length. The result is an average concurrency, such as busy CPUs or
// active sessions.
func (s *Summary) Load(d time.Duration) float64 {
	if s.Length <= 0 {
		return 0
	}
	return d.Seconds() / s.Length.Seconds()
}

// MaxCodes is the maximum number of error codes in a summary.
const MaxCodes = 4

// Between summarizes the interval between two samples, and keeps the given number of digests. Length is
// 0 if the clock did not advance. A metric that is missing from either sample is omitted, because its
// whole total would look like an increase.
func Between(old, now *Sample, digests int) Summary {
	out := Summary{
		Start: old.Time, Length: max(0, now.Time.Sub(old.Time)), Statements: old.Statements && now.Statements,
		Gauges: now.Gauges, Limits: now.Limits, Replication: now.Replication, Lost: now.Lost.minus(old.Lost),
		Fsync: latencyBetween(old.Fsync, now.Fsync), Block: latencyBetween(old.Block, now.Block),
	}
	out.Activity = now.activity.minus(old.activity, out.Statements)
	out.HungVolume = now.hungVolume
	out.Supplies = suppliesBetween(old.supplies, now.supplies)
	out.Reported = reportedBetween(old.reported, now.reported)
	if out.Statements {
		out.statements(old, now, digests)
	}

	if now.MainPID != old.MainPID {
		out.Restarts = 1
		out.OOMKills = PodKills(old, now)
	}

	// A recreated cgroup counts from zero, even if its counters already exceed the old values.
	before := *old
	if now.Cgroup != old.Cgroup {
		before.CPU.Total = 0
		before.OOMKills = 0
		for _, w := range []Wait{Throttled, IO, Memory} {
			before.Waits[w].Total = 0
		}
	}

	out.CPU = meter(before.CPU, now.CPU)
	if old.Limits.Known && now.Limits.Known {
		out.OOMKills = max(out.OOMKills, Increase(now.OOMKills, before.OOMKills))
	}

	for w := range out.Waits {
		out.Waits[w] = meter(before.Waits[w], now.Waits[w])
	}
	// Rescale the sampled waits, unless they are read less often than once per step. In that case, the
	// whole increase belongs to the step that saw it.
	if !old.UsageTime.IsZero() && now.Lately != nil && now.Lately.Length > 0 && now.Lately.Length <= out.Length {
		out.rescale(now.UsageTime.Sub(old.UsageTime))
	}

	out.Waits[Fsync] = Meter{out.Fsync.Known, out.Fsync.Sum}
	return out
}

// PodKills returns the pod's OOM kills between two samples. If a kill ends a container, only the pod's
// counter shows it, because the container's cgroup is removed.
func PodKills(old, now *Sample) int64 {
	if old.PodOOMKills == nil || now.PodOOMKills == nil {
		return 0
	}
	return Increase(*now.PodOOMKills, *old.PodOOMKills)
}

// rescale rescales the sampled waits from their measurement period to the summary's length, preserving
// their rates.
func (s *Summary) rescale(over time.Duration) {
	if over <= 0 {
		return
	}

	by := s.Length.Seconds() / over.Seconds()
	for w := range WaitCount {
		if w.Sampled() {
			s.Waits[w].Total = time.Duration(float64(s.Waits[w].Total) * by)
		}
	}

	for _, q := range []*Quick{&s.Fsync, &s.Block} {
		if q.Count > 0 {
			count := max(1, uint64(math.Round(float64(q.Count)*by)))
			q.Sum = time.Duration(float64(q.Sum) * float64(count) / float64(q.Count))
			q.Count = count
		}
	}
}

func (s *Summary) statements(old, now *Sample, digests int) {
	s.Total = now.Total.minus(old.Total)
	s.Unread = now.Unread.Since(old.Unread)
	s.LoadSplit = s.Total.setLoad(old.LoadSplit, now.LoadSplit)
	took := now.Histogram.minus(old.Histogram)
	s.withoutProbe(old, now, took)
	s.P50 = took.Quantile(0.5)
	s.P99 = took.Quantile(0.99)
	s.SeenBytes = Increase(now.SeenBytes, old.SeenBytes)
	s.SocketBytes = Increase(now.SocketBytes, old.SocketBytes)
	s.Codes = topCodes(codesBetween(old.Codes, now.Codes))
	s.Running = slices.Clone(now.Running)
	for i := range s.Running {
		s.Running[i].Text = ""
	}

	if digests > 0 {
		s.Digests = activeDigests(old, now)
		s.keepHeaviest(old, now, digests)
	}
}

// meter returns the increase between two readings. The result is unknown unless both are known.
func meter(old, now Meter) Meter {
	if !now.Known || !old.Known {
		return Meter{}
	}
	return Meter{true, Increase(now.Total, old.Total)}
}

func latencyBetween(old, now Latency) Quick {
	if !now.Known || !old.Known {
		return Quick{}
	}
	c := Counts{Calls: now.Count, Busy: now.Sum}.minus(Counts{Calls: old.Count, Busy: old.Sum})
	return Quick{true, c.Calls, c.Busy, now.Histogram.minus(old.Histogram).Quantile(0.99)}
}

// activeDigests returns the digests that ran between two samples, without their percentiles.
func activeDigests(old, now *Sample) []DigestSummary {
	was := make(map[string]*Digest, len(old.Digests))
	for i := range old.Digests {
		was[old.Digests[i].ID] = &old.Digests[i]
	}

	out := make([]DigestSummary, 0, len(now.Digests))
	for i := range now.Digests {
		d := &now.Digests[i]
		before := was[d.ID]
		if before == nil || d.Calls < before.Calls {
			before = &Digest{}
		}

		c := d.Counts.minus(before.Counts)
		load := c.setLoad(before.LoadSplit, d.LoadSplit)
		if c.Calls == 0 && c.Unfinished <= 0 || slices.Contains(now.probeDigests, d.ID) {
			continue
		}

		sum := DigestSummary{ID: d.ID, Operation: d.Operation, Counts: c, BeforeCalls: before.Timed(), BeforeBusy: before.Busy}
		if c.Unfinished.Abs() >= time.Millisecond {
			sum.Load = new(load)
		}
		out = append(out, sum)
	}
	return out
}

// keepHeaviest shortens the result of activeDigests, and adds the percentiles and templates.
func (s *Summary) keepHeaviest(old, now *Sample, digests int) {
	s.Digests = heaviest(s.Digests, digests)
	s.Templates = templatesBetween(old, now, digests)
	for i := range s.Digests {
		before := old.Digest(s.Digests[i].ID)
		d := now.Digest(s.Digests[i].ID)
		if d.Calls < before.Calls {
			before = Digest{}
		}
		s.Digests[i].P99 = d.Histogram.minus(before.Histogram).Quantile(0.99)
	}
}

// heaviest returns the digests with the most total time. It copies them, so that the rest can be garbage
// collected.
func heaviest(d []DigestSummary, keep int) []DigestSummary {
	slices.SortFunc(d, func(a, b DigestSummary) int {
		return cmp.Or(cmp.Compare(max(b.Busy, b.Active()), max(a.Busy, a.Active())), cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.ID, b.ID))
	})
	// A statement that fails immediately, or that precedes a pause, can matter without taking any time.
	if keep >= StepDigests && len(d) > keep {
		for i := keep; i < len(d); i++ {
			if d[i].Errors > d[keep-1].Errors {
				d[i], d[keep-1] = d[keep-1], d[i]
			} else if d[i].Idle > d[keep-2].Idle+d[keep-2].Busy {
				d[i], d[keep-2] = d[keep-2], d[i]
			}
		}
	}
	return slices.Clip(slices.Clone(d[:min(len(d), max(keep, 0))]))
}

func codesBetween(old, now map[string]uint64) (codes []Code) {
	for code, n := range now {
		// Redis Cluster redirects have codes, but are not failures.
		n = Increase(n, old[code])
		if n > 0 && code != "MOVED" && code != "ASK" {
			codes = append(codes, Code{code, n})
		}
	}
	return codes
}

// addCodes adds to a list, which it modifies.
func addCodes(sum, more []Code) []Code {
	for _, c := range more {
		if i := slices.IndexFunc(sum, func(x Code) bool { return x.Code == c.Code }); i >= 0 {
			sum[i].Count += c.Count
		} else {
			sum = append(sum, c)
		}
	}
	return sum
}

func topCodes(c []Code) []Code {
	slices.SortFunc(c, func(a, b Code) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Code, b.Code)) })
	if len(c) > MaxCodes {
		c = slices.Clone(c[:MaxCodes])
	}
	return slices.Clip(c)
}

// Merge combines chronologically ordered summaries, and keeps the given number of digests. Gauges and
// percentiles take the maximum. Limits and replication come from the last summary.
func Merge(all []Summary, digests int) Summary {
	if len(all) == 0 {
		return Summary{}
	}

	out := all[0]
	out.Digests = slices.Clone(out.Digests)
	out.Codes = slices.Clone(out.Codes)
	out.NamedLoad = slices.Clone(out.NamedLoad)
	out.Templates = slices.Clone(out.Templates)
	at := make(map[string]int, len(out.Digests))
	for i, d := range out.Digests {
		at[d.ID] = i
	}

	for i := range all[1:] {
		out.join(&all[i+1], at)
	}

	out.NamedLoad = topLoad(out.NamedLoad, MaxNames)
	out.Digests = heaviest(out.Digests, digests)
	out.Templates = topTemplates(out.Templates, digests)
	out.Codes = topCodes(out.Codes)
	return out
}

// join adds the next summary. at has the index of each digest of s.
func (s *Summary) join(next *Summary, at map[string]int) {
	s.Length += next.Length
	s.Restarts += next.Restarts
	s.Statements = s.Statements || next.Statements
	s.Total.add(next.Total)
	s.LoadSplit = s.LoadSplit.Plus(next.LoadSplit)
	s.Unread = s.Unread.Plus(next.Unread)
	s.P50 = max(s.P50, next.P50)
	s.P99 = max(s.P99, next.P99)
	s.Gauges = s.Gauges.Highest(next.Gauges)
	if len(s.Running) == 0 || len(next.Running) > 0 && next.Running[0].Age >= s.Running[0].Age {
		s.Running = next.Running
	}

	s.Limits = next.Limits
	s.Replication = next.Replication
	s.Supplies = joinSupplies(s.Supplies, next.Supplies)
	s.CPU = s.CPU.plus(next.CPU)
	s.OOMKills += next.OOMKills
	for w := range s.Waits {
		s.Waits[w] = s.Waits[w].plus(next.Waits[w])
	}

	s.Fsync = s.Fsync.plus(next.Fsync)
	s.Block = s.Block.plus(next.Block)
	s.HungVolume.Unanswered = max(s.HungVolume.Unanswered, next.HungVolume.Unanswered)
	s.HungVolume.Threads = max(s.HungVolume.Threads, next.HungVolume.Threads)
	s.SeenBytes += next.SeenBytes
	s.SocketBytes += next.SocketBytes
	s.Lost = s.Lost.plus(next.Lost)
	s.PeerTraffic = s.PeerTraffic.Plus(next.PeerTraffic).Slowest()
	s.Clients = joinClients(s.Clients, next.Clients)
	s.Sessions = s.Sessions.Plus(next.Sessions)
	s.NamedLoad = AddLoad(s.NamedLoad, next.NamedLoad)
	s.Changes = JoinChanges(s.Changes, next.Changes)
	s.Disturbance |= next.Disturbance
	s.ErrorLog = s.ErrorLog.Plus(next.ErrorLog)
	s.Judgment = s.Judgment.Plus(next.Judgment)
	s.Activity = s.Activity.plus(next.Activity)
	s.Templates = addTemplates(s.Templates, next.Templates)
	s.Codes = addCodes(s.Codes, next.Codes)
	s.Reported = s.Reported.plus(next.Reported)
	for _, d := range next.Digests {
		i, ok := at[d.ID]
		if !ok {
			at[d.ID] = len(s.Digests)
			s.Digests = append(s.Digests, d)
			continue
		}
		s.Digests[i].join(&d)
	}
}

func (m Meter) plus(o Meter) Meter { return Meter{m.Known || o.Known, m.Total + o.Total} }

func (q Quick) plus(o Quick) Quick {
	return Quick{q.Known || o.Known, q.Count + o.Count, q.Sum + o.Sum, max(q.P99, o.P99)}
}
