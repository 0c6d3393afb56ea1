package sqltext

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// doesToCards returns what allUses says about the table cards.
func doesToCards(d Dialect, text string) string {
	all := strings.Fields(strings.TrimSuffix(allUses(d, text), "+"))
	i := slices.IndexFunc(all, func(use string) bool { return strings.HasPrefix(use, "cards:") })
	if i < 0 {
		return "none of " + allUses(d, text)
	}
	return strings.TrimPrefix(all[i], "cards:")
}

func TestASubqueryIsFoundInAnyPlace(t *testing.T) {
	both := []string{
		"SELECT 1 FROM a ORDER BY %",
		"SELECT 1 FROM a GROUP BY % HAVING 1 > 0",
		"SELECT 1 FROM a GROUP BY x HAVING 1 > %",
		"SELECT 1 FROM a LIMIT %",
		"SELECT 1 FROM a JOIN b ON a.x = %",
		"SELECT 1 FROM a, LATERAL % b",
		"SELECT 1 FROM a WHERE x IN (1, 2, %)",
		"SELECT 1 FROM a WHERE x IN (%, 1, 2)",
		"SELECT 1 FROM a WHERE (x, y) IN ((1, 2), (3, 4), (5, %))",
		"SELECT 1 FROM a WHERE x IS DISTINCT FROM %",
		"SELECT CASE WHEN x THEN 1 ELSE % END FROM a",
		"SELECT sum(x) OVER (PARTITION BY %) FROM a",
		"SELECT sum(x) OVER w FROM a WINDOW w AS (ORDER BY %)",
		"SELECT substring('a' FROM % FOR 2)",
		"SELECT extract(year FROM %)",
		"SELECT CAST(% AS char)",
		"SELECT 1 UNION %",
		"(SELECT 1) EXCEPT (%)",
		"WITH RECURSIVE w AS (SELECT 1), v AS % SELECT 1",
		"INSERT INTO a %",
		"INSERT INTO a (x) %",
		"INSERT INTO a VALUES (1), (2), (%)",
		"INSERT INTO a VALUES (1) RETURNING %",
		"UPDATE a SET x = 1, y = %",
		"DELETE FROM a WHERE EXISTS %",
		"CALL p(1, %)",
		"EXPLAIN %",
		"CREATE VIEW v AS %",
		"CREATE TABLE b AS %",
		"SELECT 1; SELECT %",
		"SELECT * FROM JSON_TABLE(%, '$' COLUMNS (x int PATH '$')) t",
	}
	own := map[Dialect][]string{
		PostgreSQL: {
			"VALUES (1), (%)",
			"SELECT ARRAY%",
			"SELECT ARRAY[1, 2, %]",
			"SELECT x[%] FROM a",
			"SELECT DISTINCT ON (%) x FROM a",
			"SELECT count(*) FILTER (WHERE x = ANY %) FROM a",
			"SELECT 1 FROM a TABLESAMPLE system (%)",
			"SELECT 1 FROM unnest(ARRAY%)",
			"SELECT 1 FROM ROWS FROM (f(%))",
			"SELECT 1 FROM a OFFSET % ROWS FETCH FIRST 1 ROW ONLY",
			"INSERT INTO a VALUES (1), (2) ON CONFLICT (x) DO UPDATE SET y = %",
			"MERGE INTO a USING % b ON true WHEN MATCHED THEN DELETE",
			"MERGE INTO a USING b ON true WHEN NOT MATCHED THEN INSERT VALUES (%)",
			"DELETE FROM a USING % b",
			"COPY % TO STDOUT",
			"DECLARE c CURSOR WITH HOLD FOR %",
			"PREPARE p AS SELECT %",
			"EXPLAIN (ANALYZE, FORMAT json) SELECT %",
			"CREATE MATERIALIZED VIEW v AS %",
			"CREATE POLICY p ON a USING (x = %)",
			"CREATE POLICY p ON a FOR SELECT USING (x = %)",
			"CREATE RULE r AS ON INSERT TO a DO ALSO SELECT %",
			"CREATE FUNCTION f() RETURNS int RETURN %",
			"CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT %; END",
		},
		MySQL: {
			"DO %",
			"SET @a = %",
			"SET SESSION sql_select_limit = %",
			"SELECT @a := %",
			"SELECT /*!50000 % */",
			"VALUES ROW(1), ROW(%)",
			"SHOW TABLES WHERE %",
			"SHOW COLUMNS FROM a WHERE 1 = %",
			"INSERT INTO a SET x = %",
			"INSERT INTO a VALUES (1), (2) ON DUPLICATE KEY UPDATE y = %",
			"REPLACE a %",
			"UPDATE a, % b SET x = 1",
			"CREATE TABLE b %",
			"HANDLER a READ i = (%)",
			"KILL %",
			"ANALYZE SELECT %",
			"SET STATEMENT max_statement_time = 1 FOR SELECT %",
			"BEGIN NOT ATOMIC SELECT %; END",
			"IF % THEN SELECT 1; END IF",
			"LOAD DATA INFILE 'x' INTO TABLE a SET b = %",
		},
	}

	for d, texts := range own {
		for _, text := range slices.Concat(both, texts) {
			for _, subquery := range []string{"(SELECT n FROM cards)", "(TABLE cards)", "(WITH w AS (SELECT 1) SELECT n FROM w, cards)"} {
				text := strings.Replace(text, "%", subquery, 1)
				assert.Equal(t, "r", doesToCards(d, text), "%v: %s", d, text)
			}
		}
	}
}

func TestATableIsFoundInAnyListOfTables(t *testing.T) {
	for d, cases := range map[Dialect]map[string]string{
		PostgreSQL: {
			"SELECT 1 FROM (a CROSS JOIN cards)":                           "r",
			"SELECT 1 FROM ((cards JOIN a ON true))":                       "r",
			"SELECT 1 FROM ONLY (cards)":                                   "r",
			"SELECT 1 FROM (SELECT 1) s, cards":                            "r",
			"SELECT 1 FROM (VALUES (1)) s (x), cards":                      "r",
			"SELECT 1 FROM a JOIN b USING (x), cards":                      "r",
			"SELECT 1 FROM a JOIN b ON x IS DISTINCT FROM y, cards":        "r",
			"SELECT 1 FROM f() WITH ORDINALITY, cards":                     "r",
			"SELECT 1 FROM ROWS FROM (f(), g()), cards":                    "r",
			"SELECT 1 FROM a JOIN b ON value = 1, cards":                   "r",
			"SELECT 1 FROM a value, cards":                                 "r",
			"SELECT 1 FROM a AS duplicate, cards":                          "r",
			"SELECT 1 FROM a JOIN b ON x::time with time zone = y, cards":  "r",
			"SELECT 1 FROM a JOIN b ON x = ANY (ARRAY[1]), cards":          "r",
			"SELECT 1 FROM a set, cards":                                   "r",
			"SELECT 1 FROM a values (x), cards":                            "r",
			"CREATE RULE r AS ON INSERT TO cards DO NOTHING":               "d",
			"SELECT 1 AS distinct FROM cards":                              "r",
			"SELECT a.distinct FROM cards a":                               "r",
			"SELECT 1 FROM cards c (x)":                                    "r",
			"SELECT FROM cards":                                            "r",
			"SELECT 1 UNION TABLE cards":                                   "r",
			"TABLE ONLY cards":                                             "r",
			"TABLE ONLY (cards)":                                           "r",
			"INSERT INTO a TABLE cards":                                    "r",
			"CREATE VIEW v AS SELECT 1 UNION ALL TABLE cards":              "r",
			"COPY BINARY cards TO STDOUT":                                  "r",
			"DELETE FROM a USING (cards JOIN b ON true)":                   "r",
			"MERGE INTO a USING (cards JOIN b ON true) ON true":            "r",
			"UPDATE a SET x = 1 FROM b, cards":                             "r",
			"WITH w AS (SELECT 1) UPDATE cards SET x = 1":                  "w",
			"WITH w AS (SELECT 1) MERGE INTO cards USING w ON true":        "w",
			"WITH w AS (INSERT INTO cards VALUES (1)) SELECT 1":            "w",
			"EXPLAIN (ANALYZE) UPDATE cards SET x = 1":                     "w",
			"CREATE RULE r AS ON INSERT TO a DO INSTEAD DELETE FROM cards": "w",
			"REFRESH MATERIALIZED VIEW cards":                              "d",
			"CREATE VIEW v AS VALUES ((SELECT 1 FROM cards))":              "r",
		},
		MySQL: {
			"SELECT 1 FROM (a, cards)":                          "r",
			"SELECT 1 FROM a USE INDEX (i), cards":              "r",
			"SELECT 1 FROM a USE INDEX FOR JOIN (i), cards":     "r",
			"SELECT 1 FROM a USE INDEX FOR ORDER BY (i), cards": "r",
			"SELECT 1 FROM a USE INDEX FOR GROUP BY (i), cards": "r",
			"SELECT 1 FROM a FOR SYSTEM_TIME ALL, cards":        "r",
			"SELECT 1 FROM a PARTITION (p), cards":              "r",
			"SELECT 1 FROM cards PARTITION (p)":                 "r",
			"SELECT 1 FROM a JOIN b ON value = 1, cards":        "r",
			"SELECT 1 INTO @a FROM cards":                       "r",
			"SELECT 1 FROM .cards":                              "r",
			"INSERT INTO a TABLE cards":                         "r",
			"CREATE TABLE b TABLE cards":                        "r",
			"DELETE FROM a USING (a, cards)":                    "rw",
			"WITH w AS (SELECT 1) UPDATE w, cards SET x = 1":    "rw",
			"WITH w AS (SELECT 1) DELETE cards FROM w, cards":   "rw",
			"UPDATE a STRAIGHT_JOIN cards SET x = 1":            "rw",
			"SELECT 1 FROM a returning, cards":                  "r",
			"ANALYZE UPDATE cards SET x = 1":                    "w",
			"UPDATE .cards SET x = 1":                           "w",
			"INSERT cards (x) VALUES (1)":                       "w",
			"BEGIN NOT ATOMIC UPDATE cards SET x = 1; END":      "w",
			"SET STATEMENT a = 1 FOR UPDATE cards SET x = 1":    "w",
		},
	} {
		for text, want := range cases {
			assert.Equal(t, want, doesToCards(d, text), "%v: %s", d, text)
		}
	}
}

func TestAColumnIsNoTable(t *testing.T) {
	for text, want := range map[string]string{
		"INSERT INTO a VALUE (x, y), (z, 1)":                                 "a:w",
		"INSERT INTO a SET x = 1, y = 2":                                     "a:w",
		"INSERT INTO a SELECT 1 FROM b ON DUPLICATE KEY UPDATE x = 1, y = 2": "a:w b:r",
		"UPDATE a SET value = 1, y = 2":                                      "a:w",
		"SELECT 1 FROM a JOIN (SELECT 1 FROM b) c USING (x, y)":              "a:r b:r",
		"SELECT 1 FROM a USE INDEX FOR JOIN (i, j) ORDER BY x, y":            "a:r",
		"SELECT 1 FROM (VALUES ROW(x), ROW(y)) v FOR UPDATE OF v, w":         "",
		"SELECT x IS NOT DISTINCT FROM y, z FROM a":                          "a:r",
		"CREATE TABLE a (x int REFERENCES b ON DELETE CASCADE, y int)":       "a:d b:d",
	} {
		assert.Equal(t, want, allUses(MySQL, text), text)
	}
}
