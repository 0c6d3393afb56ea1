// Package sqlformat lays out a statement for reading: a line for each clause, and keywords in upper case.
//
// It changes only whitespace and the case of keywords, so the result can be copied and run. It needs no grammar, because
// most of its input is not valid SQL: normalized texts have placeholders, folded lists and truncated ends.
package sqlformat

import (
	"strings"
	"unicode"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	// A statement of up to shortLength bytes stays on one line.
	shortLength = 60
	// A list continues on the next line after lineLength bytes.
	lineLength = 80
	// maxIndent limits the size of the result for deeply nested subqueries.
	maxIndent = 16
)

// Format returns the text unchanged if it is not SQL, or if a new layout could change its meaning.
func Format(text string) string {
	tokens, ok := sqltext.Tokens(sqltext.PostgreSQL, []byte(text))
	if !ok || !isSQL(tokens) || !isUnambiguous(text, tokens) {
		return text
	}

	f := formatter{
		tokens:  tokens,
		oneLine: len(text) <= shortLength,
	}
	f.startStatement()
	for i := range tokens {
		f.add(i)
	}
	return f.out.String()
}

// isSQL is false for the commands of MongoDB, some of which start with the same verbs.
func isSQL(tokens []sqltext.Token) bool {
	verb := ""
	for _, t := range tokens {
		if t.Is("{") {
			return false
		}
		if verb == "" && !t.Is("(") {
			verb = strings.ToLower(t.Text)
		}
	}
	return verbs[verb]
}

// isUnambiguous is false for a text with comments or its own lines, and for one that engines read differently.
func isUnambiguous(text string, tokens []sqltext.Token) bool {
	if strings.ContainsAny(text, "\\\n\r") {
		return false
	}

	var kept strings.Builder
	for i, t := range tokens {
		isJSONOperator := i+1 < len(tokens) && !tokens[i+1].Spaced && tokens[i+1].Is(">", ">>", "-")
		if t.Is("#") && !isJSONOperator {
			return false
		}
		kept.WriteString(t.Text)
	}
	return withoutSpaces(kept.String()) == withoutSpaces(text)
}

func withoutSpaces(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsSpace), "")
}

// scopeKind says where the lines of a scope break.
type scopeKind int

const (
	// expression is a pair of parentheses, or a CASE. Only long lists break in it.
	expression scopeKind = iota
	// statement breaks before its clauses and conditions.
	statement
	// definitions is the body of CREATE TABLE, which breaks after each comma.
	definitions
)

// scope is a statement or a nested part of it.
type scope struct {
	kind scopeKind
	// indent is that of its clauses, and outer that of the line in which it starts.
	indent int
	outer  int
	// first is the index of its first token.
	first int
	// inBetween is true while the next AND belongs to a BETWEEN.
	inBetween bool
	isCase    bool
}

type formatter struct {
	tokens  []sqltext.Token
	oneLine bool
	scopes  []scope

	out       strings.Builder
	lineStart int
	indent    int
	// breaking is true if the next token starts a line.
	breaking bool
}

func (f *formatter) startStatement() {
	f.scopes = []scope{{kind: statement}}
}

// at returns the zero value outside the text.
func (f *formatter) at(i int) sqltext.Token {
	if i < 0 || i >= len(f.tokens) {
		return sqltext.Token{}
	}
	return f.tokens[i]
}

func (f *formatter) scope() *scope { return &f.scopes[len(f.scopes)-1] }

func (f *formatter) add(i int) {
	t := f.tokens[i]
	isKeyword := f.isKeyword(i)
	switch {
	case t.Is(")"):
		f.closeParenthesis()
	case isKeyword:
		f.readKeyword(i)
	}

	text := t.Text
	if isKeyword {
		text = strings.ToUpper(text)
	}
	f.write(text, t.Spaced)

	switch {
	case t.Is("("):
		f.openParenthesis(i)
	case t.Is(","):
		f.afterComma()
	case t.Is(";"):
		f.startStatement()
		f.scope().first = i + 1
		f.breakLine(0)
	}
}

// isKeyword is false for a word that can be the name of a table or an account, whose case matters in MySQL.
func (f *formatter) isKeyword(i int) bool {
	t := f.tokens[i]
	before := f.at(i - 1)
	if t.Kind != sqltext.Word || before.Is(".", "@") || f.at(i+1).Is(".", "@") {
		return false
	}

	word := strings.ToLower(t.Text)
	switch {
	case reserved[word]:
		return true
	case i == f.scope().first:
		return verbs[word]
	case word == "end":
		return f.scope().isCase
	}
	return phrases[strings.ToLower(before.Text)+" "+word] || phrases[word+" "+strings.ToLower(f.at(i+1).Text)]
}

func (f *formatter) readKeyword(i int) {
	t := f.tokens[i]
	s := f.scope()
	switch {
	case t.Is("case"):
		f.scopes = append(f.scopes, scope{
			outer:  f.indent,
			isCase: true,
		})
	case t.Is("end") && s.isCase:
		f.scopes = f.scopes[:len(f.scopes)-1]
	case s.kind != statement || i == s.first:
	case t.Is("between"):
		s.inBetween = true
	case t.Is("and") && s.inBetween:
		s.inBetween = false
	case t.Is("and", "or") && !f.at(i-1).Is("create"):
		f.breakLine(s.indent + 1)
	case f.startsClause(i):
		f.breakLine(s.indent)
	}
}

func (f *formatter) startsClause(i int) bool {
	t := f.tokens[i]
	before := f.at(i - 1)
	after := f.at(i + 1)
	verb := f.at(f.scope().first)
	joins := []string{"left", "right", "full", "inner", "cross", "natural", "outer"}

	switch {
	case verb.Is("grant", "revoke"):
		return false
	case verb.Is("alter"):
		return t.Is("add", "drop", "alter", "modify", "change", "rename") && !f.at(i-2).Is("column")
	case t.Is("from"):
		return !before.Is("delete", "distinct")
	case t.Is(joins...):
		return !before.Is(joins...) && !after.Is("(")
	case t.Is("join"):
		return !before.Is(joins...)
	case t.Is("group", "order"):
		return after.Is("by")
	case t.Is("on"):
		return after.Is("conflict", "duplicate") || verb.Is("create")
	case t.Is("for"):
		return after.Is("update", "share", "no", "key")
	case t.Is("insert", "update", "delete"):
		return before.Is(")")
	case t.Is("set"):
		return !before.Is("character", "update")
	case t.Is("values"):
		return !before.Is("default", "=", "+")
	}
	return t.Is("select", "where", "having", "limit", "offset", "fetch", "returning", "union", "intersect", "except", "window")
}

func (f *formatter) openParenthesis(i int) {
	inner := scope{
		indent: f.indent + 1,
		outer:  f.indent,
		first:  i + 1,
	}
	first := f.scope().first
	createsTable := f.at(first).Is("create") && (f.at(first+1).Is("table") || f.at(first+2).Is("table"))

	switch {
	case f.at(i+1).Is("select", "with", "insert", "update", "delete"):
		inner.kind = statement
	case createsTable && len(f.scopes) == 1 && f.lineStart == 0:
		inner.kind = definitions
	}

	f.scopes = append(f.scopes, inner)
	if inner.kind != expression {
		f.breakLine(inner.indent)
	}
}

func (f *formatter) closeParenthesis() {
	if len(f.scopes) == 1 {
		return
	}

	inner := *f.scope()
	f.scopes = f.scopes[:len(f.scopes)-1]
	if inner.kind != expression {
		f.breakLine(inner.outer)
	}
}

func (f *formatter) afterComma() {
	s := f.scope()
	isLong := f.out.Len()-f.lineStart > lineLength
	switch {
	case s.kind == definitions:
		f.breakLine(s.indent)
	case s.kind == statement && isLong:
		f.breakLine(s.indent + 1)
	case isLong:
		f.breakLine(s.outer + 1)
	}
}

func (f *formatter) breakLine(indent int) {
	f.breaking = !f.oneLine
	f.indent = min(indent, maxIndent)
}

func (f *formatter) write(text string, spaced bool) {
	switch {
	case f.breaking:
		f.out.WriteByte('\n')
		f.lineStart = f.out.Len()
		f.out.WriteString(strings.Repeat("  ", f.indent))
	case spaced && f.out.Len() > 0:
		f.out.WriteByte(' ')
	}
	f.breaking = false
	f.out.WriteString(text)
}
