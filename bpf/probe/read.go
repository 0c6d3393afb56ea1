package probe

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"
	"unsafe"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// counters reads what the kernel has counted for each server.
type counters struct {
	*registry
	// retired has the losses of removed servers. mu guards it.
	retired map[string]uint64
	// histogram is the buffer of Totals. mu guards it.
	histogram queryCoreOperationValue
}

// Operation is the latency distribution of one kind of statement since Set
// first named its server.
type Operation struct {
	// Name is one of operationNames.
	Name string
	// Error is true if the server answered with an error.
	Error bool
	// Count is the sum of Classic, and of Native.
	Count          uint64
	SumNanoseconds uint64
	// Classic has one more element than ClassicBounds: Classic[i] counts the
	// statements that took at most ClassicBounds()[i] and more than the bound
	// before, the last one those above all bounds.
	Classic []uint64
	// Native counts by the bounds of a Prometheus native histogram of schema 3:
	// the key i stands for (2^((i-1)/8), 2^(i/8)] seconds. Shorter than 2^-20 s
	// is counted under -160, longer than 128 s under 57.
	Native map[int]uint64
	// FirstByte is the time to the first byte of the reply.
	FirstByte Distribution
	// BlockedNanoseconds is the time for which the client did not read the reply. See Statements.WaitsUnseen for
	// servers with blocking sockets.
	BlockedNanoseconds uint64
	// RequestBytes and ResponseBytes are those of these statements.
	RequestBytes, ResponseBytes uint64
	// Rows were returned or affected, if the reply states that.
	Rows uint64
	// Statements counts the statements in the requests. It exceeds Count if clients pipeline.
	Statements uint64
}

// Distribution is a latency distribution of schema 1.
type Distribution struct {
	// Count is the sum of Native.
	Count          uint64
	SumNanoseconds uint64
	// Native counts by the bounds of a Prometheus native histogram of schema 1:
	// the key i stands for (2^((i-1)/2), 2^(i/2)] seconds. Shorter than 2^-20 s is
	// counted under -40, longer than 2^7.5 s under 15.
	Native map[int]uint64
}

// The indexes of the first buckets of Operation.Native and Distribution.Native.
const (
	NativeLowest = -160 // NATIVE_LOWEST
	coarseLowest = -40  // COARSE_LOWEST
)

// ClassicBounds returns the upper bounds of Operation.Classic.
func ClassicBounds() []time.Duration {
	const (
		us = time.Microsecond
		ms = time.Millisecond
	)
	return []time.Duration{
		50 * us, 100 * us, 250 * us, 500 * us,
		1 * ms, 2500 * us, 5 * ms, 10 * ms, 25 * ms, 50 * ms, 100 * ms, 250 * ms, 500 * ms,
		time.Second, 2500 * ms, 10 * time.Second,
	}
}

// operationNames lists the operations by their numbers, enum query_operation.
func operationNames() []string {
	return []string{
		"other", "select", "insert", "update", "delete", "replace", "call", "ddl", "txn", "set",
		"show", "copy", "prepare", "fetch", "ping", "admin", "auth", "tls", "read", "write",
	}
}

// lossNames lists the reasons by their numbers, enum query_loss.
func lossNames() []string {
	return []string{
		"connections_full", "operations_full", "pids_full", "unresolved", "unreadable", "digests_full",
		"errors_full", "texts", "records", "sessions", "budget", "aborted", "preempted", "audit", "unparsed", "replies",
		"notable",
	}
}

// Read returns what has been counted for a server since Set first named it,
// without operations that did not occur. The slices are the caller's.
func (co *counters) Read(id string) ([]Operation, error) {
	co.mu.RLock()
	defer co.mu.RUnlock()
	server, ok := co.servers[id]
	if !ok {
		return nil, fmt.Errorf("read statements: server %q is not watched", id)
	}
	traffic, err := co.trafficOf(server)
	if err != nil {
		return nil, err
	}
	return server.readOperations(&traffic, new(queryCoreOperationValue), map[int]*decodedOperation{}, false)
}

// readOperations reads each histogram that is in use into v. It decodes those that differ from known, and adds them there.
func (s *watchedServer) readOperations(
	traffic *queryCoreServerTraffic, v *queryCoreOperationValue, known map[int]*decodedOperation, skipIdle bool,
) ([]Operation, error) {
	ops := slices.Grow([]Operation(nil), len(known))
	for index, used := range traffic.Used {
		if used == 0 || s.histograms == nil {
			continue
		}
		if op := known[index]; skipIdle && op != nil && op.Count > 0 && op.unchanged > idleReadings {
			ops = append(ops, op.Operation)
			continue
		}

		name := operationName(uint8(index / 2))
		if err := s.histograms.Lookup(uint32(index), unsafe.Pointer(v)); err != nil {
			return nil, fmt.Errorf("read %s statements of server %q: %w", name, s.ID, err)
		}

		op := known[index]
		sum := checksum(v)
		if op == nil || op.checksum != sum {
			op = &decodedOperation{Operation: operation(v), checksum: sum}
			op.Name = name
			op.Error = index%2 == 1
			known[index] = op
		}

		op.unchanged++
		if op.Count > 0 { // otherwise its first statement is about to be counted
			ops = append(ops, op.Operation)
		}
	}
	return ops, nil
}

// operation turns the counters of the kernel into histograms of Prometheus.
func operation(v *queryCoreOperationValue) Operation {
	op := Operation{
		SumNanoseconds:     v.PartsSum,
		Classic:            make([]uint64, len(ClassicBounds())+1),
		Native:             map[int]uint64{},
		FirstByte:          distribution(&queryCoreDistribution{Coarse: v.First, Sum: v.FirstSum}),
		BlockedNanoseconds: v.Blocked,
	}
	for _, stripe := range v.Stripes {
		op.SumNanoseconds += stripe.WholeSum
		op.FirstByte.SumNanoseconds += stripe.WholeSum
		op.RequestBytes += stripe.In
		op.ResponseBytes += stripe.Out
		op.Rows += stripe.Rows
	}

	for place, at := range places() {
		n := v.Buckets[place]
		if n == 0 {
			continue
		}
		op.Count += n
		op.Classic[at.classic] += n
		op.Native[at.native+NativeLowest] += n
	}

	op.Statements = op.Count + v.More
	return op
}

// place is a pair of bucket indexes.
type place struct{ native, classic int }

// places decodes the indexes of the kernel's histograms, each of which is the sum of a native and a classic index.
var places = sync.OnceValue(func() []place {
	all := make([]place, len(queryCoreOperationValue{}.Buckets))
	classic := 0
	bounds := ClassicBounds()
	for native := range len(all) - len(bounds) {
		all[native+classic] = place{native, classic}
		for classic < len(bounds) && nativePlace(bounds[classic]) == native {
			classic++
			all[native+classic] = place{native, classic}
		}
	}
	return all
})

// nativePlace returns native_bucket of a duration that is within the histogram.
func nativePlace(d time.Duration) int {
	return int(math.Ceil(8*math.Log2(d.Seconds()))) - NativeLowest
}

func distribution(d *queryCoreDistribution) Distribution {
	out := Distribution{Count: kernel.Sum(d.Coarse[:]), SumNanoseconds: d.Sum, Native: map[int]uint64{}}
	for i, n := range d.Coarse {
		if n > 0 {
			out.Native[i+coarseLowest] = n
		}
	}
	return out
}

// Lost returns how often something was not counted as it should be, by reason,
// since the timer was opened:
//
//	connections_full  a connection was not tracked, its statements are missing
//	operations_full   a statement was not counted for lack of a histogram
//	pids_full         a new process was not tracked
//	unresolved        a statement whose preparation was not seen counts as "other"
//	unreadable        a request's first bytes could not be read, it is missing
//	digests_full      a statement was not counted under a digest
//	errors_full       an error was not counted under its code
//	texts, records, sessions
//	                  an event of that kind found the ring full
//	budget            an event was dropped: its server exceeded the budget for that second
//	aborted           a connection closed before the reply was complete, and the statement is not
//	                  known to have been abandoned by its client
//	preempted         a text was not read: another program overwrote the buffer
//	audit             an audit misses a statement, its text or a login: by another of
//	                  these, which counts as well, or because a request cannot be
//	                  classified, such as one over TLS whose text is not read
//	unparsed          the parser could not follow a request, which is missing or incomplete
//	replies           the replies to a Redis pipeline may have more errors than were counted
//	notable           the record of a slow, failed or audited statement, or of one that may be
//	                  DDL, is missing: by another of these, which counts as well
//
// All reasons are in the map, also those with zero.
func (co *counters) Lost() (map[string]uint64, error) {
	co.mu.RLock()
	defer co.mu.RUnlock()
	lost := map[string]uint64{}
	for _, name := range lossNames() {
		lost[name] = co.retired[name]
	}
	if err := co.eachTraffic(func(s *watchedServer, row *queryCoreServerTraffic) { s.addLosses(lost, row) }); err != nil {
		return nil, err
	}
	return lost, nil
}

// LostOf is like Lost for one server, since Set first named it. It omits the reasons with zero.
func (co *counters) LostOf(id string) (map[string]uint64, error) {
	co.mu.RLock()
	defer co.mu.RUnlock()
	server, ok := co.servers[id]
	if !ok {
		return nil, fmt.Errorf("read losses: server %q is not watched", id)
	}
	lost := map[string]uint64{}
	return lost, co.addLosses(lost, server)
}

func (co *counters) addLosses(sum map[string]uint64, server *watchedServer) error {
	traffic, err := co.trafficOf(server)
	server.addLosses(sum, &traffic)
	return err
}

func (s *watchedServer) addLosses(sum map[string]uint64, traffic *queryCoreServerTraffic) {
	for number, name := range lossNames() {
		if n := traffic.Lost[number] + s.lost[name]; n > 0 {
			sum[name] += n
		}
	}
}

// retireLosses keeps the losses of removed servers in the node's total. The caller holds mu.
func (co *counters) retireLosses(removed []*watchedServer) (err error) {
	for _, server := range removed {
		err = errors.Join(err, co.addLosses(co.retired, server))
	}
	return err
}
