package activeprobe

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// maxDigests is more than the statements that the probe has for any engine.
const maxDigests = 64

// recordDigest adds the statement in a plaintext request of the probe to state.Active.Digests. The comment in the
// probe's statements cannot identify them, because any client could copy it to hide its own.
func (w *worker) recordDigest(wire state.Wire, request []byte) {
	dialect, text := statementIn(wire, request)
	if len(text) == 0 {
		return
	}
	id := fmt.Sprintf("%016x", sqltext.Key(dialect, text))
	w.mu.Lock()
	defer w.mu.Unlock()
	if known := w.active.Digests; len(known) < maxDigests && !slices.Contains(known, id) {
		w.active.Digests = append(slices.Clip(known), id) // snapshots share the previous list
	}
}

// statementIn returns the statement of a request that a driver has written at once, or nil.
func statementIn(wire state.Wire, request []byte) (sqltext.Dialect, []byte) {
	const header, postgresParse, mysqlQuery = 5, 'P', 3
	switch {
	case len(request) <= header:
	case wire == state.WirePostgreSQL && request[0] == postgresParse:
		text, _, _ := bytes.Cut(request[header+1:], []byte{0}) // the statement has an empty name
		return sqltext.PostgreSQL | sqltext.Complete, text
	case wire == state.WireMySQL && request[header-1] == mysqlQuery:
		return sqltext.MySQL | sqltext.Complete, request[header:]
	case wire == state.WireRedis:
		return sqltext.Redis, request
	case wire == state.WireMongoDB && len(request) > mongoHeaderSize:
		return sqltext.MongoDB, request[mongoHeaderSize:]
	}
	return 0, nil
}

// Write implements net.Conn.
func (g *limitedConn) Write(b []byte) (int, error) {
	if g.onWrite != nil {
		g.onWrite(b)
	}
	return g.Conn.Write(b)
}
