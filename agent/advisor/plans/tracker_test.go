package plans

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/statements/sample"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

const (
	lookup = "00000000000000aa"
	write  = "00000000000000bb"
)

// rig is one instance, its steps and its server.
type rig struct {
	*Tracker
	t       *testing.T
	samples sample.Store
	in      state.InstanceStatus
	step    trend.Summary
	texts   map[string]string
	stored  []*agentpb.ExecutionPlan
	changes []state.Change

	// operator is how the server runs lookup, and mean how long that takes. attempts counts its plans, and all those of any.
	operator      string
	mean          time.Duration
	failure       *planner.Failure
	attempts, all int
	// cost is the server's time for each plan. A plan of lookup panics while broken is true.
	budgets budget.Ledger
	cost    time.Duration
	broken  bool
	// partitions and gaps are part of the plan of lookup, and usage is what the planner was told of it.
	partitions []catalog.Table
	gaps       []string
	usage      indexadvice.Usage
	// database is that of a statement that names none.
	database string
	// logins are the open sessions. planFor, if set, plans lookup.
	logins  []state.Session
	planFor func(planner.Statement) (*planner.Result, error)
}

func run(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, operator: "Index Scan", mean: time.Millisecond}
		r.texts = map[string]string{lookup: "select * from t where a = ?", write: "insert into t values (?)"}
		r.in.ID = "db"
		r.in.Engine = state.PostgreSQL
		r.in.Active = &state.Active{Up: new(true)}
		r.samples.Watch([]string{"db"})
		r.restart()
		test(r)
	})
}

func (r *rig) restart() {
	r.Tracker = New(Config{
		Budgets: &r.budgets,
		Logins:  func(string) []state.Session { return r.logins },
		Samples: &r.samples, Steps: r, Text: func(_, digest string) string { return r.texts[digest] },
		Open:   func(context.Context, *state.Instance) Planner { return r },
		Stored: func(context.Context, string) []*agentpb.ExecutionPlan { return r.stored },
	})
}

func (r *rig) Last(string) (trend.Summary, bool)       { return r.step, true }
func (r *rig) Since(string, time.Time) []trend.Summary { return []trend.Summary{r.step} }
func (r *rig) Texts(string) map[string]string          { return nil }
func (r *rig) Close()                                  {}

func (r *rig) Plan(s planner.Statement, advise bool) (*planner.Result, error) {
	r.all++
	r.budgets.Of("db").Spend(r.cost)
	result := &planner.Result{Plan: &agentpb.ExecutionPlan{Root: &agentpb.PlanNode{Operator: "Insert"}}}
	if s.Normalized != r.texts[lookup] {
		return result, nil
	}
	if r.broken {
		panic("a bug")
	}

	r.attempts++
	if r.failure != nil {
		return nil, r.failure
	}

	if r.planFor != nil {
		return r.planFor(s)
	}

	result.Plan.Fingerprint = r.operator
	result.Plan.Root = &agentpb.PlanNode{Operator: r.operator, Table: "t", Access: "any"}
	result.Plan.Database = cmp.Or(s.Database, r.database)
	result.Gaps = r.gaps
	r.usage = s.Usage
	if advise && r.operator == "Seq Scan" {
		table := &catalog.Table{Name: catalog.Name{Schema: "s", Table: "t"}}
		table.Partitions = r.partitions
		result.Advice = []indexadvice.Advice{{Index: indexadvice.Index{Table: table, Keys: []catalog.Key{{Column: "a"}}}, Saving: 0.9}}
	}
	return result, nil
}

func (r *rig) pass(d time.Duration) {
	for range d / trend.Step {
		r.step = trend.Summary{Start: time.Now(), Length: trend.Step}
		for digest := range r.texts {
			d := trend.DigestSummary{ID: digest}

			d.Calls = 10
			d.Busy = time.Millisecond
			if digest == lookup {
				d.Busy = 10 * r.mean
			}

			r.step.Digests = append(r.step.Digests, d)
		}
		time.Sleep(trend.Step)
		snap := &state.Snapshot{Time: time.Now(), Instances: []state.InstanceStatus{r.in}}
		r.Update(r.t.Context(), snap)
		r.Wait()
		r.Report(snap)
		r.changes = append(r.changes, snap.Instances[0].Changes...)
	}
}

func (r *rig) request(refresh bool) *agentpb.QueryPlanReply {
	return r.Request(r.t.Context(), &r.in.Instance, lookup, refresh)
}

func TestASlowerStatementShowsItsPlanBeforeAndAfter(t *testing.T) {
	run(t, func(r *rig) {
		r.pass(time.Hour)
		require.Empty(r.t, r.changes)
		require.InDelta(r.t, int(time.Hour/heavyPeriod), r.attempts, 1)

		since := time.Now().Add(time.Second)
		r.operator = "Seq Scan"
		r.mean = time.Second
		r.pass(trend.Step)
		require.Equal(r.t, []state.Change{{Time: time.Now().Round(0), Kind: state.ChangePlan, Detail: "digest " + lookup}}, r.changes)
		lines, ddl := r.Evidence("db", lookup, since)
		require.Regexp(r.t, `^plan before: Index Scan on t\nplan since .*: Seq Scan on t\nmissing index \(a suggestion`,
			strings.Join(lines, "\n"))
		require.Equal(r.t, `CREATE INDEX CONCURRENTLY IF NOT EXISTS "t_a_583f38_idx" ON "s"."t" ("a");`, ddl)
		advice := r.request(false).GetAdvice()[0]
		require.Equal(r.t, []string{lookup, write}, []string{advice.GetHelps()[0].GetDigest(), advice.GetWrites()[0].GetDigest()})
		require.Equal(r.t, 1.0, advice.GetWrites()[0].GetCallsPerSecond())

		r.samples.Watch(nil)
		lines, _ = r.Evidence("db", lookup, since)
		require.Empty(r.t, lines, "hidden texts hide plans")
		require.Empty(r.t, r.Plans("db"))
	})
}

func TestThePartitionsOfATableShareOneIndex(t *testing.T) {
	run(t, func(r *rig) {
		r.operator = "Seq Scan"
		r.partitions = []catalog.Table{{Name: catalog.Name{Schema: "s", Table: "p"}, Details: catalog.Details{Level: 1}}}
		r.pass(trend.Step)

		reply := r.request(true)
		indexes := reply.AdvisedIndexes()
		require.Len(r.t, indexes, 1)
		require.Len(r.t, indexes[0].Statements, 3)
		require.Contains(r.t, indexes[0].GetUndo(), "DROP INDEX IF EXISTS")
		require.Len(r.t, indexes[0].GetHelps(), 1)
		require.Empty(r.t, reply.GetAdvice()[1].GetHelps())

		lines, ddl := r.Evidence("db", lookup, time.Now())
		require.Contains(r.t, strings.Join(lines, "\n"), "on the partitions of t (a)")
		require.Empty(r.t, ddl, "its first statement alone builds nothing")
	})
}

func TestThePlannerLearnsOfTheCallsAndReportsItsGaps(t *testing.T) {
	run(t, func(r *rig) {
		total := state.Digest{ID: lookup, Errors: 2, Rows: 24, Duration: state.Distribution{Count: 10, Sum: time.Hour}}
		r.in.Statements = &state.Statements{Digests: []state.Digest{total}}
		r.budgets.Latest = func() *state.Snapshot { return &state.Snapshot{Instances: []state.InstanceStatus{r.in}} }
		r.pass(trend.Step)
		require.False(r.t, r.request(true).GetAdviceIncomplete())
		require.Equal(r.t, indexadvice.Usage{Calls: 10, Rows: new(3.0), Mean: r.mean}, r.usage)

		r.gaps = []string{"a reason"}
		require.True(r.t, r.request(true).GetAdviceIncomplete())
	})
}

func TestAChangeAcrossARestartIsNoticed(t *testing.T) {
	run(t, func(r *rig) {
		r.pass(time.Minute)
		r.stored = r.Plans("db")
		r.operator = "Seq Scan"
		r.restart()
		r.pass(time.Minute)
		require.Len(r.t, r.changes, 1)
		require.Len(r.t, r.request(false).GetPlans(), 2)

		r.in.PodUID = "another"
		r.changes = nil
		r.pass(time.Minute)
		lines, _ := r.Evidence("db", lookup, time.Now())
		require.Empty(r.t, r.changes)
		require.NotRegexp(r.t, "Index Scan", lines, "the plan is that of an earlier pod")
	})
}

func TestAFailureIsRemembered(t *testing.T) {
	for kind, most := range map[planner.Kind]int{planner.Permanent: 1, planner.Lasting: 2, planner.Passing: 10} {
		run(t, func(r *rig) {
			r.failure = &planner.Failure{Reason: "no", Kind: kind}
			for range 2 * time.Hour / time.Minute {
				r.pass(time.Minute)
				r.Evidence("db", lookup, time.Now())
			}

			require.LessOrEqual(r.t, r.attempts, most)
			before := r.attempts
			for range 10 {
				require.Equal(r.t, "no", r.request(true).GetUnavailable())
			}

			require.LessOrEqual(r.t, r.attempts, before+1)
			r.failure = nil
			time.Sleep(requestedRetry)
			require.Empty(r.t, r.request(true).GetUnavailable(), "the user has fixed the cause")
		})
	}
}

func TestAStatementIsPlannedAgainOnceItHasASample(t *testing.T) {
	run(t, func(r *rig) {
		r.failure = &planner.Failure{Reason: "the server cannot plan it"}
		r.pass(time.Minute)
		r.failure = nil
		r.pass(time.Minute)
		require.Nil(r.t, r.Current("db", lookup))

		r.samples.Add("db", lookup, time.Now(), func() sample.Sample { return sample.Sample{Text: "select * from t where a = 1"} })
		r.pass(trend.Step)
		require.NotNil(r.t, r.Current("db", lookup))
	})
}

func TestRatesAreLimited(t *testing.T) {
	run(t, func(r *rig) {
		for i := range 150 {
			r.texts[fmt.Sprintf("1%015x", i)] = "select ?"
		}
		r.pass(time.Minute)
		require.LessOrEqual(r.t, r.all, trackedBurst+int(time.Minute/trackedEvery))
		r.operator = "Seq Scan"
		r.mean = time.Second
		r.pass(trend.Step)
		require.Len(r.t, r.changes, 1, "routine plans must not delay that of an incident")

		require.Nil(r.t, r.Request(r.t.Context(), &r.in.Instance, "ffffffffffffffff", true))
	})
}

func TestCostlyPlansStayWithinTheServersTime(t *testing.T) {
	run(t, func(r *rig) {
		r.cost = time.Second
		for i := range 150 {
			r.texts[fmt.Sprintf("1%015x", i)] = "select ?"
		}
		start := time.Now()
		r.pass(time.Minute)
		for range 20 {
			require.Empty(r.t, r.request(true).GetUnavailable())
		}
		require.LessOrEqual(r.t, time.Duration(r.all)*r.cost, time.Since(start)/10+budget.Burst+r.cost)

		ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
		defer cancel()
		require.Contains(r.t, r.Request(ctx, &r.in.Instance, lookup, true).GetUnavailable(), "share of the server's time")
	})
}

func TestAFailingParserCostsOneStatementAndIsCounted(t *testing.T) {
	run(t, func(r *rig) {
		before := panics.Count()
		r.broken = true
		r.pass(10 * time.Minute)
		require.Equal(r.t, before+1, panics.Count())
		require.Contains(r.t, r.request(false).GetUnavailable(), "internal error in a parser")
		require.NotNil(r.t, r.Current("db", write))
	})
}
