package planner

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// object is a part of EXPLAIN FORMAT=JSON. MySQL and MariaDB nest different keys around the same description of a table.
type object map[string]any

// mysqlOperators has the keys that are operators. Others only wrap their content.
var mysqlOperators = map[string]string{
	"nested_loop": "Nested loop", "ordering_operation": "Sort", "filesort": "Sort", "grouping_operation": "Group",
	"duplicates_removal": "Remove duplicates", "temporary_table": "Temporary table", "union_result": "Union",
	"recursive_union": "Recursive union", "windowing": "Window", "window_functions_computation": "Window",
	"materialized_from_subquery": "Materialize", "materialized": "Materialize", "block-nl-join": "Join buffer",
	"subqueries": "Subquery", "attached_subqueries": "Subquery", "select_list_subqueries": "Subquery",
	"having_subqueries": "Subquery", "optimized_away_subqueries": "Subquery",
}

// mysqlAccess names the values of access_type.
var mysqlAccess = map[string]string{
	"ALL": "Full table scan", "index": "Full index scan", "range": "Index range scan", "ref": "Index lookup",
	"ref_or_null": "Index lookup", "index_subquery": "Index lookup", "eq_ref": "Unique index lookup",
	"unique_subquery": "Unique index lookup", "const": "Unique index lookup", "system": "Single row",
	"index_merge": "Index merge", "fulltext": "Full-text search",
}

func (o object) text(key string) string {
	text, _ := o[key].(string)
	return text
}

// number also reads MySQL's costs, which are strings.
func (o object) number(keys ...string) (float64, bool) {
	for _, key := range keys {
		if n, ok := o[key].(float64); ok {
			return n, true
		}
		if n, err := strconv.ParseFloat(o.text(key), 64); err == nil {
			return n, true
		}
	}
	return 0, false
}

func (t *tree) fromMySQL(text string) (*node, error) {
	var plan object
	if json.Unmarshal([]byte(text), &plan) != nil && json.Unmarshal([]byte(withoutConditions(text)), &plan) != nil {
		return nil, errMalformed
	}
	nodes := t.mysqlChildren(plan, 1)
	if len(nodes) == 1 {
		return nodes[0], nil
	}
	root, _ := t.newNode("Query")
	root.Children = nodes
	return root, nil
}

// withoutConditions repairs a plan of MariaDB, which does not escape the literals in conditions.
func withoutConditions(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if key, _, ok := strings.Cut(line, `": "`); ok && (strings.HasSuffix(key, "_condition") || strings.HasSuffix(key, "sort_key")) {
			line = key + `": ""` + line[strings.LastIndexByte(line, '"')+1:]
		}
		b.WriteString(line)
	}
	return b.String()
}

// mysqlChildren converts the content of an object that runs a number of times.
func (t *tree) mysqlChildren(o object, runs float64) (nodes []*node) {
	if message := o.text("message"); message != "" {
		n, _ := t.newNode(message)
		nodes = append(nodes, n)
	}
	// Subqueries follow the tables that they belong to.
	for _, key := range slices.SortedFunc(maps.Keys(o), func(a, b string) int {
		return cmp.Or(cmp.Compare(strings.Count(a, "subqueries"), strings.Count(b, "subqueries")), cmp.Compare(a, b))
	}) {
		nodes = append(nodes, t.mysqlValue(key, o[key], runs)...)
	}
	return nodes
}

func (t *tree) mysqlValue(key string, value any, runs float64) (nodes []*node) {
	content, isObject := value.(map[string]any)
	o := object(content)
	switch list, isList := value.([]any); {
	case isList:
		for _, item := range list {
			added := t.mysqlValue("", item, runs)

			nodes = append(nodes, added...)
			if key == "nested_loop" && len(added) > 0 {
				runs *= t.fanOut(added[0])
			}
		}
	case !isObject:
	case key == "table" && o.text("table_name") != "":
		return []*node{t.mysqlTable(o, runs)}
	case strings.HasPrefix(key, "materialized"):
		nodes = t.mysqlChildren(o, 1)
	default:
		nodes = t.mysqlChildren(o, runs)
	}
	sortedByIndex := key == "ordering_operation" && o["using_filesort"] != true
	if mysqlOperators[key] == "" || len(nodes) == 0 || sortedByIndex || key == "nested_loop" && len(nodes) == 1 {
		return nodes
	}
	n, d := t.newNode(mysqlOperators[key])
	n.Children = nodes
	d.sortKeys = []string{o.text("sort_key"), o.text("attached_condition")}
	return []*node{n}
}

// fanOut returns the rows that the first table below a node passes on for each of its runs.
func (t *tree) fanOut(top *node) float64 {
	for n := range top.All() {
		if n.Access != "" {
			return max(1, t.details[n].passed)
		}
	}
	return 1
}

// mysqlTable weighs a table by the rows that are read from it, because MariaDB has costs only since version 11.
func (t *tree) mysqlTable(o object, runs float64) *node {
	access := o.text("access_type")
	n, d := t.newNode(cmp.Or(mysqlAccess[access], "Table access"))
	n.Table = o.text("table_name")
	n.Index = o.text("key")
	n.Access = agentpb.AccessIndex
	if access == "ALL" || access == "index" || strings.HasPrefix(access, "hash") {
		n.Access = agentpb.AccessFull
	}
	if rows, ok := o.number("rows_examined_per_scan", "rows"); ok {
		percent, _ := o.number("filtered")
		n.Rows = &rows
		d.examined = rows
		d.passed = rows * cmp.Or(percent, 100) / 100
	}

	if costs, ok := o["cost_info"].(map[string]any); ok {
		read, _ := object(costs).number("read_cost")
		evaluate, _ := object(costs).number("eval_cost")
		n.Cost = new(read + evaluate)
	} else if cost, ok := o.number("cost"); ok {
		n.Cost = &cost
	}
	// A join buffer without a hash saves reads, but still compares each pair of rows.
	if o.text("using_join_buffer") == "hash join" || strings.HasPrefix(access, "hash") {
		runs = 1
	}

	n.CostShare = max(1, d.examined) * runs
	d.runs = runs
	parts, _ := o["used_key_parts"].([]any)
	for _, part := range parts {
		name, _ := part.(string)
		d.sortKeys = append(d.sortKeys, quoteMySQL(name))
	}

	for _, key := range []string{"index_condition", "attached_condition"} {
		if condition := o.text(key); condition != "" {
			d.conditions = append(d.conditions, condition)
		}
	}

	n.Children = t.mysqlChildren(o, runs)
	return n
}
