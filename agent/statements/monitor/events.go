package monitor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/statements/sample"
	"github.com/mooring-dev/mooring/agent/statements/session"
	"github.com/mooring-dev/mooring/agent/system/panics"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// eventHealth tracks failures to read or process the probe's events. It is safe for concurrent use.
type eventHealth struct {
	log *slog.Logger

	mu sync.Mutex
	// err is why the event reader has stopped, or nil while it runs.
	err error
	// reported is the number of panics at the last call to report, and logged is true once one has been logged.
	reported uint64
	logged   bool
}

// events passes kernel events to the digest table and the recorder.
type events struct {
	digests   *digest.Table
	records   *record.Recorder
	exemplars *exemplars
	sessions  *session.Tracker
	// These can be nil.
	rules     ruleMatcher
	relations func(id string, found []sqltext.Relation)
	tags      *tagTable
	access    accessChecker
	samples   *sample.Store
}

// ruleMatcher is Records.matchRules.
type ruleMatcher func(*probe.Record, digest.Known) ruleMatch

var _ probe.SessionHandler = events{}

func newEvents(digests *digest.Table, records *record.Recorder, x *exemplars) events {
	return events{digests: digests, records: records, exemplars: x, sessions: session.NewTracker(digests, records)}
}

// Text implements bpf.EventHandler.
func (e events) Text(t *probe.Text) {
	defer panics.Recover(nil)
	x := digest.Text{
		ID: t.ID, Hash: t.Hash, Text: t.Text, Operation: t.Operation, Prepared: t.Prepared,
		Truncated: t.Truncated, MoreMembers: t.MoreMembers, Sender: t.Sender,
	}
	for _, m := range t.Members {
		x.Members = append(x.Members, digest.Member{Number: m.Digest, Hash: m.Hash})
	}

	x.Decoded, x.Session = e.sessions.Text(t)
	defer clear(x.Decoded)
	e.digests.Text(x)
	e.sample(t, x.Decoded)
	if e.tags != nil {
		e.tags.add(t, time.Now())
	}
}

// SessionRequest implements bpf.SessionHandler.
func (e events) SessionRequest(r *probe.SessionRequest) {
	defer panics.Recover(nil)
	e.sessions.Finish(r)
}

// Record implements bpf.EventHandler.
func (e events) Record(r *probe.Record) {
	defer panics.Recover(nil)
	sent := r.Hash
	var tracked session.Request
	if r.Tracked {
		tracked = e.sessions.Last(r.ID, r.Connection)
	}
	if tracked.Executed != 0 {
		r.Hash = tracked.Executed
		r.Digest = 0
	}
	known := e.digests.Count(digest.Statement{
		ID: r.ID, Hash: r.Hash, Number: r.Digest, Uncounted: r.Uncounted, Operation: r.Operation,
		Failed: r.Error, Duration: r.Duration, Rows: r.Rows,
		Calls: r.Calls, Rest: r.Rest, Batched: r.Batched, Abandoned: r.Abandoned, Time: state.TimeSplit(r.Time),
		Aborted: r.Aborted, Code: r.Code, Several: r.Statements > 1, Connection: r.Connection,
	})
	if tracked.Executed != 0 && !r.Uncounted {
		known = e.digests.Describe(r.ID, 0, r.Hash)
	}
	if len(known.Relations) > 0 && !r.Error && e.relations != nil {
		e.relations(r.ID, known.Relations)
	}
	match := ruleMatch{byClass: true}
	if e.rules != nil {
		match = e.rules(r, known)
	}
	rules := record.Names(strings.Join(match.rules, "\n"))
	if match.behind != nil {
		known.ShownTables = known.ShownTables.With(match.behind...)
	}
	change := known.Change && r.Operation != "prepare"
	if r.Batched && !r.Audited && rules == "" && !change {
		return // the batch has a record of its own
	}
	audited := r.Audited
	class := classOf(known.Holds)
	holds := false
	found := false
	if r.Uncounted {
		// The kernel did not have the audit classes of this text yet.
		holds, found = e.digests.Audited(r.ID, r.Hash)
	}
	switch {
	case found:
		audited = holds || r.Audited && !r.Unclear
	case r.Unclear:
		class = record.KindStatement
	}
	if tracked.Executed != 0 && known.Holds == state.AuditRead {
		class = record.KindRead
	}
	// The audit record of a batch names its most significant member.
	audited = audited && match.byClass && (r.Audited || !r.Batched)
	if audited && e.access != nil {
		audited = e.access.checkStatement(r, known)
	}
	slow := r.Slow || r.Abandoned
	large := isLargeWrite(r, known)
	if slow || r.Failed {
		e.exemplars.add(r)
	} else if !audited && rules == "" && !change && !large {
		return
	}
	code := r.Code
	if r.Aborted && code == "" {
		code = record.CodeAborted
	}
	var tags state.Tags
	if e.tags != nil {
		tags = e.tags.of(r.ID, sent, r.Ended)
	}

	// The recorder's lock, which the tick needs, must not wait for a parser.
	var temporary *sqltext.TemporaryDDL
	if known.Change || known.Holds&(state.AuditDDL|digest.HoldsDrop) != 0 {
		temporary = sqltext.ScanTemporary(known.Text)
	}

	e.records.Statement(&record.Statement{
		ID:            r.ID,
		Slow:          slow,
		Failed:        r.Failed,
		Audited:       audited,
		Class:         class,
		Operation:     r.Operation,
		Code:          code,
		Ended:         r.Ended,
		Duration:      r.Duration,
		FirstByte:     r.FirstByte,
		Blocked:       r.Blocked,
		RequestBytes:  r.RequestBytes,
		ResponseBytes: r.ResponseBytes,
		Rows:          r.Rows,
		Statements:    max(r.Statements, known.Statements),
		Settings:      tracked.Settings,
		Connection:    r.Connection,
		Client:        r.Client,
		Peer:          r.Peer.Address,
		Digest:        known.Digest,
		Text:          known.Text,
		Privileges:    known.Privileges,
		Abandoned:     r.Abandoned,
		Traceparent:   r.Traceparent,
		Time:          state.TimeSplit(r.Time),
		Tags:          tags,
		Rules:         rules,
		Tables:        known.ShownTables,
		Drops:         known.Holds&digest.HoldsDrop != 0,
		Change:        change,
		Temporary:     temporary,
		Large:         large,
	})
}

// isLargeWrite reports whether a statement has written so many rows that it has a record by default.
func isLargeWrite(r *probe.Record, known digest.Known) bool {
	writes := func(u sqltext.TableUse) bool { return u.Does&sqltext.Writes != 0 }
	switch {
	case r.Rows <= probe.LargeWrite:
		return false
	case r.Operation == "copy" && known.Tables != "" && !known.Tables.Incomplete(): // an export has the same class
		return slices.ContainsFunc(slices.Collect(known.Tables.All()), writes)
	case known.Holds&(state.AuditRead|state.AuditWrite) != 0:
		return known.Holds&state.AuditWrite != 0
	}
	return slices.Contains([]string{"insert", "update", "delete", "replace", "copy", "write"}, r.Operation)
}

// classOf returns the record class for a statement with the given audit classes, or "" if its operation
// determines the class.
func classOf(holds state.Audit) string {
	switch {
	case holds&state.AuditDDL != 0:
		return record.KindDDL
	case holds&state.AuditWrite != 0:
		return record.KindWrite
	case holds&state.AuditAll != 0:
		return record.KindStatement
	}
	return ""
}

// Session implements bpf.EventHandler.
func (e events) Session(s *probe.Session) {
	defer panics.Recover(nil)
	kind := record.KindLogin
	code := s.Code
	if s.Unclear {
		code = record.CodeUnknown
	}

	switch s.Event {
	case probe.SessionMoved:
		e.records.Moved(s.ID, s.Connection, s.Client)
		return
	case probe.SessionRefused:
		kind = record.KindRefused
	case probe.SessionLogout:
		kind = record.KindLogout
	}

	if kind != record.KindRefused {
		e.sessions.End(s.ID, s.Connection)
	}

	e.records.Session(&record.Session{
		ID: s.ID, Kind: kind, Connection: s.Connection, Client: s.Client,
		User: s.User, Database: s.Database, Code: code, At: s.At,
		Application: s.Application, Encoding: s.Encoding, Source: s.Source, Peer: s.Peer.Address,
	})
	if kind == record.KindLogin && e.access != nil {
		e.access.checkLogin(s)
	}
}

// Bounds of the exponential backoff after the event reader fails.
const (
	initialBackoff = time.Second
	maxBackoff     = 5 * time.Minute
)

// setError records why the event reader has stopped, or nil while it runs.
func (h *eventHealth) setError(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.err = err
}

// report returns the number of inputs that caused a panic. It also returns an error if the reader has
// stopped, or if there were new panics since the last call. It logs only the first, without the input.
func (h *eventHealth) report() (bugs uint64, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()

	bugs = panics.Count()
	more := bugs - h.reported
	h.reported = bugs
	if more > 0 && !h.logged {
		h.logged = true
		failure := panics.Latest()
		h.log.Error("internal error while processing a statement; further errors are only counted", "component", "statements",
			"err", failure.Cause, "stack", failure.Stack)
	}

	switch {
	case h.err != nil:
		return bugs, h.err
	case more > 0:
		return bugs, fmt.Errorf("%d statements caused an internal error; see the agent log for the first one", more)
	}
	return bugs, nil
}

// keepReading runs the blocking function read until ctx ends, and restarts it with backoff after a
// failure.
func (h *eventHealth) keepReading(ctx context.Context, read func(context.Context) error) {
	for rest := initialBackoff; ; rest = min(2*rest, maxBackoff) {
		began := time.Now()
		h.setError(nil)
		err := readWithRecover(ctx, read)
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) > maxBackoff {
			rest = initialBackoff
		}

		h.setError(err)
		h.log.Error("cannot read statement events", "component", "statements", "err", err, "duration", rest)
		select {
		case <-ctx.Done():
			return
		case <-time.After(rest):
		}
	}
}

// readWithRecover calls read, and converts a panic or an unexpected nil result to an error.
func readWithRecover(ctx context.Context, read func(context.Context) error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v", v)
		}
	}()
	if err := read(ctx); err != nil {
		return err
	}
	return errors.New("the event reader stopped")
}
