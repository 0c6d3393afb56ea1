package sqltext

import (
	"encoding/binary"
	"math/bits"
)

// class is the lexical category of a byte outside quotes.
type class uint8

// Classes up to cPlain can follow a word without changing its meaning. A quote, for example, can turn
// the word into a string prefix.
const (
	cSpace class = iota
	cComma
	cOpen
	cClose
	cSemicolon
	cDot
	cOther // operators
	cBacktick
	cSign // + -
	cSlash
	cStar
	cHash
	cQuestion
	cColon
	cAt
	cBackslash
	cPlain class = cBackslash
	cQuote class = iota
	cDouble
	cDollar
	cAmpersand
	cWord // cWord and later classes can appear inside a word
	cDigit
)

var classes = classify()

func classify() (t [256]class) {
	for c := range t {
		switch b := byte(c); {
		case b <= ' ':
			t[c] = cSpace
		case b >= 0x80 || b|0x20 >= 'a' && b|0x20 <= 'z' || b == '_' || b == 0x7f:
			t[c] = cWord
		case b >= '0' && b <= '9':
			t[c] = cDigit
		default:
			t[c] = cOther
		}
	}

	for k, s := range map[class]string{cOpen: "([", cClose: ")]", cComma: ",", cSemicolon: ";", cQuote: "'", cDouble: `"`,
		cBacktick: "`", cSign: "+-", cSlash: "/", cStar: "*", cHash: "#", cDollar: "$", cQuestion: "?", cColon: ":",
		cAt: "@", cDot: ".", cBackslash: `\`, cAmpersand: "&"} {
		for _, c := range []byte(s) {
			t[c] = k
		}
	}
	return t
}

// isWord reports whether c can appear inside an unquoted word.
func isWord(c byte) bool {
	k := classes[c]
	return k == cWord || k == cDigit || k == cDollar
}

const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// load reads up to eight bytes at i in little-endian order, padded with zeros.
func load(b []byte, i int) uint64 {
	if len(b)-i >= 8 {
		return binary.LittleEndian.Uint64(b[i:])
	}
	return loadTail(b, i)
}

func loadTail(b []byte, i int) uint64 {
	if n := len(b); n >= 8 {
		return binary.LittleEndian.Uint64(b[n-8:]) >> (64 - 8*uint(n-i))
	}
	var x uint64
	for k := len(b) - 1; k >= i; k-- {
		x = x<<8 | uint64(b[k])
	}
	return x
}

// fold lowercases eight bytes by setting bit 5 of each byte below 0x80. Other word bytes stay distinct.
func fold(x uint64) uint64 {
	return x | 0x20*ones&^(x>>2)
}

// wordBytes counts the consecutive word bytes at the low end of x: letters, digits, _, $ and bytes from
// 0x80 up. Each test puts its result in bit 7 of the byte. That bit is cleared first, so no addition
// carries into the next byte.
func wordBytes(x uint64) int {
	y := x &^ uint64(highs)
	f := y | 0x20*ones
	letter := (f + (0x80-'a')*ones) &^ (f + (0x7f-'z')*ones)
	digit := (y + (0x80-'0')*ones) &^ (y + (0x7f-'9')*ones)
	other := (f + ones) | ^(y ^ '$'*ones + 0x7f*ones)
	word := letter | digit | other | x
	return bits.TrailingZeros64(^word&highs) >> 3
}

// wordEnd returns the index of the first non-word byte at or after i.
func wordEnd(b []byte, i int) int {
	for {
		n := wordBytes(load(b, i))
		i += n
		if n < 8 {
			return i
		}
	}
}

// zeroByte returns a mask whose lowest set bit is bit 7 of the first zero byte in x.
func zeroByte(x uint64) uint64 {
	return (x - ones) &^ x & highs
}

// until returns the index of the first a or b at or after i, or len(s) if there is none.
func until(s []byte, i int, a, b byte) int {
	wa := uint64(a) * ones
	wb := uint64(b) * ones
	for ; len(s)-i >= 8; i += 8 {
		x := binary.LittleEndian.Uint64(s[i:])
		if m := zeroByte(x^wa) | zeroByte(x^wb); m != 0 {
			return i + bits.TrailingZeros64(m)>>3
		}
	}

	for ; i < len(s); i++ {
		if s[i] == a || s[i] == b {
			return i
		}
	}
	return i
}
