package rpc

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func TestHistoryTellsNoTextsOfStatements(t *testing.T) {
	begin := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	h := trendbook.History{ID: "orders", Engine: "postgresql", Texts: map[string]string{"00c0ffee": "SELECT salary FROM staff"}}
	for i := range 24 {
		took := trend.Counts{Calls: 1000, Busy: time.Second}
		if i >= 18 {
			took.Busy = 10 * time.Second
		}
		h.Points = append(h.Points, trend.Summary{
			Start: begin.Add(time.Duration(i) * trend.Step), Length: trend.Step, Statements: true, Total: took,
			Digests: []trend.DigestSummary{{ID: "00c0ffee", Counts: took}},
		})
	}

	text := historyToPB(h, begin, begin.Add(24*trend.Step), true).String()
	require.Contains(t, text, "digest 00c0ffee")
	require.NotContains(t, text, "salary")
}

func TestHistoryTellsWhichRoleAServerHad(t *testing.T) {
	begin := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	at := func(s int) time.Time { return begin.Add(time.Duration(s) * time.Second) }
	h := trendbook.History{ID: "orders", Points: []trend.Summary{{Start: begin, Length: time.Minute}}, Roles: []trendbook.RoleStep{
		{Since: at(1), Known: true, Up: true, Role: "replica"}, {Since: at(10), After: at(5), Known: true, Up: true, Role: "primary"},
		{Since: at(20), After: at(15), Known: true}, {Since: at(30), After: at(20)},
	}}
	told := func(since, until int) (all []string) {
		for _, r := range historyToPB(h, at(since), at(until), true).Roles {
			all = append(all,
				fmt.Sprint(r.Since.Seconds-begin.Unix(), r.After.GetSeconds()-begin.Unix(), r.Up != nil, r.GetUp(), " ", r.Role))
		}
		return all
	}
	require.Equal(t, []string{"10 5 true true primary", "20 15 true false ", "30 20 false false "}, told(10, 60))
	require.Equal(t, []string{"10 5 true true primary"}, told(12, 20))
	require.Nil(t, historyToPB(h, at(0), at(60), true).Roles[0].After)
	require.Empty(t, told(0, 1))
}

func TestHistoryHasTheOldestRunningStatement(t *testing.T) {
	step := stepToPB(&trend.Summary{Gauges: trend.Gauges{OldestInFlight: time.Minute, OldestAtWork: 7 * time.Second}})
	require.Equal(t, 7*time.Second, step.GetOldestRunning().AsDuration())
}
