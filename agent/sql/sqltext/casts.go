package sqltext

// typed reports whether the innermost bracket is an IN list or array that contains a word, as in IN
// (DATE '2026-01-01').
func (l *lexer) typed() bool {
	return l.listDepth > 0 && l.listDepth == l.depth && l.last != wIn && l.last != wArray
}

// skipValues skips the rest of an IN list or array whose values have casts, so that only the first value
// is emitted. i is the first comma after a value that is not a plain literal. It returns the end of the
// last skipped value, or i.
func (l *lexer) skipValues(i int) int {
	l.listDepth = 0
	if l.classifier != nil {
		l.classifier.readsCasts = true
		return i
	}
	p := l.lookahead()
	end := i
	for j := l.listAt; ; j++ {
		var ok bool

		j, ok = p.value(j)
		if !ok || p.blind || p.malformed || p.code != l.code || p.doubt != l.doubt {
			return end
		}

		end = max(end, j)
		l.unclosed = p.unclosed
		l.highEscape = l.highEscape || p.highEscape
		if j == len(l.text) || l.text[j] != ',' {
			return end
		}
	}
}

// valuePart is the part of a value that is read next.
type valuePart uint8

const (
	partStart   valuePart = iota
	partBracket           // the opening bracket of CAST
	partLiteral           // the literal after CAST( or after a type such as DATE
	partCast              // :: or AS
	partType
)

// maxTypeDepth is the maximum bracket depth in a value, as in CAST(? AS decimal(10, 2)).
const maxTypeDepth = 2

// value returns the end of the list element at i, and whether it is a literal with an optional cast. A
// truncated element counts as a literal.
func (l *lexer) value(i int) (int, bool) {
	part := partStart
	depth := 0
	for i < len(l.text) {
		e := i + 1
		switch k := classes[l.text[i]]; {
		case depth == 0 && (k == cComma || k == cClose):
			return i, part >= partCast
		case k == cOpen && part == partBracket:
			part = partLiteral
			depth = 1
		case k == cOpen && part == partType && depth < maxTypeDepth:
			depth++
		case k == cClose && part == partType:
			depth--
		case k == cComma && part == partType:
		case k >= cComma && k <= cSemicolon:
			return i, false
		default:
			l.prev = none
			e = l.token(i)
			var ok bool

			part, ok = part.after(l.prev, l.text[i:e], depth)
			if l.stop || !ok && e < len(l.text) {
				return i, false
			}
		}
		i = e
	}
	return i, true
}

// after returns the part that follows a token, and whether a value may have that token here.
func (p valuePart) after(k kind, token []byte, depth int) (valuePart, bool) {
	switch {
	case k == none:
		return p, true
	case k == lit && p == partType:
		return p, depth > 0
	case k == lit:
		return partCast, p != partBracket
	case k == sign:
		return partType, p >= partCast && string(token) == "::" || p == partType && string(token) == "."
	case p == partType:
		return p, true
	}

	var buf [len("timestamp") + 1]byte
	switch w := lower(buf[:0], token[:min(len(token), len(buf))]); string(w) {
	case "cast":
		return partBracket, p == partStart
	case "as":
		return partType, p == partCast && depth > 0
	case "date", "time", "timestamp", "_binary":
		return partLiteral, p == partStart
	}
	return p, false
}
