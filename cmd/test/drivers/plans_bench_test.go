//go:build drivers

package drivers

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

const (
	// An index counts if dropping it makes a statement slowFactor times slower. The advice restores the speed if the
	// statement then takes at most restoredFactor times as long as at first.
	slowFactor     = 3
	restoredFactor = 2
	// timeNoise is added to each measured time, because the fastest statements take a few microseconds.
	timeNoise = 50 * time.Microsecond
)

var plannable = regexp.MustCompile(`^\(?(select|with|insert|update|delete|replace)\b`)

// planScore counts the results of one or all servers.
type planScore struct {
	digests, planned, compared, same int
	dropped, restored                int
	confirmed, notHalved             int
}

// TestBenchPlans judges plans and advice with pgbench, sysbench, Django's admin site and the TPC-H queries.
func TestBenchPlans(t *testing.T) {
	tree := debianTree(t)
	servers := []*planServer{startPlanPostgres(t, tree), startPlanMySQL(t, mariadb, tree), startPlanMySQL(t, mysql, tree)}
	each := func(step string, f func(*testing.T, *planServer)) {
		var running sync.WaitGroup
		for _, s := range servers {
			running.Go(func() { t.Run(step+"-"+string(s.engine), func(t *testing.T) { f(t, s) }) })
		}
		running.Wait()
		require.False(t, t.Failed())
	}
	each("prepare", func(t *testing.T, s *planServer) { s.prepare(t) })
	a := startAgent(t, "--digests=500", planLogins(t, map[string]string{"postgres": "mooring", "mariadb": "mooring", "mysql": "mooring"}))
	each("plans", func(t *testing.T, s *planServer) {
		s.id = a.awaitPlans(t, s.Server)
		s.runWorkloads(t)
		s.scorePlans(t, a)
	})
	var figures lab.Figures
	var sum planScore
	for _, s := range servers {
		s.scoreAdvice(t, a)
		t.Logf("%s: %+v", s.engine, s.planScore)
		sum = planScore{
			sum.digests + s.digests, sum.planned + s.planned, sum.compared + s.compared, sum.same + s.same,
			sum.dropped + s.dropped, sum.restored + s.restored, sum.confirmed + s.confirmed, sum.notHalved + s.notHalved,
		}
	}

	percent := func(part, whole int) float64 { return 100 * float64(part) / float64(max(1, whole)) }
	figures.AtLeast("plannable digests with a plan", percent(sum.planned, sum.digests), "%", 95)
	figures.AtLeast("plans with the executed tables and indexes", percent(sum.same, sum.compared), "%", 90)
	figures.AtLeast("dropped indexes", float64(sum.dropped), "", 20)
	figures.AtLeast("dropped indexes whose advice restores the speed", percent(sum.restored, sum.dropped), "%", 90)
	figures.AtMost("confirmed advice that does not halve the time", float64(sum.notHalved), "", 0)
	require.NoError(t, figures.Print(os.Stdout))
	require.True(t, figures.OK(), "a goal was missed")
}

// readsOf returns the aliases of the tables that a plan reads, and the names of its indexes.
func readsOf(p *agentpb.ExecutionPlan, byAlias bool) string {
	reads := map[string]bool{}
	for n := range p.GetRoot().All() {
		if n.GetAccess() == "" || strings.HasPrefix(n.GetTable(), "<") {
			continue
		}
		table := n.GetTable()
		if byAlias && n.GetAlias() != "" {
			table = n.GetAlias()
		}
		reads[table] = true
		reads[n.GetIndex()] = true
	}
	return namesOf(reads)
}

func namesOf(set map[string]bool) string {
	delete(set, "")
	return strings.Join(slices.Sorted(maps.Keys(set)), " ")
}

func (s *planServer) scorePlans(t *testing.T, a *agent) {
	time.Sleep(2 * tick)
	s.executed = s.readLog(t)
	for _, d := range a.instance(t, s.Server).Digests {
		if !plannable.MatchString(d.Text) || !isWorkload(d.Text) {
			continue
		}

		s.digests++
		reply, _ := a.queryPlan(s.id, d.ID)
		if reply.GetUnavailable() != "" {
			t.Logf("no plan: %s: %.200s", reply.GetUnavailable(), d.Text)
			continue
		}

		s.planned++
		call := s.executed[d.ID]
		if call == nil || call.reads == "" {
			continue
		}

		s.compared++
		if reads := readsOf(reply.GetPlans()[0], s.engine != postgres); reads == call.reads {
			s.same++
		} else {
			t.Logf("planned %q, executed %q: %.200s", reads, call.reads, d.Text)
		}
	}
}

// scoreAdvice drops each index that the workloads have used, and follows the advice for the statement that suffers most.
func (s *planServer) scoreAdvice(t *testing.T, a *agent) {
	const statementsPerIndex = 4
	for _, index := range s.indexes(t) {
		before := map[string]time.Duration{}
		for _, digest := range slices.Sorted(maps.Keys(s.executed)) {
			if call := s.executed[digest]; call.text != "" && call.uses(index) && len(before) < statementsPerIndex {
				before[digest] = s.measure(t, call.text)
			}
		}
		if len(before) == 0 {
			continue
		}

		s.run(t, index.drop)
		var worst string
		var slow time.Duration
		for digest, fast := range before {
			now := s.measure(t, s.executed[digest].text)
			if now >= slowFactor*fast && (worst == "" || float64(now)/float64(fast) > float64(slow)/float64(before[worst])) {
				worst = digest
				slow = now
			}
		}

		if worst != "" {
			s.dropped++
			after, advice := s.follow(t, a, worst, slow)
			restored := after <= restoredFactor*before[worst]
			if restored {
				s.restored++
			}
			t.Logf("%s %s.%s: restored=%v, %v, then %v, then %v with %q: %.90q", s.engine, index.table, index.name, restored,
				before[worst], slow, after, advice, strings.Join(strings.Fields(s.executed[worst].text), " "))
		}
		s.run(t, index.create)
	}

	// Advice for the workloads as they are must not be wrong either.
	for _, digest := range slices.Sorted(maps.Keys(s.executed)) {
		if call := s.executed[digest]; s.engine == postgres && call.text != "" && call.scans {
			s.follow(t, a, digest, s.measure(t, call.text))
		}
	}
}

// follow creates the advised indexes, measures the statement, and drops them again.
func (s *planServer) follow(t *testing.T, a *agent, digest string, slow time.Duration) (after time.Duration, ddl []string) {
	reply, _ := a.queryPlan(s.id, digest)
	// The agent remembers for a while if its own attempt has met the lock of the last DDL.
	for end := time.Now().Add(patience); strings.Contains(reply.GetUnavailable(), "is locked") && time.Now().Before(end); {
		time.Sleep(tick)
		reply, _ = a.queryPlan(s.id, digest)
	}
	existing := s.indexes(t)
	after = slow
	for _, advice := range reply.GetAdvice() {
		s.run(t, advice.GetDdl())
		ddl = append(ddl, advice.GetDdl())
		after = s.measure(t, s.executed[digest].text)
		if !advice.GetConfirmed() {
			continue
		}

		s.confirmed++
		if 2*after > slow {
			s.notHalved++
			t.Logf("not halved, %v to %v: %s for %.200q", slow, after, advice.GetDdl(), s.executed[digest].text)
		}
	}
	for _, index := range s.indexes(t) {
		if !slices.Contains(existing, index) {
			s.run(t, index.drop)
		}
	}
	return after, append(ddl, fmt.Sprint(reply.GetUnavailable(), reply.GetNotes()))
}
