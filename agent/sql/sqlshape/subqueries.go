package sqlshape

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

var aggregates = []string{
	"count", "sum", "min", "max", "avg", "group_concat", "json_arrayagg", "json_objectagg", "bit_and", "bit_or", "bit_xor",
	"std", "stddev", "stddev_pop", "stddev_samp", "variance", "var_pop", "var_samp", "st_collect",
}

func (t Tokens) opensSubquery(i int) bool { return t.At(i).Is("(") && t.At(i+1).Is("select", "with") }

// HasSubquery reports whether a query is in brackets.
func (t Tokens) HasSubquery() bool {
	for i := range t.List {
		if t.opensSubquery(i) {
			return true
		}
	}
	return false
}

// NestedTokens counts each token once for every subquery that it is in.
func (t Tokens) NestedTokens() (count int64) {
	// depths has the number of open subqueries for each open bracket.
	depths := []int64{0}
	for i, x := range t.List {
		depth := depths[len(depths)-1]
		count += depth
		switch {
		case t.opensSubquery(i):
			depths = append(depths, depth+1)
		case x.Is("("):
			depths = append(depths, depth)
		case x.Is(")") && len(depths) > 1:
			depths = depths[:len(depths)-1]
		}
	}
	return count
}

// aggregatesRows reports whether a query calls an aggregate function outside its subqueries and windows.
func (t Tokens) aggregatesRows() bool {
	for i := 0; i < len(t.List); i++ {
		if t.opensSubquery(i) {
			i = t.find(i+1, ")")
		} else if t.At(i).Is(aggregates...) && t.At(i+1).Is("(") && !t.At(t.find(i+2, ")")+1).Is("over") {
			return true
		}
	}
	return false
}

// WithVariableSubqueries rewrites the subqueries that MySQL would run during EXPLAIN, because it takes them for
// constants: those with one value, conditions that it cannot turn into joins, and derived tables with one row.
// A value that is compared becomes a parameter, so that an index can still serve the comparison. RAND keeps the
// subquery in the plan without letting the optimizer evaluate it. changed is true if there were any.
func (t Tokens) WithVariableSubqueries() (_ Tokens, changed bool) {
	r := rewriter{out: Tokens{Dialect: t.Dialect}, hasOr: t.Contains("or", "xor")}
	r.rewrite(t)
	return r.out, r.changed
}

// becomesJoin reports whether MySQL turns the EXISTS subquery at i into a join, provided that there is no OR.
func (t Tokens) becomesJoin(i int) bool {
	inner := t.slice(i+1, t.find(i+1, ")"))
	return t.At(i-2).Is("where", "on", "and") && !inner.aggregatesRows() && inner.find(0, afterFrom...) == len(inner.List)
}

// rewriter builds the result of WithVariableSubqueries in one list, so that no level of brackets copies those inside it.
type rewriter struct {
	out            Tokens
	hasOr, changed bool
}

func (r *rewriter) rewrite(t Tokens) {
	inFrom := false
	for i := 0; i < len(t.List); i++ {
		x := t.List[i]
		if x.Is("select", "from", "join", "where", "on") || x.Is(afterFrom...) {
			inFrom = x.Is("from", "join")
		}
		if x.Is("(") {
			i = r.rewriteBrackets(t, i, inFrom)
		} else {
			r.out.List = append(r.out.List, x)
		}
	}
}

// rewriteBrackets takes the index of an opening bracket, and returns that of the closing one.
func (r *rewriter) rewriteBrackets(t Tokens, i int, inFrom bool) (end int) {
	end = t.find(i+1, ")")
	before := t.At(i - 1)
	last := len(r.out.List) - 1
	_, compared := comparisons[before.Text]
	var prefix, suffix string
	derived := false
	switch {
	case !t.opensSubquery(i):
	case before.Is("exists") && (r.hasOr || !t.becomesJoin(i)):
		r.out.List = r.out.List[:last]
		prefix = "IF(RAND() < 0, EXISTS"
		suffix = ", 1)"
	case before.Is("any", "some", "all") && !t.At(i-2).Is("union", "intersect", "except", "select"):
		r.out.List = r.out.List[:last]
		prefix = "? AND IF(RAND() < 0, RAND() IN"
		suffix = ", 1)"
	case before.Is("in"):
		left := last - 1
		if r.out.At(left).Is("not") {
			left--
		}
		r.changed = r.out.makeVariable(left) || r.changed
	case before.Is("exists", "all", "union", "intersect", "except"),
		t.At(end+1).Is("union", "intersect", "except"), i == 0 && (end+1 == len(t.List) || t.At(end+1).Is("order", "limit")):
	case inFrom, before.Is("as", "lateral"), i == 0 && t.find(0, "join") < len(t.List):
		derived = true
	case compared && t.endsOperand(end+1):
		prefix = "? AND IF(RAND() < 0,"
		suffix = ", 1)"
	default:
		prefix = "IF(RAND() < 0,"
		suffix = ", NULL)"
	}

	if prefix == "" {
		r.out.List = append(r.out.List, t.List[i])
	} else {
		r.out.add(t.words(prefix), t.slice(i, i+1))
		r.changed = true
	}
	start := len(r.out.List)
	r.rewrite(t.slice(i+1, end))
	if derived {
		r.returnSeveralRows(start)
	}
	r.out.List = append(r.out.List, t.slice(end, end+1).List...)
	r.out.add(t.words(suffix))
	return end
}

// makeVariable replaces the token at i if it is a constant.
func (t Tokens) makeVariable(i int) bool {
	kind := t.At(i).Kind
	if kind != sqltext.Literal && kind != sqltext.Parameter {
		return false
	}
	t.List[i] = sqltext.Token{Spaced: true, Text: "CONCAT(RAND())"}
	return true
}

// returnSeveralRows changes the query from start on if it is known to return at most one row.
func (r *rewriter) returnSeveralRows(start int) {
	query := r.out.from(start)
	for i := query.find(0, "limit"); i < len(query.List); i++ {
		if query.List[i].Text == "1" {
			query.List[i].Text = "10"
			r.changed = true
		}
	}
	if !query.aggregatesRows() || query.find(0, "group", "union") < len(query.List) || !query.Contains("from") {
		return
	}

	at := query.find(0, "having", "order", "limit")
	if at < len(query.List) {
		query.List[at].Spaced = true
	}
	r.out.List = slices.Insert(r.out.List, start+at, query.words(" GROUP BY RAND()").List...)
	r.changed = true
}
