package probe

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// Outcome describes the end of a TCP connection.
type Outcome struct {
	// Stage is how far it got: "accepted", "handshake", "login" or "statements".
	Stage string
	// EndedBy is "client", "server" or "network".
	EndedBy string
	// Result is "closed" or "unused", or a failure: "tls_failed", "refused", "dropped", "idle_closed" or "interrupted".
	Result string
}

// OutcomeCount is the number of connections with one outcome.
type OutcomeCount struct {
	Outcome
	Count uint64
}

// ClientOutcome counts the connections of one client that ended in the same way.
type ClientOutcome struct {
	OutcomeCount
	Client netip.Addr
	// Code is the server's last error, as in ErrorCount.
	Code string
}

// Outcomes accounts for the TCP connections of a server since Set first named it.
type Outcomes struct {
	// Accepted is the kernel's count. Ended also has the older connections on which the server has received.
	Accepted uint64
	Ended    []OutcomeCount
	// AuditedBytes is the kernel's count, as far as it has been compared with the probe's records. UnaccountedBytes is
	// the part that no counted request, login or stream explains, and Unaccounted the connections that carried it.
	AuditedBytes, UnaccountedBytes, Unaccounted uint64
	// Clients has only the connections that have ended since the previous call. With thousands of clients, it can
	// miss some.
	Clients []ClientOutcome
}

// The names of enum connection_stage, connection_ender and connection_result.
var (
	stageNames  = [...]string{"accepted", "handshake", "login", "statements"}
	enderNames  = [...]string{"client", "server", "network"}
	resultNames = [...]string{"closed", "unused", "tls_failed", "refused", "dropped", "idle_closed", "interrupted"}
)

// outcomeAt decodes an index of ledger.ended.
func outcomeAt(i int) Outcome {
	result := i % len(resultNames)
	rest := i / len(resultNames)
	return Outcome{stageNames[rest/len(enderNames)], enderNames[rest%len(enderNames)], resultNames[result]}
}

// outcomeReader reads the maps of query_outcome.bpf.c.
type outcomeReader struct {
	*registry
	outcomes outcomePrograms
	// These continue the audits in the maps of sockets and connections.
	socketTurn     auditTurn[queryOutcomeAcceptedSocket]
	connectionTurn auditTurn[queryCoreConnection]
}

// Outcomes returns the outcomes by Watched.ID, or nil before FollowConnections. Call it about every second, because
// each call also audits the bytes of some open connections.
func (or *outcomeReader) Outcomes() (map[string]Outcomes, error) {
	coll := or.outcomes.coll
	if coll == nil {
		return nil, nil
	}

	var errs []error
	if audit := coll.Programs[auditProgram]; audit != nil {
		errs = append(errs, or.connectionTurn.run(audit, coll.Maps["connections"]), or.socketTurn.run(audit, coll.Maps["sockets"]))
	}

	clients, err := or.takeEndings(coll.Maps["endings"])
	all := make(map[string]Outcomes, len(or.ids))
	errs = append(errs, err, kernel.Each(coll.Maps["ledgers"], func(slot uint32, l *queryOutcomeLedger) {
		o := Outcomes{
			Accepted: l.Accepted, AuditedBytes: l.AuditedBytes, UnaccountedBytes: l.UnaccountedBytes,
			Unaccounted: l.Unaccounted, Clients: clients[slot],
		}
		for i, n := range l.Ended {
			if n > 0 {
				o.Ended = append(o.Ended, OutcomeCount{outcomeAt(i), n})
			}
		}
		all[or.ids[slot]] = o
	}))
	if err := errors.Join(errs...); err != nil {
		return all, fmt.Errorf("read the outcomes of connections: %w", err)
	}
	return all, nil
}

// takeEndings empties the map, and returns its entries by slot.
func (or *outcomeReader) takeEndings(m *ebpf.Map) (map[uint32][]ClientOutcome, error) {
	bySlot := map[uint32][]ClientOutcome{}
	var errs []error
	err := kernel.Each(m, func(key queryOutcomeEndingKey, _ *uint64) {
		var n uint64
		errs = append(errs, kernel.Take(m, &key, &n))
		server := or.servers[or.ids[key.Slot]]
		if server == nil || n == 0 {
			return
		}
		address, _ := binary.Append(nil, binary.NativeEndian, key.Address) // it fails only for other types
		bySlot[key.Slot] = append(bySlot[key.Slot], ClientOutcome{
			OutcomeCount: OutcomeCount{outcomeAt(int(key.Outcome)), n},
			Client:       addrPort(uint8(key.Family), [16]byte(address), 0).Addr(), Code: errorCode(server.Protocol, key.Code),
		})
	})
	return bySlot, errors.Join(append(errs, err)...)
}

// auditsPerRun is the number of sockets that one system call audits.
const auditsPerRun = 12

// auditTurn walks a map that is keyed by socket, one batch at a time.
type auditTurn[V any] struct {
	cursor    ebpf.MapBatchCursor
	keys      [kernel.BatchSize]uint64
	values    [kernel.BatchSize]V
	arguments [auditsPerRun]uint64
}

func (t *auditTurn[V]) run(audit *ebpf.Program, m *ebpf.Map) error {
	n, err := m.BatchLookup(&t.cursor, t.keys[:], t.values[:], nil)
	if err != nil {
		t.cursor = ebpf.MapBatchCursor{}
	}
	if err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
		return fmt.Errorf("read %s: %w", m, err)
	}

	for keys := range slices.Chunk(t.keys[:n], auditsPerRun) {
		clear(t.arguments[copy(t.arguments[:], keys):])
		if _, err := audit.Run(&ebpf.RunOptions{Context: t.arguments[:]}); err != nil {
			return fmt.Errorf("audit sockets: %w", err)
		}
	}
	return nil
}
