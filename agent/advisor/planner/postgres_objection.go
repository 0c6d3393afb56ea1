package planner

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
)

var errNoHelper = &Failure{Reason: "its database lacks the current function mooring.explain: " +
	"run deploy/probes/plans/postgresql.sql there as a superuser, or the script of `kubectl mooring login`", Kind: Denied}

// postgresObjection is what mooring.explain returns instead of a plan. Object and Owner are names from the catalog.
type postgresObjection struct{ Declined, Object, Owner string }

// failure takes the limit of relations in the request, and whether the locks or the memory have set it.
func (o postgresObjection) failure(relations int64, byLocks bool) *Failure {
	const maxName = 200
	object := state.Truncate(o.Object, maxName, "…")
	owner := state.Truncate(o.Owner, maxName, "…")
	switch o.Declined {
	case "privileged":
		return &Failure{Reason: "the role mooring_planner has attributes or roles that planning must not have: revoke them", Kind: Denied}
	case "untrusted":
		return &Failure{Reason: fmt.Sprintf("planning it could run %q of the untrusted role %q: "+
			"if that role may read all planned tables, grant mooring_trusted to it", object, owner)}
	case "dynamic":
		return &Failure{Reason: fmt.Sprintf("planning it could run %q, which can reach the functions of any user", object)}
	case "relations":
		scarce := "memory: raise the container's memory limit"
		if byLocks {
			scarce = "locks: raise max_locks_per_transaction"
		}
		return &Failure{Reason: fmt.Sprintf("the plan is too large: it could open more than %d tables, partitions and indexes, "+
			"which exceeds Mooring's share of the server's %s", relations, scarce)}
	}
	return errMalformed
}
