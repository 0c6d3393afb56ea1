package sqlshape

import (
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Table is a name after FROM or JOIN. It can also be that of a view or a WITH query.
type Table struct {
	// Alias is Name if the statement gives none.
	Schema, Name, Alias string
	block               int
}

// Column is a reference to a column.
type Column struct {
	Qualifier, Name string
	// Function is "lower" or "upper" if the column is its argument.
	Function string
	block    int
}

// SortKey is a column of ORDER BY.
type SortKey struct {
	Column
	Descending bool
	// NullsReversed is true for NULLS FIRST in ascending order, and for NULLS LAST in descending order.
	NullsReversed bool
}

// Structure is what an index for a query depends on.
type Structure struct {
	Tables     []Table
	Predicates []Predicate
	// Firsts has the orderings of which only the first rows are needed: ORDER BY with a limit, MIN and MAX.
	Firsts [][]SortKey
	// SortsByExpression is true if such an ordering is missing from Firsts, because it is not one of columns.
	SortsByExpression bool
	// Optional is true if a parameter switches a condition off, as in $1 IS NULL OR a = $1.
	Optional bool

	// consumed is the index up to which the tokens belong to the last predicate.
	consumed int
}

type clause uint8

const (
	otherClause clause = iota
	selectClause
	fromClause
	// onClause is a condition inside FROM.
	onClause
	whereClause
)

// scope is the state at one depth of brackets.
type scope struct {
	// block numbers the SELECT. It is 0 in the arguments of a function.
	block  int
	clause clause
	// first is the first predicate of the clause or bracket, and ors has the first one after each OR in it.
	first int
	ors   []int
	// groupOrEnd is the index of the next GROUP or of the closing bracket, once that was needed.
	groupOrEnd int
	// outer is true from LEFT, RIGHT or FULL JOIN to the end of its condition.
	outer bool
}

var (
	// afterFrom end a list of tables and a condition.
	afterFrom = []string{"group", "order", "having", "window", "limit", "offset", "fetch", "union", "intersect", "except"}
	joinWords = []string{"join", "straight_join", "inner", "left", "right", "full", "cross", "natural"}
	notAlias  = slices.Concat(afterFrom, joinWords, []string{
		"where", "on", "using", "set", "use", "force", "ignore", "partition", "tablesample", "returning", "values", "select",
	})
)

// Structure reads a query.
func (t Tokens) Structure() Structure { return t.read(scope{}) }

// Predicates reads a condition as a server prints it in a plan.
func (t Tokens) Predicates() []Predicate {
	return t.words("(").concat(t).read(scope{block: 1, clause: whereClause}).Predicates
}

func (t Tokens) read(outer scope) (s Structure) {
	if t.depth() > maxDepth {
		return s
	}

	scopes := []scope{outer}
	blocks := outer.block
	for i, x := range t.List {
		top := &scopes[len(scopes)-1]
		switch {
		case t.At(i - 1).Is("."):
		case x.Is("(", "["):
			inner := scope{block: top.block, clause: top.clause, first: len(s.Predicates), outer: top.outer}
			isOperand := top.clause != fromClause && i > 0 && !t.At(i-1).Is("where", "on", "and", "or", "(")
			if isOperand || t.At(i-1).Is("using", "index", "key", "partition") {
				inner = scope{first: len(s.Predicates)}
			}
			scopes = append(scopes, inner)
		case x.Is(")", "]") && len(scopes) > 1:
			s.enter(top, otherClause)
			scopes = scopes[:len(scopes)-1]
		case x.Is("select"):
			s.enter(top, selectClause)
			blocks++
			top.block = blocks
		case top.block == 0:
		case x.Is("from") && !t.At(i-1).Is("distinct"), x.Is("join"), x.Is(",", "straight_join") && top.clause == onClause:
			s.enter(top, fromClause)
			top.outer = x.Is("join") && t.At(i-1).Is("left", "right", "full", "outer")
		case x.Is("on") && top.clause == fromClause:
			s.enter(top, onClause)
		case x.Is("where"):
			s.enter(top, whereClause)
		case x.Is("or"):
			top.ors = append(top.ors, len(s.Predicates))
		case x.Is(afterFrom...):
			s.enter(top, otherClause)
		}
		s.readAfter(t, i, &scopes[len(scopes)-1])
	}

	for i := range slices.Backward(scopes) {
		s.enter(&scopes[i], otherClause)
	}
	return s
}

// enter ends the current clause of a scope.
func (s *Structure) enter(in *scope, next clause) {
	if len(in.ors) > 0 {
		s.markAlternatives(in)
	}
	in.clause = next
	in.first = len(s.Predicates)
	in.ors = nil
}

// search is equal for comparisons that search the same column in the same way.
type search struct {
	column, other Column
	operator      Operator
}

func (p *Predicate) search() search {
	if p.Operator.IsExact() {
		return search{p.Column, p.Other, Equal}
	}
	return search{p.Column, p.Other, p.Operator}
}

// markAlternatives marks the comparisons of a clause whose search is missing from a branch of its OR.
func (s *Structure) markAlternatives(in *scope) {
	ends := append(in.ors, len(s.Predicates))
	// branches counts how many of the first branches have each search.
	branches := map[search]int{}
	start := in.first
	for branch, end := range ends {
		for _, p := range s.Predicates[start:end] {
			if p.Column.block == in.block && !p.Alternative && branches[p.search()] == branch {
				branches[p.search()]++
			}
		}
		start = end
	}

	for i := in.first; i < len(s.Predicates); i++ {
		if p := &s.Predicates[i]; p.Column.block == in.block && !p.Alternative {
			p.Alternative = branches[p.search()] < len(ends)
			p.Branched = true
		}
	}
}

// readAfter adds what the token at i introduces.
func (s *Structure) readAfter(t Tokens, i int, in *scope) {
	switch x := t.List[i]; {
	case in.clause == fromClause && x.Is("from", "join", "straight_join", ",", "(") && !t.At(i+1).Is("select", "with", "values"):
		if table, ok := t.table(t.skip(i+1, "only", "lateral")); ok {
			table.block = in.block
			s.Tables = append(s.Tables, table)
		}
	case (in.clause == whereClause || in.clause == onClause) && x.Is("where", "on", "and", "or", "("):
		s.readCondition(t, i+1, in)
	case in.clause == fromClause && x.Is("using") && t.At(i+1).Is("(") && len(s.Tables) > 1:
		s.readUsing(t, i+2, in)
	case x.Is("order") && t.At(i+1).Is("by") && in.block > 0:
		if keys := t.limitedOrder(i+2, in.block); keys != nil {
			s.Firsts = append(s.Firsts, keys)
		} else if t.At(t.find(i+2, "limit", "fetch", "order", ")")).Is("limit", "fetch") {
			s.SortsByExpression = true
		}
	case in.clause == selectClause && x.Is("min", "max") && t.At(i+1).Is("("):
		if in.groupOrEnd < i {
			in.groupOrEnd = t.find(i, "group", ")")
		}
		grouped := t.At(in.groupOrEnd).Is("group")
		if c, end := t.column(i + 2); end > i+2 && t.At(end).Is(")") && !grouped {
			c.block = in.block
			s.Firsts = append(s.Firsts, []SortKey{{Column: c}})
		}
	}
}

// readCondition adds the predicate that starts at i.
func (s *Structure) readCondition(t Tokens, i int, in *scope) {
	if i < s.consumed {
		return
	}

	p, end := t.comparison(i)
	if end == i {
		if t.At(i).Is("(") { // its content is read next
			return
		}
		p, end = t.otherCondition(i)
	}
	if p.Operator == Constant {
		s.Optional = s.Optional || t.At(i).Kind == sqltext.Parameter
		return
	}

	s.consumed = end
	p.Column.block = in.block
	p.Other.block = in.block
	p.Outer = in.outer && in.clause == onClause
	s.Predicates = append(s.Predicates, p)
}

// readUsing adds a join for each column from i on. The other side is the first table that has the column.
func (s *Structure) readUsing(t Tokens, i int, in *scope) {
	joined := s.Tables[len(s.Tables)-1]
	for ; t.At(i-1).Is("(", ","); i += 2 {
		name, ok := t.name(i)
		if !ok || !t.At(i+1).Is(",", ")") {
			return
		}
		s.Predicates = append(s.Predicates, Predicate{
			Column:   Column{Qualifier: joined.Alias, Name: name, block: in.block},
			Other:    Column{Name: name, block: in.block},
			Operator: Join,
			Outer:    in.outer,
		})
	}
}

// table reads a table with its alias.
func (t Tokens) table(i int) (table Table, ok bool) {
	var end int

	table.Schema, table.Name, end = t.qualified(i)
	if end == i {
		return table, false
	}

	table.Alias = table.Name
	end = t.skip(end, "as")
	if alias, ok := t.name(end); ok && !t.At(end).Is(notAlias...) {
		table.Alias = alias
	}
	return table, true
}

// column reads a column, and returns the index after it. That is i if there is none.
func (t Tokens) column(i int) (c Column, end int) {
	const maxBrackets = 3
	start := i
	open := 0
	for ; open < maxBrackets; open++ {
		if t.At(i).Is("lower", "upper") && t.At(i+1).Is("(") && c.Function == "" {
			c.Function = strings.ToLower(t.At(i).Text)
			i++
		}
		if !t.At(i).Is("(") {
			break
		}
		i++
	}

	c.Qualifier, c.Name, end = t.qualified(i)
	if end == i || t.At(i).Is("null", "true", "false", "not", "current_date", "current_timestamp") {
		return c, start
	}

	for ; ; open-- {
		if t.At(end).Is("::") && t.At(end+1).Is("text", "bpchar") { // PostgreSQL compares varchar as text
			end += 2
		}
		if open == 0 {
			return c, end
		}
		if !t.At(end).Is(")") {
			return c, start
		}
		end++
	}
}

// limitedOrder returns the keys of an ORDER BY if they are all columns, and a limit follows.
func (t Tokens) limitedOrder(i, block int) (keys []SortKey) {
	for {
		c, end := t.column(i)
		if end == i {
			return nil
		}
		c.block = block
		key := SortKey{Column: c, Descending: t.At(end).Is("desc")}
		i = t.skip(end, "asc", "desc")
		if t.At(i).Is("nulls") {
			key.NullsReversed = t.At(i+1).Is("first") != key.Descending
			i += 2
		}
		keys = append(keys, key)

		switch {
		case t.At(i).Is("limit", "offset", "fetch"):
			return keys
		case !t.At(i).Is(","):
			return nil
		}
		i++
	}
}

// Resolve returns the table of a column. has reports whether a table has a column of that name.
func (s *Structure) Resolve(c Column, has func(Table, string) bool) (Table, bool) {
	for _, sameBlock := range []bool{true, false} {
		for _, table := range s.Tables {
			named := c.Qualifier == "" || strings.EqualFold(c.Qualifier, table.Alias)
			if named && (table.block == c.block) == sameBlock && has(table, c.Name) {
				return table, true
			}
		}
	}
	return Table{}, false
}
