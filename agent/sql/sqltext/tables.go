package sqltext

import "strings"

var (
	// foldedVerbs excludes DDL, whose audit record must name the exact table.
	foldedVerbs = set("select insert update delete replace merge with (")
	// tableModifiers can stand between a keyword and its table.
	tableModifiers = set("only lateral ignore low_priority high_priority delayed")
	// afterTables end a list of tables.
	afterTables = set("where set values value group order having window limit returning for union intersect except duplicate")
)

// FoldTables replaces the numbers at the end of table and schema names in a normalized SQL text with "?", so that
// ledger_0001 and ledger_2024_01 become ledger_?. It reports whether the text has changed. Columns, functions and
// aliases keep their numbers. The input has no literals, so a misread name cannot reveal one.
func FoldTables(normalized []byte) (string, bool) {
	text := string(normalized)
	tokens, starts := tokenize(normalized)
	tables := tablesIn(tokens)
	names := map[string]bool{}
	for i := range tables {
		names[tokens[i]] = true
	}

	var out strings.Builder
	copied := 0
	for i, token := range tokens {
		// A table's name can also qualify a column, or say which table to lock or delete from.
		before := tokenAt(tokens, i-1)
		if tables[i] || names[token] && (tokenAt(tokens, i+1) == "." || before == "of" || before == "delete") {
			out.WriteString(text[copied:starts[i]])
			out.WriteString(withoutNumber(token))
			copied = starts[i] + len(token)
		}
	}

	out.WriteString(text[copied:])
	return out.String(), out.String() != text
}

// tokenize returns the tokens of a normalized text and their offsets.
func tokenize(normalized []byte) (tokens []string, starts []int) {
	text := string(normalized)
	for i, e := 0, 0; i < len(text); i = e {
		e = tokenEnd(normalized, i)
		if text[i] != ' ' {
			tokens = append(tokens, text[i:e])
			starts = append(starts, i)
		}
	}
	return tokens, starts
}

func tokenAt(tokens []string, i int) string {
	if i < 0 || i >= len(tokens) {
		return ""
	}
	return tokens[i]
}

// tableScope is the state of tablesIn at one depth of brackets.
type tableScope struct {
	// query is false in expressions such as EXTRACT(year FROM c).
	query bool
	// list is true while a comma is followed by a table.
	list bool
}

// tablesIn returns the indexes of the tokens that name a table or its schema.
func tablesIn(tokens []string) map[int]bool {
	tables := map[int]bool{}
	var scopes []tableScope
	var folds, expected bool
	for i, token := range tokens {
		before := tokenAt(tokens, i-1)
		after := tokenAt(tokens, i+1)
		first := i == 0 || before == ";"
		if first {
			scopes = []tableScope{{}}
			folds = foldedVerbs[token]
			expected = false
		}

		switch s := &scopes[len(scopes)-1]; {
		case !folds, token == ".", before == "." && !expected, expected && tableModifiers[token]:
		case expected && (token == "{" || before == "{"): // ODBC's {oj ...}
		case token == "(" || token == "[":
			scopes = append(scopes, tableScope{list: expected})
		case token == ")" || token == "]":
			scopes = scopes[:max(1, len(scopes)-1)]
			expected = false
		case token == "select" || token == "delete" || token == "with" && after != "ordinality":
			*s = tableScope{query: true}
			expected = false
		case token == "from" && s.query && before != "distinct", token == "using" && s.query && after != "(",
			token == "update" && (first || before == "(" || before == ")"),
			token == "join", token == "straight_join" && s.list:
			*s = tableScope{query: true, list: true}
			expected = true
		case token == "into", first:
			*s = tableScope{query: true}
			expected = true
		case afterTables[token] && !(expected && (token == "value" || token == "duplicate")): // these are not reserved
			s.list = false
			expected = false
		case token == ",":
			expected = s.list
		case expected:
			if function := s.list && after == "("; !function {
				tables[i] = true
			}
			expected = after == "."
		}
	}
	return tables
}

// withoutNumber replaces the digits at the end of a name, and the underscores between them.
func withoutNumber(token string) string {
	name := strings.TrimRight(token, "\"`")
	stem := strings.TrimRight(name, "0123456789_")
	number := strings.TrimLeft(name[len(stem):], "_")
	if number == "" || strings.HasSuffix(number, "_") {
		return token
	}
	return name[:len(name)-len(number)] + "?" + token[len(name):]
}
