package probe

import (
	"bytes"
	"cmp"
	"net/netip"
	"strings"
	"time"
)

const (
	// maxHellos bounds each generation of hellos, and longestLogin its age: no
	// engine lets a login take longer (authentication_timeout of PostgreSQL).
	maxHellos    = 4096
	longestLogin = 10 * time.Minute
	// sessionName is SESSION_NAME of event.h.
	sessionName = 64
)

// mysqlLoginErrors reject an account or its database, which the server checks after a PROXY header.
var mysqlLoginErrors = map[string]bool{"1044": true, "1045": true, "1049": true, "1226": true, "1698": true}

// hello is the client address, user and database of a login in progress.
type hello struct {
	client netip.AddrPort
	names  [2]string
	// These are as in Session.
	application, encoding string
	source                netip.AddrPort
}

// hellos has the logins in progress, by connection. The result of a login can be lost and its key reused, so an
// entry matches only its own client. There are two generations, and the older is dropped when the newer is full or
// expires.
type hellos struct {
	young, old map[uint64]hello
	since      time.Duration // start of the young generation, in event time
}

func (h *hellos) add(connection uint64, x hello, at time.Duration) {
	if h.young == nil || len(h.young) >= maxHellos || at-h.since >= longestLogin {
		h.old = h.young
		h.young = map[uint64]hello{}
		h.since = at
	}
	h.young[connection] = x
}

// take removes the login of a connection and returns it.
func (h *hellos) take(connection uint64, client netip.AddrPort) (found hello) {
	for _, generation := range []map[uint64]hello{h.old, h.young} {
		if x, ok := generation[connection]; ok && x.client == client {
			found = x
			delete(generation, connection)
		}
	}
	return found
}

// names extracts the user and database from the first size bytes of a login event. MySQL's have fixed offsets.
// Redis and MongoDB have only a user. A Redis password without a name means "default", and MongoDB's names have
// SCRAM's escapes for commas and equals signs (RFC 5802).
func names(p Protocol, raw []byte, size uint64) [2]string {
	if p == ProtocolMySQL {
		return [2]string{word(raw[:sessionName]), word(raw[sessionName:])}
	}
	raw = prefix(raw, size)
	switch p {
	case ProtocolRedis:
		return [2]string{cmp.Or(word(raw), "default")}
	case ProtocolMongo:
		return [2]string{strings.NewReplacer("=2C", ",", "=3D", "=").Replace(word(raw))}
	}
	return startup(raw)
}

// startup finds the user and database in PostgreSQL's startup parameters. The database defaults to the user, unless
// the list is truncated.
func startup(raw []byte) [2]string {
	p, whole := startupParameters(raw)
	if whole {
		return [2]string{p["user"], cmp.Or(p["database"], p["user"])}
	}
	return [2]string{p["user"], p["database"]}
}

// startupParameters parses pairs of a name and a value, ended by an empty name. A truncated value is ignored.
func startupParameters(raw []byte) (parameters map[string]string, whole bool) {
	parameters = map[string]string{}
	for {
		key, rest, whole := bytes.Cut(raw, []byte{0})
		if whole && len(key) == 0 {
			return parameters, true
		}
		value, rest, whole := bytes.Cut(rest, []byte{0})
		if !whole {
			return parameters, false
		}
		parameters[string(key)] = string(value)
		raw = rest
	}
}

// word returns the bytes up to the first zero.
func word(raw []byte) string {
	w, _, _ := bytes.Cut(raw, []byte{0})
	return string(w)
}
