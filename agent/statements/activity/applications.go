package activity

import (
	"maps"
	"time"
)

const (
	// applicationLifetime is short, because another application can reuse a client's port.
	applicationLifetime = 30 * time.Second
	// maxApplications limits the connections of an instance whose application is remembered.
	maxApplications = 1000
)

type seenApplication struct {
	name string
	time time.Time
}

// applications remembers the names that the server gave to unread connections, by client address. Each answer has
// only the connections that were at work in its instant.
type applications map[string]seenApplication

// complete learns the names of the unread requests that have one, and adds it to the others.
func (a *applications) complete(now time.Time, sessions []Session) {
	maps.DeleteFunc(*a, func(_ string, seen seenApplication) bool { return now.Sub(seen.time) > applicationLifetime })
	for i := range sessions {
		switch s := &sessions[i]; {
		case !s.isUnread() || s.Client == "":
		case s.Application == "":
			s.Application = (*a)[s.Client].name
		case *a == nil:
			*a = applications{s.Client: {s.Application, now}}
		case len(*a) < maxApplications:
			(*a)[s.Client] = seenApplication{s.Application, now}
		}
	}
}
