package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// maxWait limits how long a request waits for an examination.
const maxWait = 8 * time.Second

// statement is a digest of the application that reads or writes tables.
type statement struct {
	traffic
	// shape is nil if the text is too short to tell what the statement writes.
	shape *sqlshape.Statement
	// opaque says why it cannot be planned, or is "".
	opaque string
}

func (s statement) findsRows() bool {
	return s.opaque == "" && (s.shape == nil || len(s.shape.Query.List) > 0)
}

// statementsOf returns the statements of the period, the heaviest first. Those without a Digest.Text stand for the
// calls that are not tracked.
func (x *instance) statementsOf(in *state.InstanceStatus, now time.Time) (all []statement, period time.Duration) {
	x.mu.Lock()
	start := x.baselines.current
	x.mu.Unlock()

	digests, period := start.since(in, now)
	examined := 0
	for _, u := range digests {
		s, counts := x.statementOf(in.Engine, u, now)
		isOwn := in.Active != nil && slices.Contains(in.Active.Digests, u.ID)
		if !counts || isOwn {
			continue
		}

		if s.findsRows() {
			examined++
		}
		if s.findsRows() && examined > maxExamined {
			s.opaque = fmt.Sprintf("only the %d heaviest statements of a member are examined", maxExamined)
		}
		all = append(all, s)
	}
	return all, period
}

func (x *instance) statementOf(engine state.Engine, u traffic, now time.Time) (_ statement, counts bool) {
	switch {
	case u.ID == state.DigestNone || u.ID == state.DigestBatch || x.cfg.Samples.Get(x.id, u.ID, now).Own:
		return statement{}, false
	case !agentpb.IsStatement(u.ID) || u.Text == "":
		return statement{traffic: u, opaque: "its text is unknown"}, true
	case strings.HasPrefix(u.Text, "call "):
		return statement{traffic: u, opaque: "the agent does not see the statements inside a procedure"}, true
	}

	shape, err := sqlshape.Parse(sqlshape.DialectOf(engine), strings.TrimSuffix(u.Text, sqltext.Omission))
	if err != nil {
		return statement{traffic: u}, errors.Is(err, sqlshape.ErrUnreadable)
	}

	mayHaveTables := shape.Verb != "" || shape.Query.Contains("from", "merge") || strings.Contains(u.Text, sqltext.Omission)
	return statement{traffic: u, shape: shape}, mayHaveTables
}

func digestsToExamine(statements []statement) (digests []string) {
	for _, s := range statements {
		if s.findsRows() {
			digests = append(digests, s.ID)
		}
	}
	return digests
}

// Workload returns the index advice for all statements of an instance for which Enabled is true. It has those planned
// that lack recent advice, and waits a few seconds for that.
func (t *Tracker) Workload(ctx context.Context, in *state.InstanceStatus, r *agentpb.IndexWorkloadRequest) *agentpb.IndexWorkloadReply {
	if in.Active == nil || in.Active.Up == nil || !*in.Active.Up {
		return &agentpb.IndexWorkloadReply{Unavailable: "the server does not answer the probe"}
	}

	x := t.track(&in.Instance)
	x.readLogins(in.Engine)
	statements, period := x.statementsOf(in, time.Now())
	reply := &agentpb.IndexWorkloadReply{Period: durationpb.New(period)}

	done := x.requestExamination(digestsToExamine(statements), r.GetRefresh())
	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
			reply.Running = true
		case <-time.After(min(maxWait, r.GetWait().AsDuration())):
			reply.Running = true
		}
	}

	entries := x.copyEntries()
	candidates := newCandidates(in.Engine)
	for _, s := range statements {
		if s.Text == "" {
			reply.UntrackedLoad += s.busy.Seconds() / period.Seconds()
			continue
		}

		message := describeStatement(s, period)
		reply.Statements = append(reply.Statements, message)
		if s.findsRows() {
			message.Unexamined = entries[s.ID].unexamined()
			candidates.add(message, entries[s.ID])
		}
	}
	reply.Candidates = candidates.offer()
	return reply
}

func describeStatement(s statement, period time.Duration) *agentpb.WorkloadStatement {
	message := &agentpb.WorkloadStatement{
		Digest:         s.ID,
		Text:           strings.ToValidUTF8(sqltext.Shorten(s.Text, affectedText), "?"),
		Calls:          s.calls,
		CallsPerSecond: float64(s.calls) / period.Seconds(),
		Load:           s.busy.Seconds() / period.Seconds(),
		Unexamined:     s.opaque,
	}
	if s.shape == nil || s.shape.Verb == "" {
		return message
	}

	// One digest has the calls in all databases, so it names none.
	write := &agentpb.TableWrite{
		Schema: strings.ToValidUTF8(s.shape.Target.Schema, "?"),
		Table:  strings.ToValidUTF8(s.shape.Target.Name, "?"),
		// The rows are unknown if the agent cannot read the replies.
		RowsPerSecond: float64(cmp.Or(s.rows, s.calls)) / period.Seconds(),
	}
	for _, column := range s.shape.Assigned {
		write.Columns = append(write.Columns, strings.ToValidUTF8(column, "?"))
	}

	message.Write = write
	return message
}

// unexamined says why the entry's advice may lack an index. e may be nil.
func (e *entry) unexamined() string {
	switch {
	case e != nil && e.failure != nil:
		return e.failure.Reason
	case e == nil || !e.advised:
		return "it has not been planned yet"
	}

	own := e.ownUse()
	return strings.Join(slices.Concat(e.result.Gaps, e.gapsElsewhere(&own)), "; ")
}
