package sqltext

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Shorten fits a text that is already normalized into limit bytes, by the rules of AppendShortened. If those
// lose a table, it gives up other parts, because the verb and the tables are what tells statements apart.
func Shorten(normalized string, limit int) string {
	if len(normalized) <= limit {
		return normalized
	}
	if limit < len(mark) {
		return ""
	}

	clauses := clausesOf([]byte(normalized))
	short := shortenClauses(normalized, clauses, limit)
	short = cmp.Or(sketchTables(normalized, clauses, short, limit), short)

	// Merge adjacent ellipses, because the input may already have been shortened.
	return strings.ReplaceAll(short, mark+" "+mark, mark)
}

func shortenClauses(normalized string, clauses []clause, limit int) string {
	if len(clauses) == 1 || limit < len(clauses)*minClause {
		return state.Truncate(normalized, limit-len(mark), mark)
	}

	allot(clauses, limit)
	var out []byte
	for _, c := range clauses {
		out = c.appendTo(out)
	}
	return string(bytes.TrimRight(out, " "))
}
