package wording

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// CPUWait words a wait for a CPU.
func CPUWait(t *Text, s *symptom.CPUWait) {
	x := s.Now.Interval()
	used := "used " + Cores(x.Load(x.CPU)) + " over " + units.Duration(x.Length)
	switch {
	case s.Saturated:
		t.say("CPU saturation: %s", t.view.Engine.Sizing().CPUCeiling(x.UsableMillicores))
		t.fact("%s", used)
		t.consequence = ", so its CPUs are saturated"
	case s.Kind == symptom.KindThrottled:
		t.say("throttled by cpu.max: %s of CPU demand is not served at the CPU limit", units.Percent(x.ThrottledShare()))
		t.fact("throttling withheld %s, %s, %s", Cores(x.Load(x.ThrottledTime)), used, cpuLimit(s.Now))
		t.consequence = ", so the CPU limit is exhausted"
	case x.WaitsForCPU():
		t.say("CPU contention: threads wait for a CPU %s of their runnable time, without throttling",
			units.Percent(x.ContendedShare()))
		t.fact("%s waiting in the run queue on average, %s", threads(x.Load(x.RunDelay)), used)
	default:
		t.spend(s.Now, state.WaitRunQueue)
		t.fact("%s", used)
	}
	t.waiter(s.Comparison, state.WaitRunQueue)
}

func cpuLimit(s *period.Step) string {
	if m := s.Limits.CPUMillicores; m > 0 {
		return "limit " + Cores(float64(m)/1000)
	}
	return "no limit"
}

func (t *Text) spend(s *period.Step, class state.WaitClass) {
	t.say("statements spend %s of their time %s", units.Percent(period.Waits(s).Share(class)), class.Label())
	t.figure("statement time over %s: %s", units.Duration(s.Length), split(period.Waits(s)))
}

// Backlog words requests that the server does not read.
func Backlog(t *Text, s *symptom.Symptom) {
	t.spend(s.Now, state.WaitQueued)
	t.say(" before the server reads them")
	t.tasks(s.Comparison)
	d := period.Largest(s.Now.Digests, func(d *trend.DigestSummary) float64 { return float64(d.Active() - d.Waits().Queued) })
	if s.Now.Load(d.Active()-d.Waits().Queued) >= threshold.HeavyLoad.Value() {
		t.say(", behind a statement that occupies its threads")
		t.digest = d.ID
		t.fact("digest %s occupies the server's threads the longest", d.ID)
		t.statement(s.Now, d.ID)
	}
}

// DiskWait words a wait for the disk.
func DiskWait(t *Text, s *symptom.DiskWait) {
	if s.Hung {
		t.hungVolume(s.Now.HungVolume)
		return
	}

	switch {
	case s.SlowFsync:
		t.say("fsync is slow: the disk takes %s on average", units.Duration(s.Now.Fsync.Mean()))
	case s.SlowDevice:
		t.say("the block device is slow: disk I/O takes %s on average", units.Duration(s.Now.Block.Mean()))
	default:
		t.say("statements wait for disk I/O")
	}
	t.consequence = ", so other I/O waits"
	latency := func(name string, now, before trend.Quick) {
		if now.Count == 0 {
			return
		}
		line := fmt.Sprintf("%s mean %s, p99 %s, %s", name, units.Duration(now.Mean()), units.Duration(now.P99),
			units.Rate(s.Now.Rate(now.Count)))
		if before.Count > 0 {
			line += fmt.Sprintf(", normally %s and %s", units.Duration(before.Mean()), units.Rate(s.Before.Rate(before.Count)))
		}
		t.fact("%s", line)
	}
	latency("fsync", s.Now.Fsync, s.Before.Fsync)
	latency("block I/O", s.Now.Block, s.Before.Block)
	t.waiter(s.Comparison, state.WaitDisk)
	t.pressure(s.Now, trend.IO, "I/O")
	t.figure("%s waiting for it on average, over %s", sessions(s.Now.Load(period.Waits(s.Now).Disk)), units.Duration(s.Now.Length))
}

func (t *Text) hungVolume(v state.HungVolume) {
	t.say("the storage of the data or log volume does not respond")
	t.complete = true
	t.fact("the agent's own request to its file system has had no answer for %s", units.Duration(v.Unanswered))

	if v.Threads > 0 {
		t.fact("%s of the server waiting for a file system", units.Counted(v.Threads, "thread"))
	}
}

func (t *Text) pressure(s *period.Step, w trend.Wait, name string) {
	if share := symptom.Stalled(s, w); share > 0 {
		t.figure("at least one task stalled on %s for %s of %s (%s.pressure)", name, units.Percent(share), units.Duration(s.Length), w)
	}
}

// Demand words a rise in the instance's own I/O.
func Demand(t *Text, s *symptom.Demand) {
	verb := "writes"
	rate := symptom.WriteRate
	if s.Reads {
		verb = "reads"
		rate = symptom.ReadRate
	}

	switch {
	case s.Misses:
		t.say("the same statements read more from disk, because their data is not in the cache")
	case s.Spills:
		t.say("statements spill to temporary files on disk")
	default:
		t.say("%s of the server or another process in its container keep the disk busy", verb)
		t.tasks(s.Comparison)
	}

	t.fact("%s: %s, normally %s", verb, byteRate(rate(s.Now)), byteRate(rate(s.Before)))
	t.waiter(s.Comparison, state.WaitDisk)
	t.shared = t.facts
}

// MemoryShortage words a lack of memory.
func MemoryShortage(t *Text, s *symptom.MemoryShortage) {
	switch l := s.Now.Limits; {
	case s.Near:
		t.say("memory is near its limit: %s of it cannot be reclaimed", units.Percent(symptom.MemoryUse(s.Now)))
	case s.Lowered:
		t.say("the memory limit was lowered to %s, and the cache no longer holds the data", units.Bytes(l.MemoryBytes))
	default:
		t.say("stalled on memory %s of the time", units.Percent(symptom.Stalled(s.Now, trend.Memory)))
	}
	t.fact("%s is in use and not reclaimable, %s", units.Bytes(s.Now.Limits.MemoryInUse), memoryLimit(s.Now))
	t.pressure(s.Now, trend.Memory, "memory")
}

func memoryLimit(s *period.Step) string {
	if s.Limits.MemoryBytes <= 0 {
		return "no limit"
	}
	return fmt.Sprintf("%s of the limit of %s", units.Percent(symptom.MemoryUse(s)), units.Bytes(s.Limits.MemoryBytes))
}

// OOMKill words a kill for lack of memory.
func OOMKill(t *Text, s *symptom.Symptom) {
	t.say("the kernel's OOM killer terminated processes of this instance")
	t.fact("%d killed within %s (memory.events oom_kill), limit %s",
		s.Now.OOMKills, units.Duration(s.Now.Length), units.Bytes(s.Now.Limits.MemoryBytes))
	if s.Digest != "" {
		t.say(" while a long statement ran")
		t.digest = s.Digest
		t.statement(s.Now, s.Digest)
	}
}

// RemoteMemory words memory on another NUMA node.
func RemoteMemory(t *Text, s *symptom.Symptom) {
	l := s.Now.Limits
	t.say("%s of memory is on a different NUMA node than the instance's CPUs", units.Percent(1-l.LocalShare))
	t.fact("local share %s at the end of %s, of %s in use", units.Percent(l.LocalShare), units.Duration(s.Now.Length),
		units.Bytes(l.MemoryInUse))
}

// Shortage words a supply that runs out.
func Shortage(t *Text, s *symptom.Shortage) {
	t.title = shortageTitle(t.view.Engine, s.Supply)
	t.facts = shortageEvidence(s.Supply, t.view.Identify)
	t.shared = t.facts
}
