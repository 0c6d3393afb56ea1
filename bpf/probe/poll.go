package probe

import (
	"errors"
	"fmt"
	"sync"
	"unsafe"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// movedPolls is the number of polls for which a change counts. The programs update a server's counters one after the
// other, so the first reading can miss some.
const movedPolls = 2

// trafficBuffer receives the map of traffic.
type trafficBuffer struct {
	sync.Mutex
	keys []uint32
	rows []queryCoreServerTraffic
	// byKey is true before Linux 5.6, which has no batch lookups.
	byKey bool
}

// eachTraffic calls f with what trafficOf returns for each server, and needs one system call for all.
func (re *registry) eachTraffic(f func(*watchedServer, *queryCoreServerTraffic)) error {
	b := &re.trafficBuffer
	b.Lock()
	defer b.Unlock()
	n := 0
	for _, server := range re.servers {
		n = max(n, int(server.slot%maxServers)+1)
	}
	if n > len(b.rows) {
		b.keys = make([]uint32, n)
		b.rows = make([]queryCoreServerTraffic, n)
	}
	if n > 0 && !b.byKey {
		_, err := re.coll.Maps["traffic"].BatchLookup(new(ebpf.MapBatchCursor), b.keys[:n], b.rows[:n], nil)
		b.byKey = errors.Is(err, ebpf.ErrNotSupported)
		if err != nil && !b.byKey && !errors.Is(err, ebpf.ErrKeyNotExist) {
			return fmt.Errorf("read traffic: %w", err)
		}
	}
	for _, server := range re.servers {
		row := &b.rows[server.slot%maxServers]
		if b.byKey || row.Slot != server.slot {
			var err error

			*row, err = re.trafficOf(server)
			if err != nil {
				return err
			}
		}
		f(server, row)
	}
	return nil
}

// Poll returns the IDs of the servers whose counters may have changed since its last call.
func (co *counters) Poll() (map[string]bool, error) {
	co.mu.Lock()
	defer co.mu.Unlock()
	moved := map[string]bool{}
	return moved, co.eachTraffic(func(server *watchedServer, row *queryCoreServerTraffic) {
		if *row != server.polled {
			server.polled = *row
			server.moving = movedPolls
		}
		if server.moving > 0 {
			server.moving--
			moved[server.ID] = true
		}
	})
}

// Totals has the results of Read, Traffic and LostOf. Its histograms are read-only.
type Totals struct {
	Operations []Operation
	Traffic    Traffic
	Lost       map[string]uint64
	// Time is that of all requests. It is not read atomically, so a class can decrease slightly.
	Time TimeSplit
}

// idleReadings is the number of readings without a change after which QuickTotals skips a histogram.
const idleReadings = 4

// decodedOperation is an operation, and the checksum of its counters.
type decodedOperation struct {
	Operation
	checksum uint64
	// unchanged counts the readings since the last change.
	unchanged int
}

// Totals reads a server's totals. It decodes only the histograms that have changed since its last call.
func (co *counters) Totals(id string) (Totals, error) { return co.totals(id, false) }

// QuickTotals is like Totals, but skips the histograms that have not changed lately if the others account for all
// requests. A request that ends during the call can hide one of those until a later call.
func (co *counters) QuickTotals(id string) (Totals, error) { return co.totals(id, true) }

func (co *counters) totals(id string, quick bool) (Totals, error) {
	co.mu.Lock()
	defer co.mu.Unlock()
	server, ok := co.servers[id]
	if !ok {
		return Totals{}, fmt.Errorf("read statements: server %q is not watched", id)
	}

	row, err := co.trafficOf(server)
	if err != nil {
		return Totals{}, err
	}

	sum := &row.Totals
	cpu := max(0, int64(sum.Duration-sum.Spent.offCPU()))
	t := Totals{Traffic: co.traffic(&row), Lost: map[string]uint64{}, Time: co.split(sum.Duration, 0, uint64(cpu), &sum.Spent)}
	server.addLosses(t.Lost, &row)
	if quick {
		t.Operations, err = server.readOperations(&row, &co.histogram, server.operations, true)
		var requests uint64
		for i := range t.Operations {
			requests += t.Operations[i].Count
		}
		if err != nil || requests == sum.Requests {
			return t, err
		}
	}

	t.Operations, err = server.readOperations(&row, &co.histogram, server.operations, false)
	return t, err
}

// checksum adds up a structure of 64-bit counters. They only grow, so any change shows in their sum.
func checksum[T queryCoreOperationValue | queryCoreDigestValue](v *T) uint64 {
	return kernel.Sum(unsafe.Slice((*uint64)(unsafe.Pointer(v)), unsafe.Sizeof(*v)/8))
}
