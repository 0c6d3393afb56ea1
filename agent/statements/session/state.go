package session

import (
	"cmp"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// values has a session's settings, indexed by the action that sets them.
type values [sqltext.SetEncoding + 1]string

var unknown = values{sqltext.SetRole: record.UnknownRole, sqltext.SetAuthorization: record.UnknownRole}

func valuesOf(s record.Settings) values {
	return values{
		sqltext.SetDatabase: s.Database, sqltext.SetRole: s.Role,
		sqltext.SetApplication: s.Application, sqltext.SetEncoding: s.Encoding,
	}
}

func (v values) settings() record.Settings {
	return record.Settings{
		Database: v[sqltext.SetDatabase], Role: cmp.Or(v[sqltext.SetRole], v[sqltext.SetAuthorization]),
		Application: v[sqltext.SetApplication], Encoding: v[sqltext.SetEncoding],
	}
}

// common returns the values that v and w agree on. The others are unknown.
func (v values) common(w values) values {
	for i := range v {
		if v[i] != w[i] {
			v[i] = unknown[i]
		}
	}
	return v
}

// step is a sqltext.Step without its text. statement is the hash of what it prepares, or 0.
type step struct {
	sqltext.Step
	statement uint64
}

// serverState is what a server keeps for one session. In PostgreSQL, a transaction can undo a setting.
type serverState struct {
	login, current, onCommit, onRollback values
	prepared                             map[string]uint64
}

func (s *serverState) reset(v values) {
	s.current = v
	s.onCommit = v
	s.onRollback = v
}

// forget makes settings unknown, however the transaction ends.
func (s *serverState) forget(settings ...sqltext.Action) {
	for _, a := range settings {
		s.current[a] = unknown[a]
		s.onCommit[a] = unknown[a]
		s.onRollback[a] = unknown[a]
	}
}

// run applies the steps of a text, and returns the values that all its other statements ran with.
func (s *serverState) run(steps []step, certain bool) values {
	during := s.current
	ran := false
	for _, x := range steps {
		x.Unknown = x.Unknown || !certain
		switch {
		case x.Action != sqltext.Run && x.Action != sqltext.Execute:
			s.apply(x)
		case ran:
			during = during.common(s.current)
		default:
			during = s.current
			ran = true
		}
	}
	return during
}

func (s *serverState) apply(x step) {
	switch a := x.Action; {
	case affectsBackup(x): // see Backups
	case a <= sqltext.SetEncoding:
		s.set(x)
	case a == sqltext.Prepare && !x.Unknown && x.statement != 0:
		put(s.prepared, x.Name, x.statement)
	case a == sqltext.Prepare || a == sqltext.Deallocate:
		delete(s.prepared, x.Name)
		if x.Name == "" {
			clear(s.prepared)
		}
	case x.Unknown:
		s.reset(s.current.common(s.onCommit).common(s.onRollback))
	case a == sqltext.Commit:
		s.reset(s.onCommit)
	case a == sqltext.Rollback:
		s.reset(s.onRollback)
	default:
		s.rollBackToSavepoint()
	}
}

func (s *serverState) set(x step) {
	value := x.Name
	if x.Unknown {
		value = unknown[x.Action]
	} else if x.Default {
		value = s.login[x.Action]
	}
	s.current[x.Action] = value
	if !x.Local {
		s.onCommit[x.Action] = value
	}
}

// rollBackToSavepoint forgets what the transaction has changed, because savepoints are not tracked.
func (s *serverState) rollBackToSavepoint() {
	s.current = s.current.common(s.onRollback)
	s.onCommit = s.onCommit.common(s.onRollback)
}

// maxEntries limits the prepared statements, and the texts, of one session.
const maxEntries = 256

// put stores a value. In a full map, it replaces an arbitrary entry.
func put[K comparable, V any](m map[K]V, key K, value V) {
	for other := range m {
		if len(m) < maxEntries {
			break
		}
		delete(m, other)
	}
	m[key] = value
}
