package sqltext

import (
	"math/bits"
	"unicode/utf8"
)

// kind is the type of a token.
type kind uint8

const (
	none    kind = iota
	name         // word or quoted identifier
	lit          // any literal or placeholder
	opening      // ( [ {
	closing      // ) ] }
	sign         // operator or punctuation
)

// deferredSeparator is a deferred separator. The next token determines whether it is emitted.
type deferredSeparator uint8

const (
	nothing   deferredSeparator = iota
	afterLit                    // comma after a literal; dropped if another literal follows
	afterRow                    // comma after a row; dropped if another row follows
	semicolon                   // dropped at the end of the text
)

// Tags that mark non-word tokens in the hash input. No word starts with one of these bytes, so the
// encoding is unambiguous.
const (
	tagSign   = 1
	tagLit    = 2
	tagQuoted = 3
	tagMark   = 4
)

// mix adds eight bytes to a hash. It XORs the two halves of a 128-bit product.
func mix(h, w uint64) uint64 {
	hi, lo := bits.Mul64(h^w^0x9e3779b97f4a7c15, 0xd6e8feb86659fd93)
	return hi ^ lo
}

// mixRest hashes text[i:e], the part of a word after its first eight bytes.
func mixRest(h uint64, text []byte, i, e int) uint64 {
	for ; e-i >= 8; i += 8 {
		h = mix(h, fold(load(text, i)))
	}
	if i == e {
		return mix(h, 0)
	}
	return mix(h, fold(load(text, i))&(1<<(8*uint(e-i))-1))
}

func finish(h uint64) uint64 {
	h ^= h >> 32
	h *= 0xd6e8feb86659fd93
	return h ^ h>>29
}

// flush emits the deferred separator and reports whether lexing can continue.
func (l *lexer) flush() bool {
	p := l.pend
	l.pend = nothing
	switch {
	case p == semicolon && l.blind:
		l.giveUp()
	case p == semicolon:
		l.sign(';', false)
		if l.classifier != nil {
			l.classifier.n = 0
		}
	case p != nothing:
		l.sign(',', false)
	}
	return !l.stop
}

// literal emits a placeholder. Consecutive literals share one.
func (l *lexer) literal() {
	if l.prev == lit {
		if l.pend == afterLit {
			l.pend = nothing
		}
		if l.pend == nothing {
			return
		}
	}
	if l.pend != nothing && !l.flush() {
		return
	}

	l.h = mix(l.h, tagLit)
	l.prev = lit
	if l.keep {
		l.write(lit, "?")
	}
}

// sign emits one punctuation byte. glued is true if the byte continues the previous operator.
func (l *lexer) sign(c byte, glued bool) {
	if l.pend != nothing && !l.flush() {
		return
	}

	v := uint64(c)<<8 | tagSign
	if glued {
		v |= 1 << 16
	}

	l.h = mix(l.h, v)
	l.prev = sign
	if l.keep {
		l.glue = l.glue || glued
		l.write(sign, string(rune(c)))
	}
}

// bracket emits an opening or closing bracket.
func (l *lexer) bracket(k kind, c byte) {
	if l.pend != nothing && !l.flush() {
		return
	}
	l.h = mix(l.h, uint64(c)<<8|tagSign)
	l.prev = k
	if l.keep {
		l.write(k, string(rune(c)))
	}
}

// quotedName emits a quoted identifier, its quotes included.
func (l *lexer) quotedName(b []byte) {
	if l.pend != nothing && !l.flush() {
		return
	}

	l.h = mix(l.h, uint64(len(b))<<8|tagQuoted)
	l.chunks(b)
	l.prev = name
	l.last = 0
	l.lastAt = 0
	l.lastEnd = 0
	if l.keep {
		l.writeName(b, false)
	}
}

// giveUp ends the output with an ellipsis, because the rest of the text could leak a literal.
func (l *lexer) giveUp() {
	l.pend = nothing
	l.h = mix(l.h, tagMark)
	l.stop = true
	l.gaveUp = true
	if l.keep {
		l.write(sign, mark)
	}
}

// chunks hashes the bytes of s. The caller must have hashed its length.
func (l *lexer) chunks(s []byte) {
	for len(s) >= 8 {
		l.h = mix(l.h, load(s, 0))
		s = s[8:]
	}
	l.h = mix(l.h, load(s, 0))
}

// write appends a token to the output, preceded by a space if needed. It ends the output at the limit.
func (l *lexer) write(k kind, s string) {
	if l.spaced(k, s) {
		l.dst = append(l.dst, ' ')
	}
	l.glue = k == opening || k == sign && (s == "." || s == "@")
	l.shape = k
	l.wordAt = len(l.dst)
	l.dst = append(l.dst, s...)
	l.fit()
}

// writeName appends an identifier, in lower case if fold is set. It replaces invalid UTF-8 and control
// bytes.
func (l *lexer) writeName(b []byte, fold bool) {
	if l.spaced(name, "") {
		l.dst = append(l.dst, ' ')
	}

	l.glue = false
	l.shape = name
	l.wordAt = len(l.dst)
	for len(b) > 0 {
		c := b[0]
		if c < utf8.RuneSelf {
			switch {
			case fold && c-'A' < 26:
				c |= 0x20
			case fold && c == 0x7f:
				c = '_'
			case c < ' ' || c == 0x7f:
				c = ' '
			}
			l.dst = append(l.dst, c)
			b = b[1:]
			continue
		}

		r, n := utf8.DecodeRune(b)
		l.dst = utf8.AppendRune(l.dst, r)
		b = b[n:]
	}
	l.fit()
}

// fit truncates the output if it exceeds the limit. Otherwise it records the last token boundary that
// leaves space for an ellipsis.
func (l *lexer) fit() {
	switch n := len(l.dst) - l.base; {
	case n > l.limit:
		l.dst = append(l.dst[:l.border], mark...)
		l.stop = true
		l.keep = false
	case n <= l.limit-len(mark):
		l.border = len(l.dst)
	}
}

// spaced reports whether a token needs a space before it.
func (l *lexer) spaced(k kind, s string) bool {
	if l.glue || len(l.dst) == l.base {
		return false
	}

	switch {
	case k == opening && s == "(":
		return l.shape != name || keywords[string(l.dst[l.wordAt:])]
	case k == opening && s == "[":
		return l.shape == sign
	case k == closing:
		return false
	case k == sign:
		return s != "," && s != ";" && s != "." && !(s == ":" && l.d&engines == MongoDB)
	}
	return true
}
