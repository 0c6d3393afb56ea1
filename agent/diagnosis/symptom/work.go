package symptom

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Shift is how the work of one digest has changed.
type Shift struct {
	*trend.DigestSummary
	Now, Usual trend.Cost
	// Cores is its use of CPUs. Added is the work that it adds in the way of Account, in sessions.
	Cores, Added float64
	Account      Account
}

// Growth returns the factor by which a call has become more expensive.
func (s Shift) Growth() float64 { return period.Ratio(s.Now.CPU, s.Usual.CPU) }

// isDistinct reports whether a call has become more expensive than a wait elsewhere can explain. A statement that
// mostly waits may spin meanwhile, and a mix of statements changes when some of them are blocked.
func (s Shift) isDistinct() bool {
	t := s.Waits()
	works := 2*(t.CPU+t.RunQueue) >= t.Total()
	grown := s.Growth() >= threshold.ToleratedFactor.Value() && s.Cores >= threshold.WorkLoad.Value()
	return s.Account == Cost && works && grown && !state.IsSpecialDigest(s.ID)
}

func costOf(s *period.Step, d *trend.DigestSummary) trend.Cost {
	calls := max(1, d.Calls)
	return trend.Cost{
		Rate: s.Rate(d.Calls), Mean: d.Mean(), Rows: period.Ratio(d.Rows, d.Timed()),
		CPU: period.Seconds(period.Ratio(d.Waits().CPU.Seconds(), calls)),
	}
}

// usualCost also knows the statements that are usually too cheap to be listed.
func usualCost(c *period.Comparison, d *trend.DigestSummary) trend.Cost {
	usual := costOf(c.Before, period.Digest(c.Before, d.ID))
	if usual.Rate == 0 || len(c.Before.Digests) >= trend.StepDigests {
		stored, _ := c.View.History.Usual(d.ID, c.Since)
		usual.Rate = max(usual.Rate, stored.Rate)
		usual.CPU = cmp.Or(usual.CPU, stored.CPU, stored.Mean)
	}
	return usual
}

// shiftOf measures work as the time on a CPU and, if the disk is in demand, the time that added calls wait for it.
func shiftOf(c *period.Comparison, d *trend.DigestSummary, disk bool) Shift {
	s := Shift{DigestSummary: d, Now: costOf(c.Now, d), Usual: usualCost(c, d), Cores: c.Now.Load(d.Waits().CPU)}
	work := s.Cores
	dearer := threshold.LateFactor // competition for CPU caches makes every call somewhat more expensive
	if disk {
		work = c.Now.Load(d.Waits().CPU + d.Waits().Disk)
		dearer = threshold.ToleratedFactor // and so does each read
	}

	more := period.Ratio(s.Now.Rate, s.Usual.Rate)
	switch heavy := s.Now.CPU >= threshold.HeavyCall.Time() || s.Now.Rate < 1; {
	case s.Growth() >= max(dearer.Value(), more):
		s.Added = work * (1 - 1/s.Growth())
		s.Account = Cost
	case heavy && s.Usual.Rate < threshold.RareRate.Value():
		s.Account = NewWork
		s.Added = work - s.Usual.Rate*s.Usual.CPU.Seconds()
	case s.Now.Rate >= threshold.BusyFactor.Value()*s.Usual.Rate:
		s.Account = Calls
		s.Added = work * period.Share(s.Now.Rate-s.Usual.Rate, s.Now.Rate)
	}
	return s
}

// Work is an increase in the work of an instance. Its account says in which way.
type Work struct {
	Symptom
	// Shifts lists the statements that add it, the largest first. It is empty for background work.
	Shifts []Shift
	// New is true if the first of them is known not to have run before.
	New, OnDisk, MoreRows, Spills bool
}

// StatementCores is the number of CPUs that statements use.
func StatementCores(s *period.Step) float64 { return s.Load(period.Waits(s).CPU) }

// UsedCores is the number of CPUs that the instance uses.
func UsedCores(s *period.Step) float64 { return max(s.Load(s.CPU.Total), StatementCores(s)) }

// FindWork finds the Work behind a slowdown, or else any large increase.
func FindWork(v *period.View) *Work {
	if w := addedWork(v.Slowdown); w != nil {
		return w
	}
	return addedWork(v.Change(func(n *period.Norm) period.Condition {
		usual := n.Of(UsedCores)
		least := max(usual+threshold.HeavyLoad.Value(), threshold.BusyFactor.Value()*usual)
		return func(s *period.Step) bool { return UsedCores(s) >= least }
	}))
}

func addedWork(c *period.Comparison) *Work {
	if c == nil {
		return nil
	}

	w := &Work{Symptom: Symptom{Comparison: c, Holds: Shares{}}}
	w.OnDisk = lostToDisk(c) > c.Lost(state.WaitCPU, state.WaitRunQueue) && hasMoreIO(c)
	w.findShifts()
	// To fill a limit, work must be a large part of the usage. To fill a CPU, it must also be large itself.
	least := threshold.AddedShare.Value() * UsedCores(c.Now)
	if !c.Now.Interval().Throttled() {
		least = max(least, threshold.HeavyLoad.Value())
	}

	// Each call also costs CPU time outside the statement, for the network and for TLS.
	const overhead = 4
	outside := c.Added(UsedCores) - c.Added(StatementCores)
	costly := w.Account == Cost && (matters(c, w.Load) || w.Shifts[0].isDistinct())
	switch {
	case w.Load > max(0, outside)/overhead && (w.Load+max(0, outside) >= least || costly):
		w.describeStatements()
	case outside >= least:
		w.Kind = KindBackground
		w.Account = Background
		w.Holder = byBackground
		w.Advice = advice.LimitBackground
		w.Load = outside
		w.Shifts = nil
		w.OnDisk = false
	default:
		return nil
	}

	// With fewer CPUs, each call also costs somewhat more. The usage then does not rise.
	grown := c.Added(UsedCores) >= least/2 || w.Account != Cost || w.Shifts[0].Growth() >= threshold.SlowFactor.Value()
	w.Holds[CPU] = w.shareOfCPUWait()
	if w.Load+max(0, outside) >= least && grown {
		w.Holds.with(CPU, Threads, Execution)
	}
	if w.OnDisk {
		w.Holds.with(Disk, DiskDemand)
	}
	return w
}

// shareOfCPUWait returns the part of the added wait for a CPU that follows from more expensive calls. On a busy node,
// a call that runs ten times longer also waits ten times longer. Contention alone does not make a call that expensive.
func (w *Work) shareOfCPUWait() float64 {
	var waiting float64

	for _, s := range w.Shifts {
		if s.Account == Cost && s.Growth() >= threshold.ToleratedFactor.Value() {
			waiting += w.Now.Load(s.Waits().RunQueue) * (1 - 1/s.Growth())
		}
	}

	return period.Share(waiting, w.Lost(state.WaitRunQueue))
}

// findShifts keeps the statements of the way that adds the most work.
func (w *Work) findShifts() {
	added := Shares{}
	for i := range w.Now.Digests {
		s := shiftOf(w.Comparison, &w.Now.Digests[i], w.OnDisk)
		if s.ID == state.DigestNone || s.Added <= 0 {
			continue
		}
		w.Shifts = append(w.Shifts, s)
		added[s.Account] += s.Added
		if added[s.Account] > w.Load {
			w.Load = added[s.Account]
			w.Account = s.Account
		}
	}

	w.Shifts = slices.DeleteFunc(w.Shifts, func(s Shift) bool { return s.Account != w.Account })
	slices.SortStableFunc(w.Shifts, func(a, b Shift) int { return cmp.Compare(b.Added, a.Added) })
}

func (w *Work) describeStatements() {
	top := w.Shifts[0]
	var digests []string
	for _, s := range w.Shifts {
		digests = append(digests, s.ID)
	}

	w.findSender(digests...)
	w.Kind = KindHeavy
	w.Holder = byStatement
	w.Digest = top.ID
	w.Distinct = top.isDistinct()
	w.New = w.View.History.IsNew(top.ID, w.Since)
	w.Spills = spills(w.Comparison)
	rows := top.Now.Rows >= threshold.SlowFactor.Value()*max(1, top.Usual.Rows) && !period.IsWrite(top.DigestSummary)
	w.MoreRows = w.Account == Cost && (rows || HasLargerReplies(w.Comparison))
	w.Advice = w.advise()
	if w.Account == Calls {
		w.Kind = KindCalls
		w.Holder = byClients
		if top.Added < w.Load/2 || state.IsSpecialDigest(top.ID) {
			w.Digest = ""
		}
	}

	if w.Account == Cost {
		w.Holds.with(Execution)
	}
	if w.MoreRows {
		w.Holds.with(Replies)
	}
	if r := w.View.Running(); len(r) > 0 && slices.Contains(digests, r[0].Digest) {
		w.Holds.with(Statement)
	}

	if w.holdsLocks(digests) {
		w.Holds.with(Sleep, Deadlock)
	}
	if w.takesOver(top) {
		w.Loss = period.AtRisk()
	}
}

// redisBusy is the answer to nearly every command while a script runs.
const redisBusy = "BUSY"

func (w *Work) advise() advice.Advice {
	switch x := w.Now.Interval(); {
	case w.Account == Calls && x.Saturated():
		return advice.LimitCaller.Then(advice.AddServer)
	case w.Account == Calls && x.Throttled():
		return advice.LimitCaller.Then(raiseCPU(w.Now))
	case w.Account == Calls:
		return advice.LimitCaller.Then(advice.AddCapacity)
	case countOf(w.Now.Codes, redisBusy) > 0:
		return advice.FixError.With(redisBusy)
	case state.IsSpecialDigest(w.Digest):
		return advice.FindStatement
	case w.MoreRows:
		return advice.CheckRowsRequested
	case w.Spills || w.OnDisk && period.IsWrite(w.Shifts[0].DigestSummary):
		return advice.ReduceWrites
	case w.Account == Cost:
		return adviseOnCost(w.Comparison, w.Digest, advice.CheckPlan)
	}
	return advice.LimitStatement
}

// adviseOnCost makes the advice to check a plan specific, if the statement may have lost an index.
func adviseOnCost(c *period.Comparison, digest string, general advice.Advice) advice.Advice {
	if slices.Contains(general, advice.CheckPlan[0]) && c.DroppedIndex(digest) {
		return advice.CheckDroppedIndex
	}
	return general
}

// holdsLocks reports whether lock waits are for these statements. Unless a sampled chain tells, they are if the
// statements became heavy when the waits began, and if their calls are long enough to explain them.
func (w *Work) holdsLocks(digests []string) bool {
	family := serverWaits(w.Comparison).Family
	top := w.Shifts[0]
	if w.Account == Calls || reasons[sleepReason(w.Comparison, family)].Kind != KindLock {
		return false
	}
	if b := w.Now.Sessions.Blocking; b != nil { // a long wait has its own symptom
		return !isLongWait(b) && slices.Contains(digests, b.Chain[0].Digest)
	}
	earlier := w.Prior().Load(period.Digest(w.Prior(), top.ID).Waits().CPU) >= top.Cores/2
	return !earlier && canHold(top.DigestSummary, family) && (top.Calls == 0 || 2*top.Mean() >= w.Victim(sleepClasses...).Mean())
}

// takesOver reports whether an application keeps sending a new query that costs a multiple of all usual work. Unlike
// a batch, a dump or a scheduled report, it does not end by itself, and its callers wait for it.
func (w *Work) takesOver(top Shift) bool {
	least := max(threshold.SecondLoad.Value(), threshold.ToleratedFactor.Value()*StatementCores(w.Before))
	return w.Account == NewWork && w.New && top.Operation == "select" &&
		top.Now.Rate >= threshold.RareRate.Value() && top.Cores >= least
}
