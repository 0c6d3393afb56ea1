package monitor

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// TestPossibleStringLiteralsAreHidden: of what is in double quotes nobody but
// PostgreSQL itself, where it is never a string, keeps anything.
func TestPossibleStringLiteralsAreHidden(t *testing.T) {
	const text = `SELECT * FROM card WHERE no = "6222020200112233445"`
	other := `select * from card where no = "1"`
	for _, f := range state.Engines() {
		if f.Wire != state.WirePostgreSQL && f.Wire != state.WireMySQL {
			continue
		}
		d := dialectOf(f.Engine)
		got := string(d.AppendNormalized(nil, []byte(text), 1000))
		if f.Engine == state.PostgreSQL {
			require.Contains(t, got, `"6222020200112233445"`, "an identifier")
			continue
		}
		require.Equal(t, "select * from card where no = ?", got, f.Engine)
		require.Equal(t, d.Key([]byte(other)), d.Key([]byte(text)), "%s: not a digest for each", f.Engine)
	}
}

func TestParameterTypesAreNotPartOfTheText(t *testing.T) {
	for _, f := range state.Engines() {
		if f.Wire != state.WirePostgreSQL {
			continue
		}
		d := dialectOf(f.Engine)
		require.Equal(t, "select a", string(d.AppendNormalized(nil, []byte("select a\x00\x00\x01\x00\x00\x00\x17"), 100)), f.Engine)
		require.True(t, d.Privileges([]byte("GRANT r TO u\x00\x00\x00")), f.Engine)
		require.True(t, d.Sensitive([]byte("CREATE USER u\x00\x00\x00")), f.Engine)
	}
}

// TestDigestNumbersMatchTheKernel: package digest knows the kernel's numbers and does
// not import it.
func TestDigestNumbersMatchTheKernel(t *testing.T) {
	require.Equal(t,
		[]uint32{probe.DigestNone, probe.DigestTLS, probe.DigestUnsampled, probe.DigestOther, probe.DigestBatch, probe.FirstDigest},
		[]uint32{digest.NumberNone, digest.NumberTLS, digest.NumberUnsampled, digest.NumberOther, digest.NumberBatch, digest.FirstNumber})
}

func TestAnAuditGoesByAllStatementsOfAText(t *testing.T) {
	// What the kernel says, which knows the first word and whether there is a semicolon.
	type says struct {
		operation        string
		audited, unclear bool
	}
	for text, want := range map[string]struct {
		says
		kind string
	}{
		"SELECT 1":                              {says{"select", false, false}, ""},
		"SELECT 1; SELECT 2":                    {says{"select", true, true}, ""},
		"SELECT 1; DROP TABLE t":                {says{"select", true, true}, record.KindDDL},
		"SELECT 1; GRANT r TO u":                {says{"select", true, true}, record.KindPrivilege},
		"/*! a long comment */ DROP TABLE t":    {says{"other", true, true}, record.KindDDL},
		"/* of which */ LISTEN a":               {says{"other", true, true}, ""},
		"BURN everything":                       {says{"other", true, true}, record.KindStatement},
		"CREATE TABLE t (a INT)":                {says{"ddl", true, false}, record.KindDDL},
		"WITH a AS (SELECT 1) DELETE FROM t":    {says{"select", false, false}, ""},
		"BEGIN; TRUNCATE t; COMMIT /* done */ ": {says{"txn", true, true}, record.KindDDL},
	} {
		e := auditing(t)
		e.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte(text + "\x00")})
		e.Record(&probe.Record{ID: "a", Hash: 1, Uncounted: true, Operation: want.operation, Audited: want.audited, Unclear: want.unclear})
		for kind, n := range written(t, e) {
			require.Equal(t, kind == want.kind, n == 1, "%s: %s", text, kind)
		}
	}
}

func TestStatementWithLostTextIsAudited(t *testing.T) {
	e := auditing(t)
	e.Record(&probe.Record{ID: "a", Hash: 1, Uncounted: true, Operation: "select", Audited: true, Unclear: true})
	e.Record(&probe.Record{ID: "a", Hash: 2, Uncounted: true, Operation: "ddl", Audited: true})
	e.Record(&probe.Record{ID: "a", Hash: 3, Uncounted: true, Operation: "select"})
	// Where digests are off, there is no text: this one began with WITH.
	e.Record(&probe.Record{ID: "a", Digest: probe.DigestUnsampled, Operation: "select", Audited: true, Unclear: true})
	made := written(t, e)
	require.Equal(t, []uint64{2, 1, 0}, []uint64{made[record.KindStatement], made[record.KindDDL], made[record.KindRead]})
}

func TestAChangeOfPrivilegesIsFoundWhateverItIsRecordedFor(t *testing.T) {
	e := auditing(t)
	found, cancel := e.records.Subscribe("a", []string{record.KindPrivilege})
	defer cancel()
	e.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte("SELECT 1; GRANT r TO u; COMMIT; SELECT x\x00")})
	for _, want := range []string{record.KindFailed, record.KindSlow, record.KindPrivilege} {
		e.Record(&probe.Record{
			ID: "a", Hash: 1, Uncounted: true, Operation: "select",
			Audited: true, Unclear: true, Failed: want == record.KindFailed, Slow: want == record.KindSlow,
		})
		require.Equal(t, want, (<-found.C).Kind)
	}
}

// written counts the records that were made, by kind.
func written(t *testing.T, e events) map[string]uint64 {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.NoError(t, e.records.Run(ctx))
	return e.records.Stats().Made
}

// auditing hears the events of an instance whose changes are audited.
func auditing(t *testing.T) events {
	e := newEvents(digest.New(fakenode.Digests{}), record.New("n1", &sink{}), &exemplars{})
	require.NoError(t, e.digests.Watch([]digest.Server{{ID: "a", Lexer: dialectOf(state.PostgreSQL), Top: 1, Audit: state.AuditDDL}}))
	e.records.Watch(map[string]record.Origin{"a": {}})
	return e
}

func TestExecuteMayReadOrWrite(t *testing.T) {
	for _, engine := range []state.Engine{state.PostgreSQL, state.MariaDB} {
		d := dialectOf(engine).complete()
		require.Equal(t, state.AuditRead|state.AuditWrite, d.Holds([]byte("EXECUTE s")), engine)
		require.Equal(t, state.AuditWrite, d.Holds([]byte("DELETE FROM t")), engine)
	}
}

func TestAnAccessCheckKeepsTheAuditAsItIs(t *testing.T) {
	ddl := &probe.Record{Operation: "ddl"}
	require.False(t, mayAudit(0, &probe.Record{Unclear: true}, 0))
	require.False(t, mayAudit(state.AuditWrite, ddl, state.AuditDDL))
	require.True(t, mayAudit(state.AuditWrite, ddl, state.AuditDDL|state.AuditWrite))
	require.True(t, mayAudit(state.AuditWrite, &probe.Record{Operation: "admin", Statements: 2}, 0))
	require.True(t, mayAudit(state.AuditDDL, ddl, 0))
}
