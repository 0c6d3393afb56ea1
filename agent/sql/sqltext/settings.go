package sqltext

// The value of a setting is data even if it is written as a name, as in SET app.token TO word. It becomes a
// placeholder, like a string in its place.

var (
	// switches are the values that stay visible.
	switches = set("on off default")
	// configurable are the objects whose ALTER statement can have a SET clause in PostgreSQL.
	configurable = set("system session database role user function procedure routine")
)

// setting reads the token at i of a statement that can assign a setting.
func (l *lexer) setting(i int) int {
	if l.expect == atValue && l.depth == 0 {
		if e := l.nameAsValue(i); e > i {
			l.literal()
			l.expect = l.afterValue()
			return e
		}
	}

	expected := l.expect
	hash := l.h
	afterVariable := l.prev == lit
	e := l.token(i)
	class := classes[l.text[i]]
	isGap := class == cSpace || l.h == hash && class >= cSign && class <= cHash
	if isGap || l.expect != expected {
		return e
	}

	var buf [len("procedure") + 1]byte
	token := lower(buf[:0], l.text[i:min(e, i+len(buf))])
	l.expect = l.afterSettingToken(token, afterVariable)
	return e
}

// afterSettingToken returns the state that follows a token. afterVariable is true if a placeholder precedes it.
func (l *lexer) afterSettingToken(token []byte, afterVariable bool) expectation {
	switch l.expect {
	case afterAlter:
		if l.pg && configurable[string(token)] || string(token) == "system" || string(token) == "session" {
			return beforeSet
		}
		return noName
	case beforeSet:
		if string(token) == "set" {
			return inSet
		}
		return beforeSet
	case atValue:
		return l.afterValue()
	}

	switch {
	case l.depth > 0:
	case string(token) == "=" && !afterVariable, string(token) == "to" && l.pg:
		return atValue
	case string(token) == "for" && !l.pg: // MariaDB's SET STATEMENT
		return firstWord
	}
	return inSet
}

// afterValue returns the state that follows a value. In PostgreSQL, a comma continues the same setting.
func (l *lexer) afterValue() expectation {
	if l.pg {
		return atValue
	}
	return inSet
}

// nameAsValue returns the end of the name at i if that is a value, and otherwise i.
func (l *lexer) nameAsValue(i int) int {
	c := l.text[i]
	if c == '"' && l.names || c == '`' && !l.pg {
		if e, ok := l.nameEnd(i, c); ok {
			return e
		}
		return i
	}
	if classes[c] != cWord {
		return i
	}

	e := wordEnd(l.text, i)
	var buf [16]byte
	word := lower(buf[:0], l.text[i:min(e, i+len(buf))])
	isPrefix := e < len(l.text) && (l.text[e] == '\'' || l.text[e] == '"' || l.text[e] == '&')
	if isPrefix || switches[string(word)] || !l.pg && keywords[string(word)] || l.next(e) == '(' {
		return i
	}
	return e
}
