package collect

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxUsageAge is how long the usage of an instance that does little work is reused.
const maxUsageAge = 30 * time.Second

// fewSegments is how many TCP segments health checks may cause between two readings.
const fewSegments = 10

// usageMark has the totals of an instance that show whether its usage can have changed.
type usageMark struct {
	at        time.Time
	processes int
	// work includes the time of statements, because a starved server uses little CPU.
	work    time.Duration
	memory  int64
	traffic state.Traffic
}

// markOf takes the statements from the previous status, because the tick has not read them yet.
func markOf(in *state.InstanceStatus, s *state.Statements, now time.Time) usageMark {
	r := &in.Resources
	return usageMark{
		at: now, processes: len(in.PIDs), work: r.CPUUsage + r.CPUThrottled + s.Load.Total() - s.Load.CPU,
		memory: r.MemoryUsageBytes, traffic: s.Traffic,
	}
}

// usagePace decides which parts of an instance's usage are worth another reading. The zero value reads all.
type usagePace struct {
	// threads and counters are the totals at the last reading of each part.
	threads, counters usageMark
	// waited is true if the last reading found more than littleWork of waiting, which no total has to show.
	waited bool
	// sent is true if it found more than fewSegments. Clients that cannot connect cause segments, but no work.
	sent bool
}

// due reports whether to read the threads, which takes a file for each, and the other counters.
func (p *usagePace) due(now usageMark) (threads, counters bool) {
	threads = p.waited || now.at.Sub(p.threads.at) >= maxUsageAge || now.processes != p.threads.processes ||
		(now.work-p.threads.work).Abs() >= littleWork
	counters = threads || p.sent || now.memory != p.counters.memory || now.traffic != p.counters.traffic
	if threads {
		p.threads = now
	}
	p.counters = now
	return threads, counters
}

func (p *usagePace) observe(before, after *state.Usage) {
	p.waited = waitTime(after)-waitTime(before) >= littleWork || after.Tasks.Uninterruptible > 0
	p.sent = before.Network != nil && after.Network != nil && after.Network.SentSegments-before.Network.SentSegments > fewSegments
}

func waitTime(u *state.Usage) time.Duration {
	total := u.Tasks.RunDelay
	if u.Group != nil && u.Group.Pressure != nil {
		total += u.Group.Pressure.IO.Some + u.Group.Pressure.Memory.Some
	}
	for i := range u.IO {
		total += u.IO[i].Sum
	}
	return total
}
