package screen

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// DefaultTransactions is the number of transaction templates that top shows by default.
const DefaultTransactions = 3

// Transaction is the activity of one transaction template in the interval.
type Transaction struct {
	Instance string `json:"instance"`
	ID       string `json:"template"`
	// Load is the duration of the finished transactions, divided by the interval.
	Load      float64 `json:"load"`
	Calls     float64 `json:"calls"`
	Commits   float64 `json:"commits"`
	Rollbacks float64 `json:"rollbacks"`
	PerTransaction
	Steps []TransactionStep `json:"steps,omitempty"`
	name  string
}

// TransactionStep is one digest of a template. Its time in the application follows its statements.
type TransactionStep struct {
	Digest string `json:"digest"`
	Text   string `json:"text,omitempty"`
	PerTransaction
}

// PerTransaction has the means of one transaction.
type PerTransaction struct {
	Statements  float64 `json:"statements"`
	Database    float64 `json:"databaseSeconds"`
	Application float64 `json:"applicationSeconds"`
}

func templatesOf(all []*agentpb.CountedTemplate) (out []state.Template) {
	texts := map[string]string{}
	for _, t := range all {
		x := state.Template{
			ID: t.GetId(), Since: t.GetSince().AsTime(), Calls: t.GetCalls(), Commits: t.GetCommits(), Rollbacks: t.GetRollbacks(),
			Statements: t.GetStatements(), Busy: t.GetBusy().AsDuration(), Idle: t.GetIdle().AsDuration(),
		}
		for _, s := range t.GetSteps() {
			id := s.GetDigest()
			texts[id] = cmp.Or(texts[id], s.GetText())
			x.Steps = append(x.Steps, state.TemplateStep{
				Digest: id, Text: texts[id], Calls: s.GetCalls(), Busy: s.GetBusy().AsDuration(), Idle: s.GetIdle().AsDuration(),
			})
		}
		out = append(out, x)
	}
	return out
}

func transactionsOf(o, n *trend.Sample, s *trend.Summary) (out []Transaction) {
	for _, t := range state.TemplatesBetween(o.Templates, n.Templates) {
		mean := func(x state.TemplateStep) PerTransaction {
			calls := float64(max(1, t.Calls))
			return PerTransaction{float64(x.Calls) / calls, x.Busy.Seconds() / calls, x.Idle.Seconds() / calls}
		}
		r := Transaction{
			Instance: n.ID, name: n.Name, ID: t.ID, Load: s.Load(t.Busy + t.Idle),
			Calls: s.Rate(t.Calls), Commits: s.Rate(t.Commits), Rollbacks: s.Rate(t.Rollbacks),
			PerTransaction: mean(state.TemplateStep{Calls: t.Statements, Busy: t.Busy, Idle: t.Idle}),
		}
		for _, step := range t.Steps {
			r.Steps = append(r.Steps, TransactionStep{step.Digest, step.Text, mean(step)})
		}
		out = append(out, r)
	}
	return out
}

func (f *Frame) sortTransactions(by string) {
	key := func(t Transaction) float64 {
		switch by {
		case "calls":
			return t.Calls
		case "errors":
			return t.Rollbacks
		case "mean", "p99":
			return t.Database + t.Application
		}
		return t.Load
	}
	slices.SortFunc(f.Transactions, func(a, b Transaction) int {
		return cmp.Or(cmp.Compare(key(b), key(a)), cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.ID, b.ID))
	})
}

// LimitTransactions keeps only the first n templates.
func (f *Frame) LimitTransactions(n uint) {
	f.Transactions = f.Transactions[:min(n, uint(len(f.Transactions)))]
}

// transactionLines renders an empty line and each template above its steps, or nothing without transactions.
func (f *Frame) transactionLines(columns int) []string {
	if len(f.Transactions) == 0 {
		return nil
	}

	t := table{head: strings.Fields("LOAD TX/S COMMIT/S ROLLBACK/S STMTS DATABASE APP TRANSACTION"), left: map[int]bool{7: true}}
	row := func(rates []string, p PerTransaction, text string) {
		t.add(append(rates, units.CompactNumber(p.Statements),
			units.CompactDuration(toDuration(p.Database)), units.CompactDuration(toDuration(p.Application)), text)...)
	}
	for _, x := range f.Transactions {
		row([]string{
			units.CompactNumber(x.Load), units.CompactNumber(x.Calls), units.CompactNumber(x.Commits), units.CompactNumber(x.Rollbacks),
		}, x.PerTransaction, x.name+" "+x.ID)
		for _, s := range x.Steps {
			row(make([]string, 4), s.PerTransaction, "> "+cmp.Or(s.Text, s.Digest))
		}
	}

	t.fitStatements(columns)
	return append([]string{""}, t.lines()...)
}
