package monitor

import (
	"bytes"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/digest"
)

// dialect implements digest.Lexer for one SQL dialect.
type dialect sqltext.Dialect

func (d dialect) Key(text []byte) uint64 { return sqltext.Key(sqltext.Dialect(d), d.trim(text)) }

func (d dialect) AppendNormalized(dst, text []byte, limit int) []byte {
	return sqltext.AppendShortened(dst, sqltext.Dialect(d), d.trim(text), limit)
}

func (d dialect) Sensitive(text []byte) bool {
	return sqltext.Sensitive(sqltext.Dialect(d), d.trim(text))
}

func (d dialect) Privileges(text []byte) bool {
	return sqltext.Privileges(sqltext.Dialect(d), d.trim(text))
}

// Split implements digest.Splitter.
func (d dialect) Split(text []byte) [][]byte { return sqltext.Split(sqltext.Dialect(d), d.trim(text)) }

// Tables gives package digest the tables that audit rules need.
func (d dialect) Tables(normalized string) sqltext.TableUses {
	return sqltext.UsesOf(sqltext.Dialect(d), normalized)
}

// Relations gives it the views and partitions that a text creates.
func (d dialect) Relations(normalized string) []sqltext.Relation {
	return sqltext.Relations(sqltext.Dialect(d), normalized)
}

// Redact implements digest.Lexer.
func (d dialect) Redact(normalized string) (outline, guarded string) {
	return sqltext.Outline(sqltext.Dialect(d), normalized), sqltext.Guarded(sqltext.Dialect(d), normalized)
}

// Unterminated implements digest.Lexer.
func (d dialect) Unterminated(text []byte) bool {
	return sqltext.Unterminated(sqltext.Dialect(d), d.trim(text))
}

// Accounts implements digest.DetailReader.
func (d dialect) Accounts(text []byte) (description string, source []byte) {
	return sqltext.Accounts(sqltext.Dialect(d), d.trim(text))
}

// OmittedUses implements digest.DetailReader.
func (d dialect) OmittedUses(text []byte, truncated bool) (sqltext.Omitted, bool) {
	return sqltext.OmittedUses(sqltext.Dialect(d), d.trim(text), truncated)
}

// Holds implements digest.Lexer.
func (d dialect) Holds(text []byte) state.Audit {
	sql := d.trim(text)
	return d.classes(text, sqltext.Does(sqltext.Dialect(d), sql), sqltext.Drops(sqltext.Dialect(d), sql))
}

var auditClasses = map[sqltext.Deeds]state.Audit{
	sqltext.Reads: state.AuditRead, sqltext.Writes: state.AuditWrite, sqltext.Defines: state.AuditDDL, sqltext.Unclear: state.AuditAll,
}

// classes converts the effects of a text to audit classes.
func (d dialect) classes(text []byte, does sqltext.Deeds, drops bool) state.Audit {
	// The kernel does not know what an EXECUTE runs, so an audit of reads needs it too.
	executes := func(s sqltext.Step) bool { return s.Action == sqltext.Execute }
	if does == sqltext.Writes && slices.ContainsFunc(sqltext.Steps(sqltext.Dialect(d), d.trim(text)), executes) {
		does |= sqltext.Reads
	}

	var holds state.Audit
	for effect, class := range auditClasses {
		if does&effect != 0 {
			holds |= class
		}
	}
	// Does returns 0 for the commands of Redis and MongoDB.
	if (does == 0 || does&sqltext.Defines != 0) && drops {
		holds |= digest.HoldsDrop
	}
	return holds
}

// complete is the dialect for texts that the kernel did not truncate.
func (d dialect) complete() dialect { return d | dialect(sqltext.Complete) }

// trim removes the protocol bytes after a PostgreSQL statement: the terminating zero byte and, in a
// Parse message, the parameter types.
func (d dialect) trim(text []byte) []byte {
	if sqltext.Dialect(d).Engine() != sqltext.PostgreSQL {
		return text
	}
	text, _, _ = bytes.Cut(text, []byte{0})
	return text
}

// dialectOf returns the SQL dialect of an engine. Some PostgreSQL-compatible engines have a MySQL mode
// in which double quotes delimit strings. The agent cannot detect the mode, so it redacts
// double-quoted text for them wherever a string is legal. A pooler can be in front of such an engine.
func dialectOf(e state.Engine) dialect {
	if e.Traits().QuotedStrings || e.Gateway() && e.Wire() == state.WirePostgreSQL {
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

// For returns a lexer for one text, which has read it already if one pass suffices.
func (d dialect) For(text []byte) digest.Lexer {
	if result, ok := sqltext.Analyze(sqltext.Dialect(d), d.trim(text)); ok {
		return &analyzed{dialect: d, result: result}
	}
	return d
}

// analyzed implements digest.Lexer for the text of its result.
type analyzed struct {
	dialect
	result sqltext.Analysis
}

func (a *analyzed) Key([]byte) uint64      { return a.result.Key }
func (a *analyzed) Sensitive([]byte) bool  { return a.result.Sensitive }
func (a *analyzed) Privileges([]byte) bool { return a.result.Privileges }

func (a *analyzed) Holds(text []byte) state.Audit {
	return a.dialect.classes(text, a.result.Does, a.result.Drops)
}

func (a *analyzed) AppendNormalized(dst, text []byte, limit int) []byte {
	if len(a.result.Normalized) > limit {
		return a.dialect.AppendNormalized(dst, text, limit)
	}
	return append(dst, a.result.Normalized...)
}
