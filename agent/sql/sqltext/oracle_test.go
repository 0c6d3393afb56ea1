package sqltext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDoubleQuotesStayOnlyWhereNoStringIsLegal(t *testing.T) {
	for _, text := range []string{
		`UPDATE "N" SET "N" = "hush", "N" = f(1, "hush") WHERE "N"."N" = "hush" RETURNING a, "hush"`,
		`UPDATE /*+ index(t a) */ s."N" SET a = 1 ORDER BY a, "hush"`,
		`SELECT "N".*, "hush", 1."hush" FROM /* a */ "N" JOIN "N" ON a = "hush" WHERE b IN (SELECT "hush" FROM "N")`,
		`INSERT INTO "N"."N" (a, b) VALUES ("hush", "hush") ON DUPLICATE KEY UPDATE "N" = "hush"`,
		`INSERT INTO t VALUES ("hush")`, `INSERT INTO t (SELECT "hush", "hush")`, `INSERT INTO t ("hush")`,
		`UPDATE t SET a = "hush", "hush"`,
		`DELETE FROM "N"; DROP TABLE "N"; COPY t FROM "hush"`,
		`SELECT trim("hush" FROM "hush"), extract(year FROM "hush"), a IS DISTINCT FROM "hush" FROM "N"`,
		`SELECT a FROM "N" FOR SYSTEM_TIME FROM "hush" TO "hush"`, `SELECT a INTO OUTFILE "hush" FROM "N"`,
		`SELECT t.from "hush", @join "hush", ' FROM ' "hush" -- FROM` + "\n" + `"hush"`,
		`CREATE TABLE "N" (a SET("hush", "hush") DEFAULT "hush" ON UPDATE "hush") COMMENT "hush"`,
		`PREPARE s FROM "hush"`, `REVOKE SELECT ON t FROM "hush"`, `IMPORT INTO t FROM "hush"`, `SET a = "hush", "hush"`,
		`SELECT /*!99999 a FROM */ "hush"`, `SELECT a FROM "hush`, `SELECT a FROM "a\" WHERE b = 'hush' -- "`,
		`SELECT ` + strings.Repeat("(", 20) + `"hush"`,
	} {
		for _, d := range []Dialect{MySQL, MySQL | Complete, PostgreSQL | QuotedStrings} {
			got := norm(d, text)
			assert.NotContains(t, got, "hush", text)
			assert.Equal(t, strings.Count(text, `"N"`), strings.Count(got, `"N"`), "%s\n%s", text, got)
			assert.Equal(t, key(d, text), whole(d, []byte(text)), text)
			assert.Equal(t, key(d, text), key(d, strings.ReplaceAll(text, "hush", "other")), text)
		}
	}
	assert.NotEqual(t, key(MySQL, `UPDATE "a" SET b = 1`), key(MySQL, `UPDATE "c" SET b = 1`))
}

func TestBlocksAreWrites(t *testing.T) {
	for _, d := range []Dialect{MySQL, PostgreSQL | QuotedStrings} {
		for _, text := range []string{
			"BEGIN p(1); END;", "BEGIN ?:=f(?);END;", `begin /* a */ "P"; end;`, "BEGIN work(1); END;", "SELECT 1; BEGIN p; END;",
			"DECLARE n NUMBER; BEGIN p(n); END;", "DECLARE CURSOR c IS SELECT a FR",
		} {
			assert.NotZero(t, Does(d, []byte(text))&Writes, text)
			assert.Nil(t, Split(d, []byte(text)), text)
		}

		for _, text := range []string{
			"BEGIN", "BEGIN ; SELECT 1; END", "BEGIN READ ONLY", "BEGIN /*T! PESSIMISTIC */", "BEGIN /*!90000 OPTIMISTIC */",
			"BEGIN /*+ hint(1) */", `DECLARE "c" NO SCROLL CURSOR FOR SELECT 1`,
		} {
			assert.Zero(t, Does(d, []byte(text))&Writes, text)
		}
		assert.Equal(t, Writes|Unclear, Does(d, []byte("BEGIN EXECUTE IMMEDIATE 'DROP TABLE t'; END;")))
	}
}
