package planner

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// maxReferences limits the tables that are read because a write checks their foreign keys.
const maxReferences = 16

// rowChange is what a write does to the rows of a table, directly or through a cascade.
type rowChange struct {
	table *catalog.Table
	// assigned has the columns of an UPDATE, and is empty for a DELETE.
	assigned []string
}

func (c rowChange) checks(key catalog.Referrer) bool {
	isAssigned := func(column string) bool { return slices.Contains(c.assigned, column) }
	return len(c.assigned) == 0 || slices.ContainsFunc(key.Referenced, isAssigned)
}

// cascade returns what the change does to the table that has the key.
func (c rowChange) cascade(key catalog.Referrer, t *catalog.Table) (_ rowChange, cascades bool) {
	if len(c.assigned) == 0 {
		return rowChange{table: t}, key.Cascades
	}
	return rowChange{table: t, assigned: key.Columns}, key.UpdateCascades
}

func (c rowChange) equal(other rowChange) bool {
	return c.table == other.table && slices.Equal(c.assigned, other.assigned)
}

// foreignKeys returns those that a DELETE or an UPDATE of a table checks. complete is false if there are too many.
func (p *Planner) foreignKeys(target *catalog.Table, s *sqlshape.Statement) (keys []indexadvice.ForeignKey, complete bool, _ error) {
	if s.Verb != sqlshape.Delete && (s.Verb != sqlshape.Update || len(s.Assigned) == 0) {
		return nil, true, nil
	}

	changes := []rowChange{{table: target, assigned: s.Assigned}}
	for i := 0; i < len(changes); i++ {
		for _, reference := range changes[i].table.ReferencedBy {
			if !changes[i].checks(reference) {
				continue
			}
			if len(keys) == maxReferences {
				return keys, false, nil
			}

			t, err := p.session.table(reference.Name)
			if err != nil {
				return nil, false, err
			}
			if t == nil {
				continue
			}

			keys = append(keys, indexadvice.ForeignKey{Table: t, Columns: reference.Columns, Updated: s.Verb == sqlshape.Update})
			next, cascades := changes[i].cascade(reference, t)
			if cascades && !slices.ContainsFunc(changes, next.equal) {
				changes = append(changes, next)
			}
		}
	}
	return keys, true, nil
}
