package indexplan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// traffic builds the workload of one member. An index is named by its keys, each of which is one letter.
type traffic struct {
	*agentpb.IndexWorkloadReply
}

func newTraffic() traffic {
	return traffic{&agentpb.IndexWorkloadReply{Period: durationpb.New(time.Hour)}}
}

func (w traffic) candidate(keys string) int32 {
	i := slices.IndexFunc(w.Candidates, func(c *agentpb.IndexCandidate) bool { return c.Name == keys })
	if i >= 0 {
		return int32(i)
	}

	w.Candidates = append(w.Candidates, &agentpb.IndexCandidate{
		Schema:  "s",
		Table:   "t",
		Name:    keys,
		Keys:    strings.Split(keys, ""),
		Columns: strings.Split(keys, ""),
		Plain:   true,
		Create:  []string{"create " + keys},
		Undo:    "drop " + keys,
	})
	return int32(len(w.Candidates) - 1)
}

// read adds a statement whose digest is its advised index. That and the others each save all of its time.
func (w traffic) read(load float64, advised string, others ...string) traffic {
	need := &agentpb.IndexNeed{}
	for _, keys := range append([]string{advised}, others...) {
		need.Options = append(need.Options, &agentpb.IndexOption{Candidate: w.candidate(keys), Saving: 1})
	}
	w.Statements = append(w.Statements,
		&agentpb.WorkloadStatement{Digest: advised, Calls: 100, Load: load, Needs: []*agentpb.IndexNeed{need}})
	return w
}

func (w traffic) write(rowsPerSecond float64, columns ...string) traffic {
	write := &agentpb.TableWrite{Table: "T", Columns: columns, RowsPerSecond: rowsPerSecond}
	w.Statements = append(w.Statements, &agentpb.WorkloadStatement{Digest: "write", Calls: 100, Write: write})
	return w
}

func planFor(all ...traffic) *Plan {
	var members []Member
	for i, w := range all {
		members = append(members, Member{Name: fmt.Sprint("m", i), Shard: fmt.Sprint("s", i), Workload: w.IndexWorkloadReply})
	}
	return Decide(members, nil)
}

func added(additions []Addition) (text string) {
	for _, a := range additions {
		text += a.Name + " "
	}
	return text
}

func TestAdditions(t *testing.T) {
	w := newTraffic
	for name, c := range map[string]struct {
		plan    *Plan
		added   string
		leftOut string
	}{
		"by gain":                {planFor(w().read(1, "a").read(2, "b")), "b a ", ""},
		"the members add up":     {planFor(w().read(2, "a").read(3, "b"), w().read(2, "a")), "a b ", ""},
		"a prefix":               {planFor(w().read(5, "a").read(1, "ab")), "ab ", ""},
		"a prefix on a replica":  {planFor(w().read(5, "a"), w().read(1, "ab")), "ab ", ""},
		"another order":          {planFor(w().read(1, "ab", "ba"), w().read(1, "b")), "ba ", ""},
		"no needless reordering": {planFor(w().read(1, "ba", "ab")), "ba ", ""},
		"a small share":          {planFor(w().read(1, "a").read(0.001, "b")), "a ", "b "},
		"at most four":           {planFor(w().read(5, "a").read(4, "b").read(3, "c").read(2, "d").read(1, "e")), "a b c d ", "e "},
		"many inserts":           {planFor(w().write(5000), w().read(0.01, "a")), "", "a "},
		"updates of one column":  {planFor(w().write(5000, "A").read(0.01, "a").read(0.01, "b")), "b ", "a "},
		"cost changes the order": {planFor(w().write(1000, "a").read(0.012, "a").read(0.01, "b")), "b a ", ""},
		"the narrow one is free": {planFor(w().write(5000, "b").read(0.1, "a").read(0.01, "ab")), "a ", "ab "},
		"the wide one displaces": {planFor(w().write(1000, "b").read(0.1, "a").read(0.004, "ab").read(0.004, "ab")), "ab ", ""},
	} {
		assert.Equal(t, c.added, added(c.plan.Add), name)
		assert.Equal(t, c.leftOut, added(c.plan.LeftOut), name)
		for _, a := range c.plan.LeftOut {
			assert.NotEmpty(t, a.Reason, name)
			assert.Empty(t, a.Steps(), name)
		}
	}
}

func TestAnAdditionSumsUpItsMembers(t *testing.T) {
	plan := planFor(newTraffic().read(0.2, "a").write(100), newTraffic().read(0.1, "ab"), newTraffic())
	require.Len(t, plan.Add, 1)

	a := plan.Add[0]
	assert.InDelta(t, 0.3, a.Saved, 1e-9)
	assert.InDelta(t, 100*rowCost.Seconds(), a.Cost, 1e-9)
	assert.Equal(t, []string{"s0", "s1"}, a.Shards)
	assert.Len(t, a.Helps, 2)
}

func TestRareStatementsDecideNothing(t *testing.T) {
	w := newTraffic().read(0.0001, "a").read(0.01, "b").write(1e6)
	for _, s := range w.Statements {
		s.Calls = 1
	}

	plan := planFor(w)
	assert.Equal(t, "b ", added(plan.Add), "a batch job counts, and an import does not")
	assert.Equal(t, reasonOnce, plan.LeftOut[0].Reason)
}

func TestAnEmptyPlanSaysWhatItLacks(t *testing.T) {
	assert.Contains(t, planFor(newTraffic()).AddSummary(), "No index is worth adding")

	unexamined := newTraffic()
	unexamined.Statements = []*agentpb.WorkloadStatement{{Digest: "d", Unexamined: "no grant"}}
	untracked := newTraffic()
	untracked.UntrackedLoad = 1
	for _, plan := range []*Plan{planFor(unexamined), planFor(untracked), planFor(newTraffic(), traffic{})} {
		assert.Contains(t, plan.AddSummary(), "could not examine")
		assert.Contains(t, plan.DropSummary(), "could not judge")
	}
}

func TestOptionsOfAFaultyAgentAreIgnored(t *testing.T) {
	w := newTraffic().read(1, "a")
	w.Statements[0].Needs[0].Options[0].Candidate = 7
	assert.Empty(t, planFor(w).Add)
}

func TestAdviceForOneStatementIsAPartOfThePlan(t *testing.T) {
	plan := planFor(newTraffic().read(1, "a").read(1, "ab").read(0.001, "c").read(0.001, "d").write(5000, "d"))
	for digest, want := range map[string]struct {
		ddl  string
		note string
	}{
		"a":  {"create ab", "index 1 of 1"},
		"ab": {"own", "index 1 of 1"},
		"c":  {"own", reasonShare},
		"d":  {"", reasonWrites},
		"e":  {"own", ""},
	} {
		own := &agentpb.IndexAdvice{Schema: "s", Table: "t", Keys: strings.Split(digest, ""), Ddl: "own", Undo: "drop " + digest}
		reply := &agentpb.QueryPlanReply{Digest: digest, Advice: []*agentpb.IndexAdvice{own}}
		plan.Align(reply)

		var ddl string
		for _, a := range reply.Advice {
			ddl += a.Ddl
		}
		assert.Equal(t, want.ddl, ddl, digest)
		assert.Contains(t, strings.Join(reply.Notes, "\n"), want.note, digest)
	}
}

// BenchmarkLargeDatabase has 512 members, each with 100 statements on one table and 1,000 idle indexes.
func BenchmarkLargeDatabase(b *testing.B) {
	w := newTraffic()
	for i := range 100 {
		w.read(float64(i), string([]byte{'a' + byte(i%8), 'k' + byte(i%5)}))
	}
	idle := uses{}
	for i := range 1000 {
		idle[string([]byte{'a' + byte(i%10), 'a' + byte(i/10%10), 'a' + byte(i/100)})] = 40
	}

	survey := surveyOf(idle)
	members := make([]Member, 512)
	for i := range members {
		members[i] = Member{Name: fmt.Sprint(i), Shard: fmt.Sprint(i / 2), Survey: survey, Workload: w.IndexWorkloadReply}
	}

	for b.Loop() {
		Decide(members, nil)
	}
}
