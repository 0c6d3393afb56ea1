package probe

import (
	"time"

	"golang.org/x/sys/unix"
)

// TimeSplit divides the time of statements. The durations add up to that of the statements.
type TimeSplit struct {
	CPU time.Duration
	// RunQueue is time spent waiting for a CPU, including throttling by a CPU limit.
	RunQueue time.Duration
	// Disk is time spent waiting for reads and for fsync.
	Disk time.Duration
	// Client is time spent waiting for the client to take a reply or to send the rest of a request.
	Client time.Duration
	// Asleep is any other sleep, such as for a lock, a replica or another thread.
	Asleep time.Duration
	// Unattributed is time that the counters of one thread cannot explain.
	Unattributed  time.Duration
	DiskReadBytes uint64
	// Queued is time that a request spent in its socket before the server read it.
	Queued time.Duration
}

// kernelTick returns the length of a jiffy, which is the resolution of the coarse clocks.
func kernelTick() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGetres(unix.CLOCK_MONOTONIC_COARSE, &t) // every supported kernel has this clock
	return time.Duration(t.Nano())
}

// TimeSplitLimits describes the time that this kernel leaves unattributed. It is "" if there is none.
func (pr *programs) TimeSplitLimits() string {
	switch {
	case pr.syscalls:
		return "statement time is not split, and excludes queued time; for that, use " + newerKernel
	case !pr.runDelay:
		return "time off the CPU is unattributed, because the kernel does not count run-queue delay (CONFIG_SCHED_INFO)"
	case pr.waits.err != nil:
		return "sleep is unattributed: " + pr.waits.err.Error()
	}
	return ""
}

// split completes the kernel's split of a duration. The system-call programs know only the time
// for which a client was blocked.
func (pr *programs) split(duration, blocked, cpu uint64, spent *queryCoreTimeSplit) TimeSplit {
	if pr.syscalls {
		blocked = min(blocked, duration)
		return TimeSplit{Client: time.Duration(blocked), Unattributed: time.Duration(duration - blocked)}
	}
	return TimeSplit{
		CPU: time.Duration(cpu), RunQueue: time.Duration(spent.RunQueue), Disk: time.Duration(spent.Disk),
		Client: time.Duration(spent.Client), Asleep: time.Duration(spent.Asleep),
		Unattributed: time.Duration(spent.Unattributed), DiskReadBytes: spent.Read, Queued: time.Duration(spent.Queued),
	}
}

func (t *queryCoreTimeSplit) offCPU() uint64 {
	return t.Queued + t.RunQueue + t.Disk + t.Client + t.Asleep + t.Unattributed
}

// RunningStatement is a statement that a server has not answered yet.
type RunningStatement struct {
	// Hash and Digest are as in Record. Digest is 0 if the kernel does not know the text's digest.
	Hash      uint64
	Digest    uint32
	Operation string
	Age       time.Duration
	// Blocked is true while the client does not read the reply.
	Blocked bool
	// Queued is the part of Age before the server read the request.
	Queued time.Duration
	// Waits is a sample of what the statement is doing now. Only its proportions have a meaning.
	Waits TimeSplit
	// Connection is as in Record.
	Connection uint64
}
