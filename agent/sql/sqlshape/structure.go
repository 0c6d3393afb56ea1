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

// Operator is a kind of comparison.
type Operator uint8

// The operators.
const (
	Equal Operator = iota
	// In is a list of values or a subquery.
	In
	Above
	Below
	Between
	// Prefix is LIKE with a pattern that may start with a constant.
	Prefix
	// Substring is any other LIKE. It is the only operator that a B-tree cannot serve.
	Substring
	// Join is the equality of two columns.
	Join
)

// IsExact reports whether the operator compares a column with single values.
func (o Operator) IsExact() bool { return o == Equal || o == In }

// Predicate compares a column with values or, for Join, with Other.
type Predicate struct {
	Column, Other Column
	Operator      Operator
	// Alternative is true below an OR, unless each of its branches has such a comparison.
	Alternative bool
	// Sign is the index of the operator's token. Values has those of the operands that are one literal or parameter.
	Sign   int
	Values []int
}

// SortKey is a column of ORDER BY.
type SortKey struct {
	Column
	Descending bool
}

// Structure is what an index for a query depends on.
type Structure struct {
	Tables     []Table
	Predicates []Predicate
	// Firsts has the orderings of which only the first rows are needed: ORDER BY with a limit, MIN and MAX.
	Firsts [][]SortKey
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
	scopes, blocks := []scope{outer}, outer.block
	for i, x := range t.List {
		top := &scopes[len(scopes)-1]
		switch {
		case t.At(i - 1).Is("."):
		case x.Is("(", "["):
			inner := scope{block: top.block, clause: top.clause, first: len(s.Predicates)}
			if top.clause != fromClause && i > 0 && !t.At(i-1).Is("where", "on", "and", "or", "(") {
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
	in.first, in.ors = len(s.Predicates), nil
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
		}
	}
}

// readAfter adds what the token at i introduces.
func (s *Structure) readAfter(t Tokens, i int, in *scope) {
	switch x := t.List[i]; {
	case in.clause == fromClause && x.Is("from", "join", "straight_join", ",", "(") && !t.At(i+1).Is("select", "with", "values"):
		indexList := x.Is("(") && t.At(i-1).Is("using", "index", "key", "partition")
		if table, ok := t.table(t.skip(i+1, "only", "lateral")); ok && !indexList {
			table.block = in.block
			s.Tables = append(s.Tables, table)
		}
	case (in.clause == whereClause || in.clause == onClause) && x.Is("where", "on", "and", "or", "("):
		if p, ok := t.predicate(i + 1); ok {
			p.Column.block, p.Other.block = in.block, in.block
			s.Predicates = append(s.Predicates, p)
		}
	case x.Is("order") && t.At(i+1).Is("by") && in.block > 0:
		if keys := t.limitedOrder(i+2, in.block); keys != nil {
			s.Firsts = append(s.Firsts, keys)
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

// table reads a table with its alias.
func (t Tokens) table(i int) (table Table, ok bool) {
	var end int

	table.Schema, table.Name, end = t.qualified(i)
	if end == i {
		return table, false
	}

	table.Alias, end = table.Name, t.skip(end, "as")
	if alias, ok := t.name(end); ok && !t.At(end).Is(notAlias...) {
		table.Alias = alias
	}
	return table, true
}

// column reads a column, and returns the index after it. That is i if there is none.
func (t Tokens) column(i int) (c Column, end int) {
	const maxBrackets = 3
	start, open := i, 0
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

// endsOperand reports whether no arithmetic or call continues at i.
func (t Tokens) endsOperand(i int) bool {
	return t.At(i).Kind == 0 || t.At(i).Kind == sqltext.Word || t.At(i).Is(")", ",")
}

// values returns i if the operand there is one literal or parameter.
func (t Tokens) values(i int) []int {
	if kind := t.At(i).Kind; (kind == sqltext.Literal || kind == sqltext.Parameter) && t.endsOperand(i+1) {
		return []int{i}
	}
	return nil
}

var comparisons = map[string]Operator{"=": Equal, "<=>": Equal, ">": Above, ">=": Above, "<": Below, "<=": Below}

func (t Tokens) predicate(i int) (p Predicate, ok bool) {
	if kind := t.At(i).Kind; kind == sqltext.Literal || kind == sqltext.Parameter {
		c, end := t.column(i + 2)
		return Predicate{Column: c, Sign: i + 1, Values: []int{i}}, t.At(i+1).Is("=") && end > i+2 && t.endsOperand(end)
	}

	p.Column, p.Sign = t.column(i)
	if p.Sign == i {
		return p, false
	}

	sign, right := t.At(p.Sign), p.Sign+1
	p.Values = t.values(right)
	other, end := t.column(right)
	isColumn := end > right && t.endsOperand(end) && !t.At(right).Is("date", "time", "timestamp", "interval", "binary")
	switch operator, compares := comparisons[sign.Text]; {
	case sign.Is("=") && t.At(right).Is("any"), sign.Is("in"):
		p.Operator = In
		for j := right + 1; t.At(right).Is("(") && t.values(j) != nil && t.At(j-1).Is("(", ","); j += 2 {
			p.Values = append(p.Values, j)
		}
	case sign.Is("=") && isColumn:
		p.Operator, p.Other = Join, other
	case compares:
		p.Operator = operator
		return p, !isColumn && (t.At(right).Spaced || !t.At(right).Is("@", "-")) // not <@ or <->
	case sign.Is("is") && t.At(right).Is("null"):
	case sign.Is("between"):
		p.Operator = Between
		if and := t.find(right, "and", "between", ")", "]"); t.At(and).Is("and") {
			p.Values = append(p.Values, t.values(and+1)...)
		}
	case sign.Is("like", "~~"):
		p.Operator = Prefix
		pattern := t.At(t.skip(right, "binary"))
		anchored := pattern.Kind == sqltext.Literal && strings.IndexAny(pattern.Text, "%_") != 1
		if !anchored && pattern.Kind != sqltext.Parameter {
			p.Operator = Substring
		}
	default:
		return p, false
	}
	return p, true
}

// limitedOrder returns the keys of an ORDER BY if they are all columns, and a limit follows.
func (t Tokens) limitedOrder(i, block int) (keys []SortKey) {
	for {
		c, end := t.column(i)
		if end == i {
			return nil
		}
		c.block = block
		keys = append(keys, SortKey{c, t.At(end).Is("desc")})
		i = t.skip(end, "asc", "desc")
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
