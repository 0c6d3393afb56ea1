package sqltext

import "strings"

// Normalization assumes valid SQL. In any other text, what looks like a name can be data: the rest of a string after
// an unescaped apostrophe, a value in double quotes, or a pasted password. This file has the forms of a normalized text
// for the time until a server has accepted it.

// fixedWords are the keywords that the following functions know in addition to keywords and starts.
var fixedWords = set(`add asc asynchronous at cascade characteristics collate column committed concurrently conflict
	constraint current_date current_schema current_time current_timestamp current_user cursor database day deferrable
	desc duplicate escape excluded extension false first following for full function global hold hour ignore index inner
	innodb inplace instant isolation last left level local localtime localtimestamp materialized minute month new next
	none nothing nowait nulls off old only preceding prepared procedure read references repeatable right row rows schema
	second sequence serializable session session_user share skip sysdate system tables temp temporary transaction trigger
	true type uncommitted view week window work write year`)

func isFixed(token string) bool {
	_, isVerb := starts[token]
	return isVerb || keywords[token] || fixedWords[token] || accountKeywords[token]
}

func startsStatement(token string) bool {
	_, isVerb := starts[token]
	return isVerb || token == "("
}

// cutAt ends a normalized text with an ellipsis at an offset.
func cutAt(normalized string, offset int) string {
	if offset == 0 {
		return mark
	}
	return strings.TrimRight(normalized[:offset], " ") + " " + mark
}

// Outline returns the keywords with which a normalized text starts. It is for a statement that the server has
// rejected, or has not answered yet. A MongoDB command is returned whole, because BSON keeps values apart from names.
func Outline(d Dialect, normalized string) string {
	switch d.Engine() {
	case MongoDB:
		return normalized
	case Redis:
		if command, _, named := strings.Cut(normalized, " "); named && strings.HasPrefix(command, "FCALL") {
			return cutAt(normalized, len(command))
		}
		return normalized
	}

	tokens, offsets := tokenize([]byte(normalized))
	for i, token := range tokens {
		var known bool
		switch before := tokenAt(tokens, i-1); {
		case i == 0 || before == ";":
			known = startsStatement(token)
		case before == placeholder: // the string may have ended too early
			known = token == ")"
		default:
			known = isFixed(token) || len(token) == 1 && strings.Contains("?*(),;", token)
		}
		if !known {
			return cutAt(normalized, offsets[i])
		}
	}
	return normalized
}

// beforeOperand are the tokens after which the grammar expects a value.
var beforeOperand = set("= < > | ~ like ilike regexp rlike between default then else")

// Guarded returns a normalized text up to the first name that stands where a value could. It is for a statement in
// which the server has found no fault so far, such as one that is running or was canceled. A name that also occurs
// in another position is not a value.
func Guarded(d Dialect, normalized string) string {
	if d.Engine() != MySQL && d.Engine() != PostgreSQL {
		return normalized
	}

	tokens, offsets := tokenize([]byte(normalized))
	operands := operandsOf(tokens)
	names := map[string]bool{}
	for i, token := range tokens {
		if !operands[i] {
			names[token] = true
		}
	}

	for i, token := range tokens {
		before := tokenAt(tokens, i-1)
		isName := isNameToken(token) && !isFixed(token)
		// The number of a folded table is not a literal.
		afterLiteral := before == placeholder && (offsets[i-1] == 0 || !isWord(normalized[offsets[i-1]-1]))
		switch {
		case (i == 0 || before == ";") && !startsStatement(token) && token != "/", // a hint can come first
			isName && afterLiteral,
			isName && operands[i] && !names[token]:
			return cutAt(normalized, offsets[i])
		}
	}
	return normalized
}

func isNameToken(token string) bool {
	return token != mark && (isWord(token[0]) || token[0] == '"' || token[0] == '`')
}

// listKind is what the elements inside a pair of brackets can be.
type listKind uint8

const (
	ofNames     listKind = iota
	ofArguments          // an element in quotes can be a value
	ofValues
)

// operandsOf reports for each token whether a value could stand in its place.
func operandsOf(tokens []string) []bool {
	operands := make([]bool, len(tokens))
	lists := []listKind{ofNames}
	var verb string
	var hasClauses bool // brackets before the first clause enclose columns
	for i, token := range tokens {
		before := tokenAt(tokens, i-1)
		if i == 0 || before == ";" {
			verb = token
			hasClauses = false
		}

		list := &lists[len(lists)-1]
		switch token {
		case "(", "[":
			kind := ofNames
			switch {
			case *list == ofValues, beforeOperand[before], verb == "call", verb == "execute",
				before == "values", before == "value", before == "in", before == "array":
				kind = ofValues
			case hasClauses && i > 0 && isWord(before[0]) && !keywords[before]:
				kind = ofArguments
			}
			lists = append(lists, kind)
		case ")", "]":
			lists = lists[:max(1, len(lists)-1)]
		case "select", "set", "where":
			*list = ofNames
			hasClauses = true
		default:
			after := tokenAt(tokens, i+1)
			isElement := before == "(" || before == "[" || before == ","
			isQuoted := token[0] == '"' || token[0] == '`'
			isBound := before == "and" && tokenAt(tokens, i-3) == "between"
			operands[i] = after != "(" && (beforeOperand[before] || isBound ||
				isElement && (*list == ofValues || *list == ofArguments && isQuoted))
		}
	}
	return operands
}

// Unterminated reports whether a complete SQL text ends inside quotes. No server accepts it, and any part of it can be
// the content of a string.
func Unterminated(d Dialect, text []byte) bool {
	if d&Complete != Complete || d.Engine() != MySQL && d.Engine() != PostgreSQL {
		return false
	}

	var l lexer
	l.begin(d, text)
	l.special = true // the fast path does not note it
	l.run()
	if !l.ambiguous {
		return l.unclosed
	}

	for _, r := range readings(d, text, false) {
		l.assume(d, r)
		l.run()
		if !l.malformed {
			return false
		}
	}
	return true
}
