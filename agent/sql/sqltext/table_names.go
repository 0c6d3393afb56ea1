package sqltext

import "strings"

var (
	// beforeDDLTable precede the table of a statement that tablesIn does not read, and ddlModifiers can follow them.
	beforeDDLTable = set("table tables truncate lock on")
	ddlModifiers   = set("table tables only if exists")
)

// Tables returns the tables in a normalized SQL text, without their schemas and quotes. It can miss some.
func Tables(normalized string) []string {
	tokens, _ := tokenize([]byte(normalized))
	tables, ddl := tablesIn(tokens), starts[tokenAt(tokens, 0)] == Defines
	var names []string
	expected := false
	for i, token := range tokens {
		switch {
		case token == ".", tokenAt(tokens, i+1) == ".", expected && ddlModifiers[token]:
		case tables[i] || expected:
			names, expected = append(names, strings.Trim(token, "\"`")), false
		default:
			expected = ddl && beforeDDLTable[token]
		}
	}
	return names
}
