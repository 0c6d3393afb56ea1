package planner

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// Reach says how the tables of a statement depend on the session that runs it.
type Reach struct {
	// SessionTables has the application's tables that it names without a schema.
	SessionTables []string
	// OtherSchemas have tables of the same names as Schema, which is that of the plan. Only PostgreSQL sets them.
	Schema       string
	OtherSchemas []string
}

func sessionTables(s *sqlshape.Statement, planned []*catalog.Table) []string {
	return slices.DeleteFunc(unqualified(s), func(name string) bool {
		return !slices.ContainsFunc(planned, func(t *catalog.Table) bool {
			return t.Table == name && !slices.Contains(systemSchemas, t.Schema)
		})
	})
}

// reach finds the schemas to which another search path could resolve the names.
func (path searchPath) reach(names []string, tables []catalog.Name) (r Reach) {
	for _, table := range tables {
		if !slices.Contains(names, table.Table) {
			continue
		}

		own := path.schemaOf(table.Table, tables)
		if own == table.Schema || slices.Contains(systemSchemas, own) {
			continue
		}
		if r.Schema == "" {
			r.Schema = own
		}
		r.OtherSchemas = append(r.OtherSchemas, table.Schema)
	}

	slices.Sort(r.OtherSchemas)
	r.OtherSchemas = slices.Compact(r.OtherSchemas)
	return r
}

// checkRequired returns a Failure unless the session finds all tables of Requires.
func (s *Statement) checkRequired(finds func(table string) bool) error {
	missing := slices.DeleteFunc(slices.Clone(s.Requires), finds)
	if len(missing) == 0 {
		return nil
	}
	return &Failure{Reason: "its tables are not in this database", Kind: Permanent, Missing: missing}
}

// checkRequired looks for the tables of Statement.Requires in the statement's database.
func (m *mysql) checkRequired(s Statement) error {
	if len(s.Requires) == 0 {
		return nil
	}

	tables, err := m.reader.Find(s.Requires)
	if err != nil {
		return err
	}
	return s.checkRequired(func(table string) bool {
		return slices.Contains(tables, catalog.Name{Schema: s.Database, Table: table})
	})
}
