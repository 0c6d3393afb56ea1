package planner

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Kind says when another attempt can succeed.
type Kind uint8

// The kinds of failures.
const (
	// Lasting needs a change of the statement or the server.
	Lasting Kind = iota
	// Denied needs a grant.
	Denied
	// Passing can end by itself.
	Passing
	// Unreachable can end by itself, and affects all statements of the server.
	Unreachable
	// Permanent follows from the statement's text.
	Permanent
)

// Failure says why a statement has no plan, and what to do. It contains no text from the server, except for names.
type Failure struct {
	Reason string
	Kind   Kind
	// NoLogin is true if it affects all statements of the database.
	NoLogin bool
	// Missing has those of Statement.Requires that the session would not find.
	Missing []string
}

func (f *Failure) Error() string { return f.Reason }

// IsForeign reports whether the statement does not fit the tables of the database.
func (f *Failure) IsForeign() bool { return len(f.Missing) > 0 || f == errNoTable }

var (
	errMalformed = &Failure{Reason: "the server's reply cannot be read"}
	errTooLarge  = &Failure{Reason: "the plan is too large: the server's reply exceeds 1 MiB"}
	errNoText    = &Failure{Reason: "the agent has only a shortened text of the statement, and the server's views have no " +
		"complete one: see the limits in docs/plans.md", Kind: Lasting}
	errLocked = &Failure{Reason: "one of its tables is locked, as by DDL, and Mooring does not wait: see the blockers in sessions",
		Kind: Passing}
	errDenied = &Failure{Reason: "the probe's account lacks a privilege on its tables or functions", Kind: Denied}
	errWrites = &Failure{Reason: "it calls a function that would write while the statement is planned, " +
		"which Mooring's read-only session prevents"}
	errNoTable = &Failure{Reason: "the server does not know one of its tables or columns: " +
		"it may be temporary, dropped, or in a schema that the probe's account cannot see"}
)

// about adds to a denial which grant the statement needs.
func (f *Failure) about(s Statement, d indexadvice.Dialect) *Failure {
	if f != errDenied {
		return f
	}

	dialect := sqltext.MySQL
	grant := "SELECT and SHOW VIEW"
	if d == indexadvice.Postgres {
		dialect = sqltext.PostgreSQL
		grant = "USAGE and SELECT for mooring_planner"
	}

	var object string
	if parsed, err := sqlshape.Parse(dialect, s.Normalized); err == nil {
		const maxNames = 200
		object = " on " + state.Truncate(strings.Join(tableNames(parsed), ", "), maxNames, "…")
		if d == indexadvice.Postgres && parsed.Query.HasWrite() {
			grant = "INSERT, UPDATE and DELETE for mooring_planner"
			object = " on the tables that it writes"
		}
	}
	if s.Database != "" {
		object += fmt.Sprintf(" in database %q", s.Database)
	}

	reason := f.Reason + ": it needs " + grant + object + "; `kubectl mooring login` prints the script of deploy/probes/plans"
	return &Failure{Reason: reason, Kind: Denied}
}

// byCode has the errors whose active.Failure has no reason of its own, or a misleading one.
var byCode = map[string]*Failure{
	"SQLSTATE 55P03": errLocked, "error 1205": errLocked,
	"SQLSTATE 25006": errWrites, "error 1792": errWrites,
	// ER_VIEW_NO_EXPLAIN, and TiDB's ErrPrivilegeCheckFail
	"error 1345": errDenied, "error 8121": errDenied,
	// With a statement timeout, TiDB 8.5 cancels a read that meets a changed region (buildCopTasks in pkg/store/copr).
	"error 1105": {Reason: "the server has failed without a specific error (error 1105): see its log", Kind: Passing},
}

func serverFailure(err error) *activeprobe.Failure {
	if f, ok := errors.AsType[*activeprobe.Failure](err); ok {
		return f
	}
	return &activeprobe.Failure{Reason: activeprobe.ReasonError, Detail: err.Error(), Answered: !budget.IsDeclined(err)}
}

func failureOf(err error) *Failure {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f
	}

	switch f := serverFailure(err); {
	case errors.Is(err, reply.ErrMalformed):
		return errMalformed
	case budget.IsDeclined(err):
		return &Failure{Reason: err.Error(), Kind: Unreachable}
	case f.Detail == activeprobe.ErrReplyTooLarge.Detail:
		return errTooLarge
	case byCode[f.Detail] != nil:
		return byCode[f.Detail]
	case f.Reason == activeprobe.ReasonDenied:
		return errDenied
	case f.Reason == activeprobe.ReasonSchema:
		return errNoTable
	case f.Reason == activeprobe.ReasonTimeout && f.Answered:
		return &Failure{Reason: "planning it takes the server too long, so it was canceled"}
	case !f.Answered && f.Reason != activeprobe.ReasonProtocol:
		return &Failure{Reason: "the server does not answer (" + f.Error() + ")", Kind: Unreachable}
	default:
		return &Failure{Reason: "the server cannot plan it outside its own session (" + f.Detail + ")"}
	}
}

func loginFailure(database string, err error) *Failure {
	f := serverFailure(err)
	switch {
	case budget.IsDeclined(err):
		return failureOf(err)
	case f.Reason == activeprobe.ReasonBusy:
		return &Failure{
			Reason: "no connection is free for plans (" + f.Detail + "): check the account's connection limit",
			Kind:   Unreachable,
		}
	case database != "" &&
		(f.Reason == activeprobe.ReasonDenied || f.Reason == activeprobe.ReasonSchema || f.Reason == activeprobe.ReasonAuth):
		return &Failure{Reason: fmt.Sprintf("the probe's account cannot log in to database %q (%s): "+
			"grant CONNECT, and allow it in pg_hba.conf", database, f.Detail), NoLogin: true}
	}
	return &Failure{Reason: "the agent cannot log in: " + err.Error(), Kind: Unreachable}
}
