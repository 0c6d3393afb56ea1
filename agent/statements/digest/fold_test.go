package digest

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

type sqlLexer struct{ words }

func (sqlLexer) Key(text []byte) uint64 { return sqltext.Key(sqltext.PostgreSQL, text) }

func (sqlLexer) AppendNormalized(dst, text []byte, limit int) []byte {
	return sqltext.AppendShortened(dst, sqltext.PostgreSQL, text, limit)
}

func TestNumberedTablesShareADigestOnlyWhileFoldingIsOn(t *testing.T) {
	s := Server{ID: "a", Lexer: sqlLexer{}, Top: DefaultTop}
	b := newBench(t, s)
	const (
		plain    = "select c1 from account"
		prepared = "select 2 from ledger_9999"
	)
	id := b.run("a", plain, time.Second, false).Digest
	b.run("a", prepared, time.Second, false)
	for _, s.FoldTables = range []bool{false, true, false} {
		b.watch(s)
		require.False(t, b.table.Folds("a", plain))
		require.Equal(t, s.FoldTables, b.table.Folds("a", prepared))
		require.Equal(t, s.FoldTables, b.table.Folds("a", "select ? from ledger_?"))
		ids := map[string]bool{}
		for i := range 1024 {
			ids[b.run("a", fmt.Sprintf("select 1 from ledger_%04d", i), time.Millisecond, false).Digest] = true
		}
		if s.FoldTables {
			k := b.end("a", hashOf(prepared), 0, time.Second, false)
			require.Equal(t, "select ? from ledger_?", k.Text)
			require.Equal(t, map[string]bool{k.Digest: true}, ids)
		} else {
			require.Equal(t, 1024, len(ids))
		}

		require.Equal(t, id, b.run("a", plain+" ", time.Second, false).Digest)
		b.tick()
		b.requireSum(t, "a")
	}
}
