package activeprobe

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

func readingAt(second int64, calls, examined int, texts ...string) statistics {
	s := statistics{time: time.Unix(second, 0), entries: map[string]counted{}}
	for _, text := range texts {
		s.addStatements(sqltext.MySQL, []map[string]string{
			{"id": text, "text": text, "calls": fmt.Sprint(calls), "examined": fmt.Sprint(examined)},
		})
	}
	return s
}

func TestStatementsOfTheServerAreMatched(t *testing.T) {
	s := readingAt(1, 1, 1, "SELECT `a` , `b` FROM `t` WHERE `c` = ?", "SELECT `a` , `b` FROM `t` WHERE `c` > ?",
		"DELETE FROM `log_1`", "DELETE FROM `log_2`", "")
	for text, want := range map[string]int{
		"select a, b from t where c = ?": 1, "select a, … from t where c > ?": 1, "delete from log_1": 1, "delete from log_?": 2,
		"select a, b from t": 0, "select a from t where c = ?": 0, "select a, b from t …": 0, "?": 0,
	} {
		require.Len(t, s.selectFor(text).entries, want, text)
	}
	require.Equal(t, "orders[^;]*email", sqltext.SearchPattern([]string{"select a from orders where id > ? and `email` = ?"}))
	require.Equal(t, "orders|.", sqltext.SearchPattern([]string{"select something_long from `o'|orders`", "?"}))
}

func TestStatisticsAreRecentIncreases(t *testing.T) {
	describe := func(readings ...statistics) string {
		var w watched
		for _, r := range readings {
			w.observe(r)
		}
		lines, _ := w.evidence()
		return lines[0]
	}
	const want = "per call, for 2 calls in 10s: 500 rows examined"
	old := readingAt(10, 1e6, 1e6, "q")
	fresh := readingAt(20, 2, 1000, "q")
	require.Contains(t, describe(old), "unknown")
	require.Equal(t, want, describe(old, readingAt(20, 1e6+2, 1e6+1000, "q")))
	require.Equal(t, want, describe(readingAt(10, 0, 0), fresh), "the first calls")
	require.Contains(t, describe(old, fresh), "unknown", "a reset")
	require.Contains(t, describe(statistics{time: old.time, truncated: true}, fresh), "unknown")
	require.Contains(t, describe(statistics{time: old.time, unavailable: "denied"}, fresh), "unknown")
}
