package sqltext

import "slices"

var (
	// beforeTableQuery precede a TABLE that is short for SELECT * FROM, even in DDL.
	beforeTableQuery = set("( as union intersect except all distinct")
	// afterInnerFor follow a FOR that belongs to a table: an index hint or a period.
	afterInnerFor = set("join order group system_time portion")
)

// anyName replaces a word that only looks like a keyword.
const anyName = "name"

// withPlainKeywords returns the tokens of a query, at the same indexes, without the words that would mislead tablesIn.
// FoldTables does not use it, because its result determines stored digests.
func withPlainKeywords(tokens []string) []string {
	plain := slices.Clone(tokens)
	// joined has an entry for each depth of brackets, which is true after a JOIN.
	joined := []bool{false}
	awaitsSet := false

	for i, token := range tokens {
		depth := len(joined) - 1
		switch {
		case token == "(":
			joined = append(joined, false)
		case token == ")":
			joined = joined[:max(1, depth)]
		case i > 0 && isFalseKeyword(tokens, i), token == "set" && !awaitsSet:
			plain[i] = anyName
		case token == "update", token == "set":
			awaitsSet = token == "update"
		case token == "join", token == "straight_join":
			joined[depth] = true
		case token == "using" && tokenAt(tokens, i+1) == "(" && !joined[depth]: // tables, not columns
			plain[i] = "join"
		}
	}
	return plain
}

// isFalseKeyword reports whether a word neither starts nor ends a list of tables at this place.
func isFalseKeyword(tokens []string, i int) bool {
	before := tokenAt(tokens, i-1)
	after := tokenAt(tokens, i+1)
	switch tokens[i] {
	case "value":
		return true
	case "values":
		return before != "("
	case "duplicate":
		return before != "on" || after != "key"
	case "distinct":
		return before != "is" && before != "not"
	case "with":
		return after == "time" && tokenAt(tokens, i+2) == "zone"
	case "for":
		return afterInnerFor[after]
	case "join", "order", "group":
		return before == "for"
	}
	return afterTables[tokens[i]] && (after == "," || after == "=")
}

// isTableQuery reports whether a token is the TABLE of a subquery or of CREATE TABLE ... TABLE.
func isTableQuery(tokens []string, i int) bool {
	if tokens[i] != "table" {
		return false
	}
	createsTable := tokens[0] == "create" && slices.Contains(tokens[:min(i, 3)], "table")
	return createsTable || beforeTableQuery[tokenAt(tokens, i-1)]
}

// afterOnly returns the index of a table that ONLY can precede, with or without a bracket.
func afterOnly(tokens []string, i int) int {
	switch {
	case tokenAt(tokens, i) != "only":
		return i
	case tokenAt(tokens, i+1) == "(":
		return i + 2
	}
	return i + 1
}

// mainVerb returns the index of the verb that follows a statement's WITH clause, or 0.
func mainVerb(tokens []string) int {
	if tokenAt(tokens, 0) != "with" {
		return 0
	}

	depth := 0
	for i, token := range tokens {
		switch {
		case token == "(":
			depth++
		case token == ")":
			depth--
		case depth == 0 && i > 0 && nestedVerbs[token]:
			return i
		}
	}
	return 0
}
