package record

import (
	"net/netip"
	"unique"
)

// packedSession is a session as the recorder stores it. The connections of a pool share their names.
type packedSession struct {
	names  unique.Handle[sessionNames]
	client netip.AddrPort
	source *netip.AddrPort
}

type sessionNames struct {
	Settings
	user string
}

func (s *session) pack() packedSession {
	p := packedSession{names: unique.Make(sessionNames{s.Settings, s.user}), client: s.client}
	if s.source.IsValid() {
		p.source = new(s.source)
	}
	return p
}

func (p packedSession) unpack() session {
	if p == (packedSession{}) {
		return session{}
	}
	names := p.names.Value()
	s := session{Settings: names.Settings, user: names.user, client: p.client}
	if p.source != nil {
		s.source = *p.source
	}
	return s
}

func (p packedSession) withoutDatabase() packedSession {
	s := p.unpack()
	s.Database = ""
	return s.pack()
}
