package sqltext

import (
	"bytes"
	"math"
	"slices"
)

// AppendShortened is like AppendNormalized, and gives the same result if that fits the limit. For a
// longer SQL statement, it keeps as much as fits of the beginning, the target table, and the outermost
// FROM and WHERE clauses. Every omission is marked with "…".
func AppendShortened(dst []byte, d Dialect, text []byte, limit int) []byte {
	cut := AppendNormalized(dst, d, text, limit)
	if e := d.Engine(); e != MySQL && e != PostgreSQL || !bytes.HasSuffix(cut[len(dst):], []byte(mark)) {
		return cut
	}

	full := AppendNormalized(nil, d, text, math.MaxInt)
	clauses := clausesOf(full)
	if len(full) <= limit || len(clauses) == 1 || limit < len(clauses)*minClause {
		return cut
	}

	allot(clauses, limit)
	out := cut[:len(dst)]
	for _, c := range clauses {
		out = c.appendTo(out)
	}
	return out[:len(dst)+len(bytes.TrimRight(out[len(dst):], " "))]
}

const (
	// omission ends a clause that was shortened.
	omission = " " + mark + " "
	// minClause is the minimum number of bytes per clause: enough for its keyword and an ellipsis.
	minClause = 16
	// maxDerived is how many levels of nested derived tables keep their FROM and WHERE clauses.
	maxDerived = 3
)

// clause is a part of a normalized text, including its trailing space.
type clause struct {
	text []byte
	// vital is true if the clause names tables or filters rows.
	vital  bool
	budget int
}

// appendTo appends as many tokens of the clause as fit its byte budget.
func (c clause) appendTo(dst []byte) []byte {
	if len(c.text) <= c.budget {
		return append(dst, c.text...)
	}
	end := 0
	for next := 0; next <= c.budget-len(omission); next = tokenEnd(c.text, next) {
		end = next
	}
	if end == 0 {
		return append(dst, omission[1:]...)
	}
	return append(append(dst, bytes.TrimRight(c.text[:end], " ")...), omission...)
}

// allot divides the limit among the clauses. The first gets up to a quarter. The vital clauses are
// served next, and the others share the rest.
func allot(clauses []clause, limit int) {
	for i := range clauses {
		clauses[i].budget = min(len(clauses[i].text), minClause)
		limit -= clauses[i].budget
	}
	first := &clauses[0]
	more := min(len(first.text)-first.budget, limit/4)
	first.budget += more
	share(clauses, false, share(clauses, true, limit-more))
}

// share divides a number of bytes equally among either the vital clauses or the others. No clause gets
// more than it needs. It returns the unused bytes.
func share(clauses []clause, vital bool, room int) int {
	var group []*clause
	for i := range clauses {
		if clauses[i].vital == vital {
			group = append(group, &clauses[i])
		}
	}

	slices.SortStableFunc(group, func(a, b *clause) int { return len(a.text) - a.budget - (len(b.text) - b.budget) })
	for i, c := range group {
		more := min(len(c.text)-c.budget, room/(len(group)-i))
		c.budget += more
		room -= more
	}
	return room
}

// stage identifies the current clause of a query. Clauses appear in this order.
type stage uint8

const (
	atStart stage = iota
	inVerb
	inColumns
	inFrom
	inWhere
	inRest
)

// stages are the words that begin a clause.
var stages = map[string]stage{
	"select": inColumns, "insert": inVerb, "update": inVerb, "delete": inVerb, "merge": inVerb, "set": inColumns,
	"values": inColumns, "from": inFrom, "where": inWhere, "group": inRest, "order": inRest, "limit": inRest,
	"returning": inRest, "union": inRest, "intersect": inRest, "except": inRest,
}

// query is the outermost query of a text, or a derived table that its FROM clause begins with.
type query struct {
	depth int
	stage stage
}

// clausesOf splits a normalized text at the clauses of its outermost query. ORMs count and paginate by wrapping a
// query in another, so a FROM clause that begins with a subquery is split as well.
func clausesOf(text []byte) []clause {
	clauses := []clause{{}}
	start := 0
	split := func(at int, vital bool) {
		clauses[len(clauses)-1].text = text[start:at]
		clauses = append(clauses, clause{vital: vital})
		start = at
	}
	queries := []query{{depth: len(text) - len(bytes.TrimLeft(text, "("))}}
	depth := 0
	derived := 0
	var last []byte
	for i, e := 0, 0; i < len(text); i = e {
		e = tokenEnd(text, i)
		token := text[i:e]
		q := &queries[len(queries)-1]
		switch next := stages[string(token)]; {
		case text[i] == ' ':
			continue
		case text[i] == '(':
			depth++
			if string(last) == "from" && depth == q.depth+1 && derived < maxDerived &&
				bytes.HasPrefix(text[e:], []byte("select ")) {
				queries = append(queries, query{depth: depth})
				derived++
			}
		case text[i] == ')':
			depth--
			if depth < q.depth && len(queries) > 1 {
				queries = queries[:len(queries)-1]
			}
		case depth != q.depth || next <= q.stage || i > 0 && text[i-1] != ' ' && text[i-1] != '(':
		case next == inFrom && string(last) == "distinct": // IS DISTINCT FROM
		case next == inRest && q.stage < inFrom: // WITHIN GROUP
		default:
			q.stage = next
			if i > queries[0].depth {
				split(i, next != inColumns && next != inRest)
			}
		}
		last = token
	}

	clauses[len(clauses)-1].text = text[start:]
	return clauses
}

// tokenEnd is the end of the word, quoted identifier or single byte at i of a normalized text.
func tokenEnd(text []byte, i int) int {
	switch c := text[i]; {
	case isWord(c):
		return wordEnd(text, i)
	case c != '"' && c != '`':
		return i + 1
	}

	for q := text[i]; i < len(text) && text[i] == q; {
		k := bytes.IndexByte(text[i+1:], q)
		if k < 0 {
			return len(text)
		}
		i += k + 2
	}
	return i
}
