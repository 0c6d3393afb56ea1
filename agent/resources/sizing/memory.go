package sizing

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// memoryShrinkAfter is long, because no resize is as fast as a sudden allocation.
	memoryShrinkAfter = 24 * time.Hour
	// readPeriod is the period over which disk reads are evaluated.
	readPeriod = time.Minute
	// A larger cache must reduce reads per statement to helpfulRatio, on average over trialPeriods once it is full.
	helpfulRatio = 0.9
	trialPeriods = 3
	// trialLasts lets a failed trial reach a weekly change window.
	trialLasts = 8 * 24 * time.Hour
	// Statements that read must end at least every maxReadGap. Otherwise the reads come from single scans.
	maxReadGap = 15 * time.Second
	// An OOM kill calls for growth for killReported. It prevents decreases until a monthly job has run again.
	killReported   = 24 * time.Hour
	killRemembered = 35 * 24 * time.Hour
	// A server that rejects writes when its cache is full grows at dataFullPercent.
	dataFullPercent = 80
	// cacheFollowsWithin is how long after the limit the cache may be resized and read again.
	cacheFollowsWithin = time.Minute
)

type memoryHistory struct {
	limit    int64
	shortage memoryShortage
	need     peak
	// wantedAt is the bytes read per statement in the last period, if the cache was too small then.
	wantedAt float64
	trial    cacheTrial
	kill     oomKill
	// cacheSize is the size of the server's cache in the last sample, and previousCache that at the previous limit.
	cacheSize, previousCache int64
}

// oomKill is the latest kill at the container's own limit. The zero value is none.
type oomKill struct {
	limit int64
	age   time.Duration
}

func (k *oomKill) add(s *Sample) {
	k.age += s.Length
	if s.KilledAt > 0 || k.age > killRemembered {
		*k = oomKill{limit: s.KilledAt}
	}
}

// memoryShortage is the evidence that is valid only for one limit.
type memoryShortage struct {
	full  time.Duration
	reads reads
	// cache is the finding of the last complete period.
	cache state.Demand
}

// cacheTrial checks whether growth for the cache has helped.
type cacheTrial struct {
	// before and after are bytes read per statement. before is 0 without a trial.
	before, after float64
	periods       int
}

// reads sums the samples of one readPeriod.
type reads struct {
	length            time.Duration
	statements, bytes uint64
	// These are statement times.
	disk, total time.Duration
	// gap is the time since a statement with reads ended.
	gap, longestGap time.Duration
	// These are the values of the first sample.
	memoryUsed, unreclaimable int64
}

func (r *reads) add(s *Sample) {
	if r.length == 0 {
		r.memoryUsed = s.MemoryUsed
		r.unreclaimable = s.Unreclaimable
	}

	r.length += s.Length
	r.statements += s.Statements
	t := s.Finished
	r.bytes += t.DiskReadBytes
	r.disk += t.Disk
	r.total += t.CPU + t.Disk + t.Client + t.Asleep
	r.gap = streak(r.gap, s.Length, t.Disk <= (t.CPU+t.Disk)/10 || t.DiskReadBytes == 0)
	r.longestGap = max(r.longestGap, r.gap)
}

// atPeak returns the usage while the server has forked, if it does that.
func (s *Sample) atPeak() Memory {
	m := s.Memory
	if s.Server.ForkBytes > 0 {
		m.Unreclaimable = max(m.Unreclaimable, s.Server.UsedBytes+s.Server.ForkBytes)
	}
	return m
}

// least returns the smallest limit that would not have to grow.
func (h *memoryHistory) least(s *Sample) int64 {
	return roundUp(max(s.atPeak().Least(), h.kill.limit*3/2), memoryUnit)
}

func (h *memoryHistory) decide(c Config, s *Sample) state.Demand {
	if s.MemoryLimit <= 0 {
		return keep(state.DemandNoLimit, "the container has no memory limit")
	}
	if s.MemoryLimit != h.limit {
		var trial cacheTrial
		if s.MemoryLimit > h.limit {
			trial.before = h.wantedAt
		}
		*h = memoryHistory{limit: s.MemoryLimit, trial: trial, kill: h.kill, previousCache: h.cacheSize}
	}
	h.cacheSize = s.Server.Bytes
	h.need.add(s.atPeak().Enough(), s.Length, memoryShrinkAfter)
	if h.need.elapsed > trialLasts {
		h.trial = cacheTrial{}
	}
	if d, found := h.emergency(c, s); found {
		h.wantedAt = 0
		return d
	}
	isolation := s.Isolation
	isolation.CPUNeighbor = false // it changes neither reads nor disk waits
	if d, found := isolation.interference(); found {
		h.shortage.reads = reads{}
		h.shortage.cache = state.Demand{}
		return d
	}

	h.shortage.reads.add(s)
	if h.shortage.reads.length >= readPeriod {
		h.evaluateReads(c, s)
	}

	smaller := roundUp(Smaller(h.limit), memoryUnit)
	switch {
	case h.trial.periods >= trialPeriods && h.kill.limit == 0:
		return want(0, state.DemandCacheIneffective, "statements read %s each before memory grew, and %s afterward",
			formatBytes(h.trial.before), formatBytes(h.trial.after))
	case h.shortage.cache.Wanted > 0:
		return h.shortage.cache
	case h.kill.limit > 0:
		return keep(state.DemandSteady, "an OOM kill at "+formatBytes(float64(h.kill.limit))+" prevents decreases")
	case h.need.elapsed >= memoryShrinkAfter && h.need.highest(memoryShrinkAfter) <= smaller && smaller < h.limit:
		return want(smaller, state.DemandLowUsage, "for a day, the working set was small and statements rarely waited for reads")
	case h.trial.before > 0:
		return keep(state.DemandSteady, "checking whether the larger cache reduces disk reads")
	}
	return steady()
}

// emergency reports a lack of memory that ends processes or fails writes, whatever statements wait for.
func (h *memoryHistory) emergency(c Config, s *Sample) (_ state.Demand, found bool) {
	m := s.atPeak()
	cache := s.Server
	h.shortage.full = streak(h.shortage.full, s.Length, m.Least() > h.limit)
	outdated := cache.Bytes == h.previousCache && h.need.elapsed < cacheFollowsWithin
	dataPercent := 100 * cache.UsedBytes / max(1, cache.Bytes)
	dataFull := cache.RejectsWrites && cache.Bytes > 0 && dataPercent >= dataFullPercent && !outdated
	const dataEvidence = "the data takes %d%% of maxmemory, at which the server rejects writes"
	switch {
	case h.limit < h.kill.limit*3/2 && h.kill.age < killReported:
		// The kill hides how much the process wanted.
		return want(roundUp(2*h.kill.limit, memoryUnit), state.DemandOOMKilled,
			"a process was OOM-killed at the limit of %s", formatBytes(float64(h.kill.limit))), true
	case dataFull && c.CacheFollows:
		forked := 2 * cache.UsedBytes * 100 / fullPercent // writes during a snapshot can copy every page
		return want(roundUp(max(h.limit*3/2, forked), memoryUnit), state.DemandCacheFull, dataEvidence, dataPercent), true
	case h.shortage.full >= growAfter:
		return want(m.Grown(), state.DemandNearLimit,
			"unreclaimable memory reaches %d%% of the limit", 100*m.Unreclaimable/h.limit), true
	case dataFull:
		return want(0, state.DemandCacheFull, dataEvidence+"; raise it, or set autoscale.cache to Follow", dataPercent), true
	}
	return state.Demand{}, false
}

// evaluateReads ends a period. It uses the bytes that statements read, because direct I/O causes no refaults.
func (h *memoryHistory) evaluateReads(c Config, s *Sample) {
	r := h.shortage.reads
	h.shortage.reads = reads{}
	h.shortage.cache = state.Demand{}
	h.wantedAt = 0
	// Disk waits include fsync, which no cache shortens, so the reads must be significant too.
	diskBound := r.disk > r.total/4 && int64(r.bytes) > h.limit/100 && r.longestGap <= maxReadGap
	if diskBound {
		h.need.add(h.limit, 0, memoryShrinkAfter)
	}
	warming := max(s.MemoryUsed-r.memoryUsed, s.Unreclaimable-r.unreclaimable) > int64(r.bytes/10)
	if r.statements == 0 || r.total == 0 || warming || h.trial.periods >= trialPeriods {
		return
	}
	each := float64(r.bytes) / float64(r.statements)
	if t := &h.trial; t.before > 0 {
		t.after += each / trialPeriods

		t.periods++
		if t.periods < trialPeriods || t.after > helpfulRatio*t.before {
			return
		}
	}
	h.trial = cacheTrial{}
	if pageCacheFull := 10*s.MemoryUsed >= 9*h.limit; diskBound && (pageCacheFull || c.CacheFollows) {
		h.wantedAt = each
		h.shortage.cache = want(roundUp(h.limit*3/2, memoryUnit), state.DemandCacheTooSmall,
			"with a full cache, statements read %s each and waited for the disk for %.0f%% of their time",
			formatBytes(each), 100*r.disk.Seconds()/r.total.Seconds())
	}
}
