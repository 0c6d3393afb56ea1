package agent

import (
	"bytes"
	"time"

	"github.com/mooring-dev/mooring/agent/digest"
	"github.com/mooring-dev/mooring/agent/record"
	"github.com/mooring-dev/mooring/agent/sqltext"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/bpf"
)

// dialect reads the texts of one engine for package digest.
type dialect sqltext.Dialect

func (d dialect) Key(text []byte) uint64 { return sqltext.Key(sqltext.Dialect(d), d.whole(text)) }

func (d dialect) AppendNormalized(dst, text []byte, limit int) []byte {
	return sqltext.AppendNormalized(dst, sqltext.Dialect(d), d.whole(text), limit)
}

func (d dialect) Sensitive(text []byte) bool {
	return sqltext.Sensitive(sqltext.Dialect(d), d.whole(text))
}

func (d dialect) Privileges(text []byte) bool {
	return sqltext.Privileges(sqltext.Dialect(d), d.whole(text))
}

// Holds implements digest.Lexer.
func (d dialect) Holds(text []byte) state.Audit {
	does := sqltext.Does(sqltext.Dialect(d), d.whole(text))
	var holds state.Audit
	for deed, class := range map[sqltext.Deeds]state.Audit{
		sqltext.Reads: state.AuditRead, sqltext.Writes: state.AuditWrite, sqltext.Defines: state.AuditDDL, sqltext.Unclear: state.AuditAll,
	} {
		if does&deed != 0 {
			holds |= class
		}
	}
	return holds
}

// whole drops what is not of the text: PostgreSQL's ends in a zero byte, and in a
// Parse the types of its parameters follow.
func (d dialect) whole(text []byte) []byte {
	if sqltext.Dialect(d).Engine() != sqltext.PostgreSQL {
		return text
	}
	text, _, _ = bytes.Cut(text, []byte{0})
	return text
}

// dialectOf returns how an engine's texts are read. PostgreSQL's relatives have
// modes of MySQL, in which ".." is a string. Which one a database is in cannot be
// told from here, so no such text is kept of any: an identifier in quotes is lost
// with them.
func dialectOf(e state.Engine) dialect {
	switch e {
	case state.OpenGauss, state.KingbaseES, state.TDSQLPG:
		return dialect(sqltext.PostgreSQL | sqltext.QuotedStrings)
	}
	switch e.Wire() {
	case state.WireMySQL:
		return dialect(sqltext.MySQL)
	case state.WireRedis:
		return dialect(sqltext.Redis)
	case state.WireMongoDB:
		return dialect(sqltext.MongoDB)
	}
	return dialect(sqltext.PostgreSQL)
}

// kernelDigests is the statement timer as package digest wants it.
type kernelDigests struct{ *bpf.Statements }

// MapText implements digest.Kernel.
func (k kernelDigests) MapText(id string, hash uint64, number uint32, holds state.Audit) error {
	return k.Statements.MapText(id, hash, number, auditClass(holds))
}

// Digests implements digest.Kernel.
func (k kernelDigests) Digests(id string) ([]digest.Counts, error) {
	all, err := k.Statements.Digests(id)
	counts := make([]digest.Counts, 0, len(all))
	for _, c := range all {
		counts = append(counts, digestCounts(c))
	}
	return counts, err
}

// DropDigest implements digest.Kernel.
func (k kernelDigests) DropDigest(id string, number uint32) (digest.Counts, error) {
	c, err := k.Statements.DropDigest(id, number)
	return digestCounts(c), err
}

func digestCounts(c bpf.DigestCounts) digest.Counts {
	return digest.Counts{
		Number: c.Digest, Errors: c.Errors, Rows: c.Rows,
		Sum: time.Duration(c.SumNanoseconds), Native: c.Native,
	}
}

// events hands what the kernel tells to the digests and the records.
type events struct {
	digests *digest.Table
	records *record.Recorder
	heard   *heard
}

// Text implements bpf.EventHandler.
func (e events) Text(t *bpf.Text) {
	defer e.heard.caught()
	e.digests.Text(digest.Text{ID: t.ID, Hash: t.Hash, Text: t.Text, Operation: t.Operation, Prepared: t.Prepared})
}

// Record implements bpf.EventHandler.
func (e events) Record(r *bpf.Record) {
	defer e.heard.caught()
	known := e.digests.Count(digest.Statement{
		ID: r.ID, Hash: r.Hash, Number: r.Digest, Uncounted: r.Uncounted, Operation: r.Operation,
		Failed: r.Error, Duration: r.Duration, Rows: r.Rows,
	})
	audited, class := r.Audited, classOf(known.Holds)
	holds, found := false, false
	if r.Uncounted {
		// The kernel did not know yet what the text holds.
		holds, found = e.digests.Audited(r.ID, r.Hash)
	}
	switch {
	case found:
		audited = holds || r.Audited && !r.Unclear
	case r.Unclear:
		class = record.KindStatement
	}
	if !r.Slow && !r.Failed && !audited {
		return
	}
	code := r.Code
	if r.Aborted {
		code = record.CodeAborted
	}
	e.records.Statement(&record.Statement{
		ID: r.ID, Slow: r.Slow, Failed: r.Failed, Audited: audited, Class: class, Operation: r.Operation, Code: code,
		Ended: r.Ended, Duration: r.Duration, FirstByte: r.FirstByte, Blocked: r.Blocked,
		RequestBytes: r.RequestBytes, ResponseBytes: r.ResponseBytes, Rows: r.Rows, Statements: r.Statements,
		Connection: r.Connection, Client: r.Client, Digest: known.Digest, Text: known.Text, Privileges: known.Privileges,
	})
}

// classOf returns the class in records of a statement whose text holds these, ""
// where its operation tells.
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
func (e events) Session(s *bpf.Session) {
	defer e.heard.caught()
	kind, code := record.KindLogin, s.Code
	if s.Unclear {
		code = record.CodeUnknown
	}
	switch s.Event {
	case bpf.SessionMoved:
		e.records.Moved(s.ID, s.Connection, s.Client)
		return
	case bpf.SessionRefused:
		kind = record.KindRefused
	case bpf.SessionLogout:
		kind = record.KindLogout
	}
	e.records.Session(&record.Session{
		ID: s.ID, Kind: kind, Connection: s.Connection, Client: s.Client,
		User: s.User, Database: s.Database, Code: code, At: s.At,
	})
}

// watchDigests tells the digests and the records which instances there are.
func (a *Agent) watchDigests(instances []state.Instance) error {
	var servers []digest.Server
	origins := map[string]record.Origin{}
	for i := range instances {
		in := &instances[i]
		if protocolOf(in.Engine) == 0 || a.collector.untimed[in.ID] {
			continue
		}
		p := a.statementsPolicy(in)
		servers = append(servers, digest.Server{
			ID: in.ID, Lexer: dialectOf(in.Engine), Off: p.DigestsOff, Top: p.Top, NoText: p.NoText, Audit: p.Audit,
		})
		origins[in.ID] = record.Origin{
			Namespace: in.Namespace, Pod: in.Pod, Engine: string(in.Engine), Sessions: p.Audit&state.AuditSession != 0,
		}
	}
	a.records.Watch(origins)
	if err := a.digests.Watch(servers); err != nil {
		return err
	}
	a.resumeDigests(servers)
	a.resumeSessions(instances)
	return nil
}

// auditClass translates a policy's classes for package bpf.
func auditClass(a state.Audit) bpf.AuditClass {
	var c bpf.AuditClass
	for from, to := range map[state.Audit]bpf.AuditClass{
		state.AuditRead: bpf.AuditRead, state.AuditWrite: bpf.AuditWrite, state.AuditDDL: bpf.AuditDDL, state.AuditAll: bpf.AuditAll,
		state.AuditSession: bpf.AuditSession,
	} {
		if a&from != 0 {
			c |= to
		}
	}
	return c
}
