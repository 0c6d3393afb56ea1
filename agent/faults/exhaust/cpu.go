package exhaust

import (
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// pause is how long a thread sleeps when it is ahead of its CPU target. It is well below the CFS
	// period of 100 ms, so that usage is even.
	pause = 5 * time.Millisecond
	// maxCPUBacklog limits how much missed CPU time a throttled thread makes up for. Without it, the load
	// would exceed its target once the instance is idle.
	maxCPUBacklog = 20 * time.Millisecond
)

// burner consumes CPU time.
type burner struct{ gate chan struct{} }

// newBurner starts one thread per requested CPU, rounded up. The threads wait until work is called. All
// memory is allocated here, in the agent's cgroup, and garbage collection is then disabled.
func newBurner(millicores int64) *burner {
	b := &burner{gate: make(chan struct{})}
	threads := int(millicores+999) / 1000
	runtime.GOMAXPROCS(threads + 1)
	var waiting sync.WaitGroup
	// The first thread regulates the CPU time of the whole process, including the Go runtime's overhead.
	// The others regulate only their own share.
	cpus := float64(millicores) / 1000
	cpuClock := int32(unix.CLOCK_PROCESS_CPUTIME_ID)
	for range threads {
		waiting.Add(1)
		go func(cpus float64, cpuClock int32) {
			runtime.LockOSThread()
			waiting.Done()
			<-b.gate
			burn(cpus, cpuClock)
		}(cpus, cpuClock)
		cpus = float64(millicores) / 1000 / float64(threads)
		cpuClock = unix.CLOCK_THREAD_CPUTIME_ID
	}

	waiting.Wait()
	debug.SetGCPercent(-1)
	debug.FreeOSMemory()
	return b
}

func (b *burner) work() error {
	close(b.gate)
	select {}
}

// burn loops forever, spinning and sleeping so that the given CPU clock advances by cpus seconds per
// second. It compensates for scheduling delays.
func burn(cpus float64, cpuClock int32) {
	began := clock(unix.CLOCK_MONOTONIC)
	used := clock(cpuClock)
	rest := unix.NsecToTimespec(int64(pause))
	x := uint64(88172645463325252)
	for {
		now := clock(unix.CLOCK_MONOTONIC)
		spent := clock(cpuClock)
		owed := time.Duration(cpus*float64(now-began)) - (spent - used)
		if late := owed - maxCPUBacklog; late > 0 {
			began += time.Duration(float64(late) / cpus)
		}
		if owed > 0 {
			spin(&x)
			continue
		}
		// time.Sleep would use CPU on other threads. A Go runtime signal may end this sleep early, which
		// is harmless.
		_ = unix.Nanosleep(&rest, nil)
	}
}

// spin keeps a CPU busy for tens of microseconds by running xorshift on a nonzero value. It stores the
// result, so that the compiler cannot remove the loop.
func spin(from *uint64) {
	x := *from
	for range 10_000 {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
	}
	*from = x
}
