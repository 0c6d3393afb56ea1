package activeprobe

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	// maxDigests has room for the statements of the probe, of inspections and of recent plans.
	maxDigests = 256
	// spareCalls allows for a request in flight, and for the error of calls that are estimated from a sample of TLS.
	spareCalls = 10
)

// ownDigests finds the digests of one server that only Mooring uses, by counting what it sends. The comment in its
// statements cannot identify them: a digest has no comments, and any client could copy one to hide its own statements.
// It is safe for concurrent use. A nil value records nothing.
type ownDigests struct {
	// since is when the counting started.
	since time.Time

	mu   sync.Mutex
	byID map[string]*ownDigest
}

type ownDigest struct {
	sent     uint64
	lastSent time.Time
	// earlierCalls is what the digest had when it was first seen, if it is older than the counting. It is nil until then.
	earlierCalls *uint64
	// shared is true once it has had clearly more calls than were sent.
	shared bool
}

func newOwnDigests(now time.Time) *ownDigests {
	return &ownDigests{since: now, byID: map[string]*ownDigest{}}
}

// record counts a statement that is about to be sent.
func (o *ownDigests) record(dialect sqltext.Dialect, text []byte) {
	if o == nil || len(text) == 0 {
		return
	}
	id := fmt.Sprintf("%016x", sqltext.Key(dialect, text))

	o.mu.Lock()
	defer o.mu.Unlock()
	d := o.byID[id]
	if d == nil {
		o.makeRoom()
		d = &ownDigest{}
		o.byID[id] = d
	}
	d.sent++
	d.lastSent = time.Now()
}

func (o *ownDigests) makeRoom() {
	if len(o.byID) < maxDigests {
		return
	}
	byLastSent := func(a, b string) int { return o.byID[a].lastSent.Compare(o.byID[b].lastSent) }
	delete(o.byID, slices.MinFunc(slices.Collect(maps.Keys(o.byID)), byLastSent))
}

// recordCommand counts a request to Redis or MongoDB after the login. SQL sessions record their texts, also with TLS.
func (o *ownDigests) recordCommand(t Target, request []byte) {
	wire := t.Engine.Wire()
	if !t.usesTLS() && (wire == state.WireRedis || wire == state.WireMongoDB) {
		o.record(statementIn(wire, request))
	}
}

// among returns the IDs of the measured digests that no other client uses.
func (o *ownDigests) among(measured []state.Digest) (ids []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range measured {
		m := &measured[i]
		d := o.byID[m.ID]
		if d == nil {
			continue
		}

		if !m.Since.Before(o.since) {
			d.earlierCalls = new(uint64(0))
		} else if d.earlierCalls == nil {
			d.earlierCalls = new(m.Calls())
		}
		d.shared = d.shared || m.Calls() > *d.earlierCalls+2*d.sent+spareCalls
		if !d.shared {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// OwnDigests returns the value of state.Active.Digests for an instance with the given digests.
func (p *Prober) OwnDigests(id string, measured []state.Digest) []string {
	w := p.workerOf(id)
	if w == nil {
		return nil
	}
	return w.own.among(measured)
}

// statementIn returns the statement of a request that a driver has written at once, or nil.
func statementIn(wire state.Wire, request []byte) (sqltext.Dialect, []byte) {
	const (
		header        = 5
		postgresParse = 'P'
		mysqlQuery    = 3
	)
	switch {
	case len(request) <= header:
	case wire == state.WirePostgreSQL && request[0] == postgresParse:
		text, _, _ := bytes.Cut(request[header+1:], []byte{0}) // the statement has an empty name
		return sqltext.PostgreSQL | sqltext.Complete, text
	case wire == state.WireMySQL && request[header-1] == mysqlQuery:
		return sqltext.MySQL | sqltext.Complete, request[header:]
	case wire == state.WireRedis:
		return sqltext.Redis, request
	case wire == state.WireMongoDB && len(request) > mongoHeaderSize:
		return sqltext.MongoDB, request[mongoHeaderSize:]
	}
	return 0, nil
}

// Write implements net.Conn.
func (g *limitedConn) Write(b []byte) (int, error) {
	if g.onWrite != nil {
		g.onWrite(b)
	}
	return g.Conn.Write(b)
}
