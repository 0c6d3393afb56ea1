package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Locks faults hold locks inside the database server.
const Locks Family = "locks"

// maxName is the maximum length of a schema or table name, in bytes. PostgreSQL truncates longer names
// and could lock another table.
const maxName = 63

func tableLock() Kind {
	return Kind{
		Name: "table-lock",
		Help: "Locks one table so that the application's statements on it wait. " +
			"The session logs in with the active probe's account. The fault fails if it cannot acquire the lock within 1s.",
		Family:      Locks,
		Symptom:     BlockedStatements,
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: maxFreeze,
		Params: []Param{
			{
				Name:     "table",
				Help:     "schema and table name, spelled as on the server; for PostgreSQL, in the probe's database",
				Required: true,
				Example:  "public.orders",
			},
			{Name: "blocks", Default: "writes", Example: "all", Help: "statements to block: writes (including SELECT FOR UPDATE) or all; " +
				"all is rejected for PostgreSQL with replicas, and for MySQL and MariaDB tables with triggers. " +
				"TiDB always uses rows, which blocks changes to existing rows on all its servers, but not inserts"},
		},
		plan: planTableLock,
	}
}

func planTableLock(p *params) build {
	schema, table := p.table("table")
	blocks := p.choice("blocks", "writes", "all", "rows")
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		if err := checkLogin(t); err != nil {
			return nil, err
		}

		engine := t.Instance.Engine.Description()
		if len(engine.SystemSchemas) == 0 {
			return nil, fmt.Errorf("instance %q runs %s, which has no tables to lock: use statement-delay", t.Instance.ID,
				t.Instance.Engine)
		}

		switch {
		case engine.RowLocksOnly && blocks != "rows" && p.explicit["blocks"] != "":
			return nil, fmt.Errorf("instance %q runs %s, which has no lock that makes inserts or reads wait: "+
				"set blocks=rows, or use statement-delay", t.Instance.ID, t.Instance.Engine)
		case !engine.RowLocksOnly && blocks == "rows":
			return nil, fmt.Errorf("instance %q runs %s, where this fault locks the whole table: set blocks=writes",
				t.Instance.ID, t.Instance.Engine)
		}
		if slices.Contains(engine.SystemSchemas, strings.ToLower(schema)) {
			return nil, fmt.Errorf("%q is a system schema, and locking its tables would block the whole server: choose an application table, or use freeze", schema)
		}

		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Lock,
			PID:      t.Instance.MainPID, Life: t.Instance.MainPID,
			Schema: schema, Table: table, Exclusive: blocks == "all", Rows: engine.RowLocksOnly,
			Deadline: deadline,
		}}}, nil
	}
}

// table parses a name of the form schema.table.
func (p *params) table(name string) (schema, table string) {
	value, ok := p.values[name]
	if !ok {
		return "", "" // newParams has reported the missing value
	}

	schema, table, _ = strings.Cut(value, ".")
	for _, n := range []string{schema, table} {
		odd := strings.ContainsFunc(n, func(r rune) bool { return r == '.' || r == utf8.RuneError || !unicode.IsPrint(r) })
		if n == "" || len(n) > maxName || odd || strings.TrimSpace(n) != n {
			p.malformed(name, fmt.Sprintf("a schema and table such as public.orders, each 1 to %d bytes long and without a dot", maxName))
			return "", ""
		}
	}
	return schema, table
}
