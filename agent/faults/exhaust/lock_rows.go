package exhaust

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// maxLockedRows bounds the work of the storage layer, which records each lock.
const maxLockedRows = 50_000

// rowLocking returns TiDB's statements for locking every row of a table, whose name is quoted. The locks end with the
// session. If the server dies, they expire, because it no longer renews them.
func rowLocking(table string, r change.LoadRule) locking {
	const waiters = "/* mooring */ SELECT DISTINCT TRX_ID FROM information_schema.DATA_LOCK_WAITS " +
		"WHERE CURRENT_HOLDING_TRX_ID = CAST(@@tidb_current_ts AS UNSIGNED)"
	return locking{
		before: []statement{
			{"SET NAMES utf8mb4"},
			// With a time limit, TiDB 8.4 fails a read that it has to retry after a region split.
			{"SET SESSION max_execution_time=0"},
			{fmt.Sprintf("SET SESSION innodb_lock_wait_timeout=1, wait_timeout=%d", int(idleTimeout.Seconds()))},
		},
		obstacles: []obstacle{{
			statement{"/* mooring */ SELECT 1 FROM information_schema.VIEWS " +
				"WHERE LOWER(TABLE_SCHEMA) = LOWER(?) AND LOWER(TABLE_NAME) = LOWER(?)", r.Schema, r.Table},
			"a view: specify a table",
		}, {
			statement{"/* mooring */ SELECT COUNT(*) AS n FROM (SELECT 1 FROM " + table + " LIMIT 1) t HAVING n = 0"},
			"empty, so there are no rows to lock: specify another table, or use statement-delay",
		}, {
			statement{fmt.Sprintf("/* mooring */ SELECT 1 FROM %s LIMIT %d, 1", table, maxLockedRows)},
			fmt.Sprintf("too large to lock row by row: specify a table with at most %d rows, or use statement-delay",
				maxLockedRows),
		}},
		// The query for waiters fails without PROCESS, so it runs once before anything is locked.
		lock: []statement{{"BEGIN PESSIMISTIC"}, {waiters}, {"/* mooring */ SELECT COUNT(*) FROM " + table + " FOR UPDATE"}},
		held: statement{"/* mooring */ SELECT ID FROM information_schema.TIDB_TRX " +
			"WHERE SESSION_ID = CONNECTION_ID() AND MEM_BUFFER_KEYS > 0"},
		waiting: statement{waiters},
	}
}
