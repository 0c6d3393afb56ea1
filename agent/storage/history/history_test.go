package history

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
)

// outage has a lock wait from 03:01:03 to 03:01:48, and a small one after a pause.
func outage(t testing.TB, dir string, pause time.Duration) *node {
	n := newNode(t, dir)
	n.run(63 * time.Second)
	n.block(45*time.Second, "payroll", 8)
	n.run(pause)
	n.block(20*time.Second, "cleanup", 1)
	n.run(time.Minute)
	return n
}

func (n *node) requireOutage() {
	n.t.Helper()
	p := n.read()
	o := explain.Options{Now: night.Add(time.Hour), Since: time.Hour, Past: true, Identify: true}
	page := incidents.AsFound(explain.Explain(p.History, o), p.Points, p.Incidents)
	var got []string
	for _, f := range page.Findings {
		got = append(got, fmt.Sprint(f.Severity, " ", f.Blocking.Chain[0].Application, " ", f.Until.Sub(f.Since)))
		require.Contains(n.t, f.Evidence[0], lockText)
	}

	require.Equal(n.t, []string{"critical payroll 45s", "warning cleanup 20s"}, got)
	require.Equal(n.t, 63*time.Second, page.Findings[0].Since.Sub(night))
	require.Equal(n.t, digestText, p.Texts["d"])
	require.Equal(n.t, lockText, trend.Merge(p.Points, 0).Sessions.Blocking.Chain[0].Text)
}

func TestEachEpisodeKeepsItsTimesAndItsBlocker(t *testing.T) {
	for _, pause := range []time.Duration{5 * time.Second, 17 * time.Second, 45 * time.Second} {
		n := outage(t, t.TempDir(), pause)
		n.requireOutage()
		n.run(16 * time.Minute)
		n.requireOutage()
		require.InDelta(t, n.now.Sub(night), n.read().covered(), float64(trend.Step))
		n.restart()
		n.requireOutage()
		require.False(t, n.diskContains("KILL"), "the command would end another session")
	}
}

func TestStepsAreMergedAfterADayAndRemovedAfterTwoWeeks(t *testing.T) {
	n := outage(t, t.TempDir(), 10*time.Minute)
	n.restart()
	covered := n.read().covered()
	n.wait(day)
	require.Equal(t, time.Minute, n.read().Points[0].Length)
	n.wait(Retention - day)
	require.Equal(t, coarseStep, n.read().Points[0].Length)
	require.Equal(t, covered, n.read().covered())
	n.requireOutage()
	n.wait(day)
	require.Empty(t, n.Identities())
	require.NoDirExists(t, n.disk.dirOf(key))
}

func TestAKillLosesLessThanAMinute(t *testing.T) {
	for _, length := range []time.Duration{90 * time.Second, 135 * time.Second, 180 * time.Second} {
		n := newNode(t, t.TempDir())
		n.run(length - 25*time.Second)
		n.block(25*time.Second, "payroll", 8)
		n.start(n.cfg)
		p := n.read()
		require.Less(t, length-p.covered(), time.Minute)
		require.NotZero(t, p.Incidents[0].Until)
		require.Contains(t, fmt.Sprint(p.Incidents[0].Evidence), "may have lasted longer")
	}
}

func TestHistoryFollowsThePodsName(t *testing.T) {
	n := newNode(t, t.TempDir())
	for i, id := range []string{"/kubepods/a", key, "/kubepods/b"} {
		n.in.ID = id
		n.in.MainPID = 1 + i/2

		n.in.Source = "kubernetes"
		if id != key {
			n.in.Source = "standalone"
			n.in.Cgroup.Path = id
		}

		n.run(61 * time.Second)
	}
	for range 2 {
		require.Len(t, n.Identities(), 1)
		require.Equal(t, 3*time.Minute, n.read().covered())
		n.restart()
	}
}

func TestANewNamespaceInheritsNothing(t *testing.T) {
	n := outage(t, t.TempDir(), time.Minute)
	q := n.query()
	q.NotBefore = n.now
	n.run(2 * time.Minute)
	for range 2 {
		p, err := n.Read(t.Context(), q)
		require.NoError(t, err)
		require.Empty(t, p.Incidents)
		require.False(t, p.Points[0].Start.Before(q.NotBefore))
		n.restart()
	}
}

func TestHidingTextsErasesThem(t *testing.T) {
	for name, hide := range map[string]func(*node){
		"a policy": func(n *node) { n.noText = true; n.run(time.Second) },
		"a policy while the server is down": func(n *node) {
			n.Observe([]state.Declared{{Namespace: "shop", Pod: "orders-0", Statements: state.StatementsPolicy{NoText: true}}})
		},
		"after a move":     func(n *node) { n.restart(); n.HideTexts(n.Identities()[0]) },
		"the agent's flag": func(n *node) { n.cfg.NoText = true; n.restart() },
	} {
		n := outage(t, t.TempDir(), time.Minute)
		require.True(t, n.diskContains("salaries"))
		hide(n)
		requireHidden := func(p Period) {
			text, err := json.Marshal(p)
			require.NoError(t, err)
			require.NotContains(t, string(text), "salaries", name)
			require.Contains(t, p.Incidents[0].Evidence[0], "payroll", name)
		}
		requireHidden(n.read())
		n.restart()
		require.False(t, n.diskContains("salaries"), name)
		q := n.query()
		q.NoText = false
		p, err := n.Read(t.Context(), q)
		require.NoError(t, err)
		requireHidden(p)
	}
}

func TestAClockChangeLeavesAGap(t *testing.T) {
	for _, jump := range []time.Duration{3 * time.Minute, -95 * time.Second, 400 * day} {
		n := newNode(t, t.TempDir())
		n.run(3 * time.Minute)
		n.round(n.now, true)
		n.now = n.now.Add(jump)
		n.run(4 * time.Minute)
		n.read()
		n.restart()
		p := n.read()
		require.True(t, p.Points[0].Start.Equal(night), "a wrong date expires nothing")
		if jump < day {
			page := explain.Explain(p.History, explain.Options{Now: n.now, Since: time.Hour})
			require.Contains(t, page.NotMeasured[0], "a gap in the history")
			require.WithinDuration(t, n.now, p.Points[len(p.Points)-1].End(), trend.Step)
		}
	}
}

func TestTheSizeLimitDropsTheOldestData(t *testing.T) {
	n := newNode(t, t.TempDir())
	n.cfg.MaxBytes = 256 << 10
	for range 20 {
		n.now = n.now.Add(3 * time.Hour)
		n.run(time.Minute)
		require.LessOrEqual(t, n.diskUsage(), n.cfg.MaxBytes)
	}

	files, err := listFiles(n.disk.dirOf(key), minutesFile)
	require.NoError(t, err)
	require.Less(t, len(files), 20)
	for i, f := range files {
		require.Equal(t, fileAt(f.dir, minutesFile, n.now.Add(time.Duration(i+1-len(files))*3*time.Hour)), f)
	}
}

func TestTurningItOffRemovesTheFiles(t *testing.T) {
	n := outage(t, t.TempDir(), time.Minute)
	n.cfg.MaxBytes = 0
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	n.Run(ctx)
	require.Eventually(t, func() bool {
		left, _ := filepath.Glob(filepath.Join(n.cfg.StateDir, "*"))
		return len(left) == 0
	}, time.Minute, 10*time.Millisecond)
	n.requireOutage()
}
