package probe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os"
	"regexp"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/cilium/ebpf/ringbuf"
)

// Text is a statement's text that the kernel does not know yet.
type Text struct {
	// ID is the server's, Watched.ID.
	ID       string
	Protocol Protocol
	// Hash names the text for MapText.
	Hash uint64
	// Prepared is true for a prepared statement. Its executions count under Hash.
	Prepared bool
	// Operation is the statement's operation, or "" if it follows from the text, as in SQL.
	Operation string
	// Length is that of the message's text in bytes.
	Length uint32
	// Truncated is true if Text is only the start of the statement: 16 KiB, or 4 KiB in system call mode.
	Truncated bool
	// Members is set instead of Text for a batch: different statements that the server answered together.
	// MoreMembers is true if the list is incomplete.
	Members     []BatchMember
	MoreMembers bool
	// Text includes literals. It is valid only during the call.
	Text []byte
	// Tags are those that SetTags has selected. All texts with this Hash have the same.
	Tags []Tag
	// Connection and Client are as in Record. They are not set for a batch, or in system call mode.
	Connection uint64
	Client     netip.AddrPort
	// Sender is Record.Connection in every mode. It pairs a text with its record, but does not identify a session.
	Sender uint64
}

// BatchMember names a statement of a batch: by its digest, or by its text's hash where Digest is 0.
// Two members may turn out to have one digest.
type BatchMember struct {
	Digest uint32
	Hash   uint64
}

// Record is one finished statement.
type Record struct {
	ID string
	// Hash names its text; 0 where it has none or it was not read.
	Hash uint64
	// Digest is where the kernel counted it; 0 if Uncounted.
	Digest uint32
	// Uncounted is true if the kernel counted it only under its operation. The handler must count it under a
	// digest.
	Uncounted             bool
	Slow, Failed, Audited bool
	// Unclear is true if it is Audited only because its text is unclassified, and may do more than Operation
	// indicates.
	Unclear bool
	// Aborted is true if the connection ended before the reply was complete, so the statement may or may not have
	// been executed. It is not counted unless it is Abandoned.
	Aborted bool
	// Abandoned is true if the server worked on the statement and its client disconnected before the reply.
	Abandoned bool
	// Calls is how many executions of one digest share Duration, at least 1.
	Calls uint32
	// Rest is true for the rest of a command whose call was already counted.
	Rest bool
	// Tracked is true if the last SessionRequest of the connection describes this request.
	Tracked bool
	// Batched is true if the record only stands for Calls members of a batch, which have no duration of their own.
	Batched bool
	// Traceparent is the W3C trace context that a comment of the statement carried, or "".
	Traceparent string
	// Time splits Duration.
	Time      TimeSplit
	Operation string
	// Statements is how many there were in the request.
	Statements uint32
	Error      bool
	// Code is as in ErrorCount.
	Code  string
	Ended time.Time
	// FirstByte is the time to the first byte of the reply. Blocked is the time for which the client did not read
	// it.
	Duration, FirstByte, Blocked      time.Duration
	RequestBytes, ResponseBytes, Rows uint64
	// Connection joins it to a Session.
	Connection uint64
	// Client is invalid for a local socket and where it is not known.
	Client netip.AddrPort
	// Peer replaces Client in system call mode.
	Peer Peer
}

// SessionEvent is what happened to a connection.
type SessionEvent uint8

// The events.
const (
	SessionLogin SessionEvent = iota + 1
	SessionRefused
	SessionLogout
	// SessionMoved means that the connection has left the database of its login.
	SessionMoved
)

// Session is an accepted or rejected login, or a later event of a connection.
type Session struct {
	ID         string
	Connection uint64
	Client     netip.AddrPort
	// User and Database are the names that the client sent. They are empty if it sent none, the connection is
	// encrypted, or the result of the login is unknown, as in the middle of a Redis pipeline.
	User, Database string
	Event          SessionEvent
	// Unclear is true for a SessionLogin whose result is unknown.
	Unclear bool
	Code    string
	At      time.Time
	// Application and Encoding are the name and the character set that the client sent. System call mode omits them,
	// because it does not see them change.
	Application, Encoding string
	// Source is the client in a PROXY protocol header that the server has accepted. Client is then the proxy.
	Source netip.AddrPort
	// Peer replaces Client in system call mode.
	Peer Peer
}

// EventHandler receives the events of ReadEvents from one goroutine. Its methods should return quickly, because
// the kernel drops events when its buffer is full (see Lost).
type EventHandler interface {
	Text(*Text)
	Record(*Record)
	Session(*Session)
}

// maxLogouts is how many ended connections may wait for ReadEvents.
const maxLogouts = 4096

// Kinds of events and of sessions, and why a record was made: see event.h.
const (
	eventText = iota + 1
	eventRecord
	eventSession
	eventBatch
)

// eventKinds lists the kinds of events by their numbers, enum event_kind.
func eventKinds() []string { return []string{"", "text", "record", "session", "batch"} }

const (
	recordUncounted = 1 << iota
	recordSlow
	recordFailed
	recordAudited
	recordUnclear
	recordAborted
	recordAbandoned
	recordBatched

	// recordAnonymous replaces recordAbandoned in system call mode.
	recordAnonymous = recordAbandoned
)

const (
	sessionHello = iota + 1
	sessionLogin
	sessionLogout
	sessionUnclear
	sessionMoved
	sessionRejectedEarly
	sessionRequest
	sessionDatabase
	sessionProxy
)

// eventReader delivers the kernel's events.
type eventReader struct {
	*registry
	// events counts those that ReadEvents has received, by kind.
	events [eventBatch + 1]atomic.Uint64
	// logouts come from the sweeper, which detects closed connections in system call mode.
	logouts chan Session
}

// drainTimeout limits how long ReadEvents drains events after its context ends.
const drainTimeout = time.Second

// ReadEvents passes the kernel's events to h until ctx ends, and then drains the pending ones. It blocks, and must
// not be called concurrently.
func (er *eventReader) ReadEvents(ctx context.Context, h EventHandler) error {
	src, err := er.openEvents()
	if err != nil {
		return fmt.Errorf("read events: %w", err)
	}
	return er.deliver(ctx, src, h)
}

// deliver is ReadEvents for an open source, which it closes.
func (er *eventReader) deliver(ctx context.Context, src source, h EventHandler) error {
	stop := context.AfterFunc(ctx, func() { _ = src.flush() }) // else the reader wakes by itself
	defer stop()
	d := &dispatcher{reader: er, h: h}
	for ended := (time.Time{}); ended.IsZero() || time.Since(ended) < drainTimeout; {
		if ended.IsZero() && ctx.Err() != nil {
			ended = time.Now()
		}

		raw, err := src.read()
		if err == nil {
			d.dispatch(raw)
		}

		d.drainLogouts()
		if er.syscalls {
			er.peers.maintain(err != nil)
		}
		if errors.Is(err, ringbuf.ErrFlushed) { // package perf returns the same error
			break
		}
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return errors.Join(fmt.Errorf("read events: %w", err), src.close())
		}
	}
	return src.close()
}

// dispatcher turns raw events into those of the handler.
type dispatcher struct {
	reader *eventReader
	h      EventHandler
	hellos hellos
	clock  eventClock
	record queryCoreRecordEvent
	hello  queryCoreSessionEvent
}

// dispatch delivers one event. It drops truncated events and those of unwatched servers.
func (d *dispatcher) dispatch(raw []byte) {
	var head queryCoreEventHead
	if len(raw) < int(unsafe.Sizeof(head)) {
		return
	}

	fill(&head, raw)
	if int(head.Kind) < len(d.reader.events) {
		d.reader.events[head.Kind].Add(1)
	}

	d.reader.mu.RLock()
	id, ok := d.reader.ids[head.Slot]
	d.reader.mu.RUnlock()
	if !ok {
		return
	}

	switch head.Kind {
	case eventText:
		d.dispatchText(id, &head, raw)
	case eventBatch:
		d.dispatchBatch(id, raw)
	case eventRecord:
		d.dispatchRecord(id, raw)
	case eventSession:
		d.dispatchSession(id, raw)
	}
}

// fill copies raw into the memory of v, the rest of which becomes zero.
func fill[T any](v *T, raw []byte) {
	memory := unsafe.Slice((*byte)(unsafe.Pointer(v)), unsafe.Sizeof(*v))
	clear(memory[copy(memory, raw):])
}

// textFront is a text event without its text, which is too large to copy.
type textFront struct {
	_            queryCoreEventHead
	hash, _, _   uint64
	length, size uint32
}

func (d *dispatcher) dispatchText(id string, head *queryCoreEventHead, raw []byte) {
	var e textFront
	fill(&e, raw)
	front := int(unsafe.Sizeof(e))
	if int(e.size) > d.reader.maxText() || front+int(e.size) > len(raw) {
		return
	}

	t := Text{
		ID: id, Protocol: Protocol(head.Protocol), Hash: e.hash, Prepared: head.Detail != 0,
		Length: e.length, Text: raw[front : front+int(e.size)], Sender: head.Connection,
	}
	defer clear(t.Text)
	if !d.reader.syscalls {
		t.Connection = head.Connection
		t.Client = client(head)
	}

	switch t.Protocol {
	case ProtocolPostgres:
		t.Truncated = e.length > e.size && bytes.IndexByte(t.Text, 0) < 0
	case ProtocolMySQL:
		t.Truncated = e.length > e.size
	case ProtocolMongo:
		t.Truncated = e.length > e.size && int(e.size) == d.reader.maxText() && operationName(head.Operation) != "insert"
		fallthrough
	case ProtocolRedis:
		t.Operation = operationName(head.Operation)
	}

	a := d.reader.automaton()
	if !d.reader.isHashOf(&t, head.Operation, a.table) {
		return // overwritten meanwhile; its statements stay uncounted or unsampled
	}
	if len(a.patterns) > 0 && (t.Protocol == ProtocolMySQL || t.Protocol == ProtocolPostgres) {
		t.Tags = a.tagsIn(t.Text, !t.Truncated)
	}
	d.h.Text(&t)
}

func (d *dispatcher) dispatchBatch(id string, raw []byte) {
	var e queryCoreBatchEvent
	fill(&e, raw)
	t := Text{ID: id, Protocol: Protocol(e.Head.Protocol), Hash: e.Hash, MoreMembers: e.Count > uint64(len(e.Members))}
	for _, member := range e.Members[:min(e.Count, uint64(len(e.Members)))] {
		if member <= math.MaxUint32 {
			t.Members = append(t.Members, BatchMember{Digest: uint32(member)})
		} else {
			t.Members = append(t.Members, BatchMember{Hash: member})
		}
	}

	if len(t.Members) > 0 {
		d.h.Text(&t)
	}
}

func (d *dispatcher) dispatchRecord(id string, raw []byte) {
	e := &d.record
	fill(e, raw)
	why := e.Head.Detail
	r := Record{
		ID: id, Hash: e.Hash, Digest: e.Digest, Uncounted: why&recordUncounted != 0, Batched: why&recordBatched != 0,
		Operation: operationName(e.Head.Operation), Calls: max(1, e.Calls),
		Connection: e.Head.Connection, Client: client(&e.Head),
	}
	if r.Batched {
		r.Ended = time.Now()
	} else {
		r.Slow = why&recordSlow != 0
		r.Failed = why&recordFailed != 0
		r.Audited = why&recordAudited != 0
		r.Unclear = r.Audited && why&recordUnclear != 0
		r.Aborted = why&recordAborted != 0
		r.Abandoned = !d.reader.syscalls && why&recordAbandoned != 0
		r.Statements = e.Statements
		r.Error = e.Head.Error != 0
		if e.Code != 0 {
			r.Code = errorCode(Protocol(e.Head.Protocol), e.Code)
		}

		r.Ended = d.clock.wallTime(e.Head.At)
		r.Duration = time.Duration(e.Duration)
		r.FirstByte = time.Duration(e.First)
		r.Blocked = time.Duration(e.Blocked)
		r.RequestBytes = e.In
		r.ResponseBytes = e.Out
		r.Rows = e.Rows
		r.Time = d.reader.split(e.Duration, e.Blocked, e.Duration-min(e.Duration, e.Spent.offCPU()), &e.Spent)
		r.Traceparent = traceparent(e.Trace[:])
		r.Rest = e.Rest != 0
		r.Tracked = e.Tracked != 0
	}

	if d.reader.syscalls {
		d.addPeer(&r, &e.Head)
	}
	d.h.Record(&r)
}

// addPeer finds the client of a record in system call mode.
func (d *dispatcher) addPeer(r *Record, head *queryCoreEventHead) {
	// The clients of the other protocols send no statement before their login.
	optionalLogin := Protocol(head.Protocol) == ProtocolRedis || Protocol(head.Protocol) == ProtocolMongo
	anonymous := optionalLogin && head.Detail&recordAnonymous != 0

	peer, ended := d.reader.peers.statement(queryOf(head), anonymous)
	r.Peer = peer

	if ended != nil {
		ended.ID = r.ID
		ended.At = r.Ended.Add(-r.Duration)
		d.h.Session(ended)
	}
}

func queryOf(head *queryCoreEventHead) peerQuery {
	return peerQuery{slot: head.Slot, key: head.Connection, at: time.Duration(head.At)}
}

// tracePattern is a valid traceparent at the start of a text, perhaps in quotes (W3C Trace Context, 3.2).
var tracePattern = regexp.MustCompile(`^[ '"]{0,2}(00-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2})(?:[^0-9a-zA-Z-]|$)`)

// traceparent returns the trace context that text begins with, or "". The rest of text may hold literals.
func traceparent(text []byte) string {
	if text[0] == 0 {
		return ""
	}
	m := tracePattern.FindSubmatch(text)
	if m == nil || len(bytes.Trim(m[2], "0")) == 0 || len(bytes.Trim(m[3], "0")) == 0 {
		return ""
	}
	return string(m[1])
}

func (d *dispatcher) dispatchSession(id string, raw []byte) {
	e := &d.hello
	fill(e, raw)
	key := e.Head.Connection
	session := Session{
		ID: id, Connection: key, Client: client(&e.Head),
		Code: errorCode(Protocol(e.Head.Protocol), e.Code), At: d.clock.wallTime(e.Head.At),
	}
	switch e.Head.Detail {
	case sessionHello, sessionProxy, sessionDatabase:
		d.saveHello(e)
		return
	case sessionRequest:
		d.dispatchRequest(id, raw)
		return
	case sessionLogin:
		session.Event = SessionLogin
		if e.Head.Error != 0 {
			session.Event = SessionRefused
		}

		x := d.hellos.take(key, session.Client)
		session.User = x.names[0]
		session.Database = x.names[1]
		session.Application = x.application
		session.Encoding = x.encoding
		// After any other error, the server may have rejected the header itself.
		if session.Event == SessionLogin || mysqlLoginErrors[session.Code] {
			session.Source = x.source
		}
	case sessionUnclear:
		session.Source = d.hellos.take(key, session.Client).source
		session.Event = SessionLogin
		session.Unclear = true
	case sessionRejectedEarly:
		d.hellos.take(key, session.Client) // left by an earlier user of the descriptor
		session.Event = SessionRefused
	case sessionMoved:
		session.Event = SessionMoved
	case sessionLogout:
		d.hellos.take(key, session.Client)
		session.Event = SessionLogout
	default:
		return
	}

	if d.reader.syscalls && (session.Event == SessionLogin || session.Event == SessionRefused) {
		session.Peer = d.reader.peers.login(queryOf(&e.Head), session.Event == SessionLogin)
	}
	d.h.Session(&session)
}

// saveHello keeps what a client has sent until the server's reply.
func (d *dispatcher) saveHello(e *queryCoreSessionEvent) {
	x := hello{client: client(&e.Head)}
	p := Protocol(e.Head.Protocol)
	switch e.Head.Detail {
	case sessionProxy:
		x.source = proxySource(prefix(e.Names[:], e.Code))
	case sessionDatabase:
		x.names[1] = word(prefix(e.Names[:], e.Code))
	default:
		x.names = names(p, e.Names[:], e.Code)
		x.source = d.hellos.take(e.Head.Connection, x.client).source
		if d.reader.syscalls {
			d.reader.peers.hello(queryOf(&e.Head))
		} else {
			x.application, x.encoding = loginOptions(p, e.Names[:], e.Code)
		}
	}
	d.hellos.add(e.Head.Connection, x, time.Duration(e.Head.At))
}

// drainLogouts delivers the logouts that the sweep has detected.
func (d *dispatcher) drainLogouts() {
	for {
		select {
		case session := <-d.reader.logouts:
			if d.reader.syscalls {
				session.Peer = d.reader.peers.logout(session.ID, session.Connection)
			}
			d.h.Session(&session)
		default:
			return
		}
	}
}

func operationName(number uint8) string {
	if names := operationNames(); int(number) < len(names) {
		return names[number]
	}
	return "other"
}

// client returns the address in a head; it is invalid where there is none.
func client(head *queryCoreEventHead) netip.AddrPort {
	return addrPort(head.Family, head.Address, head.Port)
}

// addrPort decodes an address from the kernel.
func addrPort(family uint8, address [16]uint8, port uint16) netip.AddrPort {
	const (
		inet  = 2
		inet6 = 10
	) // AF_INET, AF_INET6
	switch family {
	case inet:
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(address[:4])), port)
	case inet6:
		return netip.AddrPortFrom(netip.AddrFrom16(address).Unmap(), port)
	}
	return netip.AddrPort{}
}

// eventClock converts times of the kernel's monotonic clock. Reading that is a system call, which the events of one
// batch share.
type eventClock struct {
	wall      time.Time
	monotonic time.Duration
}

func (c *eventClock) wallTime(at uint64) time.Time {
	if time.Duration(at) >= c.monotonic {
		c.wall = time.Now()
		c.monotonic = monotonic()
	}
	return c.wall.Add(time.Duration(at) - c.monotonic)
}
