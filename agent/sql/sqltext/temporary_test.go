package sqltext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

type tablesOfSession map[string]bool

func (s tablesOfSession) Has(name string) bool         { return s[name] }
func (s tablesOfSession) Set(name string, exists bool) { s[name] = exists }

func TestScanTemporary(t *testing.T) {
	for want, texts := range map[Temporary][]string{
		CertainlyTemporary: {
			"CREATE TEMP TABLE a (b int)",
			"create global temporary table if not exists a as select * from cards",
			"CREATE TEMP TABLE a (b int); INSERT INTO a VALUES (1); CREATE INDEX ON a (b); ANALYZE a; TRUNCATE a; DROP TABLE a;",
			"DROP TABLE IF EXISTS pg_temp.a, pg_temp.b CASCADE",
			"DROP TEMPORARY TABLE IF EXISTS a",
		},
		ProbablyTemporary: {
			"DROP TABLE earlier",
			"TRUNCATE ONLY earlier RESTART IDENTITY",
			"ALTER TABLE earlier DROP COLUMN b",
			"BEGIN; CREATE TEMP TABLE a (b int); ROLLBACK; DROP TABLE a",
		},
		NotTemporary: {
			"",
			"SELECT 1",
			"DROP TABLE cards",
			"DROP TABLE public.earlier",
			"DROP TABLE earlier, cards",
			"DROP TABLE earlier, identity",
			"DROP TABLE earlier; DROP TABLE earlier",
			"CREATE TABLE temp (b int)",
			"CREATE INDEX ON cards (b)",
			"CREATE TEMP TABLE a (b int); DROP TABLE a; DROP TABLE a",
			"CREATE TEMP TABLE a (b int); DISCARD TEMP; DROP TABLE a",
			"CREATE TEMP TABLE a (b int); ALTER TABLE a RENAME TO c; DROP TABLE a",
			"CREATE TEMP TABLE a (b int); DROP SCHEMA a",
			`CREATE TEMP TABLE "A" (b int); DROP TABLE A`,
		},
	} {
		for _, text := range texts {
			normalized := string(AppendShortened(nil, PostgreSQL|Complete, []byte(text), 1024))
			assert.Equal(t, want, ScanTemporary(normalized).Apply(tablesOfSession{"earlier": true}), normalized)
		}
	}
	assert.Equal(t, NotTemporary, ScanTemporary("drop table pg_temp.a; select …").Apply(nil), "the rest is unknown")
}

func TestScanTemporaryEndsAndAllocatesInProportion(t *testing.T) {
	g := parsertest.Grammar{
		Starts: []string{"", "create", "drop table", "truncate"},
		Tokens: strings.Fields(
			`create temp table index on if not exists drop temporary truncate alter commit only pg_temp a " . , ; ? (`),
		BytesPerByte: 400,
	}
	parsertest.Check(t, g, func(text string) { ScanTemporary(text).Apply(tablesOfSession{}) })
}
