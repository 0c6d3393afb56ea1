package sqltext

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEffectsOfTiDB(t *testing.T) {
	for want, texts := range map[Deeds][]string{
		Reads: {
			"ADMIN SHOW DDL JOBS", "TRACE SELECT replace(a, 'b', 'c') FROM t FOR UPDATE",
			"TRACE PLAN TARGET = 'estimation' SELECT 1", "BATCH ON id LIMIT 5 DRY RUN DELETE FROM t",
			"BATCH LIMIT 5 DRY RUN QUERY UPDATE t SET a = 1", "SELECT admin, batch, query, plan FROM trace",
		},
		Writes: {"IMPORT INTO t FROM 's3://bucket/a.csv'", "LOAD DATA INFILE 'a' INTO TABLE stats"},
		Reads | Writes: {
			"BATCH ON id LIMIT 50 DELETE FROM t", "batch limit 5 update t set a = 1",
			"BATCH ON shop.t.dry LIMIT 5 INSERT INTO u SELECT * FROM t", "BATCH ON `limit` LIMIT 5 REPLACE INTO u TABLE t",
			"TRACE DELETE FROM t", "TRACE FORMAT = 'row' UPDATE t SET a = 1", "TRACE WITH a AS (SELECT 1) DELETE FROM t",
			"TRACE LOAD DATA INFILE 'a' INTO TABLE t", "DELETE FROM t; ADMIN SHOW DDL",
		},
		Defines: {
			"FLASHBACK TABLE t", "RECOVER TABLE t", "RESTORE DATABASE * FROM 's3://a'", "BACKUP DATABASE * TO 's3://a'",
			"ADMIN CANCEL DDL JOBS 1", "ADMIN CHECK TABLE t", "SPLIT TABLE t BY (1)", "CANCEL IMPORT JOB 1",
			"PAUSE BACKUP LOGS", "RESUME BACKUP LOGS", "QUERY WATCH REMOVE 1", "CALIBRATE RESOURCE", "LOAD STATS 'a'",
			"PLAN REPLAYER LOAD 'a'", "RECOMMEND INDEX RUN", "SET CONFIG tikv a = 1", "IMPORT TABLE FROM 'a'",
			"SET BINDING DISABLED FOR SELECT 1",
		},
		Reads | Defines:  {"DROP TABLE t; ADMIN SHOW DDL", "TRACE SET GLOBAL a = 1", "TRACE ANALYZE TABLE t"},
		Writes | Defines: {"PLAN REPLAYER DUMP EXPLAIN ANALYZE DELETE FROM t"},
		Reads | Unclear:  {"BATCH ON t.limit LIMIT 5 DELETE FROM t"},
	} {
		for _, text := range texts {
			assert.Equal(t, want, Does(MySQL, []byte(text)), text)
		}
	}

	assert.Zero(t, Does(PostgreSQL, []byte("SET config.a = 1")))
	assert.True(t, Privileges(MySQL, []byte("TRACE SET PASSWORD = 'a'")))
	assert.True(t, Sensitive(MySQL, []byte("TRACE SET PASSWORD = 'a'")))
	assert.False(t, Sensitive(MySQL, []byte("BATCH ON user LIMIT 5 UPDATE login SET role = 1")))
}
