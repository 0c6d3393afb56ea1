package sqltext

import "encoding/binary"

// plain is the fast path for common words, numbers, strings, operators and brackets. It follows the same
// rules as token. It returns the position of the first token that needs the general path, or the end of
// the text. It requires that no special mode is active, and never activates one.
//
// Short words and their separators take most of the time, so the loop handles them inline. Other tokens
// use function calls, which the compiler moves off the hot path.
func (l *lexer) plain(i int) int {
	text := l.text[:len(l.text):len(l.text)]
	h := l.h
	for i < len(text) {
		k := classes[text[i]]
		if k != cWord {
			if k == cSpace {
				i++
				continue
			}
			if l.prev == name && l.pend == nothing && l.listDepth == 0 &&
				k <= cStar && i+1 < len(text) && joined[k]>>classes[text[i+1]]&1 != 0 {
				h = mix(h, uint64(text[i])<<8|tagSign)
				l.prev = sign
				i++
				continue
			}
			if k == cComma && l.prev == lit && l.pend == nothing && !l.typed() {
				l.pend = afterLit
				i++
				continue
			}
			e := 0
			switch k {
			case cQuote:
				e = l.plainString(i)
			case cDigit:
				e = l.plainNumber(i)
			default:
				h, e = l.plainSign(h, i, k)
			}
			if e == 0 {
				break
			}
			if k >= cQuote { // a string or a number
				h = l.plainLiteral(h)
			}
			i = e
			continue
		}
		n := 1
		if i+8 <= len(text) && l.pend == nothing {
			n = shortWord(text[i : i+8 : i+8])
		}
		if n == 8 || i+8 > len(text) || l.pend != nothing {
			e := 0

			h, e = l.plainWord(h, i, i+n)
			if e == 0 {
				break
			}

			i = e
			continue
		}
		follow := classes[text[i+n]]
		if follow > cPlain {
			break
		}
		// Keep this store before the load below. Otherwise the compiler assembles the eight bytes one by
		// one from those that shortWord has read.
		l.lastAt = i
		l.lastEnd = i + n
		w := fold(binary.LittleEndian.Uint64(text[i:i+8:i+8])) & firstBytes[n]
		if w == reserved[w&15] {
			break
		}
		h = mix(h, w)
		l.last = w
		l.prev = name
		i += n
		if follow == cSpace {
			i++
		}
	}
	l.h = h
	return i
}

// joined maps a punctuation class to a bit mask of the classes that can follow it without changing its
// meaning.
var joined = [cStar + 1]uint32{
	cComma: 1<<32 - 1,
	cDot:   1 << cWord,
	cOther: 1<<cSpace | 1<<cWord | 1<<cDigit,
	cStar:  1<<cSpace | 1<<cWord | 1<<cDigit,
}

// shortWord returns the length of the word at the start of b, up to eight. b must have eight bytes.
// Because of branch prediction, unrolled comparisons are faster than bit arithmetic or a loop.
func shortWord(b []byte) int {
	switch {
	case classes[b[1]] < cWord:
		return 1
	case classes[b[2]] < cWord:
		return 2
	case classes[b[3]] < cWord:
		return 3
	case classes[b[4]] < cWord:
		return 4
	case classes[b[5]] < cWord:
		return 5
	case classes[b[6]] < cWord:
		return 6
	case classes[b[7]] < cWord:
		return 7
	}
	return 8
}

// firstBytes[n] is a mask for the low n bytes of a uint64.
var firstBytes = [8]uint64{0, 1<<8 - 1, 1<<16 - 1, 1<<24 - 1, 1<<32 - 1, 1<<40 - 1, 1<<48 - 1, 1<<56 - 1}

// reserved contains the words that need the general path, indexed by the low four bits of their first
// letter.
var reserved = [16]uint64{'n' & 15: wNull, 't' & 15: wTrue, 'f' & 15: wFalse, 'r' & 15: wRow, 'o' & 15: wOf}

// plainWord reads a word of any length at i. The caller has already checked text[i:e]. It returns the
// hash and the end of the word. The end is 0 if the word needs the general path.
func (l *lexer) plainWord(h uint64, i, e int) (uint64, int) {
	e = l.plainEnd(e)
	if e == 0 {
		return h, 0
	}

	w := fold(load(l.text, i))
	n := e - i
	if n < 8 {
		w &= firstBytes[n]
		if w == reserved[w&15] {
			return h, 0
		}
	}

	h = mix(l.plainFlush(h), w)
	if n >= 8 {
		h = mixRest(h, l.text, i+8, e)
		w = 0
	}

	l.last = w
	l.prev = name
	l.lastAt = i
	l.lastEnd = e
	return h, e
}

// plainEnd returns the end of the word or number that continues at e. It returns 0 if the following
// byte, or truncation, could change the token's meaning.
func (l *lexer) plainEnd(e int) int {
	text := l.text
	for ; e < len(text); e++ {
		if k := classes[text[e]]; k > cPlain && k < cWord {
			return 0
		} else if k < cWord {
			return e
		}
	}
	if l.depth > 0 {
		return 0
	}
	return len(text)
}

// plainNumber returns the end of the number at i, or 0 if it may have a fraction or an exponent.
func (l *lexer) plainNumber(i int) int {
	e := l.plainEnd(i + 1)
	if e < len(l.text) && (l.text[e] == '.' || classes[l.text[e]] == cSign) {
		return 0 // 1.5, 1e-3
	}
	return e
}

// plainSign reads the punctuation token of class k at i. It returns the hash and the end of the token.
// The end is 0 if the token needs the general path.
func (l *lexer) plainSign(h uint64, i int, k class) (uint64, int) {
	text := l.text
	is := sign
	switch k {
	case cComma:
		switch {
		case l.pend != nothing || l.listDepth > 0:
			return h, 0
		case l.prev == closing && l.rowClosed:
			l.pend = afterRow
			return h, i + 1
		}
	case cOpen:
		if l.pend == afterRow {
			return h, 0
		}
		l.enter(i)
		is = opening
	case cClose:
		l.leave()
		is = closing
	case cDot, cOther, cStar:
		if i+1 == len(text) || l.signEnd == i || k == cDot && classes[text[i+1]] != cWord {
			return h, 0
		}
		l.signEnd = i + 1
	default:
		return h, 0
	}

	h = mix(l.plainFlush(h), uint64(text[i])<<8|tagSign)
	l.prev = is
	return h, i + 1
}

// plainFlush hashes the deferred separator.
func (l *lexer) plainFlush(h uint64) uint64 {
	if l.pend == nothing {
		return h
	}
	c := uint64(',')
	if l.pend == semicolon {
		c = ';'
	}
	l.pend = nothing
	return mix(h, c<<8|tagSign)
}

// plainLiteral hashes a placeholder. Consecutive literals share one.
func (l *lexer) plainLiteral(h uint64) uint64 {
	if l.prev != lit || l.pend > afterLit {
		h = l.plainPlaceholder(h)
	}
	l.pend = nothing
	return h
}

// plainPlaceholder is a separate function so that plainLiteral is small enough to be inlined.
func (l *lexer) plainPlaceholder(h uint64) uint64 {
	l.prev = lit
	return mix(l.plainFlush(h), tagLit)
}

// plainString returns the end of the string at i, or 0 if the string may contain escapes or depend on
// session settings.
func (l *lexer) plainString(i int) int {
	text := l.text
	if i > 0 && (text[i-1]|0x20 == 'e' || text[i-1]|0x20 == 'q') {
		return 0
	}

	e := until(text, i+1, '\'', '\\') + 1
	switch {
	case e > len(text):
		return len(text)
	case text[e-1] == '\\' || e < len(text) && text[e] == '\'':
		return 0
	}
	return e
}
