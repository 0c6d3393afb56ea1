package plans

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/agent/statements/sample"
)

// withTenants gives each user a schema, if there are schemas. The sample is that of the first login. Only the database
// payments and the schema south lack the index.
func (r *rig) withTenants(schemas []string, logins ...state.Session) {
	r.logins = logins
	r.samples.Add("db", lookup, time.Now(), func() sample.Sample {
		return sample.Sample{Database: logins[0].Database, User: logins[0].User}
	})
	r.called(lookup, 1000)

	r.planFor = func(s planner.Statement) (*planner.Result, error) {
		switch s.Database {
		case "unrelated":
			return nil, &planner.Failure{Kind: planner.Permanent, Missing: s.Requires}
		case "closed":
			return nil, &planner.Failure{Reason: "no login", NoLogin: true}
		}

		root := &agentpb.PlanNode{Operator: "Index Scan", Table: "t", Access: "any", Cost: new(8.0)}
		result := &planner.Result{Plan: &agentpb.ExecutionPlan{Database: s.Database, Root: root}}
		result.SessionTables = []string{"t"}
		if schemas != nil {
			result.Schema = s.User
			result.OtherSchemas = slices.DeleteFunc(slices.Clone(schemas), func(name string) bool { return name == s.User })
		}

		table := &catalog.Table{Name: catalog.Name{Schema: cmp.Or(result.Schema, "public"), Table: "t"}}
		result.Tables = []*catalog.Table{table}
		if s.Database == "payments" || s.User == "south" {
			root.Operator = "Seq Scan"
			root.Cost = new(2000.0)
			result.Advice = []indexadvice.Advice{{Index: indexadvice.Index{Table: table, Keys: []catalog.Key{{Column: "a"}}}, Saving: 0.9}}
		}
		result.Plan.Fingerprint = root.Operator
		return result, nil
	}
	r.pass(time.Minute)
}

func (r *rig) indexPlan() *indexplan.Plan {
	defer r.Wait()
	return indexplan.Decide([]indexplan.Member{{Workload: r.workload(false)}}, nil)
}

func TestOneStatementInTwoDatabases(t *testing.T) {
	run(t, func(r *rig) {
		r.withTenants(nil, state.Session{Database: "lending"}, state.Session{Database: "payments"}, state.Session{Database: "unrelated"})

		reply := r.request(false)
		assert.Equal(t, "payments", reply.GetPlans()[0].GetDatabase())
		assert.Len(t, reply.GetAdvice(), 1)
		assert.Regexp(t, `in database "lending", it has another plan: Index Scan`, reply.GetNotes())
		assert.NotRegexp(t, "unrelated", reply.GetNotes())
		assert.False(t, reply.GetAdviceIncomplete())

		attempts := r.attempts
		r.request(false)
		assert.Equal(t, attempts, r.attempts, "recent plans are reused")

		lines, _ := r.Evidence("db", lookup, time.Now())
		assert.Regexp(t, `in database "payments", an index on t \(a\) would help`, lines)
	})
}

func TestTheTenantThatIsSeenRunningComesFirstButIsNoAllClear(t *testing.T) {
	run(t, func(r *rig) {
		r.in.Sessions = &state.Sessions{List: []state.Session{{State: state.SessionRunning, Digest: lookup, Database: "lending"}}}
		r.withTenants(nil, state.Session{Database: "lending"}, state.Session{Database: "payments"})
		r.pass(2 * time.Minute)

		reply := r.request(false)
		assert.Equal(t, "lending", reply.GetPlans()[0].GetDatabase())
		assert.Regexp(t, `in database "payments", it has another plan: Seq Scan`, reply.GetNotes())
		assert.True(t, reply.GetAdviceIncomplete())
	})
}

func TestOneStatementInTwoSchemas(t *testing.T) {
	run(t, func(r *rig) {
		r.withTenants([]string{"north", "south"}, state.Session{Database: "bank", User: "north"},
			state.Session{Database: "bank", User: "south"})

		plan := r.indexPlan()
		require.Len(t, plan.Add, 1)
		assert.Equal(t, "south", plan.Add[0].Schema)
		assert.Empty(t, plan.Unexamined)

		reply := r.request(false)
		assert.Equal(t, "Seq Scan", reply.GetPlans()[0].GetRoot().GetOperator())
		assert.Contains(t, reply.GetNotes(), `the plan is that of schema "south" of database "bank"`)
	})
}

func TestTenantsThatCannotBePlannedAreNamed(t *testing.T) {
	run(t, func(r *rig) {
		r.withTenants([]string{"north", "west"}, state.Session{Database: "bank", User: "north"}, state.Session{Database: "closed"})

		const gaps = `in database "closed", no login.*other schemas: bank.west`
		reply := r.request(false)
		assert.True(t, reply.GetAdviceIncomplete())
		assert.Regexp(t, gaps, reply.GetNotes())

		plan := r.indexPlan()
		require.Len(t, plan.Unexamined, 1)
		assert.Regexp(t, gaps, plan.Unexamined[0].Reason)
	})
}
