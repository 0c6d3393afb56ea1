package placement

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/numa"
)

const (
	// The delay before a rejected placement is retried doubles from firstBackoff to lastBackoff.
	firstBackoff = 10 * time.Second
	lastBackoff  = 5 * time.Minute
	// foregroundWait is how long the reconciler waits for one instance before it continues with the next. A
	// large migration takes minutes, and is polled after each tick.
	foregroundWait = 3 * time.Second
)

// tracker holds the reconciler's state of each instance, by instance ID. Any goroutine can read it.
type tracker struct {
	watcher    *writer.Watcher
	mu         sync.Mutex
	byInstance map[string]*tracked
}

// tracked is the reconciler's state of one instance. Only the reconciler writes it. The tracker's lock
// guards the fields that other goroutines read.
type tracked struct {
	cgroupID     uint64
	policy, numa string
	// nodes is where the instance was last placed or found. The reconciler keeps it there.
	nodes numa.CPUSet
	// confined is set if the instance was on those nodes at the last check.
	confined bool
	// next is the time of the next attempt, and wait is the backoff after the next failure.
	next time.Time
	wait time.Duration
	// migrated is set once the memory of the confined instance has migrated. The previous agent may have
	// stopped before that.
	migrated bool
	// conflict suspends placement after repeated overwrites, or after a migration was rolled back.
	conflict writer.Conflict
	// shared is the kubelet's shared CPU pool when it last rewrote the cpuset.
	shared numa.CPUSet
	// cpusCheckedAt is when the instance's CPUs were last checked.
	cpusCheckedAt time.Time
	// fingerprint identifies the CPU allocation at that check.
	fingerprint string
	// cpusErr is the error of that check, and cpus is the last observed CPU list.
	cpusErr, cpus string
	// share holds the CPUs last assigned on a machine with one NUMA node.
	share numa.CPUSet
	err   string
	// widening is the last one that the reconciler has seen, and repinAt is the next attempt to end it.
	widening *widening
	repinAt  time.Time
	// repinTooLong is set if that attempt failed only for the duration of its migration.
	repinTooLong string
	// watched is set if the cpuset files are watched for other writers.
	watched bool
	// work is non-nil while a background task runs. It delivers the task's completion callback.
	work chan func() (placed bool)
}

// begin runs a task in the background and waits briefly for it. The task returns a callback, which runs
// on the reconciler's goroutine and reports whether the instance was placed.
func (e *tracked) begin(do func() func() bool) bool {
	work := make(chan func() bool, 1)
	e.work = work
	go func() { work <- do() }()
	return e.await(foregroundWait)
}

// await waits for the background task and returns the result of its callback, or false on timeout.
func (e *tracked) await(wait time.Duration) bool {
	select {
	case done := <-e.work:
		e.work = nil
		return done()
	case <-time.After(wait):
		return false
	}
}

// of returns the state of an instance. It resets the state if the cgroup or the policy has changed.
func (h *tracker) of(in *state.InstanceStatus) *tracked {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.byInstance[in.ID]
	if e == nil || !e.matches(in) {
		d := host.Declared(in)
		e = &tracked{cgroupID: in.Cgroup.ID, policy: d.Policy, numa: d.NUMA, wait: firstBackoff}
		h.byInstance[in.ID] = e
	}
	return e
}

func (e *tracked) matches(in *state.InstanceStatus) bool {
	d := host.Declared(in)
	return e.cgroupID == in.Cgroup.ID && e.policy == d.Policy && e.numa == d.NUMA
}

// why returns the last placement error of an instance, or "".
func (h *tracker) why(in *state.InstanceStatus) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e := h.byInstance[in.ID]; e != nil && e.matches(in) {
		return e.err
	}
	return ""
}

// forget drops the instances that are not in wanted.
func (h *tracker) forget(wanted map[string]bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id := range h.byInstance {
		if !wanted[id] {
			delete(h.byInstance, id)
			h.watcher.Forget(id)
		}
	}
}

// recordInPlace records that an instance is correctly placed.
func (h *tracker) recordInPlace(e *tracked, on numa.CPUSet) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.nodes = on
	e.confined = true
	if e.migrated {
		e.wait = firstBackoff
		e.next = time.Time{}
	}
	if !time.Now().Before(e.conflict.Until()) {
		e.err = ""
	}
}

// recordWidened records that the agent itself has widened the cpuset, which is no conflict. An instance that has
// outgrown its nodes can move immediately.
func (h *tracker) recordWidened(e *tracked, w *widening, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.confined = false
	e.migrated = false
	if e.widening == w {
		return
	}

	e.widening = w
	e.repinAt = now
	e.repinTooLong = ""
	if !w.Outgrown {
		e.repinAt = now.Add(repinInterval)
	}
}

// recordRepin records the result of an attempt to end a widening, and schedules the next.
func (h *tracker) recordRepin(e *tracked, why error, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.repinAt = now.Add(repinInterval)
	e.repinTooLong = ""
	if errors.Is(why, errTooLong) {
		e.repinAt = now.Add(lastBackoff)
		e.repinTooLong = why.Error()
	}
}

// repinTooLong returns why the migration that would end an instance's widening is too long, or "".
func (h *tracker) repinTooLong(in *state.InstanceStatus) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e := h.byInstance[in.ID]; e != nil && e.matches(in) {
		return e.repinTooLong
	}
	return ""
}

// recordMigration records whether an instance's remaining memory has migrated, and backs off if not.
func (h *tracker) recordMigration(e *tracked, done bool, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.migrated = done
	if !done {
		e.next = now.Add(e.wait)
		e.wait = min(2*e.wait, lastBackoff)
	}
}

// placed records that the agent has just placed an instance.
func (h *tracker) placed(e *tracked, on numa.CPUSet) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.nodes = on
	e.confined = true
	e.migrated = true
	e.wait = firstBackoff
	e.next = time.Time{}
	e.err = ""
}

// rewritten records that a confined instance's cpuset was overwritten, and reports whether that suspends
// placement. who names the last writer, if known.
func (h *tracker) rewritten(e *tracked, now time.Time, r state.Resources, who string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !e.confined {
		return false
	}

	e.confined = false
	if !e.conflict.Record(now) {
		return false
	}
	if who == "" {
		who = "an unknown process"
	}

	e.err = fmt.Sprintf("%s"+agentpb.WritesCpuset+
		"(%d times in %v, most recently CPUs %q and memory nodes %q), so placement is suspended until %s: find the component responsible, such as the kubelet's CPU manager, and disable it for this instance, or set numa: None in the policy",
		who, e.conflict.Count(), writer.ConflictWindow, r.CPUs, r.MemoryNodes, units.Time(e.conflict.Until()))
	return true
}

// wait records why a placement is postponed, and retries it after a second.
func (h *tracker) wait(e *tracked, why string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.err = why
	e.next = now.Add(time.Second)
}

// recordFailure records a failed placement and backs off. It reports whether this is the first of consecutive
// failures.
func (h *tracker) recordFailure(e *tracked, why error, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := e.wait == firstBackoff
	e.err = units.OneLine(why)
	e.next = now.Add(e.wait)
	longest := lastBackoff
	if errors.Is(why, errInUse) { // each attempt scans all memory and may fail again
		longest = writer.MaxSuspension
	}

	if e.wait > lastBackoff {
		e.err = fmt.Sprintf("%s; next attempt at %s", e.err, units.Time(e.next))
	}

	e.wait = min(2*e.wait, longest)
	if errors.Is(why, errMovedBack) { // avoid migrating the memory back and forth
		e.conflict.Suspend(now)
		e.err = fmt.Sprintf("%s; placement is suspended until %s", e.err, units.Time(e.conflict.Until()))
	}
	return first
}

// suspended reports whether the placement of an instance is suspended.
func (h *tracker) suspended(in *state.InstanceStatus) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.byInstance[in.ID]
	return e != nil && e.matches(in) && time.Now().Before(e.conflict.Until())
}
