package history

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/resources/recording"
)

// verdictOf returns the verdict of a page with its problems.
func verdictOf(page explain.Page) []string {
	lines := []string{page.Result().Value + " " + page.Result().Basis}
	for _, f := range page.Findings {
		if f.Severity >= explain.Warning {
			lines = append(lines, fmt.Sprint(f.Severity, " ", f.Title))
		}
	}
	slices.Sort(lines)
	return lines
}

func TestThePeriodsAroundAnIncidentStayAsTheyWere(t *testing.T) {
	s := newServer(t)
	s.serve(12*time.Minute+20*time.Second, indexed)
	onset := s.now
	s.serve(3*time.Minute, scans)
	s.serve(time.Minute, demand{100, scans.call.Scaled(time.Second / 10)})
	end := s.now
	s.serve(time.Minute, indexed)

	type shown struct {
		Verdict, Evidence []string
		Total             trend.Counts
	}
	show := func(from time.Time, length time.Duration) shown {
		page, p := s.page(t, Query{Identity: s.Identities()[0], From: from, To: from.Add(length), Past: true})
		require.False(t, p.Widened)
		inside := slices.DeleteFunc(p.Points, func(x trend.Summary) bool { return !x.End().After(p.From) })
		require.False(t, inside[0].Start.Before(from) || inside[len(inside)-1].End().After(from.Add(length)))
		result := shown{Verdict: verdictOf(page), Total: trend.Merge(inside, 0).Total}
		for _, f := range page.Findings {
			require.Empty(t, f.Next)
			result.Evidence = append(result.Evidence, f.Evidence...)
		}
		return result
	}
	showAll := func() []shown {
		return []shown{
			show(onset.Add(-57*time.Second), time.Minute), show(end.Add(-3*time.Second), 45*time.Second),
			show(onset.Add(-115*time.Second), 4*time.Minute),
		}
	}

	first := showAll()
	require.Equal(t, []string{"healthy served"}, first[0].Verdict)
	require.Equal(t, []string{"healthy served"}, first[1].Verdict)
	require.Regexp(t, `^warning a statement became 20x`, first[2].Verdict[1], "it became worse only later")
	require.Contains(t, fmt.Sprint(first[2].Evidence), "with 4 ms of CPU")
	for range 6 {
		s.serve(7*time.Minute, indexed)
		require.Equal(t, first, showAll())
	}
}

// periodsOf returns periods that start at several offsets in a step, and those that no compaction to minutes widens.
func periodsOf(x trendbook.Identity, steps []trend.Summary) (all []Query) {
	const (
		length = 40 * time.Second
		stride = 27 * time.Second
	)
	end := steps[len(steps)-1].End()
	for from := steps[0].Start; !from.Add(length).After(end); from = from.Add(stride) {
		all = append(all, Query{Identity: x, From: from, To: from.Add(length), Past: true})
	}

	for _, s := range Coarsen(steps, time.Minute) {
		all = append(all, Query{Identity: x, From: s.Start, To: s.End(), Past: true})
	}
	return all
}

func TestAPeriodKeepsItsVerdictThroughEveryCompaction(t *testing.T) {
	for _, name := range []string{"IncidentsOfApplications", "FailingConnectionsAreHarm", "HealthFollowsFindings"} {
		t.Run(name, func(t *testing.T) {
			ticks, err := recording.Read[recording.Tick]("../../daemon/testdata/recordings/" + name + "/ticks.json.gz")
			require.NoError(t, err)
			n := newNode(t, t.TempDir())
			for i := range ticks {
				snap := &ticks[i].Snapshot
				n.now = snap.Time.Round(0)
				n.cfg.Book.Add(snap)
				n.monitor.Update(t.Context(), snap)
				if i%45 == 0 {
					n.round(n.now, true)
				}
			}
			n.monitor.Update(t.Context(), &state.Snapshot{Time: n.now.Add(trend.Step)}) // the incidents end

			inMemory := New(Config{Book: n.cfg.Book, Incidents: n.cfg.Incidents})
			var periods []Query
			for _, x := range n.Identities() {
				if steps := n.cfg.Book.Since(x.ID, time.Time{}); steps != nil {
					periods = append(periods, periodsOf(x, steps)...)
				}
			}
			n.restart()

			for _, age := range []time.Duration{0, 3 * time.Hour, 2 * day} {
				n.wait(age)
				var same int
				for _, q := range periods {
					page, p := n.page(t, q)
					require.Equal(t, p.From.Before(q.From) || p.To.After(q.To), p.Widened)
					require.False(t, p.Widened && age == 0)
					if p.Widened {
						q.From = p.From
						q.To = p.To
					} else {
						same++
					}
					then, _ := inMemory.page(t, q)
					require.Equal(t, verdictOf(then), verdictOf(page), "%s from %v to %v, after %v", q.Name, q.From, q.To, age)
				}
				require.True(t, same > 0 || age > day)
			}
		})
	}
}
