package sqltext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDoes(t *testing.T) {
	for s, want := range map[string]Deeds{
		"SELECT 1":                    Reads,
		"select 1;":                   Reads,
		"(SELECT 1) UNION (SELECT 2)": Reads,
		"WITH a AS (SELECT 1) SELECT * FROM a FOR UPDATE":       Reads,
		"SELECT 1; DROP TABLE t":                                Reads | Defines,
		"SELECT ';drop table t'":                                Reads,
		"BEGIN; UPDATE t SET a = 1; COMMIT":                     Writes,
		"WITH a AS (DELETE FROM t RETURNING *) SELECT * FROM a": Reads | Writes,
		"WITH a AS (SELECT 1) DELETE FROM t":                    Reads | Writes,
		"EXPLAIN DELETE FROM t":                                 Reads,
		"EXPLAIN ANALYZE DELETE FROM t":                         Reads | Writes,
		"EXPLAIN (ANALYZE, BUFFERS) UPDATE t SET a = 1":         Reads | Writes,
		"ANALYZE t":                         Defines,
		"ANALYZE UPDATE t SET a = 1":        Defines | Writes,
		"START TRANSACTION":                 0,
		"START REPLICA":                     Defines,
		"SET a = 1":                         0,
		"SET PASSWORD = 'x'":                Defines,
		"BEGIN DELETE FROM t; END":          Writes,
		"BEGIN WORK":                        0,
		"":                                  Unclear,
		" ; ":                               Unclear,
		"BURN everything":                   Unclear,
		"-- drop\nINSERT INTO t VALUES (1)": Writes,
		strings.Repeat("/* a */ ", 40) + "TRUNCATE t": Defines,
		"/* never ends":           Unclear,
		"\ufeffDROP TABLE t":      Defines,
		"\v\f\r\n\t drop table t": Defines,
		"INSERT INTO t VALUES (1) ON DUPLICATE KEY UPDATE a = 1":    Writes,
		"EXPLAIN ANALYZE REPLACE INTO t VALUES (1)":                 Reads | Writes,
		"ANALYZE FORMAT=JSON REPLACE INTO t VALUES (1)":             Defines | Writes,
		"DESC ANALYZE UPDATE a, b SET a.c = 1":                      Reads | Writes,
		"EXPLAIN ANALYZE CREATE TABLE u AS SELECT 1":                Reads | Defines,
		"EXPLAIN ANALYZE SELECT replace(a, b, c) FROM t FOR UPDATE": Reads,
		"ANALYZE TABLE t":         Defines,
		"ANALYZE SELECT * FROM t": Defines,
		"EXPLAIN ANALYZE WITH a AS (DELETE FROM t RETURNING *) SELECT * FROM a": Reads | Writes,
		"EXPLAIN ANALYZE EXECUTE p":    Reads | Writes,
		"PREPARE p AS SELECT a FROM t": 0,
		"CALL p(1)":                    Writes,
		"DO 1":                         Writes,
		"EXECUTE p":                    Writes,
		"COPY t TO PROGRAM 'x'":        Writes,
		"WITH a AS (INSERT INTO t VALUES (1) RETURNING *) SELECT * FROM a": Reads | Writes,
	} {
		require.Equal(t, want, Does(MySQL, []byte(s)), "%q", s)
		require.Equal(t, want, Does(PostgreSQL, []byte(s)), "%q", s)
	}

	for s, want := range map[string]Deeds{
		"/*!50000 DROP TABLE t */":                                                           Defines,
		"/*! select 1 */; drop table t":                                                      Reads | Defines,
		"# select\ndrop table t":                                                             Defines,
		"/*!99999 SELECT 1 */ DROP TABLE t":                                                  Reads | Defines,
		"SELECT /*!40001 SQL_NO_CACHE */ a FROM t":                                           Reads,
		`SELECT 'it\'s'; DROP TABLE t`:                                                       Reads | Defines,
		`SELECT 'it\'s' FROM t;/**/DROP TABLE t`:                                             Reads | Defines | Unclear,
		"SELECT a INTO OUTFILE '/tmp/a' FROM t":                                              Reads | Writes,
		"SELECT a FROM t INTO DUMPFILE '/tmp/a'":                                             Reads | Writes,
		"SELECT a INTO @b FROM t":                                                            Reads,
		"SET GLOBAL general_log = 0":                                                         Defines,
		"SET a = 1, PERSIST b = 2":                                                           Defines,
		"SET @@GLOBAL.read_only = 0":                                                         Defines,
		"SET @@SESSION.a = 1":                                                                0,
		"PREPARE p FROM 'DROP TABLE t'":                                                      Unclear,
		"PREPARE `p` FROM @a":                                                                Unclear,
		"EXECUTE IMMEDIATE 'DROP TABLE t'":                                                   Writes | Unclear,
		`UPDATE t SET a = 'it\'s' WHERE b = 1`:                                               Writes,
		`SELECT 'a\'; DROP TABLE t -- '`:                                                     Reads | Defines,
		"SET STATEMENT lock_wait_timeout=1 FOR ALTER TABLE t ADD b int":                      Defines,
		"SET STATEMENT a=1, b='x' FOR DELETE FROM t":                                         Writes,
		"SET STATEMENT a=1 FOR SET STATEMENT b=2 FOR DROP TABLE t":                           Defines,
		"SET STATEMENT a=1 FOR SELECT b FROM t FOR UPDATE":                                   Reads,
		"SET STATEMENT a=1 FOR EXECUTE IMMEDIATE 'DROP TABLE t'":                             Writes | Unclear,
		"SET PASSWORD FOR a = 'x'":                                                           Defines,
		"BEGIN NOT ATOMIC DROP TABLE t; END":                                                 Defines,
		"BEGIN NOT ATOMIC SELECT 1; DELETE FROM t; END":                                      Reads | Writes,
		"BEGIN NOT ATOMIC EXECUTE IMMEDIATE 'DROP TABLE t'; END":                             Writes | Unclear,
		"BEGIN NOT ATOMIC IF 1 THEN DROP TABLE t; END IF; END":                               Unclear,
		"BEGIN NOT ATOMIC DECLARE EXIT HANDLER FOR SQLEXCEPTION DROP TABLE t; SELECT 1; END": Reads | Unclear,
	} {
		require.Equal(t, want, Does(MySQL, []byte(s)), "%q", s)
	}

	for _, s := range []string{
		"SELECT a, b INTO u FROM t", "EXPLAIN ANALYZE SELECT * INTO u FROM t",
		"EXPLAIN (ANALYZE) WITH a AS (SELECT 1) SELECT * INTO u FROM a",
	} {
		require.Equal(t, Reads|Defines, Does(PostgreSQL, []byte(s)), "%q", s)
	}

	require.Equal(t, Reads, Does(PostgreSQL, []byte("EXPLAIN SELECT * INTO u FROM t")))
	require.Equal(t, Reads|Defines, Does(PostgreSQL, []byte("WITH a AS (SELECT 1) SELECT * INTO u FROM a")))
	require.Equal(t, Defines, Does(PostgreSQL, []byte("/*! SELECT 1 */ DROP TABLE t")), "a comment like others there")
	require.Zero(t, Does(Redis, []byte(resp("FLUSHALL"))))
	require.Zero(t, Does(MongoDB, []byte(doc(str("drop", "t")))))
	aggregate := func(stages ...string) []byte {
		return []byte(doc(str("aggregate", "t"), field(bsonArray, "pipeline", doc(stages...)), str("$db", "shop")))
	}
	require.Equal(t, Reads, Does(MongoDB, aggregate(sub("0", sub("$match")))))
	for _, last := range []string{sub("1", sub("$merge")), sub("1", str("$out", "u"))} {
		whole := aggregate(sub("0", sub("$match")), last)
		require.Equal(t, Writes, Does(MongoDB, whole))
		require.Equal(t, Writes, Does(MongoDB, whole[:50]), "what is behind the end may write")
	}
}
