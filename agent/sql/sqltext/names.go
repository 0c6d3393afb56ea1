package sqltext

import "bytes"

// expectation is the state of the parser that finds savepoint, cursor and prepared statement names.
// Drivers generate a new name each time, so these names become placeholders.
type expectation uint8

const (
	noName expectation = iota
	firstWord
	theName
	afterRollback
	afterRelease // or ROLLBACK TO
	afterDeclare
	afterFetch // or MOVE
	// inFetch follows the name or any other token of a FETCH. The kernel's hash still omits a name after FROM or IN.
	inFetch
	afterClose
	afterDeallocate
	// The following states find the values of settings (settings.go).
	afterAlter
	beforeSet
	inSet
	atValue
)

// expected reads the token at i while a name is expected. It returns i if the caller must read the
// token.
func (l *lexer) expected(i int) int {
	before := l.expect
	if before >= afterAlter {
		return l.setting(i)
	}
	switch c := l.text[i]; {
	case classes[c] == cWord:
		e := wordEnd(l.text, i)
		var folds bool

		l.expect, folds = l.afterWord(i, e)
		if folds {
			l.literal()
			return e
		}

		if l.expect == noName {
			return i
		}
		return l.word(i)
	case (c == '`' || c == '"' && l.names) && before != firstWord && before != afterRollback && before != inFetch:
		l.expect = before.after()
		e, ok := l.nameEnd(i, c)
		if !ok || l.pg && c == '`' && wordEnd(l.text, i+1) < e-1 || !l.volatile(before, i+1, e-1, e) {
			return i
		}
		l.literal()
		return e
	}
	h := l.h
	e := l.token(i)
	if l.h != h && (before != afterFetch || l.prev != lit) {
		l.expect = l.expect.after()
	}
	return e
}

// after returns the state that follows a name or an unexpected token.
func (e expectation) after() expectation {
	if e == afterFetch || e == inFetch {
		return inFetch
	}
	return noName
}

// afterWord returns the parser state after the word text[i:e], and whether that word is a name to
// replace.
func (l *lexer) afterWord(i, e int) (next expectation, folds bool) {
	var buf [len("transaction") + 1]byte
	w := lower(buf[:0], l.text[i:min(e, i+len(buf))])
	switch l.expect {
	case firstWord:
		return afterFirstWord(w), false
	case afterRollback:
		switch string(w) {
		case "work", "transaction":
			return afterRollback, false
		case "to":
			return afterRelease, false
		}
		return noName, false
	case afterRelease:
		if string(w) == "savepoint" {
			return theName, false
		}
	case afterFetch:
		switch string(w) {
		case "next", "prior", "first", "last", "absolute", "relative", "all", "forward", "backward":
			return afterFetch, false
		case "from", "in":
			return theName, false
		}
	case inFetch:
		if string(w) == "from" || string(w) == "in" {
			return theName, false
		}
		return inFetch, false
	case afterClose:
		return noName, string(w) != "all"
	case afterDeallocate:
		if string(w) == "prepare" {
			return afterDeallocate, false
		}
	}
	return l.expect.after(), l.volatile(l.expect, i, e, e)
}

func afterFirstWord(w []byte) expectation {
	switch string(w) {
	case "savepoint":
		return theName
	case "rollback":
		return afterRollback
	case "release":
		return afterRelease
	case "declare":
		return afterDeclare
	case "fetch", "move":
		return afterFetch
	case "close":
		return afterClose
	case "deallocate":
		return afterDeallocate
	case "set":
		return inSet
	case "alter":
		return afterAlter
	}
	return noName
}

// cursorWords contains the words that can follow a cursor name in DECLARE. They distinguish it from a
// variable declaration.
var cursorWords = set("asensitive binary cursor insensitive no scroll")

// volatile reports whether drivers could have generated the name text[i:e]. end is the end of its token,
// including any quote.
func (l *lexer) volatile(at expectation, i, e, end int) bool {
	switch at {
	case afterDeclare:
		var buf [16]byte
		end = l.gapEnd(end)
		return cursorWords[string(lower(buf[:0], l.text[end:min(wordEnd(l.text, end), end+len(buf))]))]
	case afterDeallocate:
		return generated(l.text[i:e])
	}
	return true
}

// generated reports whether a prepared statement name looks driver-generated. Such a name has a digit
// and an underscore (_pg3_0, pdo_stmt_00000001, S_1), or is "a" plus a number, as in Rails.
func generated(name []byte) bool {
	const digits = "0123456789"
	return bytes.ContainsAny(name, digits) &&
		(bytes.IndexByte(name, '_') >= 0 || name[0]|0x20 == 'a' && len(bytes.TrimRight(name, digits)) == 1)
}

// gapEnd returns the position after the whitespace and comments at i.
func (l *lexer) gapEnd(i int) int {
	p := l.lookahead()
	for i < len(l.text) {
		e := i + 1
		if classes[l.text[i]] != cSpace {
			e = p.comment(i)
			if e == i {
				break
			}
		}
		i = e
	}
	return i
}
