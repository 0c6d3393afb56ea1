package activity

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

// commandLifetime is the age from which an answer suggests no command, because its blocker may have finished.
const commandLifetime = 5 * time.Second

// join completes the sessions with the server's answer, and returns a copy of the answer that they complete in turn.
func join(answer *locktree.Graph, s Sample, sessions []Session) *locktree.Graph {
	// The index has only the keys of the answer, because there can be far more sessions.
	index := map[joinKey]*Session{}
	matches := map[joinKey]int{}
	for _, n := range answer.Nodes {
		for _, key := range joinKeys(nil, &n.Session, false) {
			matches[key] = 0
		}
	}

	var keys []joinKey
	for i := range sessions {
		keys = joinKeys(keys[:0], &sessions[i].Session, true)
		for _, key := range keys {
			if n, wanted := matches[key]; wanted {
				index[key] = &sessions[i]
				matches[key] = n + 1
			}
		}
	}

	g := *answer
	elapsed := max(0, s.Time.Sub(answer.Time))
	g.Nodes = maps.Clone(g.Nodes)
	for name, n := range g.Nodes {
		if elapsed > commandLifetime || locktree.Caution(n.Session) != "" { // before the text is removed
			n.EndCommand = ""
		}
		if s.NoText {
			n.Text = ""
		}

		// A MongoDB transaction is not bound to the connection that last used it.
		detached := s.Instance.Engine.Wire() == state.WireMongoDB && n.State != state.SessionRunning
		for _, key := range joinKeys(nil, &n.Session, false) {
			if own := index[key]; matches[key] == 1 && !detached && !n.Remote {
				merge(&own.Session, &n.Session, elapsed)
				break
			}
		}
		if n.State == state.SessionIdle && n.Application == "" && !n.Remote {
			n.Application = s.applicationOf(n.Session)
		}
		g.Nodes[name] = n
	}
	return &g
}

// applicationOf names a blocker that has no transaction, as after LOCK TABLES. MySQL's process list has no applications.
func (s *Sample) applicationOf(blocker state.Session) string {
	client, err := netip.ParseAddrPort(blocker.Client)
	if err != nil || s.ApplicationAt == nil {
		return ""
	}
	return s.ApplicationAt(blocker.User, client)
}

// joinKey identifies a session by its ID, by its client's address, or by that port and the user.
type joinKey struct {
	id         uint64
	address    netip.AddrPort
	port, user string
}

// joinKeys appends the keys of a session. MySQL can report a host name, which leaves only the port and the user.
// own is true for the statement probe's view, which lacks the user inside TLS.
func joinKeys(keys []joinKey, s *state.Session, own bool) []joinKey {
	if s.ID != 0 {
		keys = append(keys, joinKey{id: s.ID})
	}

	address, err := netip.ParseAddrPort(s.Client)
	if err == nil {
		keys = append(keys, joinKey{address: address})
	}
	if _, port, _ := net.SplitHostPort(s.Client); port != "" && own {
		keys = append(keys, joinKey{port: port, user: s.User})
	} else if port != "" && err != nil {
		keys = append(keys, joinKey{port: port, user: s.User}, joinKey{port: port})
	}
	return keys
}

// merge fills the gaps in two views of one session. The server's view is older by elapsed.
func merge(own, server *state.Session, elapsed time.Duration) {
	own.ID = server.ID
	own.Client = cmp.Or(own.Client, server.Client)
	own.User = cmp.Or(own.User, server.User)
	own.Database = cmp.Or(own.Database, server.Database)
	own.Application = cmp.Or(own.Application, server.Application)
	server.User = own.User
	server.Database = own.Database
	server.Application = own.Application
	server.Client = own.Client
	if own.Age > 0 && own.Age < elapsed {
		return // it has moved on to another statement
	}

	if own.State == state.SessionUnknown && server.State != "" {
		own.State = server.State
		own.Age = server.Age + elapsed
	}
	if server.TransactionAge > 0 && (own.TransactionAge == 0 || own.TransactionAge < server.TransactionAge-time.Second) {
		own.TransactionAge = server.TransactionAge + elapsed // the probe has missed its start
	}

	own.Text = cmp.Or(own.Text, server.Text)
	own.Wait = cmp.Or(server.Wait, own.Wait)
	*server = *own
}
