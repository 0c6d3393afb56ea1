package record

import "net/netip"

// Kept is the user and database of an open connection, saved for the next agent. They are visible only
// at login, and connection pools keep connections open for days.
type Kept struct {
	// Socket is the kernel's socket cookie, which is never reused.
	Socket   uint64         `json:"socket"`
	Client   netip.AddrPort `json:"client"`
	User     string         `json:"user,omitempty"`
	Database string         `json:"database,omitempty"`
	// These are as in Settings and Session.
	Role        string         `json:"role,omitempty"`
	Application string         `json:"application,omitempty"`
	Encoding    string         `json:"encoding,omitempty"`
	Source      netip.AddrPort `json:"source,omitzero"`
}

// peer identifies a connection by instance and client address.
type peer struct {
	id     string
	client netip.AddrPort
}

// Keep returns an instance's sessions for a later Resume. sockets maps client addresses to the cookies
// of open sockets. Keep omits sessions without a cookie, including all Unix socket sessions, and
// addresses that have more than one session.
func (r *Recorder) Keep(id string, sockets map[netip.AddrPort]uint64) []Kept {
	r.mu.Lock()
	defer r.mu.Unlock()
	users := map[netip.AddrPort][]packedSession{}
	for c, s := range r.sessions {
		if c.id == id {
			users[s.client] = append(users[s.client], s)
		}
	}

	for p, s := range r.inherited {
		if p.id == id {
			users[p.client] = append(users[p.client], s)
		}
	}

	var kept []Kept
	for client, all := range users {
		if socket := sockets[client]; socket != 0 && len(all) == 1 {
			s := all[0].unpack()
			kept = append(kept, Kept{socket, client, s.user, s.Database, s.Role, s.Application, s.Encoding, s.source})
		}
	}
	return kept
}

// Resume restores the sessions that a previous recorder saved for a watched instance, if their sockets
// are still open.
func (r *Recorder) Resume(id string, kept []Kept, sockets map[netip.AddrPort]uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.watched[id] == nil {
		return
	}

	for _, k := range kept {
		if k.Socket != 0 && sockets[k.Client] == k.Socket && len(r.inherited) < maxSessions {
			settings := Settings{k.Database, k.Role, k.Application, k.Encoding}
			who := session{settings.afterGap(), k.User, k.Client, k.Source}
			r.inherited[peer{id, k.Client}] = who.pack()
		}
	}
}

// sessionOf returns the session of a connection, or the zero value if it is unknown. The caller holds mu.
func (r *Recorder) sessionOf(c connection, client netip.AddrPort) session {
	if who, ok := r.sessions[c]; ok && who.client == client {
		return who.unpack()
	}
	return r.inherited[peer{c.id, client}].unpack()
}
