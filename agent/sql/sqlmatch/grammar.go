package sqlmatch

import (
	"slices"
	"strings"
)

// kind is the type of a token in a normalized statement.
type kind uint8

const (
	sign    kind = iota // one character of an operator or of punctuation
	word                // a keyword or a name
	quoted              // a name in quotes
	literal             // ?
)

type token struct {
	kind kind
	text string
}

// tokensOf tokenizes the output of sqltext.AppendNormalized.
func tokensOf(text string) []token {
	var all []token
	for i := 0; i < len(text); {
		from := i
		switch c := text[i]; {
		case c == ' ':
			i++
			continue
		case c == '?':
			i++
			all = append(all, token{literal, "?"})
			continue
		case strings.HasPrefix(text[i:], ellipsis):
			return append(all, token{sign, ellipsis})
		case c == '"' || c == '`':
			for i++; i < len(text); i++ {
				if text[i] != c {
					continue
				}
				if i+1 == len(text) || text[i+1] != c {
					break
				}
				i++
			}

			i = min(i+1, len(text))
			all = append(all, token{quoted, text[from:i]})
			continue
		case !inWord(c):
			i++
			all = append(all, token{sign, text[from:i]})
			continue
		}

		for i < len(text) && inWord(text[i]) && !strings.HasPrefix(text[i:], ellipsis) {
			i++
		}
		all = append(all, token{word, text[from:i]})
	}
	return all
}

func inWord(c byte) bool {
	return c == '_' || c == '$' || c >= 0x80 || c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z'
}

// startsWith reports whether the first tokens have these texts.
func startsWith(tokens []token, texts ...string) bool {
	return len(tokens) >= len(texts) &&
		slices.EqualFunc(tokens[:len(texts)], texts, func(t token, s string) bool { return t.text == s })
}

// grammar contains a dialect's regular expressions for the text that normalization removes.
type grammar struct {
	gap       string // optional whitespace and comments
	separator string // required whitespace or comments
	literal   string // one or more literals in a row
	unsigned  string // literals after a minus; they have no sign, because "--" starts a comment
	list      string // the rows of a list after the first
	arrays    string // the rows of an array after the first
	values    string // the values of a list after the first one with a cast
	setting   string // literals or names that are the value of a setting
}

// Patterns for the names that package sqltext replaces with placeholders, without their quotes.
const (
	nameByte = `[0-9a-zA-Z_$\x80-\xff]`
	anyName  = `[a-zA-Z_\x80-\xff]` + nameByte + `*`
	// notAll is any name but ALL.
	notAll = `(?:[b-zB-Z_\x80-\xff]|[aA][0-9a-km-zA-KM-Z_$\x80-\xff]|[aA][lL][0-9a-km-zA-KM-Z_$\x80-\xff]|[aA][lL][lL]` +
		nameByte + `)` + nameByte + `*|[aA][lL]?`
	generatedName = nameByte + `*(?:_` + nameByte + `*[0-9]|[0-9]` + nameByte + `*_)` + nameByte + `*|[aA][0-9]+`
)

// These patterns match an unprefixed string literal, or one character other than a quote or parenthesis.
const (
	pgPlain = `'(?:[^']|'')*'|[^()']`
	myPlain = `'(?:[^'\\]|''|\\.)*'|"(?:[^"\\]|""|\\.)*"|[^()'"]`
)

var grammars = map[Protocol]grammar{
	PostgreSQL: newGrammar(`--[^\n]*\n`, pgPlain,
		`(?:[nNbBxX]|[uU]&)?'(?:[^']|'')*'|[eE]'(?:[^'\\]|''|\\.)*'|\$[a-zA-Z_]*\$[^$]*\$[a-zA-Z_]*\$`),
	MySQL: newGrammar(`(?:--|#)[^\n]*\n`, myPlain,
		`(?:[nNbBxX]|_[a-z0-9]+)?'(?:[^'\\]|''|\\.)*'|"(?:[^"\\]|""|\\.)*"`),
}

func newGrammar(lineComment, plain, text string) grammar {
	var g grammar
	blank := `(?:[ \t\r\n\f\v]|/\*(?:[^*]|\*+[^*/])*\*+/|` + lineComment + `)`
	g.gap = blank + `*`
	g.separator = blank + `+`
	one := `(?:[0-9][0-9a-zA-Z_]*(?:\.[0-9a-zA-Z_]*)?|\.[0-9][0-9a-zA-Z_]*)(?:[eE][+-][0-9]+)?` +
		`|(?i:null|true|false)|\\N|\?|\$[0-9]+|[:@][a-zA-Z0-9_]+|` + text
	// Literals need a separator, because two adjacent quoted strings form one literal. The bounds of an
	// array slice are the exception.
	more := `(?:(?:` + g.separator + `|` + g.gap + `,` + g.gap + `)[+-]?(?:` + one + `)|:[0-9]+)*`
	g.unsigned = `(?:` + one + `)` + more
	g.literal = `[+-]?` + g.unsigned
	item := `(?:[+-]?(?:` + one + `)|` + anyName + `|"[^"]*"|\x60[^\x60]*\x60)`
	g.setting = item + `(?:` + g.gap + `,` + g.gap + item + `)*`
	// Match any content in these rows; only their end matters.
	g.list = `(?:` + g.gap + `,` + g.gap + `(?:(?i:row)` + g.gap + `)?\((?:` + plain + `|\((?:` + plain + `)*\))*\))*`
	g.arrays = `(?:` + g.gap + `,` + g.gap + `\[(?:[^\[\]']|'[^']*'|\[(?:[^\[\]']|'[^']*')*\])*\])*`
	typeName := `(?:` + nameByte + `|[\s.":]|\([0-9\s,]*\)|\[[0-9]*\])+`
	single := `[+-]?(?:` + one + `)`
	value := `(?:(?:(?i:date|time|timestamp|_binary)\s*)?` + single + `|(?i:cast)\s*\(\s*` + single + `[\s:]` + typeName + `\))` +
		`(?:\s*::` + typeName + `)?`
	g.values = `(?:` + g.gap + `,` + g.gap + value + `)*`
	return g
}

// write appends the expression for a statement, with its first token as a capture group.
func (g grammar) write(b *strings.Builder, tokens []token) {
	var ends []ending // one for each open bracket
	start := 0        // of the statement
	for i, t := range tokens {
		if t.text == ";" {
			start = i + 1
		}
		if bare, quoted := foldedName(tokens, start, i); bare != "" {
			b.WriteString(`(?:` + g.separator + `(?:` + bare + `)|` + g.gap + `(?:\?|"(?:` + quoted + `)"|\x60(?:` + quoted + `)\x60))`)
			continue
		}

		var end ending
		if n := len(ends); n > 0 && (t.text == ")" || t.text == "]") {
			end = ends[n-1]
			ends = ends[:n-1]
		}

		b.WriteString(end.before)
		if i > 0 {
			b.WriteString(g.between(tokens[i-1], t))
		}

		s := g.expression(t)
		switch {
		case i == 0:
			s = `(` + s + `)`
		case t.kind == literal && tokens[i-1].text == "-":
			s = g.unsigned
		case t.kind == literal && isSettingValue(tokens[start].text, tokens[i-1].text):
			s = g.setting
		}

		b.WriteString(s + end.after)
		if t.text == "(" || t.text == "[" {
			ends = append(ends, g.ending(tokens, i))
		}
	}
}

// ending contains the patterns for text that normalization removes before and after a closing bracket.
type ending struct{ before, after string }

// ending returns the patterns for the bracket that opens at token i.
func (g grammar) ending(tokens []token, i int) ending {
	switch {
	case i == 0:
	case tokens[i].text == "[" && tokens[i-1].text == "[":
		return ending{after: g.arrays}
	case tokens[i].text == "(" && opensRow(tokens[:i]):
		return ending{after: g.list}
	case (tokens[i-1].text == "in" || tokens[i-1].text == "array") && startsWithCast(tokens[i+1:]):
		return ending{before: g.values}
	}
	return ending{}
}

// startsWithCast reports whether a list starts with a cast literal, optionally after a plain literal.
func startsWithCast(list []token) bool {
	if startsWith(list, "?", ",") {
		list = list[2:]
	}
	return startsWith(list, "?", ":", ":") || startsWith(list, "cast", "(", "?") ||
		len(list) > 1 && list[1].kind == literal && slices.Contains([]string{"date", "time", "timestamp", "_binary"}, list[0].text)
}

// foldedName returns patterns for an unquoted and a quoted name if token i is a placeholder for the name
// of a savepoint, cursor or prepared statement. start is the index of the statement's first token.
func foldedName(tokens []token, start, i int) (bare, quoted string) {
	if i == 0 || tokens[i].kind != literal {
		return "", ""
	}

	const anyQuoted = `[^"\x60\x00]+`
	last := i+1 == len(tokens) || tokens[i+1].text == ";" || tokens[i+1].text == "into"
	switch first, before := tokens[start].text, tokens[i-1].text; {
	case first == "deallocate":
		return generatedName, generatedName
	case first == "close":
		return notAll, anyQuoted
	case (first == "fetch" || first == "move") && last && before != "from" && before != "in":
		return `(?:[+-]?[0-9]+\s+)?` + anyName, anyQuoted // the placeholder also covers the row count
	case (first == "fetch" || first == "move") && last, first == "savepoint", first == "release", first == "rollback",
		first == "declare" && i == start+1, i > 1 && startsWith(tokens[i-2:], "current", "of"):
		return anyName, anyQuoted
	}
	return "", ""
}

// isSettingValue reports whether a placeholder can stand for a name that is the value of a setting.
func isSettingValue(verb, before string) bool {
	return (verb == "set" || verb == "alter") && (before == "=" || before == "to")
}

// opensRow reports whether a parenthesis after these tokens opens a row of VALUES, ROW or IN ((..),
// (..)). Normalization keeps only the first such row.
func opensRow(before []token) bool {
	n := len(before)
	if n == 0 {
		return false
	}
	last := before[n-1]
	return last.kind == word && (last.text == "values" || last.text == "row") ||
		last.text == "[" || n > 1 && last.text == "(" && before[n-2].text == "in"
}

func (g grammar) between(left, right token) string {
	if right.kind == word && (left.kind == word || left.kind == literal) {
		return g.separator
	}
	return g.gap
}

func (g grammar) expression(t token) string {
	switch t.kind {
	case literal:
		return g.literal
	case word:
		var b strings.Builder
		for _, c := range []byte(t.text) {
			switch {
			case c >= 'a' && c <= 'z':
				b.WriteString(`[` + string(rune(c)) + string(rune(c-'a'+'A')) + `]`)
			default:
				b.WriteString(quote(string([]byte{c})))
			}
		}
		return b.String()
	default:
		return quote(t.text)
	}
}
