package sqltext

// escapes specifies whether a backslash is an escape character in strings.
type escapes uint8

const (
	unsure escapes = iota
	yes
	no
)

// lexer tokenizes one text. It hashes the tokens and, if keep is set, also writes the normalized text.
type lexer struct {
	text []byte
	h    uint64
	last uint64 // the last word, packed and lowercased; 0 if it has eight or more bytes
	// Bit masks with one bit per nesting depth. They mark the open brackets that contain a value list,
	// that contain a row, and that are square.
	lists, rows, square uint64
	depth               int
	lastAt, lastEnd     int // start and end of the last word
	eEnd                int // end of the last E'..' string, or -1
	signEnd             int // end of the last operator byte
	// listAt is the start of the latest IN list or array. listDepth is the depth inside it, or 0 once
	// its values no longer need to be checked for casts.
	listAt, listDepth int
	prev              kind
	expect            expectation
	pend              deferredSeparator
	d                 Dialect
	single, double    escapes
	names             bool // ".." is an identifier
	safe              bool // SafeCharset
	pg                bool
	code              bool // inside /*! */ or /*+ */
	hint              bool // inside /*+ */
	rowClosed         bool // the last ) ended a row
	// everyRow makes the lexer emit the later rows of a list too. skippedRows is true if it has omitted one.
	everyRow, skippedRows bool
	// nestedKeys is true inside the value of a MongoDB field.
	nestedKeys bool
	// blind is set once the text is ambiguous. The lexer then emits only placeholders, commas and
	// parentheses.
	blind, stop, gaveUp bool
	// ambiguous is true if trying each reading may resolve the ambiguity. doubt is true if an identifier
	// was read as UTF-8, but its closing backtick could be part of a double-byte character.
	ambiguous, doubt bool
	// trial is true while the lexer tries one specific reading. malformed means that this reading has a
	// syntax error, and unclosed means that it ends inside quotes.
	trial, malformed, unclosed bool
	// guarded is copied from the reading. highEscape is true if a string has a non-ASCII byte before a
	// backslash.
	guarded, highEscape bool

	// special disables the fast path. It is true if slow, blind, doubt or trial is set.
	special             bool
	slow, keep, glue    bool
	shape               kind
	wordAt              int
	dst                 []byte
	base, border, limit int
	classifier          *classifier
	position            position
}

func (l *lexer) begin(d Dialect, text []byte) {
	l.text = text
	l.d = d
	l.h = uint64(d & engines)
	l.eEnd = -1
	l.signEnd = -1
	l.expect = firstWord
	l.safe = d&SafeCharset != 0
	pg := d&engines == PostgreSQL
	single := unsure
	switch d & Complete {
	case Backslash:
		single = yes
	case NoBackslash:
		single = no
	}

	l.pg = pg
	l.single = single
	l.double = single
	l.names = d&QuotedNames != 0 || pg && d&QuotedStrings == 0
	if single == yes && d&QuotedStrings == 0 {
		l.double = unsure
	}
}

// lookahead returns a lexer with the same settings that reads ahead without producing output.
func (l *lexer) lookahead() lexer {
	return lexer{
		text: l.text, d: l.d, single: l.single, double: l.double, names: l.names, safe: l.safe, pg: l.pg,
		code: l.code, blind: l.blind, doubt: l.doubt, trial: l.trial, guarded: l.guarded,
		eEnd: -1, signEnd: -1,
	}
}

// Keywords packed into integers, in lower case and little-endian order.
const (
	wNull    = 'n' | 'u'<<8 | 'l'<<16 | 'l'<<24
	wTrue    = 't' | 'r'<<8 | 'u'<<16 | 'e'<<24
	wFalse   = 'f' | 'a'<<8 | 'l'<<16 | 's'<<24 | 'e'<<32
	wIs      = 'i' | 's'<<8
	wNot     = 'n' | 'o'<<8 | 't'<<16
	wIn      = 'i' | 'n'<<8
	wRow     = 'r' | 'o'<<8 | 'w'<<16
	wValue   = 'v' | 'a'<<8 | 'l'<<16 | 'u'<<24 | 'e'<<32
	wValues  = wValue | 's'<<40
	wArray   = 'a' | 'r'<<8 | 'r'<<16 | 'a'<<24 | 'y'<<32
	wOf      = 'o' | 'f'<<8
	wCurrent = 'c' | 'u'<<8 | 'r'<<16 | 'r'<<24 | 'e'<<32 | 'n'<<40 | 't'<<48
)

// sql lexes a MySQL or PostgreSQL text.
func (l *lexer) sql() {
	for i := 0; i < len(l.text) && !l.stop; {
		if l.expect != noName {
			i = l.expected(i)
			continue
		}
		if !l.special && !l.code && l.eEnd < 0 {
			i = l.plain(i)
			if i == len(l.text) {
				break
			}
		}
		i = l.token(i)
	}

	if l.depth > 0 && !l.stop {
		l.end()
	}
}

// token reads any token at i and returns the next position.
func (l *lexer) token(i int) int {
	switch classes[l.text[i]] {
	case cSpace:
		return i + 1
	case cWord:
		return l.word(i)
	case cOther:
		return l.operator(i)
	case cComma:
		return l.comma(i)
	case cDigit:
		return l.number(i)
	case cOpen:
		return l.open(i)
	case cClose:
		return l.close(i)
	case cQuote:
		return l.quote(i)
	case cDouble:
		return l.doubleQuote(i)
	case cBacktick:
		return l.backtick(i)
	case cSemicolon:
		return l.semicolon(i)
	}
	return l.other(i)
}

// end closes the brackets that truncation left open, so that the truncation point inside a list does not
// affect the key.
func (l *lexer) end() {
	if l.prev == opening && l.listed() {
		l.literal()
	}
	l.pend = nothing
	for ; l.depth > 0 && !l.stop; l.depth-- {
		c := byte(')')
		if l.depth <= 64 && l.square>>(l.depth-1)&1 != 0 {
			c = ']'
		}
		l.bracket(closing, c)
	}
}

// listed reports whether the innermost bracket contains a value list.
func (l *lexer) listed() bool {
	return l.depth > 0 && l.depth <= 64 && l.lists>>(l.depth-1)&1 != 0
}

// cutElement reports whether a token is a list element that reaches the end of the text. Such an element
// may be truncated, so it is treated as a literal.
func (l *lexer) cutElement(end int) bool {
	return end >= len(l.text) && l.listed() && (l.pend == afterLit || l.prev == opening)
}

// word reads a keyword or an unquoted identifier.
func (l *lexer) word(i int) int {
	x := load(l.text, i)
	n := wordBytes(x)
	w := fold(x)
	e := i + n
	if n < 8 {
		w &= 1<<(8*uint(n)) - 1
	} else {
		e = wordEnd(l.text, e)
	}

	if e == len(l.text) {
		if l.cutElement(e) {
			l.literal()
			return e
		}
	} else if c := l.text[e]; c == '\'' || c == '"' || c == '&' {
		if q := l.prefix(i, e); q > 0 {
			return q
		}
	}

	if (w == wNull || w == wTrue || w == wFalse) && (l.prev != name || l.last != wIs && l.last != wNot) {
		l.literal()
		return e
	}
	if l.pend != nothing {
		if l.pend == afterRow && w == wRow && l.next(e) == '(' {
			return e
		}
		l.flush()
	}

	if l.blind && !l.stop {
		l.giveUp()
	}
	if w == wOf && l.prev == name && l.last == wCurrent {
		l.expect = theName
	}
	if !l.stop {
		l.hashWord(i, e, w)
	}
	return e
}

// hashWord emits the word text[i:e]. w is its first eight bytes in lower case.
func (l *lexer) hashWord(i, e int, w uint64) {
	before := l.prev
	l.h = mix(l.h, w)
	if e-i < 8 {
		if w != wRow || l.prev != name || l.last != wValues {
			l.last = w
		}
	} else {
		l.last = 0
		l.h = mixRest(l.h, l.text, i+8, e)
	}

	l.prev = name
	l.lastAt = i
	l.lastEnd = e
	if l.slow {
		l.publishWord(l.text[i:e], before)
	}
}

// publishWord passes a word to the classifier and to the text output, if they are enabled.
func (l *lexer) publishWord(w []byte, before kind) {
	if l.classifier != nil {
		l.classifier.word(w, before)
	}
	if l.keep {
		l.writeName(w, true)
	}
}

// next returns the first non-space byte at or after i, or 0.
func (l *lexer) next(i int) byte {
	for ; i < len(l.text); i++ {
		if classes[l.text[i]] != cSpace {
			return l.text[i]
		}
	}
	return 0
}

// prefix returns the position of the quote if text[i:e] is a string prefix, such as N, B, X, E, U& or
// _utf8. Otherwise it returns 0.
func (l *lexer) prefix(i, e int) int {
	c := l.text[i] | 0x20
	switch {
	case l.text[e] == '&':
		if !l.pg || c != 'u' || e-i != 1 {
			return 0
		}
		if e+1 == len(l.text) && l.cutElement(e+1) {
			l.literal()
			return e + 1
		}
		if e+1 < len(l.text) && (l.text[e+1] == '\'' || l.text[e+1] == '"') {
			return e + 1
		}
		return 0
	case l.pg && l.text[e] == '"':
		return 0
	case e-i == 1 && (c == 'n' || c == 'b' || c == 'x' || c == 'e' && l.pg), c == 'q' && e-i == 1, l.text[i] == '_' && !l.pg:
		return e
	}
	return 0
}

func (l *lexer) comma(i int) int {
	if l.pend != nothing && !l.flush() {
		return i
	}

	switch {
	case l.prev == lit && !l.typed():
		l.pend = afterLit
	case l.prev == closing && l.rowClosed:
		l.pend = afterRow
	case l.listDepth > 0 && l.listDepth == l.depth:
		return l.skipValues(i)
	default:
		l.sign(',', false)
	}
	return i + 1
}

func (l *lexer) semicolon(i int) int {
	if l.classifier != nil && l.depth == 0 && !l.code {
		l.classifier.ends = append(l.classifier.ends, i)
	}
	if l.prev != none {
		l.pend = semicolon
	}
	l.expect = firstWord
	return i + 1
}

// open reads ( or [. The second and later rows of VALUES, of a list of rows or
// of an array are not emitted at all.
func (l *lexer) open(i int) int {
	c := l.text[i]
	if l.pend == afterRow && !l.everyRow {
		l.pend = nothing
		l.skippedRows = true
		return l.skipRow(i)
	}
	l.enter(i)
	l.bracket(opening, c)
	return i + 1
}

// enter records whether the bracket at i opens a list, a row or an array, and increases the depth.
func (l *lexer) enter(i int) {
	c := l.text[i]
	if l.prev == name && (l.last == wIn || l.last == wArray && c == '[') {
		l.listAt = i + 1
		l.listDepth = l.depth + 1
	}

	row := l.prev == name && (l.last == wValues || l.last == wValue) || l.prev == opening && l.listed()
	if l.depth < 64 {
		bit := uint64(1) << l.depth
		l.rows = l.rows &^ bit
		l.lists = l.lists &^ bit
		l.square = l.square &^ bit
		if row {
			l.rows |= bit
		}
		if row || c == '[' || l.prev == name && l.last == wIn {
			l.lists |= bit
		}

		if c == '[' {
			l.square |= bit
		}
	}
	l.depth++
}

func (l *lexer) close(i int) int {
	if l.depth == 0 && l.blind {
		l.giveUp()
		return i
	}
	l.leave()
	l.bracket(closing, l.text[i])
	return i + 1
}

// leave decreases the depth and records whether the closed bracket contained a row.
func (l *lexer) leave() {
	if l.depth == l.listDepth {
		l.listDepth = 0
	}
	if l.depth > 0 {
		l.depth--
	}
	l.rowClosed = l.depth < 64 && l.rows>>l.depth&1 != 0
}
