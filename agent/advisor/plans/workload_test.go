package plans

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
)

// called adds calls of a millisecond and two rows each to a digest.
func (r *rig) called(digest string, calls uint64) {
	if r.in.Statements == nil {
		r.in.Statements = &state.Statements{}
	}

	for i := range r.in.Statements.Digests {
		d := &r.in.Statements.Digests[i]
		if d.ID == digest {
			d.Rows += 2 * calls
			d.Duration.Count += calls
			d.Duration.Sum += time.Duration(calls) * time.Millisecond
			return
		}
	}

	r.in.Statements.Digests = append(r.in.Statements.Digests, state.Digest{ID: digest, Text: r.texts[digest], Since: time.Now()})
	r.called(digest, calls)
}

// workload asks again each second, as the command does.
func (r *rig) workload(refresh bool) *agentpb.IndexWorkloadReply {
	for {
		reply := r.Workload(r.t.Context(), &r.in, &agentpb.IndexWorkloadRequest{Refresh: refresh, Wait: durationpb.New(time.Second)})
		if !reply.GetRunning() {
			return reply
		}

		refresh = false
		r.Update(r.t.Context(), &state.Snapshot{Time: time.Now(), Instances: []state.InstanceStatus{r.in}})
		synctest.Wait()
	}
}

func statementOf(reply *agentpb.IndexWorkloadReply, digest string) *agentpb.WorkloadStatement {
	for _, s := range reply.GetStatements() {
		if s.GetDigest() == digest {
			return s
		}
	}
	return nil
}

func TestAWorkloadHasTheRatesOfTheLastDay(t *testing.T) {
	run(t, func(r *rig) {
		r.operator = "Seq Scan"
		r.called(lookup, 1e9)
		r.called(state.DigestOther, 1)
		for range 30 {
			r.called(lookup, 3600)
			r.called(write, 7200)
			r.pass(time.Hour)
		}

		reply := r.workload(false)
		assert.InDelta(t, 18, reply.GetPeriod().AsDuration().Hours(), 0.1)
		assert.InDelta(t, 0.001, statementOf(reply, lookup).GetLoad(), 0.0001)
		assert.InDelta(t, 4, statementOf(reply, write).GetWrite().GetRowsPerSecond(), 0.4)
		assert.Len(t, statementOf(reply, lookup).GetNeeds(), 1)
		assert.Equal(t, []string{"a"}, reply.GetCandidates()[0].GetKeys())
		assert.Zero(t, reply.GetUntrackedLoad())

		planned := r.all
		time.Sleep(time.Minute)
		r.workload(false)
		assert.Equal(t, planned, r.all, "recent advice is not planned again")
		r.workload(true)
		assert.Greater(t, r.all, planned)
	})
}

func TestAnExaminationKeepsToTheBudgetAndSaysWhatItLacks(t *testing.T) {
	run(t, func(r *rig) {
		r.cost = 100 * time.Millisecond
		r.failure = &planner.Failure{Reason: "no grant", Kind: planner.Denied}
		r.called(lookup, 1000)
		for i := range 200 {
			digest := fmt.Sprintf("%016x", 0x1000+i)
			r.texts[digest] = fmt.Sprintf("select c%d from t", i)
			r.called(digest, 1)
		}

		start := time.Now()
		reasons := map[string]int{}
		for _, s := range r.workload(true).GetStatements() {
			reasons[s.GetUnexamined()]++
		}

		require.Equal(t, map[string]int{
			"":         maxExamined - 1,
			"no grant": 1,
			"only the 140 heaviest statements of a member are examined": 201 - maxExamined,
		}, reasons)
		assert.Less(t, time.Duration(r.all)*r.cost, budget.Burst+time.Since(start)/10)
		r.Wait()
	})
}

func TestEqualityKeysAreReorderedToServeMoreStatements(t *testing.T) {
	table := &catalog.Table{Name: catalog.Name{Schema: "s", Table: "t"}}
	all := newCandidates(state.PostgreSQL)
	reply := &agentpb.IndexWorkloadReply{}
	for _, columns := range []string{"abcd", "cb", "c"} {
		x := indexadvice.Index{Table: table, Equal: min(3, len(columns))}
		for _, column := range columns {
			x.Keys = append(x.Keys, catalog.Key{Column: string(column)})
		}

		statement := &agentpb.WorkloadStatement{Digest: columns, Calls: 10, Load: 1}
		reply.Statements = append(reply.Statements, statement)
		all.add(statement, &entry{advised: true, result: &planner.Result{Advice: []indexadvice.Advice{{Index: x, Saving: 0.9}}}})
	}
	reply.Candidates = all.offer()

	plan := indexplan.Decide([]indexplan.Member{{Workload: reply}}, nil)
	require.Len(t, plan.Add, 1)
	assert.Equal(t, []string{"c", "b", "a", "d"}, plan.Add[0].Keys)
	assert.Len(t, plan.Add[0].Helps, 3)
}

func TestAStatementIsExaminedInEachDatabaseInWhichItRuns(t *testing.T) {
	run(t, func(r *rig) {
		r.operator = "Seq Scan"
		r.database = "first"
		r.called(lookup, 1000)
		runIn := func(databases ...string) *indexplan.Plan {
			r.in.Sessions = &state.Sessions{}
			for _, name := range databases {
				r.in.Sessions.List = append(r.in.Sessions.List, state.Session{State: state.SessionRunning, Digest: lookup, Database: name})
			}
			r.pass(time.Minute)
			return indexplan.Decide([]indexplan.Member{{Workload: r.workload(false)}}, nil)
		}

		plan := runIn("first", "second", "second", "second")
		require.Len(t, plan.Add, 2)
		assert.Equal(t, []string{"second", "first"}, []string{plan.Add[0].Database, plan.Add[1].Database})
		assert.InDelta(t, 3, plan.Add[0].Saved/plan.Add[1].Saved, 0.5)
		assert.Empty(t, plan.Unexamined)

		plan = runIn(strings.Split("abcdefghijklmnopqrstuvwxyz", "")...)
		assert.Len(t, plan.Add, 1+maxOtherTenants)
		require.Len(t, plan.Unexamined, 1)
		assert.Contains(t, plan.Unexamined[0].Reason, "more databases")
		r.Wait()
	})
}

func TestALongExaminationKeepsTheAdviceOfItsFirstStatements(t *testing.T) {
	run(t, func(r *rig) {
		r.operator = "Seq Scan"
		r.called(lookup, 1000)
		r.pass(time.Minute)
		r.workload(true)
		r.Wait()

		x := r.instance("db")
		x.examination.running = true
		r.pass(heavyPeriod + time.Minute)
		assert.True(t, x.copyEntries()[lookup].advised)

		x.examination.running = false
		attempts := r.attempts
		r.pass(time.Minute)
		assert.Greater(t, r.attempts, attempts)
	})
}
