package probe

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// slowDiskWait is the age from which one thread's disk wait may explain why others sleep for a second.
const slowDiskWait = 100 * time.Millisecond

// threadCounters is a reading of a thread's time on a CPU, in the run queue and in disk waits, and of its bytes read.
type threadCounters struct {
	at, ran, delay, disk time.Duration
	read                 uint64
}

// threadReading is a thread's counters, and RunningStatement.Waits of its request at that time.
type threadReading struct {
	threadCounters
	waits TimeSplit
}

// threadSampler determines the wait class of running statements from the state of their threads. The kernel
// splits a statement's time only at a receive or send.
type threadSampler struct {
	proc kernel.ProcFS
	now  time.Duration
	// abilities are the flags of server_rules that describe the node.
	abilities uint32
	// waits is nil if disk waits are not known.
	waits map[uint32]queryCoreThreadWaits
	// slowDisk has the slots of the servers with a thread in a long disk wait.
	slowDisk          map[uint32]bool
	previous, current map[uint32]threadReading
	buffer            [512]byte
}

func (sa *sampler) newThreadSampler(now time.Duration) *threadSampler {
	t := &threadSampler{
		proc: sa.proc, now: now, abilities: sa.abilities(),
		slowDisk: map[uint32]bool{}, previous: sa.samples, current: make(map[uint32]threadReading, len(sa.samples)),
	}
	sa.samples = t.current
	if !sa.waits.attached() {
		return t
	}
	if all, err := kernel.Contents[uint32, queryCoreThreadWaits](sa.coll.Maps["waits"]); err == nil {
		t.waits = all
	}

	for thread, w := range t.waits {
		if w.Depth > 0 && !t.slowDisk[w.Slot] && now-time.Duration(w.Since) >= slowDiskWait && t.state(thread) == 'D' {
			t.slowDisk[w.Slot] = true
		}
	}
	return t
}

// sample reads the thread of a request.
func (t *threadSampler) sample(r *threadRequest) threadReading {
	old, now := t.readCounters(r)
	return threadReading{now, t.waitsBetween(r, old, now)}
}

func (t *threadSampler) waitsBetween(r *threadRequest, old, now threadCounters) TimeSplit {
	w := t.waits[r.thread]
	switch state := t.state(r.thread); {
	case state == 'R' && t.abilities&ruleRunDelay != 0:
		// A thread that has not run at all is still in the queue, and its delay is not counted yet.
		return TimeSplit{CPU: max(0, now.ran-old.ran), RunQueue: max(1, now.delay-old.delay)}
	case w.Depth > 0:
		return TimeSplit{Disk: 1}
	case time.Duration(w.Assisted) >= old.at:
		disk := max(0, now.disk-old.disk)
		awake := now.ran - old.ran + now.delay - old.delay
		return TimeSplit{Disk: disk, Unattributed: max(0, now.at-old.at-awake-disk)}
	case state == 'S' && now.read == old.read && !t.sleepIsUnclear(r): // reads can be asynchronous
		return TimeSplit{Asleep: 1}
	}
	return TimeSplit{Unattributed: 1}
}

// sleepIsUnclear reports whether a sleeping thread may be waiting for a disk, a worker or its client.
func (t *threadSampler) sleepIsUnclear(r *threadRequest) bool {
	return t.waits == nil || t.slowDisk[r.slot] || time.Duration(t.waits[r.thread].Delegated) >= r.started || r.mayPoll ||
		r.mongo && t.abilities&ruleSendWaits == 0 && !t.waitsOnFutex(r.thread)
}

// waitsOnFutex reports whether a thread waits for another thread, and so not in a send that the probe cannot see.
func (t *threadSampler) waitsOnFutex(thread uint32) bool {
	return bytes.Contains(t.read(thread, "wchan"), []byte("futex"))
}

// readCounters returns the counters of a request's thread at the previous sample, and now.
func (t *threadSampler) readCounters(r *threadRequest) (old, now threadCounters) {
	thread := r.thread
	now = threadCounters{at: t.now, disk: time.Duration(t.waits[thread].Disk), read: r.read}
	_, read, _ := strings.Cut(string(t.read(thread, "io")), "read_bytes:")
	// The kernel may lack these counters.
	_, _ = fmt.Sscan(read, &now.read)
	_, _ = fmt.Sscan(string(t.read(thread, "schedstat")), &now.ran, &now.delay)
	last, known := t.lastReading(r)

	old = last.threadCounters
	if !known {
		// The probe does not save the run time, so the first sample assumes that the thread has not slept.
		old = threadCounters{at: r.served, delay: r.delay, read: r.read}
		old.ran = now.ran - (now.at - old.at) + (now.delay - old.delay)
	}

	return old, now
}

// state returns the letter after the name in /proc/PID/stat, or 0 if the thread has exited.
func (t *threadSampler) state(thread uint32) byte {
	stat := t.read(thread, "stat")
	if i := bytes.LastIndexByte(stat, ')'); i >= 0 && i+2 < len(stat) {
		return stat[i+2]
	}
	return 0
}

// read returns the start of a thread's file, or nil if it has exited. The result is valid until the next call.
// os.ReadFile would need three times as many system calls.
func (t *threadSampler) read(thread uint32, name string) []byte {
	fd, err := unix.Open(t.proc.Path(int(thread), "task", strconv.Itoa(int(thread)), name), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	n, _ := unix.Read(fd, t.buffer[:])
	return t.buffer[:max(0, n)]
}
