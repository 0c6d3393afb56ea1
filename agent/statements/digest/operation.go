package digest

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// operationOf derives the operation from the first SQL keyword of a normalized text, as the kernel does
// (bpf/probe/headers/keyword.h). It returns "other" for any other text. A statement record can supply the
// operation later.
func operationOf(normalized []byte) string {
	if sqltext.IsBlock(sqltext.PostgreSQL, normalized) {
		return "call"
	}

	text := strings.TrimLeft(string(normalized[:min(len(normalized), 32)]), " (")
	if strings.HasPrefix(text, "prepare transaction ") {
		return "txn"
	}

	end := strings.IndexFunc(text, func(r rune) bool { return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') })
	if end >= 0 {
		text = text[:end]
	}

	switch word := strings.ToLower(text); word {
	case "select", "insert", "update", "delete", "replace", "call", "set", "show", "copy", "fetch", "prepare":
		return word
	case "with", "table", "values":
		return "select"
	case "create", "alter", "drop", "truncate", "rename", "grant", "revoke", "comment":
		return "ddl"
	case "begin", "start", "commit", "rollback", "end", "savepoint", "release", "abort":
		return "txn"
	}
	return "other"
}
