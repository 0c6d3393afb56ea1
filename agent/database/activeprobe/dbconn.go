package activeprobe

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// This file opens further connections to a server, with the account of its active probe.

const (
	// requestTimeout applies if the server does not even enforce its own timeouts.
	requestTimeout = 3 * time.Second
	// notAdmitted starts the Detail of PostgreSQL's rejections that say nothing about the password.
	notAdmitted = "SQLSTATE 28000"
)

// Logins lends the credentials of active probes. active.Prober implements it.
type Logins interface {
	Lend(ctx context.Context, pid int) (*Loan, error)
	Refused(l *Loan, locked bool)
}

// Conn is a session with a server. Its errors are of type *active.Failure or *budget.Declined.
type Conn interface {
	reply.Querier
	Close() error
}

// LoginDialer logs in to the servers of a node.
type LoginDialer struct {
	Logins   Logins
	ProcRoot string
	// OnRequest is as in active.Loan.
	OnRequest func()
	// Budgets is required by Dial.
	Budgets *budget.Ledger
}

// Open logs in, and also returns the name of the account that it has tried. An empty database selects that of the probe.
// ctx does not affect the returned session.
func (d LoginDialer) Open(ctx context.Context, in *state.Instance, database string) (*Session, string, error) {
	loan, err := d.Logins.Lend(ctx, in.MainPID)
	if err != nil {
		return nil, "", err
	}
	defer loan.Wipe()
	own := loan.Target.Spec.Database
	loan.Target.Spec.Database = cmp.Or(database, own)
	loan.ProcRoot = d.ProcRoot
	loan.OnRequest = d.OnRequest
	s, err := loan.Open(ctx)
	if f, ok := errors.AsType[*Failure](err); ok && f.Reason == ReasonAuth {
		// A rule of pg_hba.conf for another database must not stop the probe.
		if loan.Target.Spec.Database == own || !strings.HasPrefix(f.Detail, notAdmitted) {
			d.Logins.Refused(loan, f.Locked)
		}
	}
	return s, loan.Login.Username, err
}

// Dial is like Open for optional work, which it charges to the server's budget. The login and each request have a
// timeout, and the connection ends with ctx.
func (d LoginDialer) Dial(ctx context.Context, in *state.Instance, database string) (_ Conn, user string, _ error) {
	c, err := Charged(ctx, d.Budgets.Of(in.ID), func() (Conn, error) {
		opening, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		s, name, err := d.Open(opening, in, database)
		if err != nil {
			return nil, err
		}
		user = name
		return conn{s, context.AfterFunc(ctx, func() { _ = s.Abort() })}, nil
	})
	return c, user, err
}

// conn gives each request a deadline.
type conn struct {
	session *Session
	stop    func() bool
}

func (c conn) Ask(words ...string) (reply.Rows, error) {
	if err := c.session.Within(requestTimeout); err != nil {
		return reply.Rows{}, err
	}
	return c.session.Ask(words...)
}

func (c conn) Close() error {
	c.stop()
	return c.session.Close()
}
