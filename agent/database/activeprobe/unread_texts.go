package activeprobe

import (
	"fmt"
	"strconv"
	"unicode/utf8"
)

const (
	// pg_prepared_statements shows only the statements of the reader's own session. A failed transaction is left out,
	// because the server may have rejected the request before it reported its text.
	postgresLastText = `/* mooring */ SELECT left(query, %d) AS text, octet_length(query) AS size,
pg_size_bytes(current_setting('track_activity_query_size')) AS room
FROM pg_stat_get_activity($1) WHERE state IN ('idle', 'idle in transaction')`
	// postgresTextLimit is in characters.
	postgresTextLimit = 4096

	// MySQL 8.4 returns no rows for "STATEMENT_NAME IS NULL".
	mysqlPreparedTexts = `/* mooring */ SELECT s.OBJECT_INSTANCE_BEGIN AS position, s.STATEMENT_ID AS id,
LEFT(s.SQL_TEXT, %d) AS text, p.HOST AS client,
IF(@@thread_handling = 'one-thread-per-connection', t.THREAD_OS_ID, 0) AS thread
FROM performance_schema.prepared_statements_instances s
JOIN performance_schema.threads t ON t.THREAD_ID = s.OWNER_THREAD_ID
LEFT JOIN information_schema.PROCESSLIST p ON p.ID = t.PROCESSLIST_ID
WHERE COALESCE(s.STATEMENT_NAME, '') = '' AND s.OBJECT_INSTANCE_BEGIN > %d ORDER BY 1 LIMIT %d`
	// mysqlTextRoom is the bytes that the server keeps of a text. mysqlTextRows keeps an answer below maxReply.
	mysqlTextRoom = 1024
	mysqlTextRows = 500
)

// fills reports whether a text of size bytes may have been cut to fit, which servers do between characters.
func fills(size, room uint64) bool { return size+utf8.UTFMax >= room }

func (s *postgres) readTexts(pid uint64) (all []SessionText, _ error) {
	rows, err := s.query(fmt.Sprintf(postgresLastText, postgresTextLimit), strconv.AppendUint(nil, pid, 10))
	for _, row := range rows {
		text := row["text"]
		size := countOf(row["size"])
		truncated := uint64(len(text)) < size || fills(size, countOf(row["room"]))
		all = append(all, SessionText{Text: text, Truncated: truncated})
	}
	return all, err
}

func (s *mysqlSession) readTexts(after uint64) (all []SessionText, _ error) {
	rows, _, err := s.queryIfAllowed(mysqlPreparedTexts, mysqlTextRoom, after, mysqlTextRows)
	for _, row := range rows {
		all = append(all, SessionText{
			Text: row["text"], Truncated: fills(uint64(len(row["text"])), mysqlTextRoom), Client: row["client"],
			Thread: countOf(row["thread"]), ID: countOf(row["id"]), Position: countOf(row["position"]),
		})
	}
	return all, err
}
