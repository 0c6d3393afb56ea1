package record

import (
	"cmp"
	"net/netip"
)

// UnknownRole is the role of a session that may have changed it unseen.
const UnknownRole = "?"

// Settings are the properties that a session can change after its login. An empty Role is the default of the login,
// and other empty values are unknown. Encoding is the client's character set, and is not recorded.
type Settings struct {
	Database, Role, Application, Encoding string
}

func (s Settings) sanitized() Settings {
	return Settings{sanitizeName(s.Database), sanitizeName(s.Role), sanitizeName(s.Application), sanitizeName(s.Encoding)}
}

// afterGap returns the settings to assume after events were missed.
func (s Settings) afterGap() Settings {
	if s.Role != "" {
		s.Role = UnknownRole
	}
	return s
}

// Settings returns the current settings of a connection.
func (r *Recorder) Settings(id string, number uint64, client netip.AddrPort) Settings {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sessionOf(connection{id, number}, client).Settings
}

// SetSettings replaces the settings of a connection, even if its login was not seen.
func (r *Recorder) SetSettings(id string, number uint64, client netip.AddrPort, s Settings) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := connection{id, number}
	if who := r.sessionOf(c, client); r.watched[id] != nil && who.Settings != s {
		who.client = client
		who.Settings = s.sanitized()
		r.putSession(c, who)
		delete(r.inherited, peer{id, client})
	}
}

// attribute adds the session to a record.
func (s *session) attribute(rec *Record) {
	rec.User = s.user
	rec.Database = s.Database
	rec.Role = s.Role
	rec.Application = s.Application
	rec.Client = clientOf(cmp.Or(s.source, s.client))
	if s.source.IsValid() {
		rec.Proxy = clientOf(s.client)
	}
}
