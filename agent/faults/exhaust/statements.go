package exhaust

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// catchUp limits how much lost time a session makes up for, so that it does not exceed the rate.
const catchUp = 10 * time.Millisecond

// loadStatement returns the fixed statement for a load. All of them are read-only, have a bounded cost and use
// no application tables.
func loadStatement(e state.Engine, heavy bool) statement {
	switch e.Wire() {
	case state.WirePostgreSQL:
		if heavy {
			return statement{"/* mooring */ SELECT max(md5(i::text)) FROM generate_series(1, 10000) i"}
		}
		return statement{"/* mooring */ SELECT relname FROM pg_catalog.pg_class WHERE oid = 1259"}
	case state.WireMySQL:
		if heavy {
			return statement{"/* mooring */ SELECT BENCHMARK(10000, MD5(RAND()))"}
		}
		return statement{"/* mooring */ SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = 'information_schema'"}
	}

	if e == state.MongoDB {
		if heavy { // sums 10,000 numbers
			return statement{
				`{"aggregate": 1, "pipeline": [{"$documents": [{}]}, {"$project": {"n": {"$sum": {"$range": [0, 10000]}}}}], "cursor": {}}`,
			}
		}
		return statement{`{"ping": 1}`}
	}
	if heavy {
		return statement{"INFO"}
	}
	return statement{"PING"}
}

// statementLoad sends one statement to a server repeatedly, at a limited rate.
type statementLoad struct {
	loan *activeprobe.Loan
	// rate is the total number of statements per second across all sessions.
	sessions     int
	rate         int64
	heavy        bool
	done, failed atomic.Int64
}

func newStatementLoad(r change.LoadRule) (*statementLoad, error) {
	loan, err := receive()
	if err != nil {
		return nil, err
	}
	return &statementLoad{loan: loan, sessions: int(r.Count), rate: r.Rate, heavy: r.Heavy}, nil
}

func (b *statementLoad) work() error {
	sessions, err := open(b.loan, b.sessions)
	if err != nil {
		return err
	}

	stmt := loadStatement(b.loan.Target.Engine, b.heavy)
	// Fail early if the account cannot run the statement.
	if _, err := sessions[0].Ask(stmt...); err != nil {
		return fmt.Errorf("the probe's account cannot run %q: %w", stmt[0], err)
	}

	b.done.Add(1)
	ended := make(chan error, len(sessions))
	for i, s := range sessions {
		go func() { ended <- b.runSession(s, stmt, i) }()
	}

	for left := len(sessions); ; {
		if err := errors.Join(count(fileFD, b.done.Load()), count(failedFD, b.failed.Load())); err != nil {
			return err
		}
		select {
		case err := <-ended:
			left--
			if left == 0 {
				return fmt.Errorf("the server closed all sessions: %w", err)
			}
		case <-time.After(pollInterval):
		}
	}
}

// runSession sends the statements of session i, evenly interleaved with the other sessions, until the
// session ends. Error responses are counted and do not stop it.
func (b *statementLoad) runSession(s reply.Querier, stmt statement, i int) error {
	every := time.Duration(b.sessions) * time.Second / time.Duration(b.rate)
	next := time.Now().Add(every * time.Duration(i) / time.Duration(b.sessions))
	for ; ; next = next.Add(every) {
		time.Sleep(time.Until(next))
		if late := time.Now().Add(-catchUp); next.Before(late) {
			next = late
		}

		_, err := s.Ask(stmt...)
		var f *activeprobe.Failure
		switch {
		case err == nil:
			b.done.Add(1)
		case errors.As(err, &f) && f.Answered:
			b.failed.Add(1)
		default:
			return err
		}
	}
}
