package inspection

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/rules"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	// maxStatements limits the digests that are remembered after they have left the top list.
	maxStatements = 1000
	// maxHiddenShare is the part of the calls that may have no digest.
	maxHiddenShare = 0.01
)

var writes = []string{"insert", "update", "delete", "replace", "merge"}

// workload has the statements of one server's lookback period. It is not stored, because it has their texts.
type workload struct {
	since, sampled time.Time
	// counters and templates are those of the latest sample.
	counters  map[string]counters
	templates []state.Template
	// statements and transactions are by digest.
	statements   map[string]*statement
	transactions map[string]rules.Transaction
	// calls and hidden decay over the period.
	calls, hidden   float64
	timed, textless bool
	// unlisted is the latest sample with calls outside the listed digests.
	unlisted time.Time
	// encrypted is the latest sample with calls that TLS has hidden.
	encrypted time.Time
}

type counters struct {
	since       time.Time
	calls, rows uint64
	busy        time.Duration
}

type statement struct {
	rules.Statement
	last time.Time
}

// sample takes the increase of the counters since the previous one.
func (w *workload) sample(in *state.InstanceStatus, p *agentpb.InspectionPolicy, now time.Time) {
	w.timed = in.Statements != nil && len(in.Statements.Digests) > 0
	if !w.timed {
		return
	}

	w.textless = in.Sessions != nil && in.Sessions.NoText
	if w.statements == nil {
		w.statements = map[string]*statement{}
		w.transactions = map[string]rules.Transaction{}
	}

	lookback := p.GetLookback().AsDuration()
	decay := math.Exp(-float64(now.Sub(w.sampled)) / float64(lookback))
	w.calls = w.calls * decay
	w.hidden = w.hidden * decay
	w.sampled = now
	next := map[string]counters{}
	changed := map[string]rules.Transaction{}
	for i := range in.Statements.Digests {
		d := &in.Statements.Digests[i]
		was := w.counters[d.ID]
		is := counters{d.Since, d.Calls(), d.Rows, d.Duration.Sum}

		next[d.ID] = is
		if !was.since.Equal(is.since) || is.calls < was.calls {
			was = counters{}
		}

		calls := is.calls - was.calls

		w.calls += float64(calls)
		if d.ID == state.DigestTLS || d.ID == state.DigestUnsampled {
			w.hidden += float64(calls)
		}

		if calls > 0 && (d.ID == state.DigestOther || d.ID == state.DigestTLS || d.ID == state.DigestUnsampled) {
			w.unlisted = now
		}
		if calls > 0 && d.ID == state.DigestTLS {
			w.encrypted = now
		}

		isOwn := in.Active != nil && slices.Contains(in.Active.Digests, d.ID)
		if calls == 0 || isOwn || !agentpb.IsStatement(d.ID) {
			continue
		}
		s := cmp.Or(w.statements[d.ID], &statement{})
		s.Digest = d.ID
		s.Text = d.Text
		s.Calls = s.Calls + calls
		s.Mean = (is.busy - was.busy) / time.Duration(calls)
		s.last = now

		w.statements[d.ID] = s
		if slices.Contains(writes, d.Operation) && is.rows > was.rows {
			changed[d.ID] = rules.Transaction{Digest: d.ID, Text: d.Text, Rows: int64((is.rows - was.rows) / calls), Statements: 1, At: now}
			w.addTransaction(changed[d.ID], p)
		}
	}
	for _, t := range state.TemplatesBetween(w.templates, in.Statements.Templates) {
		w.addTransaction(transactionOf(t, in.Statements.Digests, changed, now), p)
	}
	w.counters = next
	w.templates = in.Statements.Templates
	w.forget(now, lookback)
}

// transactionOf sums up the writes of a template. Those of a long transaction were counted in earlier samples.
func transactionOf(t state.Template, all []state.Digest, changed map[string]rules.Transaction, now time.Time) rules.Transaction {
	if t.Calls == 0 {
		return rules.Transaction{}
	}
	sum := rules.Transaction{Statements: int64(t.Statements / t.Calls), At: now}
	most := int64(0)
	for _, step := range t.Steps {
		i := slices.IndexFunc(all, func(d state.Digest) bool { return d.ID == step.Digest && slices.Contains(writes, d.Operation) })
		if i < 0 || all[i].Calls() == 0 {
			continue
		}
		perCall := cmp.Or(float64(changed[step.Digest].Rows), float64(all[i].Rows)/float64(all[i].Calls()))
		rows := int64(perCall * float64(step.Calls) / float64(t.Calls))

		sum.Rows += rows
		if rows > most {
			most = rows
			sum.Digest = step.Digest
			sum.Text = all[i].Text
		}
	}
	return sum
}

// addTransaction keeps the latest one above the limit, or else the largest, for each digest.
func (w *workload) addTransaction(t rules.Transaction, p *agentpb.InspectionPolicy) {
	if t.Rows > p.GetTransactionRows() || t.Rows > w.transactions[t.Digest].Rows {
		w.transactions[t.Digest] = t
	}
}

func (w *workload) forget(now time.Time, lookback time.Duration) {
	oldest := now.Add(-lookback)
	if len(w.statements) > maxStatements {
		byAge := slices.SortedFunc(maps.Values(w.statements), func(a, b *statement) int { return b.last.Compare(a.last) })
		oldest = byAge[maxStatements].last
		w.since = oldest
	}
	maps.DeleteFunc(w.statements, func(_ string, s *statement) bool { return !s.last.After(oldest) })
	maps.DeleteFunc(w.transactions, func(_ string, t rules.Transaction) bool { return !t.At.After(oldest) })
}

func (w *workload) recent(p *agentpb.InspectionPolicy, now time.Time) *rules.Workload {
	out := &rules.Workload{Since: w.since, Textless: w.textless, Transactions: slices.Collect(maps.Values(w.transactions))}
	if start := now.Add(-p.GetLookback().AsDuration()); start.After(out.Since) {
		out.Since = start
	}

	out.Partial = !w.unlisted.Before(out.Since)
	for _, s := range w.statements {
		out.Statements = append(out.Statements, s.Statement)
	}

	switch {
	case !w.timed:
		out.Unread = &catalog.Gap{
			Reason: "the agent has no digests of this server",
			Remedy: "keep spec.statements.digests on, and check the statement probe with `kubectl mooring doctor`",
		}
	case w.hidden > maxHiddenShare*w.calls:
		out.Unread = &catalog.Gap{Reason: "the agent cannot read some statements", Remedy: "for TLS, set spec.statements.tlsText"}
	}
	return out
}
