package sqltext

import (
	"bytes"
	"unicode/utf8"
)

// longestName bounds a quoted identifier; engines allow 63 to 128 bytes.
const longestName = 256

// enterBlindMode enters blind mode, in which only placeholders, commas and parentheses are emitted.
func (l *lexer) enterBlindMode() {
	l.blind = true
	l.special = true
}

// markAmbiguous enters blind mode for an ambiguity that trying each reading may resolve.
func (l *lexer) markAmbiguous() {
	l.ambiguous = true
	l.enterBlindMode()
}

// hidesBacktick checks a string or comment that follows an ambiguous identifier. In a double-byte
// character set, that identifier would still be open, and a backtick here would close it.
func (l *lexer) hidesBacktick(i, e int) {
	if l.doubt && bytes.IndexByte(l.text[i:e], '`') >= 0 {
		l.markAmbiguous()
	}
}

// checkCommentEnd enters blind mode if quoted text inside an executable comment contains "*/". A server that
// does not execute the comment would end it there.
func (l *lexer) checkCommentEnd(i, e int) {
	if l.code && bytes.Contains(l.text[i:e], []byte("*/")) {
		l.enterBlindMode()
	}
	if l.text[i] != '`' {
		l.hidesBacktick(i, e)
	}
}

// quote reads the string that begins with the ' at i.
func (l *lexer) quote(i int) int {
	e := l.singleQuotedEnd(i)
	l.literal()
	return e
}

// doubleQuote reads "..": an identifier or a string.
func (l *lexer) doubleQuote(i int) int {
	if l.names {
		return l.name(i, '"')
	}
	e := l.str(i, '"', l.double)
	if l.mustBeName(i, e) {
		l.quotedName(l.text[i:e])
		return e
	}
	l.literal()
	return e
}

// backtick reads an identifier in backticks. PostgreSQL does not support them, but compatible engines in
// a MySQL mode do. For that dialect, only a single word is accepted, which is safe in both cases.
func (l *lexer) backtick(i int) int {
	if l.pg {
		if e, _ := l.nameEnd(i, '`'); e-i > 2 && wordEnd(l.text, i+1) < e-1 {
			l.enterBlindMode()
		}
	}
	return l.name(i, '`')
}

// name emits the quoted identifier at i. It ends the output if the identifier is invalid or ambiguous.
func (l *lexer) name(i int, q byte) int {
	e, ok := l.nameEnd(i, q)
	if l.blind || !ok {
		if l.pend != nothing && !l.flush() {
			return e
		}
		l.giveUp()
		return e
	}
	l.quotedName(l.text[i:e])
	return e
}

// nameEnd returns the end of the quoted identifier at i, and whether the identifier is valid.
func (l *lexer) nameEnd(i int, q byte) (int, bool) {
	if q == '`' && l.trailBacktick(i) {
		l.enterBlindMode()
	}

	for j := i + 1; ; j += 2 {
		k := bytes.IndexByte(l.text[j:], q)
		if k < 0 {
			l.checkCommentEnd(i, len(l.text))
			l.markUnterminated()
			return len(l.text), false
		}

		j += k
		if j+1 == len(l.text) || l.text[j+1] != q {
			l.checkCommentEnd(i, j+1)
			if q == '`' {
				l.checkBackticks(i, j)
			}
			return j + 1, j+1-i <= longestName
		}
		if q == '`' && l.trailBacktick(j) {
			l.enterBlindMode()
		}
	}
}

// checkBackticks checks the identifier between the backticks at i and j. Valid UTF-8 is read as UTF-8.
// However, a GBK session may read the closing backtick as part of a character, which swaps code and
// identifiers in the rest of the text. No literal can leak as long as all later identifiers pass inert,
// and no string or comment contains a backtick.
func (l *lexer) checkBackticks(i, j int) {
	name := l.text[i+1 : j]
	if l.doubt && !inert(name) {
		l.markAmbiguous()
	}

	switch {
	case !l.trailBacktick(j):
	case utf8.Valid(name):
		l.doubt = true
		l.special = true
	default:
		l.enterBlindMode()
	}
}

// trail reports whether the byte at j (0x40 to 0x7e) could be the second byte of a character. Any
// non-ASCII byte could be a first byte, depending on the character set and all earlier bytes.
func (l *lexer) trail(j int) bool {
	return !l.safe && j > 0 && l.text[j-1] >= 0x80
}

// trailBacktick reports whether the backtick at j could be the second byte of a character.
func (l *lexer) trailBacktick(j int) bool {
	return l.trail(j) || l.guarded && j > 0 && l.text[j-1] >= 0x80
}

// singleQuotedEnd returns the end of the single-quoted string at i. The string's prefix determines the escape
// rules.
func (l *lexer) singleQuotedEnd(i int) int {
	mode := l.single
	continued := l.pg && l.eEnd >= 0 && l.continues(i)
	if continued {
		mode = unsure
	}
	if i > 0 {
		switch l.text[i-1] | 0x20 {
		case 'e':
			if l.pg {
				mode = l.prefixE(i - 1)
				continued = true
			}
		case 'q': // q'[..]' of the Oracle modes
			l.enterBlindMode()
		}
	}

	e := l.str(i, '\'', mode)
	l.eEnd = -1
	if continued {
		l.eEnd = e
	}
	return e
}

// prefixE returns the escape mode of a string that follows the letter E at i.
func (l *lexer) prefixE(i int) escapes {
	if i == 0 {
		return yes
	}
	c := l.text[i-1]
	if isWord(c) || c >= 0x40 && l.trail(i-1) {
		return unsure
	}
	return yes
}

// continues reports whether the string at i can continue the E'..' string that ended at eEnd. Only
// whitespace and line comments may separate the two.
func (l *lexer) continues(i int) bool {
	for j := l.eEnd; j < i; j++ {
		if c := l.text[j]; c == '-' && l.text[j+1] == '-' {
			j = until(l.text, j, '\n', '\r')
		} else if classes[c] != cSpace {
			return false
		}
	}
	return true
}

// str finds the end of the string that begins with the quote q at i.
func (l *lexer) str(i int, q byte, mode escapes) int {
	text := l.text
	for j := i + 1; ; {
		j = until(text, j, q, '\\')
		switch {
		case j >= len(text):
			l.checkCommentEnd(i, len(text))
			l.markUnterminated()
			return len(text)
		case text[j] == '\\':
			j = l.backslash(j, q, mode)
		case j+1 < len(text) && text[j+1] == q:
			j += 2
		default:
			if l.code || l.doubt {
				l.checkCommentEnd(i, j+1)
			}
			if l.trial {
				l.checkAfterString(j + 1)
			}
			return j + 1
		}
	}
}

// backslash skips the backslash at j in a string. It enters blind mode if it is unclear whether a
// following quote ends the string. That depends on the escape mode, and on whether the backslash is part
// of a double-byte character.
func (l *lexer) backslash(j int, q byte, mode escapes) int {
	l.highEscape = l.highEscape || l.text[j-1] >= 0x80
	if mode == no || j+1 >= len(l.text) {
		return j + 1
	}

	switch next := l.text[j+1]; {
	case next == q && (mode == unsure || l.trail(j)):
		l.markAmbiguous()
		if l.pg && mode == unsure {
			return j + 1
		}
	case next == '\\' && l.trail(j):
		e := len(l.text) - len(bytes.TrimLeft(l.text[j:], `\`))
		if e == len(l.text) || l.text[e] != q {
			return e
		}
		l.markAmbiguous()
	}
	return j + 2
}

// dollar reads the token that starts with the $ at i: a parameter, a dollar-quoted string, or a MySQL
// identifier.
func (l *lexer) dollar(i int) int {
	if !l.pg {
		e := wordEnd(l.text, i)
		if bytes.IndexByte(l.text[i+1:e], '$') < 0 {
			return l.word(i)
		}
		l.enterBlindMode() // a dollar quote in MySQL 9, but an identifier in older versions
		l.literal()
		return e
	}

	e := l.dollarEnd(i)
	if e > 0 {
		l.literal()
		return e
	}
	return l.operator(i)
}

// dollarEnd is the end of the literal that begins with the $ at i, or 0.
func (l *lexer) dollarEnd(i int) int {
	text := l.text
	if i > 0 && text[i-1] >= 0x40 && !isWord(text[i-1]) && l.trail(i-1) {
		l.enterBlindMode()
	}

	j := i + 1
	if j < len(text) && classes[text[j]] == cDigit {
		for j < len(text) && classes[text[j]] == cDigit {
			j++
		}
		if j < len(text) && isWord(text[j]) {
			l.enterBlindMode()
		}
		return j
	}

	for j < len(text) && (classes[text[j]] == cWord || classes[text[j]] == cDigit) {
		j++
	}

	switch {
	case j == len(text):
		return j
	case text[j] != '$':
		if text[j] >= 0x40 && l.trail(j) {
			l.enterBlindMode()
		}
		return 0
	}

	tag := text[i : j+1]
	e := len(text)
	if k := bytes.Index(text[j+1:], tag); k >= 0 {
		e = j + 1 + k + len(tag)
	}

	l.checkCommentEnd(i, e)
	return e
}
