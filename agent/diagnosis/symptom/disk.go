package symptom

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

const (
	// flushesPerCommit is the flush in progress when a commit arrives, and the commit's own.
	flushesPerCommit = 2
	// These are the lowest rates that matter, per second.
	leastReadBytes    = 100 << 10
	leastWrittenBytes = 1 << 20
	leastRequests     = 50
	leastTempFiles    = 3
)

// Stalled returns the share of the time in which tasks stalled.
func Stalled(s *period.Step, w trend.Wait) float64 { return period.Share(s.Waits[w].Total, s.Length) }

// backgroundIO is the load of the instance's disk waits that no statement reports as its own.
func backgroundIO(s *period.Step) float64 {
	return s.Load(max(0, max(s.Block.Sum, s.Fsync.Sum, s.Waits[trend.IO].Total)-period.Waits(s).Disk))
}

// delegated returns the lost sleep that is a wait for an I/O worker, a log writer or the leader of a group commit.
func delegated(c *period.Comparison) float64 {
	sleep := c.Lost(sleepClasses...)
	if sleep == 0 {
		return 0
	}

	switch serverWaits(c).Family {
	case locktree.Log, locktree.Storage:
		return sleep
	case locktree.NoFamily, locktree.Commit:
		if c.Crept {
			return 0 // the earlier I/O is unknown
		}
		// Any number of sessions can wait for one flush, but only while it lasts.
		flush := c.Added(func(s *period.Step) float64 { return s.Fsync.Mean().Seconds() })
		commits := flushesPerCommit * min(flush*period.CallRate(c.Now), sleep*c.Now.Load(c.Now.Fsync.Sum))
		return min(sleep, max(0, commits, c.Added(backgroundIO)))
	}
	return 0
}

func lostToDisk(c *period.Comparison) float64 { return c.Lost(state.WaitDisk) + delegated(c) }

// DiskWait is a wait for the disk.
type DiskWait struct {
	Symptom
	SlowFsync, SlowDevice bool
	// Hung is true if the volume does not respond at all.
	Hung bool
}

func lacksDisk(s *period.Step) bool {
	return Stalled(s, trend.IO) >= threshold.IOStall.Value() ||
		s.Fsync.Mean() >= threshold.FsyncSlow.Time() || s.Block.Mean() >= threshold.BlockSlow.Time()
}

// FindDiskWait finds a DiskWait.
func FindDiskWait(v *period.View) *DiskWait {
	s := waitFor(v, Disk, lostToDisk, lacksDisk, func(s *period.Step) float64 {
		flush := s.Fsync.Mean()
		return max(Stalled(s, trend.IO), period.Share(flush, flush+threshold.FsyncCritical.Time()))
	})

	hung := v.Event(func(s *period.Step) bool { return s.HungVolume.Unanswered > 0 })
	if hung != nil && (s == nil || hung.Until.IsZero() || hung.Run.Overlaps(s.Run) && !s.Until.IsZero()) {
		return waitForHungVolume(hung)
	}

	if s == nil {
		return nil
	}
	slower := func(now, before trend.Quick) bool {
		return now.Mean().Seconds() >= max(threshold.FsyncFloor.Value(), threshold.SlowFactor.Value()*before.Mean().Seconds())
	}
	w := &DiskWait{Symptom: *s, SlowFsync: slower(s.Now.Fsync, s.Before.Fsync), SlowDevice: slower(s.Now.Block, s.Before.Block)}
	if s.Crept { // the earlier latencies are unknown
		w.SlowFsync = s.Now.Fsync.Mean() >= threshold.FsyncSlow.Time()
		w.SlowDevice = s.Now.Block.Mean() >= threshold.BlockSlow.Time()
	}
	w.Kind = KindIO
	w.Advice = advice.CheckDiskOrCache
	if w.SlowFsync {
		w.Advice = advice.CheckFsync.Then(advice.CheckVolume)
	} else if w.SlowDevice {
		w.Advice = advice.CheckVolume
	}
	return w
}

// waitForHungVolume needs no baseline, because a volume that does not respond is never usual. The kernel counts the wait
// for a file server as sleep, and the waiting threads keep their locks, so the volume holds those accounts.
func waitForHungVolume(c *period.Comparison) *DiskWait {
	// The agent reads a volume only this often, so the waits shortly before its request are also the volume's.
	const unnoticed = 15 * time.Second

	first := &c.View.Steps[c.Run.From]
	asked := first.End().Add(-first.HungVolume.Unanswered)

	run := c.Run
	for run.From > c.View.First && asked.Sub(c.View.Steps[run.From-1].End()) < unnoticed {
		run.From--
	}
	c = c.View.Compare(run).AsChange()

	s := Symptom{Comparison: c, Kind: KindIO, Account: Disk, Loss: period.AtRisk(), Advice: advice.RestoreVolume}
	if c.Now.HungVolume.Threads > 0 {
		s.Loss.Exposed = 1
		s.Holds = all(Sleep, Lock, Statement, Transaction, Threads, Patience, Logins, Sessions, Server)
	}
	return &DiskWait{Symptom: s, Hung: true}
}

// ReadRate is the number of bytes that are read from disk per second.
func ReadRate(s *period.Step) float64 {
	return s.Rate(max(s.Activity.ReadBytes, period.Waits(s).DiskReadBytes))
}

// WriteRate is a lower bound of the bytes that are written per second.
func WriteRate(s *period.Step) float64 {
	return s.Rate(max(s.Activity.WrittenBytes, s.Activity.LogBytes+s.Activity.TempBytes))
}

// hasMoreIO tells more requests from a slower device.
func hasMoreIO(c *period.Comparison) bool {
	requests := func(s *period.Step) float64 { return s.Rate(max(s.Block.Count, s.Fsync.Count)) }
	return c.Rose(ReadRate, leastReadBytes) || c.Rose(WriteRate, leastWrittenBytes) || c.Rose(requests, leastRequests)
}

// Demand is a rise in the instance's own I/O, behind which its statements wait.
type Demand struct {
	Symptom
	// Reads is true if most of it is reads. Misses is true if those are of statements, and Spills if the writes are.
	Reads, Misses, Spills bool
}

// FindDemand finds a Demand.
func FindDemand(v *period.View) *Demand {
	c := v.Slowdown
	if !matters(c, lostToDisk(c)) {
		return nil
	}

	reads := c.Rose(ReadRate, leastReadBytes)
	writes := c.Rose(WriteRate, leastWrittenBytes)
	if !reads && !writes {
		return nil
	}

	d := &Demand{Reads: !writes || c.Added(ReadRate) > c.Added(WriteRate)}
	d.Symptom = Symptom{
		Comparison: c, Kind: KindBackground, Subject: string(Disk), Account: DiskDemand, Holds: all(Disk),
		Holder: byBackground, Advice: advice.LimitBackground,
	}
	// I/O workers read for statements, so the server's cache misses also count.
	misses := func(s *period.Step) float64 { return s.Rate(s.Activity.CacheMisses) }
	own := 2*c.Now.Rate(period.Waits(c.Now).DiskReadBytes) > ReadRate(c.Now)
	d.Misses = d.Reads && (own || c.Rose(misses, 1) && len(c.Now.Sessions.Tasks) == 0)
	d.Spills = !d.Reads && spills(c)
	if d.Misses || d.Spills {
		d.Kind = KindIO
		d.Holder = byStatement
		d.Advice = advice.GrowCache
		d.Digest = c.Victim(state.WaitDisk).ID
		d.Holds.with(Execution)
	}

	if d.Spills {
		d.Advice = advice.ReduceWrites
	}
	return d
}

func spills(c *period.Comparison) bool {
	return c.Rose(func(s *period.Step) float64 { return s.Rate(s.Activity.TempBytes) }, leastWrittenBytes) ||
		c.Rose(func(s *period.Step) float64 { return s.Rate(s.Activity.TempFiles) }, leastTempFiles)
}
