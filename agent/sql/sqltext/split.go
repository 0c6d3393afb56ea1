package sqltext

import (
	"bytes"
	"regexp"
	"slices"
)

// Split returns the statements of a complete SQL text, as slices of it. It returns nil if there are fewer than two,
// if they form a block such as the body of a procedure, or if sessions could disagree on where they end.
func Split(d Dialect, text []byte) [][]byte {
	if d.Engine() != MySQL && d.Engine() != PostgreSQL || isSingle(text) {
		return nil
	}
	if parts, certain := split(d, text); certain && len(parts) > 1 {
		return parts
	}
	return nil
}

// isSingle reports whether a text cannot have a second statement, without lexing it.
func isSingle(text []byte) bool {
	_, rest, _ := bytes.Cut(text, []byte{';'})
	return len(bytes.Trim(rest, " \t\r\n")) == 0
}

// split returns the non-empty statements of a text. If they are not certain, it cuts at every semicolon.
func split(d Dialect, text []byte) (parts [][]byte, certain bool) {
	if bytes.IndexByte(text, ';') < 0 {
		return [][]byte{text}, true
	}

	ends, certain := statementEnds(d, text)
	if !certain {
		return bytes.Split(text, []byte{';'}), false
	}

	start := 0
	for _, end := range append(ends, len(text)) {
		if part := text[start:end]; newScanner(d, part).next().kind != none {
			parts = append(parts, part)
		}
		start = end + 1
	}
	return parts, !closesBlock(d, parts)
}

// statementEnds returns the offsets of the semicolons between statements, if all readings agree on them.
func statementEnds(d Dialect, text []byte) (ends []int, certain bool) {
	var l lexer
	l.begin(d, text)
	if w := l.runClassifier(); !l.ambiguous {
		return w.ends, !l.blind && !l.gaveUp
	}
	if _, _, ok := chooseReading(d, text); !ok {
		return nil, false
	}

	for _, r := range readings(d, text, false) {
		l.assume(d, r)
		switch w := l.runClassifier(); {
		case l.malformed:
		case l.blind, l.gaveUp, certain && !slices.Equal(ends, w.ends):
			return nil, false
		default:
			ends = w.ends
			certain = true
		}
	}
	return ends, certain
}

var transactionStart = regexp.MustCompile(`^(begin$|(begin|start) (work|transaction|isolation|read)( |$))`)

// closesBlock reports whether an END among the parts closes a block. In PostgreSQL, a final END can also commit.
func closesBlock(d Dialect, parts [][]byte) bool {
	end := slices.IndexFunc(parts, func(part []byte) bool { return newScanner(d, part).accept("end", "until") })
	if end < 0 {
		return false
	}
	return d.Engine() == MySQL || end < len(parts)-1 || !transactionStart.Match(AppendNormalized(nil, d, parts[0], 64))
}
