package planner

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// tidbRow is one operator. The indentation of its id shows the tree.
type tidbRow struct{ id, rows, read, cost, info string }

var (
	tidbID     = regexp.MustCompile(`^([ │├└─]*)([A-Za-z]+(?:_[A-Za-z]+)*)_\d+`)
	tidbObject = regexp.MustCompile(`^table:([^,]+)(?:, partition:[^:]*)?(?:, (?:clustered )?index:([^(]+)\(([^)]*))?`)
	// tidbColumn matches the end of a qualified name. Neither names nor strings are escaped in conditions.
	tidbColumn = regexp.MustCompile(`\.[^.,()"]+\.([^.,():" ]+)`)
	// tidbComparison matches the start of a condition that compares a column with a number, a string or a parameter.
	tidbComparison = regexp.MustCompile(`^ ?(eq|in|g[et]|l[et])\([^.,()"]+` + tidbColumn.String() + `, [-\d"?]`)
)

// fromTiDB returns nil without operators. It weighs the operators that read by their rows.
func (t *tree) fromTiDB(rows []tidbRow) (root *node) {
	var path []*node
	for i, row := range rows {
		id := tidbID.FindStringSubmatch(row.id)
		if id == nil {
			continue
		}

		n, d := t.newNode(id[2])
		if estimate, err := strconv.ParseFloat(row.rows, 64); err == nil {
			n.Rows = &estimate
		}
		if cost, err := strconv.ParseFloat(row.cost, 64); err == nil {
			n.Cost = &cost
		}

		depth := len([]rune(id[1])) / 2
		// Readers and joins repeat the table of the scan below them.
		reads := strings.HasSuffix(n.Operator, "Scan") || strings.HasSuffix(n.Operator, "Point_Get")
		if object := tidbObject.FindStringSubmatch(row.info); object != nil && reads {
			n.Table = object[1]
			n.Index = object[2]
			n.Access = agentpb.AccessIndex
			if strings.Contains(n.Operator, "FullScan") {
				n.Access = agentpb.AccessFull
			}

			read, _ := strconv.ParseFloat(row.read, 64)
			for column := range strings.SplitSeq(object[3], ", ") {
				d.sortKeys = append(d.sortKeys, quoteMySQL(column))
			}

			d.examined = max(read, n.GetRows())
			n.CostShare = max(1, cmp.Or(read, n.GetRows()))
			if i > 0 && strings.Contains(rows[i-1].id, "Selection") { // it is the scan's filter
				d.returned, _ = strconv.ParseFloat(cmp.Or(rows[i-1].read, rows[i-1].rows), 64)
				d.filter = tidbComparisons(rows[i-1].info)
			}
		} else if slices.Contains([]string{"Selection", "Sort", "TopN"}, n.Operator) || strings.HasSuffix(n.Operator, "Join") {
			for _, m := range tidbColumn.FindAllStringSubmatch(row.info, -1) {
				d.sortKeys = append(d.sortKeys, quoteMySQL(m[1]))
			}
		}

		switch {
		case root == nil:
			root = n
			depth = 0
		case depth == 0: // the definition of a WITH query or a scalar subquery
			root.Children = append(root.Children, n)
		default:
			depth = min(depth, len(path))
			path[depth-1].Children = append(path[depth-1].Children, n)
		}
		path = append(path[:depth], n)
	}
	return root
}

var tidbOperators = map[string]sqlshape.Operator{
	"eq": sqlshape.Equal, "in": sqlshape.In, "ge": sqlshape.Above, "gt": sqlshape.Above, "le": sqlshape.Below, "lt": sqlshape.Below,
}

// tidbComparisons reads the conditions of a Selection, which are calls that commas separate.
func tidbComparisons(info string) (all []sqlshape.Predicate) {
	depth := 0
	for part := range strings.SplitAfterSeq(info, "),") {
		if m := tidbComparison.FindStringSubmatch(part); m != nil && depth == 0 {
			all = append(all, sqlshape.Predicate{Column: sqlshape.Column{Name: m[2]}, Operator: tidbOperators[m[1]]})
		}
		depth += strings.Count(part, "(") - strings.Count(part, ")")
	}
	return all
}
