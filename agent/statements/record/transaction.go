package record

import (
	"net/netip"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Identity returns the user, database, application and client of a connection, as far as they are known.
func (r *Recorder) Identity(id string, number uint64, client netip.AddrPort) state.Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	rec := r.attributed(id, number, client)
	return state.Session{User: rec.User, Database: rec.Database, Application: rec.Application, Client: rec.Client}
}

// OpenLogins returns each combination of a database, a user and an application that an instance's sessions have, in any
// order. It searches all sessions of the node.
func (r *Recorder) OpenLogins(id string) (all []state.Session) {
	r.mu.Lock()
	defer r.mu.Unlock()

	known := map[packedSession]bool{}
	add := func(who packedSession) {
		names := packedSession{names: who.names}
		if known[names] {
			return
		}

		known[names] = true
		s := names.unpack()
		all = append(all, state.Session{Database: s.Database, User: s.user, Application: s.Application})
	}

	for c, who := range r.sessions {
		if c.id == id {
			add(who)
		}
	}
	for p, who := range r.inherited {
		if p.id == id {
			add(who)
		}
	}
	return all
}

// ApplicationAt returns the application of a user's connection from a client address. It returns "" if that is unknown
// or ambiguous. Unlike Identity, it searches all sessions of the node.
func (r *Recorder) ApplicationAt(id, user string, client netip.AddrPort) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var found []session
	for c, who := range r.sessions {
		// A server that uses the PROXY protocol reports the source.
		if c.id == id && (who.client == client || who.source != nil && *who.source == client) {
			found = append(found, who.unpack())
		}
	}

	if who, ok := r.inherited[peer{id, client}]; ok {
		found = append(found, who.unpack())
	}
	if len(found) != 1 || found[0].user != user {
		return ""
	}
	return found[0].Application
}

// LongTransaction records a transaction that is still open, with its current or last statement.
func (r *Recorder) LongTransaction(id string, number uint64, client netip.AddrPort, s state.Session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rec := r.attributed(id, number, client)
	rec.Time = r.now()
	rec.Kind = KindTransaction
	rec.DurationSeconds = s.TransactionAge.Seconds()
	rec.Digest = s.Digest
	rec.Statement = s.Text
	if rec.Client == "" && s.Client != state.ClientLocal {
		rec.Client = s.Client // see Statement.Peer
	}

	r.keep(id, &rec)
	r.emit(id, rec, false)
}

func (r *Recorder) attributed(id string, number uint64, client netip.AddrPort) (rec Record) {
	who := r.sessionOf(connection{id, number}, client)
	who.client = client
	who.attribute(&rec)
	return rec
}
