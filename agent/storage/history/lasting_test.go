package history

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// demand is the calls per second of a lookup, and the time of each.
type demand struct {
	rate float64
	call state.TimeSplit
}

const lookupTime = 200 * time.Microsecond

var (
	indexed = demand{100, state.TimeSplit{CPU: lookupTime}}
	scans   = demand{100, state.TimeSplit{CPU: 20 * lookupTime}}
)

// server is a node whose instance has one tick in each step, so that hours pass quickly.
type server struct {
	*node
	lookup state.Digest
}

func newServer(t *testing.T) *server { return newServerIn(t, t.TempDir()) }

func newServerIn(t *testing.T, dir string) *server {
	s := &server{node: newNode(t, dir), lookup: state.Digest{ID: "d", Operation: "select", Text: digestText}}
	s.in.Engine = state.PostgreSQL
	return s
}

// serve returns the verdicts that the status has had, without repetitions.
func (s *server) serve(length time.Duration, w demand) (verdicts []string) {
	const stepsPerFlush = 24
	for i := range length / trend.Step {
		calls := uint64(w.rate * trend.Step.Seconds())
		took := w.call.Scaled(time.Duration(calls) * w.call.Total())
		s.now = s.now.Add(trend.Step)
		s.lookup.Duration.Count += calls
		s.lookup.Duration.Sum += took.Total()
		s.lookup.Time = s.lookup.Time.Plus(took)

		in := s.in
		in.Operations = []state.Operation{{Name: "select", Count: s.lookup.Duration.Count, Sum: s.lookup.Duration.Sum}}
		in.Statements = &state.Statements{Digests: []state.Digest{s.lookup}, Time: s.lookup.Time}
		snap := &state.Snapshot{Time: s.now, Instances: []state.InstanceStatus{in}}
		s.cfg.Book.Add(snap)
		s.monitor.Update(s.t.Context(), snap)
		s.monitor.Report(snap)
		s.round(s.now, i%stepsPerFlush == 0)

		d := snap.Instances[0].Diagnosis
		if d != nil && (verdicts == nil || verdicts[len(verdicts)-1] != d.Verdict.Value) {
			verdicts = append(verdicts, d.Verdict.Value)
		}
	}
	s.round(s.now, true)
	return verdicts
}

// page diagnoses a period as the agent does.
func (a *Archive) page(t testing.TB, q Query) (explain.Page, Period) {
	p, err := a.Read(t.Context(), q)
	require.NoError(t, err)
	page := explain.Explain(p.History, explain.Options{Now: p.To, Since: p.To.Sub(p.From), Past: q.Past, Identify: true})
	if q.Past {
		return incidents.AsFound(page, p.Points, p.Incidents), p
	}
	return incidents.WithIncidents(page, p.Incidents).WithRules(q.Rules), p
}

func (s *server) present() explain.Page {
	page, _ := s.page(s.t, Query{Identity: s.Identities()[0], From: s.now.Add(-explain.DefaultSince), To: s.now})
	return page
}

func (s *server) keptBaselines() []file {
	files, err := listFiles(s.disk.dirOf(key), baselineFile)
	require.NoError(s.t, err)
	return files
}

var onlyProblem = []string{state.VerdictProblem}

func TestAnIncidentLastsUntilItsMeasurementReturns(t *testing.T) {
	s := newServer(t)
	s.serve(3*time.Minute, indexed)
	onset := s.now
	s.serve(time.Minute, scans)
	require.Equal(t, onlyProblem, s.serve(trendbook.MemorySpan+20*time.Minute, scans))

	for name, stop := range stops {
		stop(s.node)
		require.Equal(t, onlyProblem, s.serve(2*time.Minute, scans), name)
		page := s.present()
		require.Len(t, page.Findings, 1, name)
		require.Zero(t, page.Findings[0].Until, name)
		require.WithinDuration(t, onset, page.Findings[0].Since, 0, name)
		require.Contains(t, page.Findings[0].Title, "20x more expensive", name)
	}

	require.Equal(t, onlyProblem, s.serve(5*time.Minute, demand{0.5, scans.call}), "fewer calls are as slow")
	require.NotContains(t, s.serve(10*time.Minute, demand{})[1:], state.VerdictProblem)
	s.serve(time.Minute, scans)
	require.Equal(t, onlyProblem, s.serve(time.Minute, scans), "a pause has shown nothing")

	s.serve(30*time.Second, indexed)
	require.Equal(t, []string{state.VerdictHealthy}, s.serve(trend.Step, indexed), "the status agrees with the page")
	page := s.present()
	require.Equal(t, state.VerdictHealthy, page.Result().Value)
	require.NotZero(t, page.Findings[0].Until)
	require.Empty(t, page.Findings[0].Next)
	require.Zero(t, s.findings()[0].Until, "its alert does not flap")

	require.Len(t, s.keptBaselines(), 1)
	s.serve(3*time.Minute, indexed)
	require.Empty(t, s.keptBaselines())
}

func TestAnAcceptedLevelBecomesUsual(t *testing.T) {
	s := newServer(t)
	s.serve(2*time.Minute, indexed)
	s.serve(time.Minute, scans)
	require.Equal(t, onlyProblem, s.serve(15*time.Minute, scans))

	s.in.Declared = &state.Declared{FindingRules: state.NewFindingRules(state.FindingRule{Kind: explain.KindHeavy, Severity: "notice"})}
	require.Equal(t, []string{state.VerdictHealthy}, s.serve(time.Minute, scans))
	require.Empty(t, s.keptBaselines())
	s.in.Declared = nil
	require.Equal(t, []string{state.VerdictHealthy}, s.serve(time.Minute, scans))

	past, _ := s.page(t, Query{Identity: s.Identities()[0], From: night.Add(12 * time.Minute), To: night.Add(14 * time.Minute), Past: true})
	require.Equal(t, state.VerdictProblem, past.Result().Value, "it was one then")
}

func TestANewPrimaryIsComparedWithTheFormerOne(t *testing.T) {
	for name, c := range map[string]struct {
		before, after demand
		want          string
	}{
		"nothing changes":          {indexed, indexed, state.VerdictHealthy},
		"the replica has no index": {indexed, scans, state.VerdictProblem},
		"an incident continues":    {scans, scans, state.VerdictProblem},
	} {
		former := newServer(t)
		former.serve(2*time.Minute, indexed)
		former.serve(20*time.Minute, c.before)
		h, err := former.cfg.Book.HistoryWithRestored(key)
		require.NoError(t, err)
		h.Baseline = former.monitor.Baselines.Of(key)
		data, err := h.Bequest(former.now).Encode()
		require.NoError(t, err)
		require.NotContains(t, string(data), "salaries")

		successor := newServer(t)
		successor.serve(22*time.Minute, demand{})
		baseline, err := trend.DecodeBaseline(data)
		require.NoError(t, err)
		successor.monitor.Baselines.Set(key, baseline, successor.now)
		successor.serve(time.Minute, c.after)
		require.Equal(t, []string{c.want}, successor.serve(15*time.Minute, c.after), name)
	}
}

func TestCompatBaseline(t *testing.T) {
	const name = "baseline"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		s := newServerIn(t, stateDir(t, dir, name))
		s.serve(time.Minute, indexed)
		s.serve(time.Minute, scans)
		files, err := listFiles(s.disk.dirOf(key), secondsFile, minutesFile, textsFile, profileFile, incidentsFile)
		require.NoError(t, err)
		for _, f := range files { // the baseline alone must show the incident
			require.NoError(t, os.Remove(f.path()))
		}
	}, func(t *testing.T, dir string) {
		s := newServerIn(t, stateDir(t, dir, name))
		s.now = night.Add(time.Hour)
		require.Equal(t, onlyProblem, s.serve(2*time.Minute, scans))
	})
}
