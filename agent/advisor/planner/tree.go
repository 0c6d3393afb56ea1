package planner

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"regexp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// These limit the size of a plan. Protocol buffers limit the depth of messages too.
const (
	maxNodes = 200
	maxDepth = 40
)

type node = agentpb.PlanNode

// tree is a plan with the parts that must not leave the node.
type tree struct {
	root *node
	// nodes has all operators, including those that are pruned from root.
	nodes   []*node
	details map[*node]*detail
}

type detail struct {
	// conditions have literals. sortKeys can have them too.
	conditions, sortKeys []string
	// filter replaces conditions that are not SQL.
	filter []sqlshape.Predicate
	// examined, returned and runs are as in indexadvice.Read.
	examined, returned, runs float64
	// index is that through which PostgreSQL finds the rows. A bitmap scan names it in another node.
	index string
	// passed is a guess of returned that serves only to weigh the operators after it.
	passed float64
}

// operatorName matches the fixed phrases of servers, and no value in quotes or with digits.
var operatorName = regexp.MustCompile(`^[A-Za-z][A-Za-z_ /-]{0,70}$`)

func (t *tree) newNode(operator string) (*node, *detail) {
	if !operatorName.MatchString(operator) {
		operator = "Other"
	}
	if t.details == nil {
		t.details = map[*node]*detail{}
	}
	n := &node{Operator: operator}
	d := &detail{}
	t.details[n] = d
	return n, d
}

// finish sets the root, turns the nodes' weights in CostShare into shares, and puts the operator of a write on top.
func (t *tree) finish(root *node, s *sqlshape.Statement, schema string) {
	var total float64
	for n := range root.All() {
		total += n.CostShare
	}
	for n := range root.All() {
		if total > 0 {
			n.CostShare /= total
		}
	}

	t.root = root
	if s != nil && s.Verb != "" {
		t.root, _ = t.newNode(string(s.Verb))
		t.root.Schema = cmp.Or(s.Target.Schema, schema)
		t.root.Table = s.Target.Name
		if root != nil {
			t.root.Children = []*node{root}
		}
	}

	t.nodes = slices.Collect(t.root.All())
	left := maxNodes
	prune(t.root, maxDepth, &left)
}

// prune replaces the children beyond the limits by one node.
func prune(n *node, depth int, left *int) {
	for i, child := range n.Children {
		*left--
		if *left > 0 && depth > 0 {
			prune(child, depth-1, left)
			continue
		}

		rest := &node{Operator: "Further operators"}
		for omitted := range (&node{Children: n.Children[i:]}).All() {
			rest.CostShare += omitted.CostShare
		}
		n.Children = append(n.Children[:i], rest)
		return
	}
}

func tableOf(n *node, tables []*catalog.Table) *catalog.Table {
	for _, t := range tables {
		if t.Has(catalog.Name{Schema: n.Schema, Table: n.Table}) {
			return t
		}
	}
	return nil
}

// addColumns gives each node the columns in its conditions. A word counts only if the catalog has it.
func (t *tree) addColumns(d sqltext.Dialect, tables []*catalog.Table) {
	for n := range t.root.All() {
		own := t.details[n]
		candidates := tables
		if own == nil {
			continue
		}
		if n.Table != "" {
			candidates = []*catalog.Table{tableOf(n, tables)}
		}

		for _, text := range slices.Concat(own.conditions, own.sortKeys) {
			tokens, _ := sqlshape.Tokenize(d, text)
			for _, name := range tokens.Columns() {
				for _, table := range candidates {
					if c, ok := table.Column(name); ok && !slices.Contains(n.Columns, c.Name) {
						n.Columns = append(n.Columns, c.Name)
					}
				}
			}
		}
	}
}

// fingerprint ignores estimates, and the schemas, whose names can differ between shards.
func fingerprint(root *node) string {
	h := fnv.New64a()
	for n := range root.All() {
		fmt.Fprintf(h, "%q %s %d;", n.Title(), n.Access, len(n.Children))
	}
	return fmt.Sprintf("%016x", h.Sum64())
}
