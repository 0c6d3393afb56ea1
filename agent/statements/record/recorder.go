package record

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/time/rate"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// perSecond and burst are the rate limit for each instance and record category.
	perSecond = 2000
	burst     = 4000
	// maxQueued limits the records of one instance in the sink's queue. Reads and writes can use 6/8 of
	// this limit and unclassified statements 7/8, which reserves the rest for rare records.
	maxQueued             = 4096
	maxQueuedReadWrite    = maxQueued / 8 * 6
	maxQueuedUnclassified = maxQueued / 8 * 7
	// maxSessions limits the number of connections whose user is tracked, unless WithConnections raises it.
	maxSessions = 65536
	// maxName is the maximum length of a user or database name, in bytes.
	maxName = 128
)

// connection identifies a connection of an instance.
type connection struct {
	id     string
	number uint64
}

// session is the identity of a connection. client is its peer, and invalid for a Unix socket. source is valid if
// the peer is a proxy.
type session struct {
	Settings
	user           string
	client, source netip.AddrPort
}

// watched is the recorder's state for one instance.
type watched struct {
	Origin
	limits  [categoryCount]*rate.Limiter
	limited uint64 // records dropped by the rate limits
	// sessions counts the instance's entries in Recorder.sessions.
	sessions int
	// gap is the ongoing gap inside TLS, and loss the one with the reason GapLost.
	gap, loss openGap
	logins    logins
}

// Stats counts records since the start.
type Stats struct {
	// Made counts written records by kind, with an entry for every kind. Without a sink, it counts the
	// records that a subscriber received.
	Made map[string]uint64
	// These count dropped records: Limited by the instance's rate limit, SinkFull by a full queue, and
	// SinkFailed by a write error.
	Limited, SinkFull, SinkFailed uint64
	// Untaken counts the audit records that had neither a sink nor a subscriber.
	Untaken uint64
	// LimitedOf breaks Limited down by instance ID, counted since the instance was added.
	LimitedOf map[string]uint64
	// SinkErr is the error of the latest write, or nil. It contains no data from the record.
	SinkErr error
	// SubscriberLost counts the records that did not fit into a subscriber's buffer.
	SubscriberLost uint64
	// Sessions is the number of connections whose user is known.
	Sessions int
}

// Recorder creates and distributes records. Its methods are safe for concurrent use, and only Run
// blocks.
type Recorder struct {
	node        string
	sink        io.Writer // nil if there is no sink
	queue       chan *Record
	now         func() time.Time
	connections int
	keeper      Keeper // nil if there is none
	// torn is true if the last line in the sink is incomplete. Only Run accesses it and the buffer.
	torn  bool
	lines bytes.Buffer

	mu       sync.Mutex
	watched  map[string]*watched
	queued   backlog
	sessions map[connection]packedSession
	// inherited contains the sessions restored from the previous agent, by client address.
	inherited   map[peer]packedSession
	subscribers map[*Subscription]bool
	replay      replayBuffer
	stats       Stats
}

// Option changes a default of New.
type Option func(*Recorder)

// WithClock replaces time.Now, for tests.
func WithClock(now func() time.Time) Option { return func(r *Recorder) { r.now = now } }

// WithConnections makes room for the users of at least n connections.
func WithConnections(n int) Option { return func(r *Recorder) { r.connections = n } }

// New returns a recorder for a node. If sink is nil, records go only to subscribers.
func New(node string, sink io.Writer, opts ...Option) *Recorder {
	r := &Recorder{
		node: node, sink: sink, queue: make(chan *Record, backlogCapacity(maxQueued)), now: time.Now,
		watched: map[string]*watched{}, sessions: map[connection]packedSession{}, inherited: map[peer]packedSession{},
		subscribers: map[*Subscription]bool{},
		stats:       Stats{Made: map[string]uint64{}},
	}
	for _, k := range Kinds() {
		r.stats.Made[k] = 0
	}

	for _, o := range opts {
		o(r)
	}

	r.replay.at.Run = uint64(r.now().UnixNano())
	return r
}

// Watch sets the current instances, by ID, and forgets the sessions of all other instances.
func (r *Recorder) Watch(origins map[string]Origin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := len(r.watched)
	for id, w := range r.watched {
		if !has(origins, id) {
			r.endGap(&w.gap)
			r.endGap(&w.loss)
			delete(r.watched, id)
		}
	}

	// A node can have tens of thousands of sessions.
	if len(r.watched) < before {
		maps.DeleteFunc(r.sessions, func(c connection, _ packedSession) bool { return !has(origins, c.id) })
		maps.DeleteFunc(r.inherited, func(p peer, _ packedSession) bool { return !has(origins, p.id) })
	}

	r.replay.retire(origins)
	for id, o := range origins {
		w := r.watched[id]
		if w == nil {
			w = new(watched)
			for i := range w.limits {
				w.limits[i] = rate.NewLimiter(perSecond, burst)
			}
			r.watched[id] = w
		}
		w.Origin = o
	}
}

func has(origins map[string]Origin, id string) bool {
	_, ok := origins[id]
	return ok
}

// SessionsLostOf must be called for the instances whose login or logout events were lost. It forgets the users of
// connections without a client address and of inherited connections, because these may now belong to a different
// user.
func (r *Recorder) SessionsLostOf(lost func(id string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, s := range r.sessions {
		if !lost(c.id) {
			continue
		}
		if !s.client.IsValid() {
			r.forgetSession(c)
		} else {
			who := s.unpack()
			who.Settings = who.afterGap()
			r.sessions[c] = who.pack()
		}
	}
	maps.DeleteFunc(r.inherited, func(p peer, _ packedSession) bool { return lost(p.id) })
}

// Statement records a statement that is slow, failed or audited.
func (r *Recorder) Statement(s *Statement) {
	kind := kindOf(s)
	if kind == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	who := r.sessionOf(connection{s.ID, s.Connection}, s.Client)
	who.client = cmp.Or(s.Client, s.Peer)
	if s.Settings != nil {
		who.Settings = s.Settings.sanitized()
	}
	several := s.Statements
	if several == 1 {
		several = 0
	}
	rec := Record{
		Time: s.Ended, Kind: kind, Class: classOf(s),
		Digest: s.Digest, Statement: s.Text, Operation: s.Operation, Code: s.Code, Statements: several,
		DurationSeconds: s.Duration.Seconds(), FirstByteSeconds: s.FirstByte.Seconds(), BlockedSeconds: s.Blocked.Seconds(),
		Rows: s.Rows, RequestBytes: s.RequestBytes, ResponseBytes: s.ResponseBytes, Abandoned: s.Abandoned,
		Tags: s.Tags, Rules: s.Rules, Tables: s.Tables, Drops: s.Drops, Temporary: s.Temporary,
	}
	who.attribute(&rec)
	if s.Slow || s.Failed {
		rec.Traceparent = s.Traceparent
	}
	if s.Slow {
		rec.setTimeSplit(s.Time)
	}
	notable := s.Slow || s.Failed || s.Large || s.Rules != ""
	change := s.Change || rec.Class == KindDDL || rec.Class == KindPrivilege

	// Session makes the record of a refused login, but emits it only for an audit of sessions.
	refused := s.Failed && s.Operation == "auth"
	if !refused {
		kept := rec
		kept.Ordinary = !notable && !change
		r.keep(s.ID, &kept)
	}

	w := r.watched[s.ID]
	if refused && w != nil && w.Sessions {
		return
	}
	if notable || s.Audited {
		r.emit(s.ID, rec, s.Audited)
	}
}

// Session tracks the user of a connection. It also records the event if the instance audits sessions.
func (r *Recorder) Session(s *Session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w, ok := r.watched[s.ID]
	if !ok {
		return
	}

	c := connection{s.ID, s.Connection}
	settings := Settings{Database: s.Database, Application: s.Application, Encoding: s.Encoding}
	// A second login on a connection does not repeat the PROXY header.
	source := cmp.Or(s.Source, r.sessionOf(c, s.Client).source)
	who := session{settings.sanitized(), sanitizeName(s.User), s.Client, source}
	switch s.Kind {
	case KindLogin:
		r.putSession(c, who)
		w.logins.add(state.SentLogin, who)
	case KindRefused:
		w.logins.add(state.SentRefusedLogin, who)
	case KindLogout:
		// A logout that is caused by a process exit has no client address.
		if known, ok := r.sessions[c]; ok && (!s.Client.IsValid() || s.Client == known.client) {
			who = known.unpack()
		} else if older, ok := r.inherited[peer{s.ID, s.Client}]; ok {
			who = older.unpack()
		}
		r.forgetSession(c)
	}

	// Any session event from this address makes the inherited session obsolete.
	delete(r.inherited, peer{s.ID, s.Client})
	if !w.Sessions && s.Kind != KindRefused {
		return
	}

	rec := Record{Time: s.At, Kind: s.Kind, Code: s.Code}
	who.client = cmp.Or(who.client, s.Peer)
	who.attribute(&rec)
	if s.Kind == KindRefused {
		r.keep(s.ID, &rec)
	}
	if w.Sessions {
		r.emit(s.ID, rec, true)
	}
}

// Moved clears the database name of a connection that switched to an unknown database after its login.
func (r *Recorder) Moved(id string, number uint64, client netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := connection{id, number}
	p := peer{id, client}
	if who, ok := r.sessions[c]; ok && who.client == client {
		r.sessions[c] = who.withoutDatabase()
	} else if who, ok := r.inherited[p]; ok {
		r.inherited[p] = who.withoutDatabase()
	}
}

func (r *Recorder) putSession(c connection, who session) {
	if _, known := r.sessions[c]; !known {
		if len(r.sessions) >= max(maxSessions, r.connections) {
			r.evictSession()
		}
		r.watched[c.id].sessions++
	}
	r.sessions[c] = who.pack()
}

// evictSession forgets an arbitrary session of the instance that has the most.
func (r *Recorder) evictSession() {
	var largest string
	most := 0
	for id, w := range r.watched {
		if w.sessions > most {
			largest = id
			most = w.sessions
		}
	}

	for c := range r.sessions {
		if c.id == largest {
			r.forgetSession(c)
			return
		}
	}
}

func (r *Recorder) forgetSession(c connection) {
	if _, ok := r.sessions[c]; ok {
		delete(r.sessions, c)
		r.watched[c.id].sessions--
	}
}

// emit sends a record to the subscribers and the sink. audited is true if an audit requires the record.
// The caller holds mu.
func (r *Recorder) emit(id string, rec Record, audited bool) {
	w, ok := r.watched[id]
	if !ok {
		return
	}

	now := r.now()
	r.replay.next(len(r.subscribers) > 0, now)
	if r.sink == nil && !r.replay.wanted {
		if audited {
			r.stats.Untaken++
		}
		return
	}

	rec.Node = r.node
	rec.Namespace = w.Namespace
	rec.Pod = w.Pod
	rec.Instance = id
	rec.Engine = w.Engine
	of := categoryOf(&rec)
	if !w.limits[of].AllowN(now, 1) {
		r.stats.Limited++
		w.limited++
		for s := range r.subscribers {
			s.miss(&rec)
		}
		r.replay.keep(replayEntry{Record: Record{Instance: id, Kind: rec.Kind, Class: rec.Class}, limited: 1})
		return
	}

	var wanted, lost uint64
	for s := range r.subscribers {
		if s.wants(&rec) {
			wanted++
			lost += s.offer(Delivery{Record: rec, Position: r.replay.at})
		}
	}

	r.stats.SubscriberLost += lost
	r.replay.keep(replayEntry{Record: rec})
	if r.sink == nil {
		switch {
		case wanted > lost:
			r.stats.Made[rec.Kind]++
		case wanted == 0 && audited:
			r.stats.Untaken++
		}
		return
	}

	limit := maxQueued
	switch of {
	case readsAndWrites:
		limit = maxQueuedReadWrite
	case unclassified:
		limit = maxQueuedUnclassified
	}
	if !r.queued.admits(id, limit) {
		r.stats.SinkFull++
		return
	}

	r.queued.add(id)
	queued := rec // only the records that are queued escape to the heap
	r.queue <- &queued
}

// Stats returns a copy of the counters.
func (r *Recorder) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.stats
	s.Sessions = len(r.sessions) + len(r.inherited)
	s.Made = maps.Clone(r.stats.Made)
	s.LimitedOf = make(map[string]uint64, len(r.watched))
	for id, w := range r.watched {
		s.LimitedOf[id] = w.limited
	}
	return s
}

func clientOf(a netip.AddrPort) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

// sanitizeName converts a client-supplied name to at most maxName bytes of valid UTF-8, which JSON and gRPC
// require. It escapes invalid bytes, so that names in other encodings stay distinct.
func sanitizeName(name string) string {
	var b strings.Builder
	for len(name) > 0 {
		r, n := utf8.DecodeRuneInString(name)
		piece := name[:n]
		if r == utf8.RuneError && n == 1 {
			piece = fmt.Sprintf(`\x%02x`, name[0])
		}
		if b.Len()+len(piece) > maxName {
			break
		}
		b.WriteString(piece)
		name = name[n:]
	}
	return b.String()
}
