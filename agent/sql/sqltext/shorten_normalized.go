package sqltext

import (
	"bytes"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Shorten fits a text that is already normalized into limit bytes, by the rules of AppendShortened.
func Shorten(normalized string, limit int) string {
	if len(normalized) <= limit {
		return normalized
	}
	if limit < len(mark) {
		return ""
	}
	clauses := clausesOf([]byte(normalized))
	if len(clauses) == 1 || limit < len(clauses)*minClause {
		return state.Truncate(normalized, limit-len(mark), mark)
	}
	allot(clauses, limit)
	var out []byte
	for _, c := range clauses {
		out = c.appendTo(out)
	}
	// Merge adjacent ellipses, because the input may already have been shortened.
	return string(bytes.ReplaceAll(bytes.TrimRight(out, " "), []byte(mark+" "+mark), []byte(mark)))
}
