package session

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// Finish applies the result of a request to its session.
func (t *Tracker) Finish(r *probe.SessionRequest) {
	k := key{r.ID, r.Connection}
	s := t.session(k, r.Client)
	s.adoptLosses(t.records.Settings(r.ID, r.Connection, r.Client))
	during := s.current
	s.last = Request{}
	if !r.Failed {
		s.applyCommand(r)
	}
	if r.Reset && !r.Failed {
		t.Backups.set(k, Backup{})
	}

	switch x, found := s.texts[r.Hash]; {
	case r.Batch:
		during = s.runBatch()
	case found:
		if len(x.steps) == 1 && x.steps[0].Action == sqltext.Execute {
			s.last.Executed = s.prepared[x.steps[0].Name]
		}
		// If one of several statements fails, the earlier ones have run.
		if r.Several || !r.Failed {
			during = s.run(x.steps, !r.Failed)
		}
		t.Backups.confirm(k, r.Client, x, r.Failed && !r.Several)
		s.consume(r.Hash)
	case r.Unread || r.Hash != 0 && t.missed(r.ID, r.Hash):
		s.lose(r)
		during = s.current
	}

	s.endRequest(r)
	if s.last.Executed != 0 && t.digests.Describe(r.ID, 0, s.last.Executed).Digest == state.DigestUnsampled {
		s.last.Executed = 0 // the table has evicted it
	}

	s.last.Settings = new(during.settings())
	t.records.SetSettings(r.ID, r.Connection, r.Client, s.current.settings())
	t.account(s)
}

// adoptLosses forgets what the recorder has forgotten since the last request.
func (s *session) adoptLosses(stored record.Settings) {
	if stored.Database == "" {
		s.forget(sqltext.SetDatabase)
	}
	if stored.Role == record.UnknownRole && s.current.settings().Role != record.UnknownRole {
		s.forget(sqltext.SetRole)
	}
}

// applyCommand applies the MySQL commands that have no text.
func (s *session) applyCommand(r *probe.SessionRequest) {
	if r.Moved {
		s.set(step{Step: sqltext.Step{Action: sqltext.SetDatabase, Name: r.Database}})
	}
	if r.Reset {
		clear(s.prepared)
		s.forget(sqltext.SetEncoding)
		if s.current[sqltext.SetRole] != "" {
			s.forget(sqltext.SetRole)
		}
	}
}

// runBatch forgets whatever a waiting text can change, because the members of a batch and their order are unknown.
func (s *session) runBatch() values {
	for hash, x := range s.texts {
		s.run(x.steps, false)
		s.consume(hash)
	}
	return s.current
}

// consume drops a text that has run, unless the client can execute it again without sending it.
func (s *session) consume(hash uint64) {
	if x := s.texts[hash]; x.prepared {
		x.executed = true
		for i, step := range x.steps {
			x.steps[i].Unknown = step.Unknown || x.quoted
		}
		s.texts[hash] = x
	} else {
		delete(s.texts, hash)
	}
}

// lose forgets what an unread request can have changed.
func (s *session) lose(r *probe.SessionRequest) {
	clear(s.prepared)
	s.forget(sqltext.SetRole, sqltext.SetEncoding)
	if r.Protocol == probe.ProtocolPostgres {
		s.forget(sqltext.SetAuthorization, sqltext.SetApplication)
	} else if r.Several {
		s.forget(sqltext.SetDatabase)
	}
}

// endRequest applies the status of the transaction after a request.
func (s *session) endRequest(r *probe.SessionRequest) {
	switch {
	case r.Protocol != probe.ProtocolPostgres:
		s.reset(s.current)
	case r.Idle && (r.Failed || r.RolledBack):
		s.reset(s.onRollback)
	case r.Idle || r.Committed:
		s.reset(s.onCommit)
	case r.RolledBack:
		s.rollBackToSavepoint()
	}
}
