package history

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

func TestAnIncidentKeepsItsWorstFigure(t *testing.T) {
	s := newServer(t)
	s.serve(3*time.Minute, indexed)
	s.serve(2*time.Minute, demand{100, state.TimeSplit{CPU: 28 * lookupTime}})
	worst := s.present().Findings[0]
	require.Contains(t, worst.Title, "28x")

	requireWorst := func(f explain.Finding) {
		t.Helper()
		require.Equal(t, worst.Title, f.Title)
		require.Equal(t, worst.Severity, f.Severity)
		require.WithinDuration(t, worst.Since, f.Since, 0)
	}

	s.serve(3*time.Minute, demand{100, state.TimeSplit{CPU: 9 * lookupTime}})
	requireWorst(s.present().Findings[0])
	require.Contains(t, s.present().Findings[0].Evidence[0], "that was its worst; now")
	requireWorst(s.monitor.Incidents(key)[0].Finding)

	s.serve(2*time.Minute, indexed)
	requireWorst(s.present().Findings[0])
	requireWorst(s.monitor.Incidents(key)[0].Finding)
	require.NotZero(t, s.monitor.Incidents(key)[0].Until)
}

func TestAnIncidentDoesNotStartBeforeItsCause(t *testing.T) {
	s := newServer(t)
	s.serve(3*time.Minute, indexed)
	s.serve(2*trend.Step, demand{100, state.TimeSplit{CPU: 8 * lookupTime}}) // the node is busy

	dropped := s.now
	s.in.Changes = []state.Change{{Time: dropped.Add(time.Second), Kind: state.ChangeDDL, Detail: "alter table salaries drop primary key"}}
	s.serve(trend.Step, scans)
	s.in.Changes = nil
	s.serve(2*time.Minute, scans)
	require.WithinDuration(t, dropped, s.monitor.Incidents(key)[0].Since, 0)
	require.WithinDuration(t, dropped, s.present().Findings[0].Since, 0)

	before, _ := s.page(t, Query{Identity: s.Identities()[0], From: night, To: dropped.Add(-5 * time.Second), Past: true})
	require.Empty(t, before.Findings)
}

func TestAStoppedServerHasAnIncidentOfThatLength(t *testing.T) {
	const stopped = 112 * time.Second
	for podUID, want := range map[string]explain.Severity{"": explain.Critical, "another": explain.Warning} {
		s := newServer(t)
		s.serve(2*time.Minute, indexed)

		since := s.now
		for s.now.Sub(since) < stopped-trend.Step {
			s.now = s.now.Add(time.Second)
			s.cfg.Book.Add(&state.Snapshot{Time: s.now})
		}
		s.in.MainPID++
		s.in.PodUID = podUID
		s.serve(3*time.Minute, indexed)

		all := s.monitor.Incidents(key)
		require.Len(t, all, 1)
		require.Equal(t, want, all[0].Severity)
		if want != explain.Critical {
			continue // that pod may have run on another node
		}
		require.WithinDuration(t, since, all[0].Since, 0)
		require.Equal(t, stopped, all[0].Until.Sub(all[0].Since))

		inside, _ := s.page(t,
			Query{Identity: s.Identities()[0], From: since.Add(10 * time.Second), To: since.Add(40 * time.Second), Past: true})
		require.Equal(t, explain.Critical, inside.Findings[0].Severity)
		require.Regexp(t, `diagnose --at \S+ --since 4m shows the whole incident`, inside.Findings[0].Evidence[0])
	}
}
