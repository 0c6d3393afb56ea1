package sqltext

import (
	"bytes"
	"strings"
)

// TokenKind classifies a Token.
type TokenKind uint8

// The kinds of tokens.
const (
	// Word is a keyword or an identifier without quotes.
	Word TokenKind = 1 + iota
	// QuotedName is an identifier in quotes.
	QuotedName
	// Literal is a number, or a string with its prefix.
	Literal
	// Parameter is ? or $1.
	Parameter
	// Symbol is a bracket, a separator or an operator.
	Symbol
	// Hint is a comment for the optimizer.
	Hint
)

// Token is a part of an SQL text, as the client wrote it.
type Token struct {
	Kind TokenKind
	// Spaced is true if whitespace or a comment precedes it.
	Spaced bool
	Text   string
}

// Tokens is the lexer's second output. Unlike the normalized text, it keeps all that a server needs to plan the
// statement, including its literals. It assumes UTF-8 and the engine's default quoting, and returns false if the text
// ends inside quotes or a hint.
func Tokens(d Dialect, text []byte) (tokens []Token, ok bool) {
	escapes := Backslash | QuotedStrings
	if d.Engine() == PostgreSQL {
		escapes = NoBackslash
	}

	var l lexer
	l.begin(d.Engine()|escapes|SafeCharset, text)
	spaced := false
	for i := 0; i < len(text); {
		kind, end := l.verbatim(i)
		if l.unclosed {
			return nil, false
		}
		if kind != 0 {
			tokens = append(tokens, Token{kind, spaced, string(text[i:end])})
		}
		i = end
		spaced = kind == 0
	}
	return tokens, true
}

// verbatim returns the kind and the end of the token at i. The kind of whitespace and comments is 0.
func (l *lexer) verbatim(i int) (TokenKind, int) {
	text := l.text
	c := text[i]
	next := byte(0)
	if i+1 < len(text) {
		next = text[i+1]
	}
	if end := l.comment(i); end > i && l.hint {
		// Servers differ in whether a comment can be nested, so they could disagree on where this one ends.
		content, _, closed := bytes.Cut(text[end:], []byte("*/"))
		l.hint = false
		l.code = false
		l.unclosed = !closed || bytes.Contains(content, []byte("/*"))
		return Hint, end + len(content) + len("*/")
	} else if end > i {
		return 0, end
	}

	switch class := classes[c]; {
	case class == cSpace:
		return 0, i + 1
	case class == cQuote:
		return Literal, l.singleQuotedEnd(i)
	case class == cDouble && !l.names:
		return Literal, l.str(i, c, l.double)
	case class == cDouble, class == cBacktick:
		end, _ := l.nameEnd(i, c)
		return QuotedName, end
	case class == cDigit, class == cDot && classes[next] == cDigit && (i == 0 || !isWord(text[i-1])):
		return Literal, l.number(i)
	case class == cQuestion:
		return Parameter, i + 1
	case class == cDollar && l.pg && classes[next] == cDigit:
		return Parameter, l.dollarEnd(i)
	case class == cDollar && l.pg && l.dollarEnd(i) > 0:
		return Literal, l.dollarEnd(i)
	case class == cWord, class == cDollar && !l.pg:
		end := wordEnd(text, i)
		if end < len(text) && text[end] == '\'' && l.prefix(i, end) > 0 {
			return Literal, l.singleQuotedEnd(end)
		}
		return Word, end
	case c == ':' && next == ':':
		return Symbol, i + 2
	}

	const comparing = "<>=!~"
	end := i + 1
	for strings.IndexByte(comparing, c) >= 0 && end < len(text) && strings.IndexByte(comparing, text[end]) >= 0 {
		end++
	}
	return Symbol, end
}

// Is reports whether the token is one of the given keywords or symbols, in any letter case.
func (t Token) Is(words ...string) bool {
	for _, w := range words {
		if (t.Kind == Word || t.Kind == Symbol) && strings.EqualFold(t.Text, w) {
			return true
		}
	}
	return false
}
