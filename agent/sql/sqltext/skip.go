package sqltext

// skipRow skips the row that starts at i, and the rows that directly follow it. It examines only
// brackets, and the quotes and comments that can hide them.
func (l *lexer) skipRow(i int) int {
	l.prev = closing
	l.rowClosed = true
	text := l.text
	depth := 0
	for j := i; j < len(text); {
		switch classes[text[j]] {
		case cOpen:
			depth++
			j++
		case cClose:
			j++

			depth--
			if depth > 0 {
				continue
			}

			next := nextRow(text, j)
			if next == 0 || l.stop {
				return j
			}
			j = next
		case cQuote:
			if l.eEnd < 0 && !l.code && !l.doubt && !l.trial {
				if e := l.plainString(j); e > 0 {
					j = e
					continue
				}
			}
			j = l.skipOne(j)
		case cDouble, cBacktick, cDollar, cSign, cSlash, cStar, cHash:
			j = l.skipOne(j)
		case cBackslash:
			l.strayBackslash(j)
			j++
		default:
			j++
		}
	}
	return len(text)
}

// nextRow returns the start of the next row if the text at i is ",(" or ", (", as drivers write it.
// Otherwise it returns 0.
func nextRow(text []byte, i int) int {
	switch {
	case len(text)-i < 3 || text[i] != ',':
		return 0
	case text[i+1] == '(':
		return i + 1
	case text[i+1] == ' ' && text[i+2] == '(':
		return i + 2
	}
	return 0
}

// skipOne skips a string, a quoted identifier, a comment, or one byte.
func (l *lexer) skipOne(j int) int {
	switch c := l.text[j]; c {
	case '\'':
		return l.singleQuotedEnd(j)
	case '"':
		if !l.names {
			return l.str(j, '"', l.double)
		}
		fallthrough
	case '`':
		e, ok := l.nameEnd(j, c)
		if !ok || l.pg && c == '`' {
			l.enterBlindMode()
		}
		return e
	case '$':
		inWord := j > 0 && isWord(l.text[j-1])
		if !l.pg {
			if !inWord {
				l.enterBlindMode()
			}
			return j + 1
		}

		e := l.dollarEnd(j)
		if e == 0 {
			return j + 1
		}
		if inWord {
			l.enterBlindMode()
		}
		return e
	case '/', '*':
		code := l.code
		if e := l.comment(j); e > j {
			// An executable comment that starts or ends inside a row makes the text ambiguous.
			if code != l.code {
				l.enterBlindMode()
			}
			return e
		}
	default:
		if e := l.comment(j); e > j {
			return e
		}
	}
	return j + 1
}
