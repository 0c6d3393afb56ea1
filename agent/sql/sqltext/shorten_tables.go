package sqltext

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// maxSketched limits the tables of a sketch.
const maxSketched = 8

// beforeTable has the words that can precede the name of a table.
var beforeTable = []string{"from", "join", "update", "into", "table", "using", "only", "exists", "on", "truncate", "copy"}

// textRange is a part of a text, in bytes.
type textRange struct{ start, end int }

// sketch is a text of which only some parts are kept. They are in order.
type sketch struct {
	text  []byte
	parts []textRange
}

// sketchTables returns the verb and the tables of a statement, and as much as fits of its filter and its beginning. It
// returns "" unless that has more tables than short.
func sketchTables(normalized string, clauses []clause, short string, limit int) string {
	text := []byte(normalized)
	tables := tableRanges(text, Tables(normalized))
	shown := 0
	for _, r := range tables {
		if strings.Contains(short, normalized[r.start:r.end]) {
			shown++
		}
	}
	if shown == len(tables) {
		return ""
	}

	verb := textRange{end: tokenEnd(text, len(text)-len(bytes.TrimLeft(text, "(")))}
	s := sketch{text: text, parts: []textRange{verb}}
	kept := 0
	for kept < len(tables) && s.add(tables[kept], limit) {
		kept++
	}
	if kept <= shown {
		return ""
	}

	filter, found := filterRange(clauses)
	if found && s.add(filter, limit) {
		s.extend(slices.Index(s.parts, filter), limit)
	}
	s.extend(0, limit)
	return s.String()
}

// tableRanges finds the first use of each name as a table, with its schema and the word before it.
func tableRanges(text []byte, names []string) (all []textRange) {
	var last textRange
	inFrom := false
	for at := 0; at < len(text) && len(names) > 0 && len(all) < maxSketched; {
		token := textRange{at, qualifiedEnd(text, at)}
		at = token.end
		if text[token.start] == ' ' {
			continue
		}

		word := string(text[token.start:token.end])
		before := string(text[last.start:last.end])
		i := slices.Index(names, strings.Trim(word[strings.LastIndexByte(word, '.')+1:], "\"`"))
		switch {
		case i >= 0 && slices.Contains(beforeTable, before):
			all = append(all, textRange{last.start, token.end})
			names = slices.Delete(names, i, i+1)
		case i >= 0 && inFrom && (before == "," || before == "("):
			all = append(all, token)
			names = slices.Delete(names, i, i+1)
		}

		inFrom = word == "from" || inFrom && stages[word] == atStart
		last = token
	}
	return all
}

// qualifiedEnd is like tokenEnd, but takes a name together with its schema and the mark of a folded number.
func qualifiedEnd(text []byte, at int) int {
	isName := func(c byte) bool { return isWord(c) || c == '"' || c == '`' }
	end := tokenEnd(text, at)
	for isName(text[at]) && end < len(text) && (isName(text[end]) || text[end] == '.' || text[end] == '?') {
		end = tokenEnd(text, end)
	}
	return end
}

// filterRange finds the keyword of the first WHERE clause.
func filterRange(clauses []clause) (_ textRange, found bool) {
	const keyword = "where"
	at := 0
	for _, c := range clauses {
		if bytes.HasPrefix(c.text, []byte(keyword)) {
			return textRange{at, at + len(keyword)}, true
		}
		at += len(c.text)
	}
	return textRange{}, false
}

// add keeps a part if the result fits the limit.
func (s *sketch) add(r textRange, limit int) bool {
	next := sketch{text: s.text, parts: append(slices.Clone(s.parts), r)}
	slices.SortStableFunc(next.parts, func(a, b textRange) int { return cmp.Compare(a.start, b.start) })
	if len(next.String()) > limit {
		return false
	}

	*s = next
	return true
}

// extend adds whole tokens to a part, until it reaches the next one or the limit.
func (s *sketch) extend(i, limit int) {
	part := &s.parts[i]
	most := min(len(s.text), part.end+limit-len(s.String()))
	if i+1 < len(s.parts) {
		most = min(most, s.parts[i+1].start)
	}

	for at := part.end; at < most; {
		end := qualifiedEnd(s.text, at)
		if end <= most && s.text[at] != ' ' {
			part.end = end
		}
		at = end
	}
}

// String marks each omission.
func (s *sketch) String() string {
	var out []byte
	end := 0
	for _, r := range s.parts {
		start := max(end, r.start)
		gap := s.text[end:start]
		if len(gap) > len(omission) {
			gap = []byte(omission)
		}

		end = max(end, r.end)
		out = append(out, gap...)
		out = append(out, s.text[start:end]...)
	}

	rest := s.text[end:]
	if len(rest) > len(" "+mark) {
		rest = []byte(" " + mark)
	}
	return string(out) + string(rest)
}
