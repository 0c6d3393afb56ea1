package planner

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	// maxTables limits the catalog queries for one plan.
	maxTables = 24
	// largeScan is the number of rows from which a table that the catalog lacks is a gap in the advice.
	largeScan = 1000
)

// describe adds the catalog's facts about a plan's tables to a result.
func (p *Planner) describe(r *Result, d *draft, s Statement) error {
	query := d.statement.Query
	r.Query.Dialect = p.dialect
	r.Query.Generic = d.basis == agentpb.BasisGeneric
	r.Query.Structure = query.Structure()
	r.Query.Result = query.Result()
	if !strings.HasPrefix(s.Normalized, "declare") { // a cursor does its work in later statements
		r.Query.Usage = s.Usage
	}
	if !reportsRows(p.dialect, d.statement.Verb) {
		r.Query.Usage.Rows = nil
	}

	tables, err := p.readTables(d, r.Query.Structure)
	if err != nil {
		return err
	}
	r.Tables = tables
	r.Query.Reads = d.reads(query.Dialect, tables)
	d.addColumns(query.Dialect, tables)

	if r.Query.Generic && slices.ContainsFunc(r.Query.Reads, func(read indexadvice.Read) bool { return len(read.Partitions) > 0 }) {
		r.Notes = append(r.Notes, "without values, the plan has every partition: a call reads only those that its values select")
	}
	return nil
}

// reportsRows reports whether the rows that the statement probe counts are those that the statement has found.
func reportsRows(d indexadvice.Dialect, verb sqlshape.Verb) bool {
	if verb == "" {
		return d == indexadvice.Postgres // the probe does not count MySQL's result sets
	}
	return verb != sqlshape.Insert
}

// readTables returns the most costly tables of a plan.
func (p *Planner) readTables(d *draft, s sqlshape.Structure) ([]*catalog.Table, error) {
	nodes := slices.Clone(d.nodes)
	slices.SortStableFunc(nodes, func(a, b *node) int { return cmp.Compare(b.CostShare, a.CostShare) })

	var tables []*catalog.Table
	for _, n := range nodes {
		if n.Schema == "" || tableOf(n, tables) != nil || len(tables) == maxTables {
			continue
		}

		t, err := p.namedTable(catalog.Name{Schema: n.Schema, Table: n.Table}, s)
		if err != nil {
			return nil, err
		}
		if t != nil && !slices.Contains(tables, t) {
			tables = append(tables, t)
		}
	}
	return tables, nil
}

// namedTable returns the partitioned table through which a statement reaches a partition, and any other table as it is.
func (p *Planner) namedTable(name catalog.Name, s sqlshape.Structure) (*catalog.Table, error) {
	const maxLevels = 8
	for range maxLevels {
		t, err := p.session.table(name)
		if err != nil {
			return nil, err
		}

		isNamed := slices.ContainsFunc(s.Tables, func(named sqlshape.Table) bool { return named.Name == name.Table })
		if t == nil || !t.Partition || isNamed {
			return t, nil
		}
		name = catalog.Name{Schema: t.ParentSchema, Table: t.Parent}
	}
	return nil, nil
}

// systemSchemas have the servers' own tables, on which no index may be created.
var systemSchemas = []string{"pg_catalog", "information_schema", "performance_schema", "mysql", "sys"}

// partitionSuffix is what PostgreSQL adds to an alias for each partition.
var partitionSuffix = regexp.MustCompile(`_\d+$`)

// reads returns the operators that read the tables. Those for the partitions of one table become one.
func (d *draft) reads(dialect sqltext.Dialect, tables []*catalog.Table) (all []indexadvice.Read) {
	for _, n := range d.nodes {
		table := tableOf(n, tables)
		if n.Access == "" || d.details[n] == nil || table == nil || slices.Contains(systemSchemas, table.Schema) {
			continue
		}

		r := d.readOf(n, dialect, table)
		i := slices.IndexFunc(all, func(other indexadvice.Read) bool {
			return len(r.Partitions) > 0 && other.Table == table && other.Alias == r.Alias &&
				!slices.Contains(other.Partitions, r.Partitions[0])
		})
		switch {
		case i >= 0:
			all[i] = merged(all[i], r)
		case len(all) < maxNodes:
			all = append(all, r)
		}
	}
	return all
}

func (d *draft) readOf(n *node, dialect sqltext.Dialect, table *catalog.Table) indexadvice.Read {
	own := d.details[n]
	alias := cmp.Or(n.Alias, n.Table)
	r := indexadvice.Read{
		Table:      table,
		Alias:      alias,
		Index:      cmp.Or(own.index, n.Index),
		Full:       n.Access == agentpb.AccessFull,
		Examined:   own.examined,
		Returned:   own.returned,
		Runs:       own.runs,
		Predicates: own.filter,
	}

	storage := table
	if partition := table.PartitionNamed(catalog.Name{Schema: n.Schema, Table: n.Table}); partition != nil {
		storage = partition
		r.Partitions = []*catalog.Table{partition}
		r.Alias = partitionSuffix.ReplaceAllString(alias, "")
	}

	rows := float64(storage.LikelyRows())
	if r.Full && (n.Index == "" || len(own.conditions) > 0) { // without a filter, a limit can end an index scan early
		r.Examined = rows
	} else if dialect.Engine() == sqltext.PostgreSQL {
		r.Examined = min(r.Examined, rows)
	}

	hasStandIns := d.basis == agentpb.BasisGeneric && dialect.Engine() != sqltext.PostgreSQL
	for _, condition := range own.conditions {
		tokens, _ := sqlshape.Tokenize(dialect, condition)
		for _, p := range tokens.Predicates() {
			if hasStandIns && (p.Operator == sqlshape.Prefix || p.Operator == sqlshape.Substring) {
				continue
			}
			if hasStandIns {
				p.Test = sqlshape.Tokens{}
			}
			if p.Column.Qualifier == alias {
				p.Column.Qualifier = r.Alias
			}
			r.Predicates = append(r.Predicates, p)
		}
	}
	return r
}

// merged joins the Reads of partitions. The one that examines more rows gives its conditions and its way of access.
func merged(a, b indexadvice.Read) indexadvice.Read {
	if b.Examined > a.Examined {
		a, b = b, a
	}

	a.Examined += b.Examined
	a.Returned += b.Returned
	a.Partitions = slices.Concat(a.Partitions, b.Partitions)
	slices.SortStableFunc(a.Partitions, func(x, y *catalog.Table) int { return cmp.Compare(y.LikelyRows(), x.LikelyRows()) })
	return a
}

// undescribed returns the names of the large tables of a plan that are not among the described ones.
func (d *draft) undescribed(tables []*catalog.Table) (names []string) {
	for _, n := range d.nodes {
		own := d.details[n]
		isTable := n.Schema != "" && n.Access != "" && own != nil && (len(n.Children) == 0 || own.index != "")
		if isTable && own.examined >= largeScan && tableOf(n, tables) == nil && !slices.Contains(names, n.Table) {
			names = append(names, n.Table)
		}
	}
	return names
}
