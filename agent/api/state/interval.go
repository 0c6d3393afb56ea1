package state

import "time"

// Thresholds of the judgments of an Interval. `mooringctl explain --help` gives their reasons.
const (
	// ThrottledAbove is a share of the CPU demand.
	ThrottledAbove = 0.1
	// ContendedAbove is a share of the runnable time, and ContendedThreads an average number of waiting threads.
	ContendedAbove   = 0.3
	ContendedThreads = 0.1
	// DiskBoundAbove is a share of the interval.
	DiskBoundAbove = 0.2

	// saturatedAbove is a share of the CPUs that the server can use. A busy node takes the rest.
	saturatedAbove = 0.8
	// idleCores covers the background work of a server without clients.
	idleCores = 0.05
)

// Interval is what one instance did in one tick, or in a longer period. Every feature that judges an instance uses
// its methods, so that they cannot disagree. The zero value means that nothing was measured.
type Interval struct {
	Length time.Duration

	// HasCgroup is true if CPU, ThrottledTime and OOMKills are known.
	HasCgroup          bool
	CPU, ThrottledTime time.Duration
	// UsableMillicores is as in Resources.
	UsableMillicores int64
	// OOMKills includes a kill that ended the container.
	OOMKills  int64
	Restarted bool

	// RunDelay is how long threads waited for a CPU, and IOTime how long block I/O or fsync took. IOStall is from
	// io.pressure, if HasPressure is true. They are read every few ticks, so a tick has their latest rate.
	RunDelay, IOTime, IOStall time.Duration
	HasPressure               bool

	// HasStatements is true if Calls, Time and Running are known. Calls and Time cover the finished requests other
	// than those of the active probe. Use Waits to interpret Time.
	HasStatements bool
	Calls         uint64
	Time          TimeSplit
	Running       int
	// HasLong is true if a long statement was running at either end. Time has none of it before it ends, and then all of
	// it. Elapsed has the statement time that passed in the interval. See Active.
	HasLong bool
	Elapsed TimeSplit

	Disturbance Disturbance
	// LastDisturbed is the end of the latest interval that was Disturbed, or zero. It is set only for ticks.
	LastDisturbed time.Time
}

// Disturbance is a set of deliberate actions that make measurements unrepresentative.
type Disturbance uint8

// The disturbances.
const (
	// DisturbedByFault is a fault on the instance or on its whole node.
	DisturbedByFault Disturbance = 1 << iota
	// DisturbedByResize is a resize or a memory migration that the agent is carrying out.
	DisturbedByResize
	// DisturbedByNewLimits is a change of the limits or the cpuset by any writer, other than a cap.
	DisturbedByNewLimits
)

// Plus combines v with the interval that follows it. A part that was not measured adds only its events.
func (v Interval) Plus(next Interval) Interval {
	next.OOMKills += v.OOMKills
	next.Restarted = next.Restarted || v.Restarted
	next.Disturbance |= v.Disturbance
	if v.HasCgroup != next.HasCgroup || v.HasStatements != next.HasStatements {
		return next // rates over both would be too low
	}

	next.Length += v.Length
	next.CPU += v.CPU
	next.ThrottledTime += v.ThrottledTime
	next.RunDelay += v.RunDelay
	next.IOTime += v.IOTime
	next.IOStall += v.IOStall
	next.Calls += v.Calls
	if v.HasLong || next.HasLong {
		next.Elapsed = next.Active().Plus(v.Active())
		next.HasLong = true
	}

	next.Time = next.Time.Plus(v.Time)
	return next
}

// Active returns the statement time of the interval, including that of the statements that are still running.
func (v Interval) Active() TimeSplit {
	if v.HasLong {
		return v.Elapsed
	}
	return v.Time
}

// Finished returns the interval with the whole time of the statements that ended in it, for figures per call.
func (v Interval) Finished() Interval {
	v.HasLong = false
	v.Elapsed = TimeSplit{}
	return v
}

// Load divides d by the length. The result is an average concurrency, such as busy CPUs or waiting sessions.
func (v Interval) Load(d time.Duration) float64 { return ratio(d, v.Length) }

func ratio(part, whole time.Duration) float64 {
	if whole <= 0 {
		return 0
	}
	return float64(part) / float64(whole)
}

// Measured reports whether the instance's resource usage is known.
func (v Interval) Measured() bool { return v.Length > 0 && v.HasCgroup }

// Disturbed reports whether a fault or a resize affected the interval.
func (v Interval) Disturbed() bool { return v.Disturbance != 0 }

// Idle reports whether the instance is known to have had no work.
func (v Interval) Idle() bool {
	return v.Measured() && v.HasStatements && v.Calls == 0 && v.Running == 0 && v.Load(v.CPU+v.ThrottledTime) < idleCores
}

// ThrottledShare returns the share of the CPU demand that the instance's limit did not serve.
func (v Interval) ThrottledShare() float64 { return ratio(v.ThrottledTime, v.ThrottledTime+v.CPU) }

// Throttled reports whether the instance's CPU limit slows it down.
func (v Interval) Throttled() bool { return v.ThrottledShare() >= ThrottledAbove }

// Saturated reports whether the server uses all the CPUs that it can. It then queues work itself, so the kernel shows
// neither throttling nor run delay.
func (v Interval) Saturated() bool {
	return v.UsableMillicores > 0 && oneCPU*v.Load(v.CPU) >= saturatedAbove*float64(v.UsableMillicores)
}

// ContendedShare returns the share of their runnable time that threads waited for a CPU.
func (v Interval) ContendedShare() float64 { return ratio(v.RunDelay, v.RunDelay+v.CPU) }

// WaitsForCPU reports whether threads wait for busy CPUs. Throttling also adds run delay, so it excludes this.
func (v Interval) WaitsForCPU() bool {
	return v.HasCgroup && !v.Throttled() && v.ContendedShare() >= ContendedAbove && v.Load(v.RunDelay) >= ContendedThreads
}

// WaitsForDisk reports whether the instance spends much of its time waiting for I/O.
func (v Interval) WaitsForDisk() bool {
	if v.HasPressure {
		return v.Load(v.IOStall) >= DiskBoundAbove
	}
	return v.Load(v.Waits().Disk) >= DiskBoundAbove
}

// QueuedForCPU returns the share of the queued time that a lack of CPU explains. Requests also queue behind locks
// and slow statements.
func (v Interval) QueuedForCPU() (share float64) {
	if v.Throttled() || v.Saturated() {
		return 1 // no thread runs to read them
	}
	t := v.Active()
	if ahead := ratio(t.RunQueue, t.Total()-t.Queued); ahead >= ContendedAbove {
		share = ahead // the statements ahead in the queue wait for a CPU
	}
	if v.WaitsForCPU() {
		share = max(share, min(1, ratio(v.RunDelay-t.RunQueue, t.Queued)))
	}
	return share
}

// Estimated reports whether most statement time has no wait class, as for TiDB, OceanBase and the system call mode.
// Waits then uses the counters of the cgroup and the threads, which include background work.
func (v Interval) Estimated() bool {
	t := v.Active()
	return t.Unattributed > (t.Total()-t.Queued-t.Client)/2
}

// EstimatedNote is the text for evidence that is Estimated.
const EstimatedNote = "estimated from the counters of the cgroup and its threads"

// Waits returns Active by cause. RunQueue has all waiting for a CPU, and Queued only what that does not explain.
func (v Interval) Waits() TimeSplit {
	t := v.Active().WithQueuedForCPU(v.QueuedForCPU())
	if !v.Estimated() {
		return t
	}

	// IOTime adds up parallel requests, also those for which no statement waits.
	maxDisk := max(v.Length, t.Unattributed)
	if v.HasPressure {
		maxDisk = time.Duration(v.Load(v.IOStall) * float64(maxDisk))
	}

	counted := TimeSplit{
		CPU:      max(0, v.CPU-t.CPU),
		RunQueue: max(0, max(v.RunDelay, v.ThrottledTime)-t.RunQueue),
		Disk:     max(0, max(v.IOStall, min(v.IOTime, maxDisk))-t.Disk),
	}
	if counted.Total() > t.Unattributed {
		counted = counted.Scaled(t.Unattributed)
	}
	if v.Saturated() {
		counted.RunQueue += max(0, t.Unattributed-counted.Total())
	}

	t.Unattributed = max(0, t.Unattributed-counted.Total())
	return t.Plus(counted)
}

// WithQueuedForCPU moves a share of the queued time to RunQueue. See Interval.QueuedForCPU.
func (t TimeSplit) WithQueuedForCPU(share float64) TimeSplit {
	part := time.Duration(share * float64(t.Queued))
	t.RunQueue = t.RunQueue + part
	t.Queued = t.Queued - part
	return t
}

// Change is an event that can explain why an instance behaves differently.
type Change struct {
	Time time.Time
	Kind ChangeKind
	// Detail contains no statement text. Digest identifies the statement of a ChangeDDL, if it is known.
	Detail, Digest string
}

// ChangeKind is the kind of a Change.
type ChangeKind string

// The kinds of changes.
const (
	ChangeDDL     ChangeKind = "ddl"
	ChangeRestart ChangeKind = "restart"
	ChangeRole    ChangeKind = "role"
	ChangeResize  ChangeKind = "resize"
	ChangeCap     ChangeKind = "cap"
	ChangePlan    ChangeKind = "plan"
	ChangeFault   ChangeKind = "fault"
	ChangeSetting ChangeKind = "setting"
)
