package sqltext

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// TestCompatKeys holds keys that release v0.3.0 computed. Dashboards and alerts refer to them as digest IDs.
func TestCompatKeys(t *testing.T) {
	for _, c := range []struct {
		key  uint64
		d    Dialect
		text string
	}{
		{0xda01f8e386c9ebad, MySQL, "SELECT c FROM sbtest1 WHERE id=12345"},
		{0x357caee3e706b5ad, MySQL, "SELECT `a`, b FROM `T` WHERE c IN (1, 2) AND d = \"x\" LIMIT 10, 5"},
		{0x7c3115082a8265bc, MySQL, `INSERT INTO t VALUES ('it\'s', 5), ('x', 6)`},
		{0xb19b1c5bfcde9eea, MySQL, "INSERT INTO t (a) VALUES (1, NOW()) ON DUPLICATE KEY UPDATE a=VALUES(a)"},
		{0x10031f5412127e9e, MySQL, "SELECT /*+ INDEX(t i) */ a FROM t /* c */ WHERE (a, b) IN ((1, 2), (3, 4))"},
		{0xf18be21970df2def, MySQL, "/*!40101 SET NAMES 'utf8' */;"},
		{0xbcc54e627eff6c2d, MySQL, "select 名称 from 订单 where 编号 = 1"},
		{0xf3fe5a2cb4587fd5, MySQL, "CREATE PROCEDURE p() BEGIN DECLARE a int; DECLARE b int; END"},
		{0x434a26566a6a3691, MySQL, "DEALLOCATE PREPARE stmt"},
		{0x73d180eb39f56b63, MySQL, "ROLLBACK"},
		{0xc6bb8e946ffd0dfc, PostgreSQL, "UPDATE pgbench_accounts SET abalance = abalance + -5 WHERE aid = 7;"},
		{0xbc45710d59bfd4cd, PostgreSQL, `SELECT "t"."a" FROM "t" WHERE "t"."b" IN ($1::INTEGER) FOR UPDATE OF t`},
		{0x7521be5d2aedf8aa, PostgreSQL, "INSERT INTO t VALUES ($1::int, $2::int), ($3::int, $4::int)"},
		{0x63ba5727642aaec7, PostgreSQL, "SELECT a FROM t WHERE b IN (c, d, 1) AND e IN (SELECT 1::int, f FROM u)"},
		{0xcf8c2cde5de213e5, PostgreSQL, `SELECT ARRAY[1, 2], a[1:2], E'it\'s', $x$a$x$ FROM t FETCH FIRST 1 ROW ONLY`},
		{0xd0aa9ab3ef4d2b7b, PostgreSQL, "SELECT pg_advisory_unlock_all(); CLOSE ALL; UNLISTEN *; RESET ALL;"},
		{0xc5054067624f9218, PostgreSQL, "DEALLOCATE ALL"},
		{0x510f13b922877c2a, PostgreSQL, "PREPARE p1 AS SELECT $1"},
		{0x5d8e504b8f24dbe3, PostgreSQL, "BEGIN"},
		{0x565fd75d92557578, Redis, resp("SET", "a", "b")},
		{0x99b578fdc16f0bfd, MongoDB, doc(str("find", "o"), sub("filter", sub("a", arr("$in", i32("0", 1)))))},
		{0xaa2c4db591bb7a19, MongoDB, doc(str("insert", "o"), arr("documents", sub("0", i32("a", 1))))},
		{0x776b6c56c786ff9a, MongoDB, doc(str("update", "o"), arr("updates", sub("0", sub("q", i32("a", 1)), sub("u"))))},
		{0x763fe2311b885e89, MongoDB, doc(str("delete", "o"), arr("deletes", sub("0", sub("q")), sub("1", i32("limit", 1))))},
	} {
		require.Equal(t, c.key, key(c.d, c.text), "%q", c.text)
	}
}

// Release v0.4.0 changed how these kinds of statement are normalized, and recorded their keys.
func TestCompatKeysOfDriverStatements(t *testing.T) {
	var facts []string
	for name, k := range map[string]uint64{
		"savepoint":       key(knownPG, "SAVEPOINT sa_savepoint_1"),
		"cursor":          key(knownPG, `DECLARE "c_1" CURSOR FOR SELECT a FROM t`),
		"list with casts": key(knownPG, "SELECT a FROM t WHERE b IN ($1::INTEGER, $2::INTEGER)"),
		"long":            key(knownPG, "SELECT "+strings.Repeat("t.a, ", 400)+"b FROM t WHERE c = 1"),
		"escaped quote":   key(knownMySQL, `SELECT a FROM t WHERE b = 'it\'s' AND c = 1`),
		"non-ASCII name":  key(knownMySQL, "SELECT `名称` FROM `订单` WHERE a = 1"),
	} {
		facts = append(facts, fmt.Sprintf("%s = %016x", name, k))
	}
	contract.Check(t, "keys", facts)
}
