package probe

import (
	"cmp"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/bpf/internal/kernel"
)

// sampler describes the open connections.
type sampler struct {
	*registry
	// sampling guards the following.
	sampling sync.Mutex
	// samples has the threads that were read last.
	samples map[uint32]threadCounters
	// silent has the sockets without traffic, by slot and socketName.
	silent map[uint32]map[uint64]silentSocket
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

// Open returns the current activity of each server that has connections, by Watched.ID.
func (sa *sampler) Open() (map[string]Open, error) {
	now := monotonic()
	sa.mu.RLock()
	defer sa.mu.RUnlock()
	open := map[string]Open{}
	err := kernel.Each(sa.coll.Maps["connections"], func(_ uint64, c *queryCoreConnection) {
		id, ok := sa.ids[c.Slot]
		if !ok || c.Flags&(connIgnored|connListener) != 0 {
			return
		}
		o := open[id]
		o.add(c, now, sa.servers[id].Polls)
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
func (sa *sampler) Running(minAge time.Duration) (map[string][]RunningStatement, error) {
	now := monotonic()
	sa.sampling.Lock()
	defer sa.sampling.Unlock()
	sa.mu.RLock()
	defer sa.mu.RUnlock()
	threads := sa.newThreadSampler(now)
	running := map[string][]RunningStatement{}
	err := kernel.Each(sa.coll.Maps["connections"], func(key uint64, c *queryCoreConnection) {
		id, ok := sa.ids[c.Slot]
		age := now - time.Duration(c.Started)
		if !ok || c.Flags&(connIgnored|connListener) != 0 || age < minAge || !inFlight(c, sa.servers[id].Polls) {
			return
		}
		if c.WaitingSince != 0 && Protocol(c.Protocol) == ProtocolPostgres {
			return // the client has paused in the middle of a pipeline
		}
		r := RunningStatement{Hash: cmp.Or(c.Counted, c.Text), Operation: operationName(c.Operation), Age: age, Blocked: c.Stalled != 0}
		r.Connection, r.Queued, r.Waits = key, time.Duration(c.Spent.Queued), threads.sample(c, &sa.servers[id].Watched)
		var text queryCoreTextValue
		if sa.coll.Maps["texts"].Lookup(&queryCoreTextKey{Hash: r.Hash, Slot: c.Slot}, &text) == nil {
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
