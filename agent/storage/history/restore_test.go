package history

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

var stops = map[string]func(*node){"exit": (*node).restart, "kill": func(n *node) { n.start(n.cfg) }}

func (n *node) findings() []state.Finding {
	snap := &state.Snapshot{Instances: []state.InstanceStatus{n.in}}
	n.monitor.Report(snap)
	require.NotNil(n.t, snap.Instances[0].Diagnosis)
	return snap.Instances[0].Diagnosis.Findings
}

func TestARestartDoesNotSplitAnIncident(t *testing.T) {
	for name, stop := range stops {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, t.TempDir())
			n.run(2 * time.Minute)
			since := n.now
			for _, down := range []time.Duration{3 * time.Second, 5 * time.Minute} {
				n.block(time.Minute, "payroll", 8)
				stop(n)
				n.now = n.now.Add(down)
			}

			n.block(20*time.Second, "payroll", 1)
			require.Len(t, n.findings(), 1)
			require.WithinDuration(t, since, n.findings()[0].Since, 0)
			n.block(20*time.Second, "payroll", 1)
			until := n.now
			n.run(time.Minute)
			n.restart()
			all := n.read().Incidents
			require.Len(t, all, 1)
			require.WithinDuration(t, since, all[0].Since, 0)
			require.WithinDuration(t, until, all[0].Until, trend.Step)
			require.Equal(t, 8, all[0].Blocking.Waiting, "its worst moment")
			require.Contains(t, fmt.Sprint(all[0].Evidence), lockText)
			n.HideTexts(n.Identities()[0])
			n.restart()
			require.False(t, n.diskContains("salaries"))
		})
	}
}

func TestOnlyTheSameProblemContinuesAnIncident(t *testing.T) {
	for name, c := range map[string]struct {
		down, calm time.Duration
		blocker    string
	}{
		"another blocker": {time.Minute, 0, "cleanup"},
		"after a pause":   {time.Minute, time.Minute, "payroll"},
		"a quick restart": {time.Second, time.Minute, "payroll"},
		"much later":      {20 * time.Minute, 0, "payroll"},
	} {
		n := newNode(t, t.TempDir())
		n.run(2 * time.Minute)
		n.block(time.Minute, "payroll", 8)
		n.restart()
		n.now = n.now.Add(c.down)
		n.run(c.calm)
		n.block(time.Minute, c.blocker, 8)
		all := n.read().Incidents
		require.Len(t, all, 2, name)
		require.Contains(t, fmt.Sprint(all[0].Evidence), "may have lasted longer", name)
	}
}

func TestARestartRepeatsNoIncident(t *testing.T) {
	n := outage(t, t.TempDir(), time.Minute)
	n.restart()
	n.run(time.Minute)
	require.Len(t, n.findings(), 1)
	require.NotZero(t, n.findings()[0].Until, "it ended before the restart")
	n.requireOutage()
}

// requireProfile checks that each stored call is in the profile once.
func (n *node) requireProfile() {
	n.t.Helper()
	h, err := n.cfg.Book.HistoryWithRestored(key)
	require.NoError(n.t, err)
	require.WithinDuration(n.t, night, h.Days[0].From, 0)
	require.InDelta(n.t, n.read().covered(), h.Days[0].Observed, float64(time.Minute))
	require.EqualValues(n.t, 10*h.Days[0].Observed.Seconds(), h.Days[0].Digests[0].Calls)
}

func TestARestartKeepsTheFindingsOfTheLastHour(t *testing.T) {
	n := newNode(t, t.TempDir())
	n.run(3 * time.Minute)
	n.block(time.Minute, "payroll", 5)
	n.run(20 * time.Minute)
	before := n.findings()
	require.Len(t, before, 1)

	n.restart()
	n.run(2 * time.Minute)

	after := n.findings()
	require.Len(t, after, 1)
	require.Equal(t, before[0].Kind, after[0].Kind)
	require.WithinDuration(t, before[0].Until, after[0].Until, time.Minute)

	n.run(40 * time.Minute)
	require.Empty(t, n.findings())
}

func TestARestartKeepsTheBaseline(t *testing.T) {
	for name, stop := range stops {
		n := newNode(t, t.TempDir())
		n.run(20 * time.Minute)
		stop(n)
		n.run(21 * time.Second)
		require.Empty(t, n.findings(), name)
		n.requireProfile()
		h, err := n.cfg.Book.HistoryWithRestored(key)
		require.NoError(t, err)
		require.Equal(t, n.read().covered(), trend.Merge(h.Points, 0).Length, name)
	}
}

func TestACorruptProfileIsRebuiltFromTheSteps(t *testing.T) {
	n := outage(t, t.TempDir(), time.Minute)
	n.restart()
	require.NoError(t, os.WriteFile(fileAt(n.disk.dirOf(key), profileFile, night).path(), []byte("corrupt"), 0o600))
	n.run(21 * time.Second)
	require.ErrorContains(t, n.Err(), "corrupt")
	n.requireProfile()
}

func TestAnUpgradeBuildsTheProfileFromTheSteps(t *testing.T) {
	for _, dir := range []string{"testdata/release-v0.6.0", "testdata/release-v0.6.0/merged"} {
		n := newNode(t, contract.Copy(t, dir))
		n.now = night.Add(7 * day)
		n.run(time.Minute)
		n.requireProfile()
		require.Len(t, n.read().Days, 1, "a past period has the profile of its own time")
	}
}

func TestCompatProfile(t *testing.T) {
	const name = "profile"
	want := trendbook.Day{
		From: night, Until: night.Add(time.Hour), Observed: time.Minute, Hours: 1, Calls: 2, Unnamed: 3,
		Digests: []trendbook.DayDigest{
			{Key: 1, First: 2, HeavyHours: 3, Calls: 4, TimedCalls: 5, Rows: 6, BusySeconds: 7, CPUSeconds: 8},
		},
	}
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		n := newNode(t, stateDir(t, dir, name))
		b := batch{dir: n.disk.dirOf(key), files: map[file]records{}}
		require.NoError(t, b.addDay(want))
		require.NoError(t, n.commit(trendbook.Identity{Key: key}, b))
	}, func(t *testing.T, dir string) {
		require.Equal(t, []trendbook.Day{want}, newNode(t, stateDir(t, dir, name)).read().Days)
	})
}
