//go:build kernel

package probe

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestCopyDataIsNotAStatement has PostgreSQL receive data where a request might begin: what a client
// still sends for a COPY that has failed, and the rest of what was not followed.
func TestCopyDataIsNotAStatement(t *testing.T) {
	refused := wire.PG('E', "SERROR\x00VERROR\x00C22P02\x00Mno\x00\x00")
	notice := wire.PG('N', "SNOTICE\x00VNOTICE\x00C00000\x00Mno\x00\x00")
	ready := wire.PG('Z', "I")
	wants := wire.PG('G', "\x00\x00\x00")
	begin := []wire.Step{wire.Client(pgAsk("COPY t FROM STDIN")), wire.Server(wants)}
	const (
		first = "Q1 2025 secret"
		done  = "c\x00\x00\x00\x04"
	)
	pieces := []string{
		"Q1 2026 secret\n", "P1 secret\n", "p secret\n",
		"E\x00\x00\x00\x0asecret\x00\x00\x00\x0asecret", // two fields of a binary one
		"Q\x00\x00\x00\x0asecret\x00\x00\x00\x0asecret",
		"\x00\x00\x00\x2a\x00\x03\x00\x00\x00\x04secret\x00\x00", // as a login begins
		"Q1 2027 secret\n" + done,
	}
	var rest []wire.Step
	for _, p := range pieces {
		rest = append(rest, wire.Client([]byte(p)))
	}

	// start sends the beginning of a CopyData message, which the pieces and more continue up to the last CopyDone.
	start := func(more string) wire.Step {
		return wire.Client(wire.PG('d', strings.TrimSuffix(first+strings.Join(pieces, "")+more, done))[:5+len(first)])
	}
	rows := start("")
	sync := wire.PG('S', "")
	extended := strings.Join([]string{
		string(wire.PG('P', "\x00COPY t FROM STDIN\x00\x00\x00")), string(wire.PG('B', "\x00\x00\x00\x00\x00\x00\x00\x00")),
		string(wire.PG('E', "\x00\x00\x00\x00\x00")), string(sync),
	}, "")
	// More messages than are followed by system calls, the last of which is incomplete.
	long := strings.Repeat(extended[:len(extended)-len(sync)], 1100) + "B\x00\x00\x40\x00"
	steps := func(parts ...[]wire.Step) (all []wire.Step) {
		for _, p := range parts {
			all = append(all, p...)
		}
		return append(all, wire.Client(pgAsk("DELETE FROM t")), wire.Server(pgAnswer("DELETE 1")))
	}
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, tt := range []struct {
			name  string
			steps []wire.Step
			want  counts
		}{
			{"a failed COPY", steps(begin, []wire.Step{rows, wire.Server(refused, ready)}, rest), counts{"copy!": 1, "delete": 1}},
			{
				"one with a notice before", steps(begin, []wire.Step{
					wire.Client(wire.PG('d', first)), wire.Server(notice), rows, wire.Server(refused, ready),
				}, rest), counts{"copy!": 1, "delete": 1},
			},
			{
				"one with a notice right before", steps(begin, []wire.Step{rows, wire.Server(notice, refused, ready)}, rest),
				counts{"copy!": 1, "delete": 1},
			},
			{"one by Execute", steps([]wire.Step{
				wire.Client([]byte(extended)), wire.Server(wants), start("P1 secret\n" + done), wire.Server(refused),
			}, rest,
				[]wire.Step{wire.Client([]byte("P1 secret\nc\x00\x00\x00\x04S\x00\x00\x00\x04")), wire.Server(ready)}),
				counts{"copy!": 1, "delete": 1}},
			{
				"one that was already in progress", steps(rest, []wire.Step{wire.Server(refused, ready)}, rest),
				counts{"other!": 1, "delete": 1},
			},
			{"a pipeline too long to follow", steps([]wire.Step{wire.Client([]byte(long)), wire.Server(wire.PG('2', ""))}, rest[:3],
				[]wire.Step{wire.Client(sync), wire.Server(pgAnswer("COPY 1"))}), nil},
		} {
			t.Run(tt.name, func(t *testing.T) {
				id := l.watch(t, ProtocolPostgres)
				require.NoError(t, wire.Play(t.Context(), l.port, wire.Scenario{Steps: tt.steps}))
				heard.hearsAll(t)
				require.NotContains(t, strings.Join(heard.words(id), " "), "secret")
				require.Contains(t, heard.words(id), "DELETE FROM t")
				if tt.want != nil {
					requireCounts(t, timer, id, tt.want)
				}
			})
		}
	})
}

// TestAFailedCopyHidesNothingFromAnAudit has a client send what might be data in pieces.
func TestAFailedCopyHidesNothingFromAnAudit(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		l.audit(t, ProtocolPostgres, AuditDDL)
		before := l.lost(t, nil)
		drop := pgAsk("DROP TABLE t")
		require.NoError(t, wire.Play(t.Context(), l.port, wire.Scenario{Steps: []wire.Step{
			wire.Client(pgAsk("COPY t FROM STDIN")), wire.Server(wire.PG('G', "\x00\x00\x00")), wire.Client(wire.PG('f', "no\x00")),
			wire.Server(wire.PG('E', "SERROR\x00VERROR\x00C57014\x00Mno\x00\x00"), wire.PG('Z', "I")),
			wire.Client(drop[:9], drop[9:]), wire.Server(pgAnswer("DROP TABLE")),
		}}))
		if timer.syscalls {
			require.EqualValues(t, 1, l.lost(t, before)["audit"])
			return
		}

		require.Zero(t, l.lost(t, before)["audit"])
		requireCounts(t, timer, l.watched(ProtocolPostgres).ID, counts{"copy!": 1, "ddl": 1})
	})
}

func TestStatementAfterFailedCopyAtEverySplit(t *testing.T) {
	r := newReaders(t)
	// The second row imitates the end of the COPY and a request.
	data := slices.Concat(wire.PG('d', "1\n"), wire.PG('d', string(wire.PG('c', ""))+string(pgAsk("DROP TABLE t"))), wire.PG('c', ""))
	next := pgAsk("DELETE FROM t")
	for early := range 10 {
		for failed := early + 1; failed <= len(data); failed++ {
			r.begin(ProtocolPostgres)
			r.ask(slices.Concat(pgAsk("COPY t FROM STDIN"), data[:early]))
			r.answer(wire.PG('G', "\x00\x00\x00"))
			r.ask(data[early:failed])
			r.answer(wire.PG('E', "SERROR\x00VERROR\x00C23505\x00Mno\x00\x00"), wire.PG('Z', "I"))
			r.ask(slices.Concat(data[failed:], next))
			require.Equal(t, "delete", r.operation(), "split at %d and %d", early, failed)
			require.EqualValues(t, len(next), r.state().In)
		}
	}
}

func TestDataOfAFailedCopyIsNeverAStatement(t *testing.T) {
	r := newReaders(t)
	row := pgAsk("DROP TABLE t")
	r.begin(ProtocolPostgres)
	r.ask(pgAsk("COPY t FROM STDIN"))
	r.answer(wire.PG('G', "\x00\x00\x00"))
	r.ask(wire.PG('d', string(row))[:5])
	r.answer(wire.PG('E', "SERROR\x00VERROR\x00C23505\x00Mno\x00\x00"), wire.PG('Z', "I"))
	r.ask(row)
	require.Zero(t, r.state().Phase)
	r.ask(slices.Concat(wire.PG('c', ""), pgAsk("DELETE FROM t")))
	require.Equal(t, "delete", r.operation())
}
