package probe

import (
	"errors"
	"fmt"
	"time"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

const (
	// fewConnections are cheap enough to read in every sample.
	fewConnections = 512
	// lookupCost is how many connections a scan reads for the price of one lookup.
	lookupCost = 4
	// The kernel lists a connection only for its first request in each wakePeriod: see note_wakeup.
	wakePeriod = time.Duration(1 << 30)
	// hookTime is ample for the hook that has listed a connection to finish.
	hookTime = 50 * time.Millisecond
	// fullSweepInterval limits the effect of a change that the kernel has not listed, as after a skipped hook.
	fullSweepInterval = time.Minute
)

// connectionScan calls a function for connections.
type connectionScan func(visit func(uint64, *queryCoreConnection)) error

// awakeSet lets the samples and sweeps of a large node skip idle connections. It only counts those, until the kernel
// lists them because they open, start a request or close. The zero value calls for a full scan.
type awakeSet struct {
	// keys has the connections that may not be idle, and idle all others.
	keys map[uint64]bool
	idle map[uint64]idleConnection
	// counts sums up idle, by slot.
	counts map[uint32]idleCounts
	// swept is the time of the last full sweep.
	swept time.Time
}

// idleConnection has a connection's part of idleCounts, each 0 or 1.
type idleConnection struct {
	slot                         uint32
	open, encrypted, remotePlain uint8
	check                        closeCheck
}

type idleCounts struct{ open, encrypted, remotePlain int }

// refresh wakes the connections that the kernel has listed. It reports whether the set can replace a scan of all.
func (a *awakeSet) refresh(woken *ebpf.Map, total int) bool {
	if woken == nil || total <= fewConnections {
		*a = awakeSet{}
		return false
	}
	known := a.keys != nil
	if !known {
		*a = awakeSet{keys: map[uint64]bool{}, idle: map[uint64]idleConnection{}, counts: map[uint32]idleCounts{}}
	}
	n, err := drain(woken, a.wake)
	return known && err == nil && n < int(woken.MaxEntries()) && lookupCost*len(a.keys) < total
}

// drain empties a set of keys, and returns their number.
func drain(m *ebpf.Map, visit func(uint64)) (total int, err error) {
	keys := make([]uint64, kernel.BatchSize)
	values := make([]uint8, kernel.BatchSize)
	var cursor ebpf.MapBatchCursor
	for err == nil {
		var n int
		n, err = m.BatchLookupAndDelete(&cursor, keys, values, nil)
		for _, key := range keys[:n] {
			visit(key)
		}
		total += n
	}

	if errors.Is(err, ebpf.ErrKeyNotExist) {
		return total, nil
	}
	if errors.Is(err, ebpf.ErrNotSupported) { // before Linux 5.6
		err = kernel.DeleteFunc(m, func(key uint64, _ *uint8) bool {
			visit(key)
			total++
			return true
		})
	}
	return total, err
}

func (a *awakeSet) wake(key uint64) {
	a.keys[key] = true
	if c, ok := a.idle[key]; ok {
		delete(a.idle, key)
		a.count(c, -1)
	}
}

func (a *awakeSet) count(c idleConnection, sign int) {
	n := a.counts[c.slot]
	n.open += sign * int(c.open)
	n.encrypted += sign * int(c.encrypted)
	n.remotePlain += sign * int(c.remotePlain)
	a.counts[c.slot] = n
}

// wakeDue wakes the idle connections that a sweep has to check.
func (a *awakeSet) wakeDue(due func(uint64, closeCheck) bool) {
	for key, c := range a.idle {
		if due(key, c.check) {
			a.wake(key)
		}
	}
}

// forget prepares a full scan, which fills the set again.
func (a *awakeSet) forget() {
	clear(a.keys)
	clear(a.idle)
	clear(a.counts)
}

// scan reads the connections that are awake.
func (a *awakeSet) scan(connections *ebpf.Map) connectionScan {
	return func(visit func(uint64, *queryCoreConnection)) error {
		var c queryCoreConnection
		var key uint64
		for key = range a.keys {
			switch err := connections.Lookup(&key, &c); {
			case err == nil:
				visit(key, &c)
			case errors.Is(err, ebpf.ErrKeyNotExist):
				delete(a.keys, key)
			default:
				return fmt.Errorf("read a connection: %w", err)
			}
		}
		return nil
	}
}

// updating returns filter(scan), which also sorts the connections into awake and idle ones. Those that the filter drops
// because they are closed stay awake until they are deleted.
func (a *awakeSet) updating(scan connectionScan, filter func(connectionScan) connectionScan,
	check func(*queryCoreConnection) closeCheck) connectionScan {
	if a.keys == nil {
		return filter(scan)
	}

	open := filter(func(visit func(uint64, *queryCoreConnection)) error {
		return scan(func(key uint64, c *queryCoreConnection) {
			a.wake(key)
			visit(key, c)
		})
	})
	return func(visit func(uint64, *queryCoreConnection)) error {
		recent := uint64((monotonic() - hookTime).Truncate(wakePeriod))
		return open(func(key uint64, c *queryCoreConnection) {
			if c.Started < recent && isSettled(c) {
				a.rest(key, c, check(c))
			}
			visit(key, c)
		})
	}
}

// isSettled reports whether a connection adds nothing but counts to a sample. Without a slot, the kernel is still
// filling in the entry.
func isSettled(c *queryCoreConnection) bool {
	return c.Slot != 0 && c.Closing == 0 && c.Phase == phaseIdle && c.Deferred == 0 && !inTransaction(c) && !isUnreadable(c)
}

func (a *awakeSet) rest(key uint64, c *queryCoreConnection, check closeCheck) {
	var o Open
	if hasRequests(c) {
		o.add(c, 0, false)
	}
	idle := idleConnection{c.Slot, uint8(o.Connections), uint8(o.Encrypted), uint8(o.RemotePlain), check}
	delete(a.keys, key)
	a.idle[key] = idle
	a.count(idle, 1)
}
