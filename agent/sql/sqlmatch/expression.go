package sqlmatch

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Protocol is a wire protocol. Its values are those of state.Wire.
type Protocol string

// The protocols.
const (
	PostgreSQL Protocol = "postgresql"
	MySQL      Protocol = "mysql"
	Redis      Protocol = "redis"
	MongoDB    Protocol = "mongodb"
)

// MaxStatement is the maximum length of a statement, in bytes.
const MaxStatement = 4096

// Either form of the ellipsis at the end of a statement requests a prefix match.
const (
	ellipsis      = "…"
	asciiEllipsis = "..."
)

// dialects maps the SQL protocols to sqltext dialects. Backslashes and double quotes follow the servers'
// default settings.
var dialects = map[Protocol]sqltext.Dialect{
	PostgreSQL: sqltext.PostgreSQL | sqltext.NoBackslash | sqltext.SafeCharset,
	MySQL:      sqltext.MySQL | sqltext.Backslash | sqltext.SafeCharset | sqltext.QuotedStrings,
}

// Open reports whether a statement ends with an ellipsis and therefore matches by prefix.
func Open(statement string) bool {
	text := strings.TrimSpace(statement)
	return strings.HasSuffix(text, ellipsis) || strings.HasSuffix(text, asciiEllipsis)
}

// Expression returns a regular expression for Compile that matches the requests containing a statement.
// A statement that ends in "…" or "..." matches by prefix.
func Expression(p Protocol, statement string) (string, error) {
	text := strings.TrimSpace(statement)
	if len(text) > MaxStatement {
		return "", fmt.Errorf("the statement has %d bytes, and at most %d can be matched: specify its beginning, followed by %s", len(text),
			MaxStatement, ellipsis)
	}

	begins := Open(text)
	text = strings.TrimSpace(strings.TrimSuffix(strings.TrimSuffix(text, ellipsis), asciiEllipsis))
	if text == "" {
		return "", errors.New("the statement is empty")
	}

	switch p {
	case PostgreSQL, MySQL:
		return sqlExpression(p, text, begins)
	case Redis:
		return redisExpression(text)
	case MongoDB:
		return mongoExpression(text)
	}
	return "", fmt.Errorf("statements of protocol %q cannot be matched", p)
}

// The framing of statements.
//
// PostgreSQL (53.7, Message Formats): Query is "Q", a four-byte length and a NUL-terminated text. Parse
// is "P", a length, and a NUL-terminated name and text. Drivers can send BEGIN, as text or as a prepared
// statement, in the same segment as a transaction's first statement. Close messages for unused
// statements can come before that.
//
// MySQL (COM_QUERY, COM_STMT_PREPARE): a three-byte length, sequence number 0, the command byte and the
// text. If query attributes were negotiated, their count precedes the text.
const (
	pgBegin = `(?:C.{4}[^\x00]*\x00)*(?:(?:P.{4}[^\x00]*\x00(?i:begin)[^\x00]*\x00\x00\x00(?:D.{4}[^\x00]*\x00)?)?` +
		`B.{4}[^\x00]*\x00[^\x00]*\x00\x00{6}(?:D.{4}[^\x00]*\x00)?E.{4}[^\x00]*\x00.{4})?`
	pgFrame = pgBegin + `(?:Q.{4}|P.{4}[^\x00]*\x00)`
	pgEnd   = `\x00.*`
	myFrame = `.{3}\x00[\x03\x16](?:\x00\x01)?`
)

// sentinel is appended to a statement prefix during normalization. It separates the prefix from the
// closing brackets that package sqltext adds.
const sentinel = "{ {"

// sqlTokens normalizes and tokenizes a statement or prefix. It rejects text that no request could match.
func sqlTokens(p Protocol, text string, begins bool) ([]token, error) {
	if begins {
		text += "\n" + sentinel
	}

	normalized := string(sqltext.AppendNormalized(nil, dialects[p], []byte(text), 4*MaxStatement))
	if at := strings.LastIndex(normalized, sentinel); begins && at >= 0 {
		normalized = normalized[:at]
	}

	tokens := tokensOf(normalized)
	marked := len(tokens) > 0 && tokens[len(tokens)-1].text == ellipsis
	switch {
	case marked && strings.Contains(text, ellipsis), hasEllipsis(tokens):
		return nil, errors.New("the statement has an omission in the middle: " +
			"specify the part before the first omission, followed by " + ellipsis)
	case marked:
		return nil, errors.New("the statement cannot be parsed completely: " +
			"specify the part before its first backslash, followed by " + ellipsis)
	case strings.ContainsRune(normalized, utf8.RuneError):
		return nil, errors.New("the statement has a name that is not UTF-8: " +
			"specify the part before that name, followed by " + ellipsis)
	case len(tokens) == 0 || tokens[0].kind != word && tokens[0].text != "(":
		return nil, errors.New("a statement must start with a keyword, such as select")
	}
	return tokens, nil
}

// hasEllipsis reports whether the tokens contain three consecutive dots.
func hasEllipsis(tokens []token) bool {
	for i := range tokens {
		if startsWith(tokens[i:], ".", ".", ".") {
			return true
		}
	}
	return false
}

func sqlExpression(p Protocol, text string, begins bool) (string, error) {
	tokens, err := sqlTokens(p, text, begins)
	if err != nil {
		return "", err
	}

	g := grammars[p]
	var b strings.Builder
	b.WriteString(`(?s)`)
	if p == PostgreSQL {
		b.WriteString(pgFrame)
	} else {
		b.WriteString(myFrame)
	}

	b.WriteString(g.gap)
	g.write(&b, tokens)
	switch {
	case begins:
		b.WriteString(`.*`)
	case p == PostgreSQL:
		b.WriteString(g.gap + `(?:;` + g.gap + `)?(?:--[^\n\x00]*)?` + pgEnd)
	default:
		b.WriteString(g.gap + `(?:;` + g.gap + `)?(?:(?:--[ \t]|#)[^\n]*)?\x00?`)
	}
	return b.String(), nil
}

// redisExpression matches a command as a RESP array or in inline form. It compares only the words before
// the first placeholder.
func redisExpression(text string) (string, error) {
	var names []string
	for _, name := range strings.Fields(text) {
		if name == "?" {
			break
		}
		if !plainName(name) {
			return "", fmt.Errorf("%q is not a command name", name)
		}
		names = append(names, `(?i:`+name+`)`)
	}

	if len(names) == 0 {
		return "", errors.New("a command must start with its name, such as get")
	}

	names[0] = `(` + names[0] + `)`
	return `(?s)(?:\*[0-9]+\r\n\$[0-9]+\r\n` + strings.Join(names, `\r\n\$[0-9]+\r\n`) + `\r\n|` +
		strings.Join(names, ` +`) + `[ \r\n]).*`, nil
}

// mongoExpression matches an OP_MSG: a 16-byte header that ends with opcode 2013, flags, a section of
// kind 0, the document length and the first element. The element's name is the command, and its string
// value can be a collection.
func mongoExpression(text string) (string, error) {
	words := strings.Fields(text)
	if !plainName(words[0]) {
		return "", fmt.Errorf("%q is not a command name", words[0])
	}
	e := `(?s).{12}\xdd\x07\x00\x00.{4}\x00.{4}.(` + words[0] + `)\x00`
	if len(words) > 1 && !strings.HasSuffix(words[1], ":") && words[1] != "?" {
		e += `.{4}` + quote(words[1]) + `\x00`
	}
	return e + `.*`, nil
}

// plainName reports whether s is a letter followed by letters, digits, "_", "." or "-".
func plainName(s string) bool {
	return s != "" && (s[0]|0x20) >= 'a' && (s[0]|0x20) <= 'z' && strings.IndexFunc(s, func(r rune) bool {
		return r != '_' && r != '.' && r != '-' && (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
	}) < 0
}

// quote escapes every byte of s for a regular expression.
func quote(s string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		fmt.Fprintf(&b, `\x%02x`, c)
	}
	return b.String()
}
