package activeprobe

import (
	"time"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// partitionsPeriod is long, because the statement probe sees new partitions in their DDL.
const partitionsPeriod = 10 * time.Minute

// postgresPartitions leaves out what sqltext.AnyPartition matches. It locks none of the tables. Its limit is one more
// than an instance keeps, so that an excess is noticed.
const postgresPartitions = `/* mooring */ SELECT cn.nspname AS schema, c.relname AS name,
pn.nspname AS parent_schema, p.relname AS parent
FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid JOIN pg_class p ON p.oid = i.inhparent
JOIN pg_namespace cn ON cn.oid = c.relnamespace JOIN pg_namespace pn ON pn.oid = p.relnamespace
WHERE c.relkind IN ('r', 'p', 'f') AND NOT (cn.oid = pn.oid AND left(c.relname, length(p.relname)) = p.relname
AND substr(c.relname, length(p.relname) + 1) ~ '^(_(default|(part|[pymqwdh])?_?[0-9][0-9ymqwdh]*))+$') LIMIT 257`

// updatePartitions passes on the partitions in the database of the probe's login.
func (w *worker) updatePartitions(s *postgres, receive func([]sqltext.Partition)) error {
	w.mu.Lock()
	w.inspection.supplement.partitionsDue = time.Now().Add(partitionsPeriod)
	w.mu.Unlock()

	rows, err := s.query(postgresPartitions)
	if err != nil {
		return err
	}

	var found []sqltext.Partition
	for _, row := range rows {
		found = append(found, sqltext.Partition{
			Table:  sqltext.TableUse{Schema: row["schema"], Name: row["name"]},
			Parent: sqltext.TableUse{Schema: row["parent_schema"], Name: row["parent"]},
		})
	}
	receive(found)
	return nil
}
