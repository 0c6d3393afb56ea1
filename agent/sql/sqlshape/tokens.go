package sqlshape

import (
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Tokens is a statement or a part of one.
type Tokens struct {
	Dialect sqltext.Dialect
	List    []sqltext.Token
}

// DialectOf returns that of an engine with the protocol of PostgreSQL or MySQL.
func DialectOf(e state.Engine) sqltext.Dialect {
	if e.Wire() == state.WirePostgreSQL {
		return sqltext.PostgreSQL
	}
	return sqltext.MySQL
}

// Quote returns the parts of a name as one qualified identifier.
func Quote(d sqltext.Dialect, parts ...string) string {
	mark := "`"
	if d.Engine() == sqltext.PostgreSQL {
		mark = `"`
	}
	quoted := make([]string, len(parts))
	for i, part := range parts {
		quoted[i] = mark + strings.ReplaceAll(part, mark, mark+mark) + mark
	}
	return strings.Join(quoted, ".")
}

// Tokenize returns false if the text ends inside quotes.
func Tokenize(d sqltext.Dialect, text string) (Tokens, bool) {
	list, ok := sqltext.Tokens(d, []byte(text))
	return Tokens{d, list}, ok
}

// String joins the tokens. The result has no comments other than hints.
func (t Tokens) String() string {
	var b strings.Builder
	for i, token := range t.List {
		if token.Spaced && i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(token.Text)
	}
	return b.String()
}

// Clone returns a copy that can be changed.
func (t Tokens) Clone() Tokens { return Tokens{t.Dialect, slices.Clone(t.List)} }

// At returns the zero token for an index that is out of range.
func (t Tokens) At(i int) sqltext.Token {
	if i < 0 || i >= len(t.List) {
		return sqltext.Token{}
	}
	return t.List[i]
}

// Contains reports whether one of some keywords or symbols occurs at any depth.
func (t Tokens) Contains(words ...string) bool {
	return slices.ContainsFunc(t.List, func(x sqltext.Token) bool { return x.Is(words...) })
}

// MainSelect returns the index of the first SELECT that is not in brackets, or the length.
func (t Tokens) MainSelect() int { return t.find(0, "select") }

// Columns returns the words and identifiers that are neither qualifiers, functions nor types.
func (t Tokens) Columns() (names []string) {
	for i := range t.List {
		if name, ok := t.name(i); ok && !t.At(i+1).Is(".", "(") && !t.At(i-1).Is("::") {
			names = append(names, name)
		}
	}
	return names
}

// Names returns all words and identifiers, in lower case.
func (t Tokens) Names() (names []string) {
	for i := range t.List {
		if name, ok := t.name(i); ok {
			names = append(names, strings.ToLower(name))
		}
	}
	return names
}

// Calls returns the names that precede an opening bracket, in lower case. Those of all called functions are among them.
func (t Tokens) Calls() (names []string) {
	for i := range t.List {
		if name, ok := t.name(i); ok && t.At(i+1).Is("(") {
			names = append(names, strings.ToLower(name))
		}
	}
	return names
}

func (t Tokens) postgres() bool { return t.Dialect.Engine() == sqltext.PostgreSQL }

// name returns the identifier at i as the server's catalog has it.
func (t Tokens) name(i int) (string, bool) {
	switch x := t.At(i); {
	case x.Kind == sqltext.QuotedName:
		quote := x.Text[:1]
		return strings.ReplaceAll(x.Text[1:len(x.Text)-1], quote+quote, quote), true
	case x.Kind == sqltext.Word && t.postgres():
		return strings.Map(lowerASCII, x.Text), true
	default:
		return x.Text, x.Kind == sqltext.Word
	}
}

func lowerASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r - 'A' + 'a'
	}
	return r
}

// qualified reads the last two parts of a name such as a.b.c, and returns the index after it. That is i if there is none.
func (t Tokens) qualified(i int) (qualifier, name string, end int) {
	name, ok := t.name(i)
	if !ok {
		return "", "", i
	}

	for end = i + 1; t.At(end).Is("."); end += 2 {
		next, ok := t.name(end + 1)
		if !ok {
			break
		}
		qualifier = name
		name = next
	}
	return qualifier, name, end
}

// find returns the index of the first of some keywords or symbols from i on that is not in brackets, or the length.
func (t Tokens) find(i int, words ...string) int {
	for depth := 0; i < len(t.List); i++ {
		switch x := t.List[i]; {
		case depth == 0 && x.Is(words...) && !t.At(i-1).Is("."):
			return i
		case x.Is("(", "["):
			depth++
		case x.Is(")", "]"):
			depth--
		}
	}
	return len(t.List)
}

// skip returns the first index from i on that has neither a hint nor one of the words.
func (t Tokens) skip(i int, words ...string) int {
	for t.At(i).Kind == sqltext.Hint || t.At(i).Is(words...) {
		i++
	}
	return i
}

func (t Tokens) slice(from, to int) Tokens {
	to = min(to, len(t.List))
	return Tokens{t.Dialect, t.List[min(from, to):to]}
}

func (t Tokens) from(i int) Tokens { return t.slice(i, len(t.List)) }

func (t Tokens) words(text string) Tokens {
	words, _ := Tokenize(t.Dialect, text)
	return words
}

// depth returns the most round or square brackets that are open at once.
func (t Tokens) depth() (deepest int) {
	open := 0
	for _, x := range t.List {
		switch {
		case x.Is("(", "["):
			open++
			deepest = max(deepest, open)
		case x.Is(")", "]"):
			open = max(0, open-1)
		}
	}
	return deepest
}

// add appends the parts, each after a space. t must not be a part of other Tokens.
func (t *Tokens) add(parts ...Tokens) {
	for _, part := range parts {
		if len(part.List) > 0 {
			first := len(t.List)
			t.List = append(t.List, part.List...)
			t.List[first].Spaced = true
		}
	}
}

// concat is like add, but returns a copy.
func (t Tokens) concat(parts ...Tokens) Tokens {
	all := t.Clone()
	all.add(parts...)
	return all
}
