package probe

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/internal/kernel"
)

// ErrDigestsFull means that the kernel's digest table is full.
var ErrDigestsFull = errors.New("the digest table is full")

// Traffic has a server's counters that belong to no operation.
type Traffic struct {
	// StreamInBytes and StreamOutBytes are those of replication and subscriptions.
	StreamInBytes, StreamOutBytes uint64
	// SeenBytes is what the probe saw on tracked connections, and SocketBytes is what their sockets counted, or 0
	// if that is unavailable.
	SeenBytes, SocketBytes uint64
	// Slow counts statements at or above Watched.Slow.
	Slow uint64
	// AcceptedLogins and UnclearLogins divide the "auth" operations without an error. The result of an unclear
	// login is unknown, for example because the reply is encrypted.
	AcceptedLogins, UnclearLogins uint64
}

// Transaction has the durations of the transactions with one outcome.
type Transaction struct {
	// Outcome is one of outcomeNames.
	Outcome string
	Distribution
}

// ErrorCount is how often a server answered with one error.
type ErrorCount struct {
	// Code is a SQLSTATE, a number, or the first word of a Redis error. It is empty if the reply had none, for a
	// word that Redis does not define, and beyond a server's first 64 codes. Several counts may have an empty
	// code.
	Code  string
	Count uint64
}

// Open is the current activity on a server's connections.
type Open struct {
	Connections int
	// Encrypted connections use TLS, whether or not its text is read. RemotePlain ones had a readable
	// request from an address other than loopback. System call mode knows no addresses and counts none.
	Encrypted, RemotePlain int
	// InFlight are requests without a complete reply.
	InFlight       int
	OldestInFlight time.Duration
	// Blocked counts the requests in flight whose client is not reading the reply, and OldestBlocked is the
	// longest such stall. OldestAtWork is the age of the oldest other request.
	Blocked                     int
	OldestBlocked, OldestAtWork time.Duration
	// Transactions are those open after the last reply.
	Transactions      int
	OldestTransaction time.Duration
	// IdleTransactions are the Transactions without a request in flight.
	IdleTransactions int
}

// outcomeNames lists the outcomes of a transaction by their numbers, OUTCOME_....
func outcomeNames() []string { return []string{"unknown", "commit", "rollback"} }

// Traffic returns what a server's connections carried since Set first named it.
func (s *Statements) Traffic(id string) (Traffic, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	server, ok := s.servers[id]
	if !ok {
		return Traffic{}, fmt.Errorf("read traffic: server %q is not watched", id)
	}
	var v queryCoreServerTraffic
	place := server.slot % maxServers
	if err := s.coll.Maps["traffic"].Lookup(&place, &v); err != nil {
		return Traffic{}, fmt.Errorf("read traffic of server %q: %w", id, err)
	}
	return Traffic{
		StreamInBytes: v.StreamIn, StreamOutBytes: v.StreamOut,
		SeenBytes: v.Seen, SocketBytes: v.Carried, Slow: v.Slow, AcceptedLogins: v.Accepted, UnclearLogins: v.Unclear,
	}, nil
}

// Transactions returns a server's transactions for each outcome that has occurred.
func (s *Statements) Transactions(id string) ([]Transaction, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	server, ok := s.servers[id]
	if !ok {
		return nil, fmt.Errorf("read transactions: server %q is not watched", id)
	}
	var all []Transaction
	for number, name := range outcomeNames() {
		key := queryCoreDigestKey{Slot: server.slot, Digest: uint32(number)}
		var v queryCoreDistribution
		err := s.coll.Maps["transactions"].Lookup(&key, &v)
		if errors.Is(err, ebpf.ErrKeyNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read transactions of server %q: %w", id, err)
		}
		all = append(all, Transaction{Outcome: name, Distribution: distribution(&v)})
	}
	return all, nil
}

// Errors returns how often each server answered with which error, by Watched.ID.
func (s *Statements) Errors() (map[string][]ErrorCount, error) {
	all, err := kernel.Contents[queryCoreErrorKey, uint64](s.coll.Maps["errors"])
	if err != nil {
		return nil, err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	counts := map[string][]ErrorCount{}
	for key, n := range all {
		if id, ok := s.ids[key.Slot]; ok && n > 0 {
			counts[id] = append(counts[id], ErrorCount{Code: errorCode(s.servers[id].Protocol, key.Code), Count: n})
		}
	}
	return counts, nil
}

const codeNumber = 1 << 63 // CODE_NUMBER

// redisCodes are the error codes of Redis and Valkey. The kernel keeps eight letters, which are unique. Any other
// word comes from a script, or from a value that looks like an error.
const redisCodes = "ASK BUSY BUSYGROUP BUSYKEY CLUSTERDOWN CROSSSLOT DENIED ERR EXECABORT INPROG INVALIDOBJ IOERR LOADING " +
	"MASTERDOWN MISCONF MOVED NOAUTH NOGOODSLAVE NOGROUP NOMASTERLINK NOPERM NOPROTO NOREPLICAS NOSCRIPT NOTBUSY OOM " +
	"READONLY REDIRECT TRYAGAIN UNBLOCKED UNKILLABLE WRONGPASS WRONGTYPE"

// errorCode formats a code from the kernel: a number, or up to eight characters. These are untrusted, so only
// uppercase letters and digits are kept.
func errorCode(p Protocol, code uint64) string {
	if code&codeNumber != 0 {
		return strconv.FormatUint(code&^codeNumber, 10)
	}
	var b strings.Builder
	for ; code != 0; code >>= 8 {
		c := byte(code)
		if c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' {
			b.WriteByte(c)
		}
	}
	if p != ProtocolRedis {
		return b.String()
	}
	for known := range strings.FieldsSeq(redisCodes) {
		if known[:min(8, len(known))] == b.String() {
			return known
		}
	}
	return ""
}

// Open returns the current activity of each server that has connections, by Watched.ID.
func (s *Statements) Open() (map[string]Open, error) {
	now := monotonic()
	s.mu.RLock()
	defer s.mu.RUnlock()
	open := map[string]Open{}
	err := kernel.Each(s.coll.Maps["connections"], func(_ uint64, c *queryCoreConnection) {
		id, ok := s.ids[c.Slot]
		if !ok || c.Flags&(connIgnored|connListener) != 0 {
			return
		}
		o := open[id]
		o.add(c, now, s.servers[id].Polls)
		open[id] = o
	})
	return open, err
}

func (o *Open) add(c *queryCoreConnection, now time.Duration, polls bool) {
	o.Connections++
	o.addTransport(c)
	if inFlight(c, polls) {
		o.InFlight++
		o.OldestInFlight = max(o.OldestInFlight, now-time.Duration(c.Started))
		if c.Stalled == 0 {
			o.OldestAtWork = max(o.OldestAtWork, now-time.Duration(c.Started))
		} else {
			o.Blocked++
			o.OldestBlocked = max(o.OldestBlocked, now-time.Duration(c.Stalled))
		}
	}
	// Another connection may already have ended a prepared transaction.
	if c.Transaction != 0 && c.DetachedAt == 0 {
		o.Transactions++
		o.IdleTransactions += int(boolean(!inFlight(c, polls)))
		o.OldestTransaction = max(o.OldestTransaction, now-time.Duration(c.Transaction))
	}
}

// Running returns the statements that have been in flight for at least minAge, by Watched.ID.
func (s *Statements) Running(minAge time.Duration) (map[string][]RunningStatement, error) {
	now := monotonic()
	s.sampling.Lock()
	defer s.sampling.Unlock()
	s.mu.RLock()
	defer s.mu.RUnlock()
	threads := s.newThreadSampler(now)
	running := map[string][]RunningStatement{}
	err := kernel.Each(s.coll.Maps["connections"], func(key uint64, c *queryCoreConnection) {
		id, ok := s.ids[c.Slot]
		age := now - time.Duration(c.Started)
		if !ok || c.Flags&(connIgnored|connListener) != 0 || age < minAge || !inFlight(c, s.servers[id].Polls) {
			return
		}
		if c.WaitingSince != 0 && Protocol(c.Protocol) == ProtocolPostgres {
			return // the client has paused in the middle of a pipeline
		}
		r := RunningStatement{Hash: cmp.Or(c.Counted, c.Text), Operation: operationName(c.Operation), Age: age, Blocked: c.Stalled != 0}
		r.Connection, r.Queued, r.Waits = key, time.Duration(c.Spent.Queued), threads.sample(c, &s.servers[id].Watched)
		var text queryCoreTextValue
		if s.coll.Maps["texts"].Lookup(&queryCoreTextKey{Hash: r.Hash, Slot: c.Slot}, &text) == nil {
			r.Digest = text.Digest
		} else if r.Operation == "tls" {
			r.Digest = DigestTLS
		}
		running[id] = append(running[id], r)
	})
	return running, err
}

func (o *Open) addTransport(c *queryCoreConnection) {
	operation := operationName(c.Operation)
	if c.Flags&(connTLS|connTLSText) != 0 || operation == "tls" {
		o.Encrypted++
		return
	}
	// A login may still switch to TLS, and a request is classified only once it has been received.
	if c.Sent == 0 || c.Phase == phaseRequest || operation == "auth" || c.Flags&connCompressed != 0 {
		return
	}
	if client := addrPort(c.Family, c.Address, c.Port).Addr(); client.IsValid() && !client.IsLoopback() {
		o.RemotePlain++
	}
}

// monotonic is the clock that the programs read, CLOCK_MONOTONIC.
func monotonic() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic("clock_gettime of CLOCK_MONOTONIC: " + err.Error()) // cannot happen
	}
	return time.Duration(t.Nano())
}
