package sqltext

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

// reading is one possible interpretation of a text, given a session's escape mode and character set.
type reading struct {
	single, double escapes
	// text is the text itself or, if masked is set, a copy in which the second bytes of a double-byte character
	// set no longer look like punctuation.
	text   []byte
	masked bool
	// guarded is true if backticks are not masked, and checkBackticks handles them instead.
	guarded bool
}

// leadBytes matches the first byte of a double-byte character. The first function is for GBK, GB18030,
// Big5 and JOHAB, and the second is for SJIS.
var leadBytes = []func(byte) bool{
	func(c byte) bool { return c > 0x80 && c < 0xff },
	func(c byte) bool { return c > 0x80 && c < 0xa0 || c >= 0xe0 && c < 0xfd },
}

// readings lists the interpretations of a text that d allows. Those for safe character sets come first.
func readings(d Dialect, text []byte, guarded bool) []reading {
	var l lexer
	l.begin(d, text)
	var all []reading
	for _, r := range []reading{{single: yes, double: yes}, {single: no, double: no}, {single: yes, double: no}} {
		if l.single != unsure && l.single != r.single || l.double != unsure && l.double != r.double {
			continue
		}
		if r.single != r.double && len(all) > 0 && (l.names || !bytes.Contains(text, []byte(`\"`))) {
			continue // the same as the first
		}

		r.text = text
		r.guarded = guarded && !l.safe
		all = append(all, r)
		if bytes.IndexByte(text, '\\') < 0 {
			break
		}
	}

	if l.safe {
		return all
	}

	modes := all
	for _, lead := range leadBytes {
		if masked := mask(text, lead, guarded); masked != nil {
			for _, r := range modes {
				all = append(all, reading{r.single, r.double, masked, true, guarded})
			}
		}
	}
	return all
}

// mask returns a copy of text in which second bytes that look like punctuation are 0x80, or nil if there are none.
func mask(text []byte, lead func(byte) bool, keepBackticks bool) []byte {
	var masked []byte
	for i := 1; i < len(text); i++ {
		if text[i-1] < 0x80 || !lead(text[i-1]) || text[i] < 0x40 {
			continue
		}
		if !isWord(text[i]) && (text[i] != '`' || !keepBackticks) {
			if masked == nil {
				masked = slices.Clone(text)
			}
			masked[i] = 0x80
		}
		i++
	}
	return masked
}

// assume resets the lexer to try one specific reading.
func (l *lexer) assume(d Dialect, r reading) {
	*l = lexer{}
	l.begin(d, r.text)
	l.single = r.single
	l.double = r.double
	l.safe = true
	l.trial = true
	l.special = true
	l.guarded = r.guarded
}

// chooseReading chooses a reading for an ambiguous text and returns its key. Readings that mask backticks are
// hard to reject, so they are tried only if checkBackticks is not sufficient.
func chooseReading(d Dialect, text []byte) (chosen reading, key uint64, ok bool) {
	chosen, key, ok = agree(d, readings(d, text, true))
	if !ok && bytes.IndexByte(text, '`') >= 0 {
		return agree(d, readings(d, text, false))
	}
	return chosen, key, ok
}

// agree succeeds if all readings without a syntax error produce the same key. At least one of them must
// use a safe character set and close all its quotes.
func agree(d Dialect, all []reading) (chosen reading, key uint64, ok bool) {
	survivors := 0
	for _, r := range all {
		var l lexer
		l.assume(d, r)
		l.run()
		if l.malformed {
			continue
		}
		// In binary data, the server may find different character boundaries than mask does.
		binary := l.highEscape && !r.masked && all[len(all)-1].masked && !utf8.Valid(r.text)

		survivors++
		if l.ambiguous || binary || survivors > 1 && finish(l.h) != key {
			return chosen, 0, false
		}

		key = finish(l.h)
		if !ok && !r.masked && !l.unclosed {
			chosen = r
			ok = true
		}
	}
	return chosen, key, ok
}

// rejectReading records a syntax error in the reading that is being tried. Classification continues, because a
// server executes the statements before the error.
func (l *lexer) rejectReading() {
	if l.trial && !l.blind {
		l.malformed = true
		l.stop = l.stop || l.classifier == nil
	}
}

// markUnterminated records that the text ends inside quotes. This is an error only if the text is not truncated.
func (l *lexer) markUnterminated() {
	l.unclosed = true
	if l.d&Complete == Complete {
		l.rejectReading()
	}
}

// afterString lists additional keywords that can follow a string without a space.
var afterString = set("asc at collate desc escape for")

// checkAfterString rejects a reading in which an unexpected word directly follows the string that ends
// at e, like the s in 'it\'s'.
func (l *lexer) checkAfterString(e int) {
	end := wordEnd(l.text, e)
	if end == e || end == len(l.text) && l.d&Complete != Complete {
		return
	}
	var buf [16]byte
	if w := lower(buf[:0], l.text[e:min(end, e+len(buf))]); !keywords[string(w)] && !afterString[string(w)] {
		l.rejectReading()
	}
}

// inert reports whether a backtick identifier would be harmless if read as code: it contains no literal,
// comment or second statement.
func inert(name []byte) bool {
	for i, c := range name {
		before := byte('a')
		if i > 0 {
			before = name[i-1]
		}

		switch classes[c] {
		case cWord, cSpace, cComma, cOpen, cClose, cDot, cOther, cSlash:
		case cDigit:
			if !isWord(before) {
				return false
			}
		case cSign, cStar:
			if before == '-' || before == '/' {
				return false
			}
		default:
			return false
		}
	}
	return true
}
