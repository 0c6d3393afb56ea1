package probe

import "net/netip"

// SessionRequest is a finished SQL request that may have affected its session: see headers/session.h. It precedes
// the request's Record. System call mode reports none.
type SessionRequest struct {
	ID         string
	Protocol   Protocol
	Connection uint64
	Client     netip.AddrPort
	// Hash names the text, or is 0 if the request has executed none that can affect the session.
	Hash uint64
	// Unread is true if this request was not read or reported in full. The same applies until the next SessionRequest.
	Unread bool
	// Batch is true for different statements that were answered together, and Several if a text may have several.
	Batch, Several bool
	// Moved is true for USE and COM_INIT_DB. Database is the argument of the latter.
	Moved    bool
	Database string
	// Reset is true for COM_RESET_CONNECTION.
	Reset  bool
	Failed bool
	// Idle is true if no transaction is open. Committed and RolledBack describe the last statement.
	Idle, Committed, RolledBack bool
}

// SessionHandler is an EventHandler that tracks the state of sessions. If it maps a text with AuditSession, it
// receives that Text each time a client sends it, and then the result.
type SessionHandler interface {
	EventHandler
	SessionRequest(*SessionRequest)
}

// textSession is TEXT_SESSION.
const textSession = 1 << 31

// Bits of sessionRequestEvent.result, RESULT_....
const (
	resultUnread = 1 << iota
	resultBatch
	resultMoved
	resultReset
	resultIdle
	resultCommit
	resultRollback
	resultSeveral
)

// sessionRequestEvent is struct session_request.
type sessionRequestEvent struct {
	head         queryCoreEventHead
	hash, result uint64
}

func (d *dispatcher) dispatchRequest(id string, raw []byte) {
	var e sessionRequestEvent
	fill(&e, raw)
	is := func(bit uint64) bool { return e.result&bit != 0 }
	r := SessionRequest{
		ID: id, Protocol: Protocol(e.head.Protocol), Connection: e.head.Connection, Client: client(&e.head), Hash: e.hash,
		Unread: is(resultUnread), Batch: is(resultBatch), Several: is(resultSeveral), Moved: is(resultMoved),
		Reset: is(resultReset), Failed: e.head.Error != 0,
		Idle: is(resultIdle), Committed: is(resultCommit), RolledBack: is(resultRollback),
	}
	if r.Moved {
		r.Database = d.hellos.take(r.Connection, r.Client).names[1]
	}

	if h, ok := d.h.(SessionHandler); ok {
		h.SessionRequest(&r)
	} else if r.Moved && !r.Failed {
		at := d.clock.wallTime(e.head.At)
		d.h.Session(&Session{ID: id, Connection: r.Connection, Client: r.Client, Event: SessionMoved, At: at})
	}
}
