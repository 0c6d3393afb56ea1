package indexddl

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestDifferentIndexesHaveDifferentNames(t *testing.T) {
	long := strings.Repeat("账", 30)
	names := map[string]bool{}
	for _, parts := range [][]string{{"a_b", "c"}, {"a", "b_c"}, {"a", "b", "c"}, {"a", "b", "c DESC"}, {long, "a"}, {long, "b"}} {
		name := Name(parts[0], parts[1:]...)
		assert.False(t, names[name], name)
		assert.LessOrEqual(t, len(name), 63)
		assert.True(t, utf8.ValidString(name))
		names[name] = true
	}
	assert.Regexp(t, `^orders_lower_name_[0-9a-f]{6}_idx$`, Name("orders", `lower("name")`))
}

func TestStatementsDoNothingTheSecondTime(t *testing.T) {
	x := Index{Schema: "s", Table: "it's", Name: "x", Keys: []string{"a", "b"}}
	const lookup = " (SELECT 1 FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = 's' AND TABLE_NAME = 'it''s' AND INDEX_NAME = 'x'), "
	const online = ", ALGORITHM=INPLACE, LOCK=NONE"
	const execute = "', 'DO 0'); PREPARE ddl FROM @ddl; EXECUTE ddl; SET SESSION lock_wait_timeout = DEFAULT;"
	const start = "SET SESSION lock_wait_timeout = 2; SET @ddl = IF("
	for engine, want := range map[state.Engine][2]string{
		state.PostgreSQL: {
			`CREATE INDEX CONCURRENTLY IF NOT EXISTS "x" ON "s"."it's" (a, b);`, `DROP INDEX CONCURRENTLY IF EXISTS "s"."x";`,
		},
		state.TiDB: {"CREATE INDEX IF NOT EXISTS `x` ON `s`.`it's` (a, b);", "DROP INDEX IF EXISTS `x` ON `s`.`it's`;"},
		state.MariaDB: {
			"ALTER TABLE `s`.`it's` WAIT 2 ADD INDEX IF NOT EXISTS `x` (a, b)" + online + ";",
			"ALTER TABLE `s`.`it's` WAIT 2 DROP INDEX IF EXISTS `x`" + online + ";",
		},
		state.MySQL: {
			start + "NOT EXISTS" + lookup + "'ALTER TABLE `s`.`it''s` ADD INDEX `x` (a, b)" + online + execute,
			start + "EXISTS" + lookup + "'ALTER TABLE `s`.`it''s` DROP INDEX `x`" + online + execute,
		},
	} {
		assert.Equal(t, want[:1], Server{engine}.Create(x))
		assert.Equal(t, want[1], Server{engine}.Drop(x))
	}

	x.Table = `\`
	assert.NotContains(t, Server{state.MySQL}.Drop(x), `\`)
}

func TestEachPartitionIsAttachedToItsParent(t *testing.T) {
	x := Index{Schema: "s", Table: "t", Name: "x", Keys: []string{"a"}, Partitions: []Partition{
		{Schema: "s", Table: "year", Level: 1, Partitioned: true},
		{Schema: "s", Table: "month", Level: 2},
		{Schema: "old", Table: "rest", Level: 1, Index: "own"},
	}}
	withoutTimeout := strings.NewReplacer("BEGIN; SET LOCAL lock_timeout = '2s'; ", "", " COMMIT;", "")
	assert.Regexp(t, `^CREATE INDEX IF NOT EXISTS "x" ON ONLY "s"."t" \(a\);
CREATE INDEX IF NOT EXISTS "year_a_\w+" ON ONLY "s"."year" \(a\);
ALTER INDEX "s"."x" ATTACH PARTITION "s"."year_a_\w+";
CREATE INDEX CONCURRENTLY IF NOT EXISTS "month_a_\w+" ON "s"."month" \(a\);
ALTER INDEX "s"."year_a_\w+" ATTACH PARTITION "s"."month_a_\w+";
ALTER INDEX "s"."x" ATTACH PARTITION "old"."own";$`, withoutTimeout.Replace(strings.Join(Server{state.PostgreSQL}.Create(x), "\n")))
}

func TestNoStatementKeepsClientsWaitingForItsLock(t *testing.T) {
	for _, engine := range []state.Engine{state.PostgreSQL, state.MySQL, state.MariaDB} {
		s := Server{engine}
		added := Index{Schema: "s", Table: "t", Name: "x", Keys: []string{"a"}}
		existing := Existing{Schema: "s", Table: "t", Name: "x"}

		var statements []string
		if engine == state.PostgreSQL {
			added.Partitions = []Partition{{Schema: "s", Table: "p", Level: 1}}
			existing.Partitioned = true
		} else {
			statements = []string{s.SetHidden(existing, true), s.SetHidden(existing, false)}
		}
		statements = append(statements, s.Drop(added), s.Remove(existing), s.Recreate(existing, false, "(a)"))

		for _, statement := range append(statements, s.Create(added)...) {
			assert.Regexp(t, `^CREATE INDEX CONCURRENTLY|_timeout = '?2| WAIT 2 `, statement)
		}
	}
}
