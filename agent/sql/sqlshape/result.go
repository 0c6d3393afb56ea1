package sqlshape

import (
	"strconv"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Result describes how the rows that a query returns relate to those that match its conditions.
type Result struct {
	// Plain is true if it returns one row for each match, up to its limit, unless Calls hides an aggregate function.
	Plain bool
	// Calls is true if its list of columns calls a function.
	Calls bool
	// Sorted is true if it has ORDER BY.
	Sorted bool
	// Limited is true if it has LIMIT or FETCH.
	Limited bool
	// Limit is the number of rows after which it stops, including those that it skips, or 0 if that is unknown.
	Limit float64
	// Columns has all names in the query, or is nil if a star selects further columns.
	Columns []string
}

// Result reads the outermost level of a query.
func (t Tokens) Result() Result {
	has := func(words ...string) bool { return t.find(0, words...) < len(t.List) }
	result := Result{
		Plain:   !t.HasSubquery() && !t.aggregatesRows() && !has("distinct", "group", "having", "offset", "union", "intersect", "except"),
		Calls:   t.slice(0, t.find(0, "from")).Contains("("),
		Sorted:  has("order"),
		Limited: has("limit", "fetch"),
		Columns: t.Columns(),
	}

	for _, x := range t.from(t.find(0, "limit", "offset", "fetch")).List {
		n, err := strconv.ParseUint(x.Text, 10, 63)
		if err == nil && x.Kind == sqltext.Literal {
			result.Limit += float64(n)
		}
	}

	for i, x := range t.List {
		if x.Is("*") && !t.At(i-1).Is("(") {
			result.Columns = nil
		}
	}
	return result
}
