// Package session tracks the state of SQL sessions: the database, role, application name, character set, the
// statements of SQL-level PREPARE, and open backups.
//
// A text that affects this state is marked with state.AuditSession. The probe then reports it each time a client
// sends it, and reports the result. A change applies only if the server has accepted it. Whatever may have changed
// unseen becomes unknown.
package session

import (
	"bytes"
	"net/netip"
	"slices"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

const (
	// maxSteps limits the steps of a text. A longer one makes its session unknown.
	maxSteps = 32
	// maxSize limits the steps and prepared statements on a node. A session costs as much as sessionSize of them.
	maxSize     = 1 << 18
	sessionSize = 8
)

// Tracker follows the sessions of a node. Only the goroutine that reads the probe's events may use it.
type Tracker struct {
	// Backups may be replaced before the first event.
	Backups *Backups

	digests  *digest.Table
	records  *record.Recorder
	sessions map[key]*session
	// size is the total of sizes, which has those of the instances.
	size  int
	sizes map[string]int
}

type key struct {
	id         string
	connection uint64
}

type session struct {
	serverState
	id     string // of its instance
	client netip.AddrPort
	// texts are waiting to be executed, by hash.
	texts map[uint64]text
	// last describes the latest request, for the record that may follow it.
	last Request
	size int
}

type text struct {
	steps    []step
	prepared bool
	// quoted is true if it has a string, so that a text with other values can have the same hash.
	quoted bool
	// executed is true once a prepared text has run.
	executed bool
	// backupsBefore are the backups that were open when it arrived.
	backupsBefore []string
}

// Request describes a request that has affected its session.
type Request struct {
	// Settings are those that its statements ran with.
	Settings *record.Settings
	// Executed is the hash of the statement that an EXECUTE has run, or 0.
	Executed uint64
}

// NewTracker returns a Tracker that adds prepared statements to digests, and stores settings in records.
func NewTracker(digests *digest.Table, records *record.Recorder) *Tracker {
	return &Tracker{Backups: &Backups{}, digests: digests, records: records, sessions: map[key]*session{}, sizes: map[string]int{}}
}

// Text reads a text before the digest table does. It returns the text in UTF-8 if it had to decode it, and whether
// the text affects its session.
func (t *Tracker) Text(x *probe.Text) (decoded []byte, affects bool) {
	if x.Connection == 0 || x.Protocol != probe.ProtocolMySQL && x.Protocol != probe.ProtocolPostgres {
		return nil, false
	}

	d := sqltext.MySQL
	sql := x.Text
	if x.Protocol == probe.ProtocolPostgres {
		d = sqltext.PostgreSQL
		sql, _, _ = bytes.Cut(sql, []byte{0})
	}
	if !x.Truncated {
		d |= sqltext.Complete
	}

	if slices.ContainsFunc(sql, func(b byte) bool { return b >= utf8.RuneSelf }) {
		decoded = decode(t.records.Settings(x.ID, x.Connection, x.Client).Encoding, sql, x.Truncated)
		if decoded != nil {
			sql = decoded
		}
	}

	steps := sqltext.Steps(d, sql)
	if len(steps) > 0 && len(steps) <= maxSteps {
		k := key{x.ID, x.Connection}
		s := t.session(k, x.Client)
		waiting := text{steps: t.register(x.ID, d, steps), prepared: x.Prepared, quoted: bytes.ContainsRune(sql, '\'')}
		// The probe may not report the result of a text that is new to it.
		waiting.backupsBefore = t.Backups.apply(k, x.Client, waiting.steps)
		s.expect(x.Hash, waiting)
		t.anticipate(x, s, steps)
		t.account(s)
	}
	return decoded, len(steps) > 0
}

// anticipate forgets what set_config changes, because the probe does not report the result of every SELECT.
func (t *Tracker) anticipate(x *probe.Text, s *session, steps []sqltext.Step) {
	for _, step := range steps {
		if step.Function && step.Action <= sqltext.SetEncoding {
			s.forget(step.Action)
			t.records.SetSettings(x.ID, x.Connection, x.Client, s.current.settings())
		}
	}
}

// register gives the statement of each PREPARE a digest, and drops its text. The digest is shown only after an
// execution, which requires that the server has accepted the text as SQL.
func (t *Tracker) register(id string, d sqltext.Dialect, steps []sqltext.Step) []step {
	out := make([]step, len(steps))
	for i, x := range steps {
		if len(x.Text) > 0 && sqltext.Does(d, x.Text)&sqltext.Unclear == 0 {
			out[i].statement = sqltext.Key(d, x.Text)
			t.digests.Text(digest.Text{ID: id, Hash: out[i].statement, Text: x.Text, Prepared: true})
		}
		x.Text = nil
		out[i].Step = x
	}
	return out
}

// expect stores a text until it runs. If two texts that differ in a string are waiting, either could run next.
func (s *session) expect(hash uint64, x text) {
	same := func(a, b step) bool { return a.Name == b.Name && a.statement == b.statement }
	if other, ok := s.texts[hash]; ok && !other.executed && !slices.EqualFunc(other.steps, x.steps, same) {
		for i := range x.steps {
			x.steps[i].Unknown = true
		}
	}
	put(s.texts, hash, x)
}

// Last returns the latest request of a connection that was passed to Finish.
func (t *Tracker) Last(id string, connection uint64) Request {
	if s := t.sessions[key{id, connection}]; s != nil {
		return s.last
	}
	return Request{}
}

// End forgets a session, at its logout or at the next login on its connection.
func (t *Tracker) End(id string, connection uint64) {
	k := key{id, connection}
	t.drop(k)
	t.Backups.set(k, Backup{})
}

// drop forgets a session, except for its backups.
func (t *Tracker) drop(k key) {
	if s := t.sessions[k]; s != nil {
		t.setSize(s, 0)
		delete(t.sessions, k)
	}
}

// session returns the state of a connection, and creates it if necessary.
func (t *Tracker) session(k key, client netip.AddrPort) *session {
	s := t.sessions[k]
	if s == nil || s.client != client {
		t.drop(k)
		s = &session{id: k.id, client: client, texts: map[uint64]text{}}
		s.prepared = map[string]uint64{}
		s.login = valuesOf(t.records.Settings(k.id, k.connection, client))
		s.reset(s.login)
		if s.login[sqltext.SetRole] != "" { // its earlier changes are lost
			s.forget(sqltext.SetAuthorization)
		}
		s.login[sqltext.SetRole] = ""
		t.sessions[k] = s
	}
	return s
}

func (t *Tracker) setSize(s *session, size int) {
	t.size += size - s.size

	t.sizes[s.id] += size - s.size
	if t.sizes[s.id] == 0 {
		delete(t.sizes, s.id)
	}

	s.size = size
}

// account updates the size of a session. If the node exceeds maxSize, it evicts others, but only from instances
// with more than an equal share.
func (t *Tracker) account(s *session) {
	size := sessionSize + len(s.prepared)
	for _, x := range s.texts {
		size += len(x.steps)
	}

	t.setSize(s, size)
	for k, other := range t.sessions {
		if t.size <= maxSize {
			return
		}
		if other == s || t.sizes[k.id] <= maxSize/len(t.sizes) {
			continue
		}
		if v := other.current.common(other.onCommit).common(other.onRollback); v != other.current {
			t.records.SetSettings(k.id, k.connection, other.client, v.settings())
		}
		t.drop(k)
	}
}

// missed reports whether a text that the tracker does not have may affect a session.
func (t *Tracker) missed(id string, hash uint64) bool {
	known := t.digests.Describe(id, 0, hash)
	return known.Digest == state.DigestUnsampled || known.Holds&state.AuditSession != 0
}
