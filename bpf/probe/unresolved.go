package probe

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// These repeat connection.h, postgres/state.h and query.h.
const (
	reqUnresolved = 1 << 20

	pgSynced    = 1 << 3
	pgPipelined = 1 << 4
	pgLost      = 1 << 5
	pgPartial   = 1 << 7

	queryCommit   = 30
	queryRollback = 31
	queryMayWrite = 32
)

// Client is an open connection, whose prepared statements can be learned from its server.
type Client struct {
	// Address is not valid for a Unix socket. Thread has served its last request, or is 0 if that is unknown.
	Address netip.AddrPort
	Thread  int

	// name is the result of preparedOn. inode is set in system call mode, which reuses names.
	key, name, inode uint64
	slot             uint32
}

// Clients returns the connections whose statements are being read. Any goroutine may call it, LastUnresolved and
// Resolves.
func (ps *preparedTable) Clients(id string) (all []Client) {
	ps.mu.RLock()
	server := ps.servers[id]
	ps.mu.RUnlock()
	if server == nil {
		return nil
	}

	tables := newSocketTables(ps.proc)
	// Sample reports the same error.
	_ = kernel.Each(ps.coll.Maps["connections"], func(key uint64, c *queryCoreConnection) {
		if c.Slot != server.slot || !hasRequests(c) || isUnreadable(c) || c.Operation == operationAuth {
			return
		}

		client := Client{
			Address: addrPort(c.Family, c.Address, c.Port), Thread: int(c.Mark.Thread),
			key: key, name: preparedOn(c, key), slot: c.Slot,
		}
		if ps.syscalls {
			client.inode = socketAt(ps.proc, key)
			table, _ := tables.table(int(key >> 32)) // the process may have exited
			client.Address = table[client.inode].peer
		}
		all = append(all, client)
	})
	return all
}

// Unresolved is a request that has executed an unknown prepared statement. Different requests are not equal.
type Unresolved struct {
	// Statement is as in Execution.
	Statement     uint64
	started, sent uint64
}

// LastUnresolved returns the last request of an idle PostgreSQL connection, if it succeeded and its last statement is
// still unknown.
func (ps *preparedTable) LastUnresolved(client Client) (Unresolved, bool) {
	var c queryCoreConnection
	if ps.coll.Maps["connections"].Lookup(&client.key, &c) != nil || preparedOn(&c, client.key) != client.name {
		return Unresolved{}, false
	}
	parsed := c.Pg.Flags&(pgSynced|pgPipelined|pgLost|pgPartial) == pgSynced && !isUnreadable(&c)
	succeeded := !inFlight(&c, false) && c.Answered == c.Queued && c.Error == 0
	unresolved := parsed && succeeded && c.Flags&reqUnresolved != 0 && c.Pg.Name != 0 && !ps.Resolves(client, c.Pg.Name)
	return Unresolved{c.Pg.Name, c.Started, c.Sent}, unresolved
}

// Resolves reports whether the kernel knows a prepared statement.
func (ps *preparedTable) Resolves(c Client, statement uint64) bool {
	key := queryCorePreparedKey{Connection: c.name, Statement: statement}
	value := queryCorePreparedValue{}
	return ps.coll.Maps["prepared"].Lookup(&key, &value) == nil || ps.coll.Maps["spilled"].Lookup(&key, &value) == nil
}

// Learned is a prepared statement whose text comes from the server.
type Learned struct {
	client    Client
	statement uint64
	value     queryCorePreparedValue
}

// Hash names the text for MapText.
func (l Learned) Hash() uint64 { return l.value.Text }

// Learn describes one of the client's statements. normalized is the start of its normalized text. The result is false
// for a kind of statement that only the kernel classifies, such as one that changes the session.
func (c Client) Learn(statement uint64, text []byte, normalized string) (Learned, bool) {
	operation, ok := learnedOperation(normalized)
	hash := textHash(0, operation, text, uint32(len(text)), unshaped)
	return Learned{c, statement, queryCorePreparedValue{Text: hash, Operation: operation, Slot: c.slot}}, ok
}

var learnable = regexp.MustCompile(`^(select|insert|update|delete|replace|call|with|start transaction)\b|` +
	`^(begin|commit|end|rollback)$`)

// learnedOperation is operation_of in keyword.h, for the usual prepared statements.
func learnedOperation(normalized string) (uint8, bool) {
	number := func(name string) uint8 { return uint8(slices.Index(operationNames(), name)) }
	switch word := learnable.FindString(strings.Trim(normalized, " (;")); word {
	case "":
		return 0, false
	case "with":
		return number("select") | queryMayWrite, true
	case "begin", "start transaction", "end":
		return number("txn"), true
	case "commit":
		return queryCommit, true
	case "rollback":
		return queryRollback, true
	default:
		return number(word), true
	}
}

// Resolve adds a statement, unless its client has prepared it again in the meantime.
func (ps *preparedTable) Resolve(l Learned) error {
	c := l.client
	if ps.ids[c.slot] == "" || ps.Resolves(c, l.statement) || ps.syscalls && socketAt(ps.proc, c.key) != c.inode {
		return nil
	}
	err := ps.insert(queryCorePreparedKey{Connection: c.name, Statement: l.statement}, l.value, ebpf.UpdateNoExist)
	if err != nil && !errors.Is(err, ebpf.ErrKeyExist) {
		return fmt.Errorf("add a prepared statement: %w", err)
	}
	return nil
}
