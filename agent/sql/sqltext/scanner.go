package sqltext

import (
	"bytes"
	"slices"
	"strings"
)

// scanner reads the tokens of a statement with their values, which the lexer does not keep.
type scanner struct {
	lexer lexer
	at    int
	// uncertain is true once servers could disagree on a token that was read.
	uncertain bool
}

// scanned is a token without its quotes. Its kind is name for a word, lit for quoted text, and none at the end.
type scanned struct {
	kind  kind
	value []byte
}

func newScanner(d Dialect, text []byte) *scanner {
	s := new(scanner)
	s.lexer.begin(d, text)
	return s
}

func (s *scanner) next() scanned {
	text := s.lexer.text
	for s.at < len(text) {
		i := s.at
		c := text[s.at]
		s.at = max(i+1, s.lexer.comment(i))
		switch {
		case classes[c] == cSpace || s.at > i+1:
			s.uncertain = s.uncertain || s.lexer.code || s.lexer.blind
		case isWord(c):
			s.at = wordEnd(text, i)
			s.uncertain = s.uncertain || c == '$'
			return scanned{name, text[i:s.at]}
		case c == '\'' || c == '"' || c == '`':
			s.at = s.lexer.str(i, c, no)
			value := text[i+1 : max(i+1, s.at-1)]
			s.uncertain = s.uncertain || s.lexer.unclosed || bytes.IndexByte(value, '\\') >= 0
			return scanned{lit, bytes.ReplaceAll(value, []byte{c, c}, []byte{c})}
		default:
			return scanned{sign, text[i:s.at]}
		}
	}
	return scanned{}
}

// is reports whether the token is one of the given keywords or signs.
func (t scanned) is(words ...string) bool {
	return t.kind != lit && slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, string(t.value)) })
}

// accept consumes the next token if it is one of the given keywords or signs. "" stands for the end.
func (s *scanner) accept(words ...string) bool {
	before := *s
	if s.next().is(words...) {
		return true
	}
	*s = before
	return false
}

// name reads a word or quoted text, and folds its case as the server does.
func (s *scanner) name() string {
	t := s.next()
	if t.kind != name && t.kind != lit || len(t.value) > longestName {
		s.uncertain = true
		return ""
	}
	if t.kind == name && s.lexer.pg {
		return string(lower(nil, t.value))
	}
	return string(t.value)
}
