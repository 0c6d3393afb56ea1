package sqltext

import "bytes"

// section is the part of a statement that determines where the next name is.
type section uint8

const (
	inOther       section = iota
	inSelect              // the next FROM is followed by a table, unlike in TRIM(a FROM b)
	inUpdate              // before SET
	inAssignments         // after it
)

var (
	// tableStatements start the statements in which names are recognized. In others, such as COPY, PREPARE and
	// REVOKE, the same keywords can precede a string.
	tableStatements = set("select insert update delete replace merge with explain create alter drop truncate lock begin")
	// afterAssignments end the assignments of an UPDATE.
	afterAssignments = set("where from returning return output order limit")
)

// position tracks whether the grammar allows only a name at an offset of the text. It catches up with the lexer at
// each double quote, so other texts cost nothing.
type position struct {
	at, depth int
	sections  [16]section // by depth
	last      uint64      // the start of the previous token if that is a word, packed like wNull
	// started is true after a statement's first word, and known if that is in tableStatements.
	started, known bool
	// wantsName is true if the next token is a name, and afterName if the previous one may be.
	wantsName, afterName bool
	// lost is true once servers can disagree on the tokens.
	lost bool
}

const (
	wDistinct = 'd' | 'i'<<8 | 's'<<16 | 't'<<24 | 'i'<<32 | 'n'<<40 | 'c'<<48 | 't'<<56
	wOn       = 'o' | 'n'<<8
	wFor      = 'f' | 'o'<<8 | 'r'<<16
)

// mustBeName reports whether the double-quoted text[i:e] is a name in every session that accepts the statement.
func (l *lexer) mustBeName(i, e int) bool {
	if l.blind || l.code || l.doubt || l.unclosed || e-i > longestName || bytes.IndexByte(l.text[i:e], '\\') >= 0 {
		return false
	}

	p := &l.position
	ahead := l.lookahead()
	for p.at < i && !p.lost {
		p.step(&ahead)
	}
	if p.lost || p.at != i || !p.known {
		return false
	}

	qualifies := e+1 < len(l.text) && l.text[e] == '.' &&
		(classes[l.text[e+1]] == cWord || l.text[e+1] == '"' || l.text[e+1] == '*')
	// Failed statements are recorded too, so a value in place of an assignment must stay hidden.
	misplaced := p.sections[p.depth] == inAssignments && l.text[i-1] != '.' && l.next(e) != '='
	return p.wantsName && !misplaced || qualifies
}

// step consumes one token, comment or space.
func (p *position) step(l *lexer) {
	i := p.at
	c := l.text[p.at]
	p.at = l.comment(i)
	switch {
	case p.at > i:
	case classes[c] == cWord || classes[c] == cDigit:
		p.at = wordEnd(l.text, i)
		if !l.hint {
			p.word(l.text, i)
		}
	default:
		p.at = l.skipOne(i)
		if !l.hint && classes[c] != cSpace {
			p.sign(c)
		}
	}
	p.lost = p.lost || l.blind || l.code && !l.hint
}

// word consumes the word or number that starts at i.
func (p *position) word(text []byte, i int) {
	var buf [16]byte
	w := lower(buf[:0], text[i:min(p.at, i+len(buf))])
	in := &p.sections[p.depth]
	last := p.last
	p.wantsName = false
	p.afterName = classes[text[i]] == cWord
	p.last = load(w, 0)
	if !p.started {
		p.started = true
		p.known = tableStatements[string(w)]
	}

	if *in == inAssignments && afterAssignments[string(w)] {
		*in = inOther
	}
	if i > 0 && (text[i-1] == '.' || text[i-1] == '@' || text[i-1] == ':') {
		return // not a keyword
	}

	switch string(w) {
	case "select", "delete":
		*in = inSelect
	case "from":
		if *in == inSelect && last != wDistinct {
			*in = inOther
			p.wantsName = true
		}
	case "join", "table":
		p.wantsName = true
	case "into":
		p.wantsName = *in != inSelect
	case "update":
		if *in != inSelect && last != wOn && last != wFor {
			*in = inUpdate
			p.wantsName = true
		}
	case "set":
		if *in == inUpdate {
			*in = inAssignments
			p.wantsName = true
		}
	}
}

// sign consumes the punctuation or quoted text that starts with c.
func (p *position) sign(c byte) {
	in := &p.sections[p.depth]
	afterName := p.afterName
	p.wantsName = false
	p.afterName = c == '"' || c == '`'
	p.last = 0
	switch classes[c] {
	case cSemicolon:
		*p = position{at: p.at}
	case cDot:
		p.wantsName = afterName
	case cComma:
		p.wantsName = *in == inAssignments
	case cClose:
		p.depth = max(0, p.depth-1)
	case cOpen:
		p.lost = p.depth+1 == len(p.sections)
		if p.lost {
			return
		}

		p.depth++
		p.sections[p.depth] = inOther
	}
}
