package sqltext

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// describeUses lists tables as NAME:DEEDS, with r for reads, w for writes and d for DDL.
func describeUses(uses TableUses) string {
	var all []string
	for u := range uses.All() {
		text := u.String() + ":"
		for i, deed := range []Deeds{Reads, Writes, Defines} {
			if u.Does&deed != 0 {
				text += "rwd"[i : i+1]
			}
		}
		all = append(all, text)
	}

	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestUsesOf(t *testing.T) {
	for d, cases := range map[Dialect]map[string]string{
		PostgreSQL: {
			"SELECT 'from cards', extract(year FROM born) FROM people -- join cards": "people:r",
			`SELECT * FROM shop.Billing."Ca""rds" c JOIN a USING (id), b`:            `a:r b:r billing.Ca"rds:r`,
			"SELECT (SELECT 1 FROM cards) WHERE 1 IN (TABLE b)":                      "b:r cards:r",
			"INSERT INTO archive (a) SELECT a FROM cards":                            "archive:w cards:r",
			"INSERT INTO a VALUES (1) ON CONFLICT (id) DO UPDATE SET x = 1":          "a:w",
			"UPDATE ONLY a SET x = 1 FROM cards WHERE a.id = cards.id":               "a:w cards:r",
			"DELETE FROM cards USING a RETURNING *":                                  "a:r cards:rw",
			"WITH gone AS (DELETE FROM cards) SELECT 1 FROM a FOR UPDATE":            "a:r cards:w",
			"WITH cards AS (SELECT * FROM cards) SELECT * FROM cards":                "cards:r",
			"MERGE INTO a USING cards ON true WHEN MATCHED THEN DELETE":              "a:w cards:r",
			"BEGIN; SELECT 1 FROM a; UPDATE a SET x = 1; COMMIT":                     "a:rw",
			"CREATE TABLE b AS WITH d AS (DELETE FROM cards) SELECT 1":               "b:d cards:w",
			"CREATE FUNCTION f() RETURNS TABLE (a int) AS 'x'":                       "",
			"SELECT * FROM shop.order o, cards":                                      "cards:r shop.order:r",
			"COPY (TABLE cards) TO STDOUT":                                           "cards:r",
			"CREATE TABLE b PARTITION OF cards DEFAULT":                              "b:d cards:d",
			"ALTER TABLE a DETACH PARTITION cards":                                   "a:d cards:d",
			"CREATE PUBLICATION p FOR TABLE a, cards":                                "a:d cards:d",
			"TABLE cards":                                         "cards:r",
			"COPY billing.cards (pan) TO STDOUT":                  "billing.cards:r",
			"COPY cards FROM STDIN":                               "cards:w",
			"COPY (SELECT pan FROM cards) TO STDOUT":              "cards:r",
			"DECLARE c CURSOR FOR SELECT * FROM cards":            "cards:r",
			"EXPLAIN ANALYZE UPDATE cards SET x = 1":              "cards:w",
			"CREATE TABLE IF NOT EXISTS b AS SELECT * FROM a":     "a:r b:d",
			"CREATE TABLE b AS TABLE a":                           "a:r b:d",
			"CREATE UNIQUE INDEX i ON cards (a, b)":               "cards:d",
			"ALTER TABLE cards ADD a int, ADD b int":              "cards:d",
			"ALTER TABLE cards RENAME TO old":                     "cards:d old:d",
			"DROP TABLE IF EXISTS a, billing.cards CASCADE":       "a:d billing.cards:d",
			"TRUNCATE a, cards":                                   "a:wd cards:wd",
			"GRANT SELECT, UPDATE ON a, cards TO ann, bob":        "a:d cards:d",
			"REVOKE SELECT ON TABLE cards FROM ann":               "cards:d",
			"SELECT * FROM generate_series(1, 2); FETCH 1 FROM c": "",
		},
		MySQL: {
			"SELECT * FROM `shop`.`卡片` STRAIGHT_JOIN b":          "b:r shop.卡片:r",
			"REPLACE LOW_PRIORITY cards VALUES (1)":              "cards:w",
			"UPDATE a JOIN cards ON a.id = cards.id SET pan = 1": "a:rw cards:rw",
			"DELETE c FROM a JOIN cards c ON a.id = c.id":        "a:rw cards:rw",
			"SET @a = (SELECT pan FROM cards), @b = 1":           "cards:r",
			"SELECT pan INTO @a FROM cards":                      "cards:r",
			"LOAD DATA INFILE 'x' INTO TABLE cards (a, b)":       "cards:w",
			"UPDATE /*+ NO_MERGE() */ cards SET a = 1":           "cards:w",
			"INSERT /*+ SET_VAR(a=1) */ cards VALUES (1)":        "cards:w",
			"DELETE FROM c USING a JOIN cards c":                 "a:rw c:rw cards:rw",
			"LOAD DATA INFILE 'x' REPLACE INTO TABLE cards":      "cards:w",
			"IMPORT INTO cards FROM 'x'":                         "cards:w",
			"ALTER TABLE a RENAME AS cards":                      "a:d cards:d",
			"CREATE DEFINER=a@b TRIGGER t AFTER DELETE ON cards": "cards:d",
			"HANDLER cards OPEN":                                 "cards:r",
			"RENAME TABLE cards TO old, a TO b":                  "a:d b:d cards:d old:d",
		},
		Redis: {"GET cards": ""},
	} {
		for text, want := range cases {
			normalized := AppendNormalized(nil, d|Complete, []byte(text), math.MaxInt)
			assert.Equal(t, want, describeUses(UsesOf(d, string(normalized))), "%s", normalized)
		}
	}

	assert.Equal(t, "cards:rw", describeUses(UsesOf(MongoDB, "findAndModify cards {query: {a: ?}}")))
	assert.Equal(t, "a:r ledger_?:r", describeUses(UsesOf(MySQL, "select ? from ledger_? join a")))
}

func TestACutTextCanHaveFurtherTables(t *testing.T) {
	for text, want := range map[string]bool{
		"select a, b …":              true,
		"select ? from a …":          true,
		"insert into a values (?) …": true,
		"table a":                    false,
	} {
		uses := UsesOf(PostgreSQL, text)
		assert.Equal(t, want, uses.Incomplete(), text)
		assert.Contains(t, []string{"", "a:r", "a:w"}, describeUses(uses))
	}
}

func TestANameThatWasRedactedCanBeAnyTable(t *testing.T) {
	for d, cases := range map[Dialect]map[string]bool{
		PostgreSQL | QuotedStrings: {
			`SELECT * FROM a, "cards"`: true, `COPY "cards" TO STDOUT`: true, `TRUNCATE "cards"`: true,
			"COPY a FROM 'x'": false, "CREATE TABLE a (b text CHECK (b LIKE 'x'))": false, "SELECT substring(a FROM 1) FROM a": false,
		},
		MySQL: {
			"SELECT * FROM shop.2fa_codes": true, "INSERT IGNORE INTO 2fa_codes VALUES (1)": true,
			"SELECT a, b INTO @a, @b FROM a": false, "SELECT a FROM a INTO OUTFILE 'x'": false, "RENAME USER 'a' TO 'b'": false,
			"SHOW TABLES LIKE 'a'": false, "EXECUTE s USING @a": true, "SELECT 1": false,
		},
	} {
		for text, want := range cases {
			normalized := AppendNormalized(nil, d|Complete, []byte(text), math.MaxInt)
			assert.Equal(t, want, UsesOf(d, string(normalized)).Incomplete(), "%s", normalized)
		}
	}
}

func TestUsesOfACutTextDoesNotPanic(t *testing.T) {
	const text = "delete from \"a\".`b` using (select from only x.); update; copy; grant on; table .; /*+ a */ ?"
	for i := range text {
		assert.NotPanics(t, func() { UsesOf(PostgreSQL, text[:i]); UsesOf(MySQL, text[i:]) }, i)
	}
}

func TestTableMatches(t *testing.T) {
	for u, patterns := range map[TableUse]map[string]bool{
		{Name: "Cards"}:                    {"cards": true, "billing.cards": true, "c*d*": true, "card": false, "*card": false},
		{Schema: "billing", Name: "cards"}: {"cards": true, "billing.*": true, "public.cards": false},
		{Name: "ledger_?"}:                 {"ledger_0007": true, "ledger_*": true, "ledger_24_*": true, "ledger": false, "la*": false},
		{Name: "fs.files"}:                 {"fs.files": true, "fs.chunks": false},
	} {
		for pattern, want := range patterns {
			assert.Equal(t, want, u.Matches(pattern), fmt.Sprint(u, " ", pattern))
		}
	}
}
