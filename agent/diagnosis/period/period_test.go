package period

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

var end = time.Unix(1e9, 0)

const second = time.Second

// viewOf has one step for each character, with 100 calls a second. A digit is the step's number of deadlocks.
func viewOf(pattern string, change func(i int, s *Step)) *View {
	h := &trendbook.History{Engine: string(state.MySQL)}
	for i, c := range pattern {
		s := Step{Start: end.Add(time.Duration(i-len(pattern)) * trend.Step), Length: trend.Step, Statements: true}
		s.Total.Calls = 1000
		s.Activity.Deadlocks = uint64(max(0, c-'0'))
		if change != nil {
			change(i, &s)
		}
		if c != ' ' {
			h.Points = append(h.Points, s)
		}
	}
	return NewView(h, end.Add(-time.Hour), end)
}

func deadlocks(s *Step) uint64 { return s.Activity.Deadlocks }

func TestRuns(t *testing.T) {
	assert.True(t, Run{1, 3}.Overlaps(Run{3, 4}))
	assert.False(t, Run{1, 2}.Overlaps(Run{3, 4}))
	assert.False(t, Run{3, 4}.Overlaps(Run{1, 2}))
	assert.Equal(t, end.Add(-2*trend.Step), viewOf("..", nil).From)
	for restarts, want := range []Run{{1, 5}, {3, 5}} {
		v := viewOf(".11     111", func(_ int, s *Step) { s.Restarts = restarts })
		assert.Equal(t, want, v.Episode(func(s *Step) bool { return deadlocks(s) > 0 }).Run)
	}
}

func TestRecurring(t *testing.T) {
	for pattern, want := range map[string]string{
		"......111":    "none",
		"......222":    "{6 8} true",
		"......222...": "{6 8} true",
		"......4..4..": "{6 11} true",
		"9.......9":    "none",
		"99.......222": "{9 11} false",
	} {
		got := "none"
		if c, added := viewOf(pattern, nil).Recurring(deadlocks, func(*Step) float64 { return 0.1 }); c != nil {
			got = fmt.Sprint(c.Run, added > 0)
		}
		assert.Equal(t, want, got, pattern)
	}
}

func TestSender(t *testing.T) {
	sender := func(all ...state.Sender) float64 {
		c := Comparison{Before: &Step{}, Now: &Step{Sessions: trend.SessionSummary{Senders: all}}}
		_, share := c.Sender("")
		return share
	}
	assert.InDelta(t, 0.9, sender(state.Sender{User: "a", Count: 9}, state.Sender{User: "b", Count: 1}), 0)
	assert.Zero(t, sender(state.Sender{User: "a", Count: 5}, state.Sender{User: "b", Count: 5}))
	assert.Zero(t, sender(state.Sender{Count: 9}))
}

func TestNothingRisesWithoutABaseline(t *testing.T) {
	assert.False(t, viewOf("...", nil).Compare(Run{0, 2}).Rose(CallRate, 1))
}

func TestALateEventInACoarseStepIsNotBeforeIt(t *testing.T) {
	v := viewOf(".", func(_ int, s *Step) { s.Changes = []state.Change{{Time: s.Start.Add(time.Minute)}} })
	assert.Empty(t, v.Compare(Run{}).Events())
}

func TestWhatIsUsualWork(t *testing.T) {
	for name, c := range map[string]struct {
		steps, listed int
		earlier       uint64
		usual         bool
	}{
		"a job that has just started":   {20, 4, 0, false},
		"a job that has run before":     {20, 4, 2, true},
		"most of a short history":       {20, 12, 0, true},
		"ten minutes of a long history": {200, 61, 0, true},
		"too few calls":                 {20, 1, 2, false},
	} {
		d := trend.DigestSummary{ID: "d", Operation: "select", BeforeCalls: c.earlier, BeforeBusy: second}
		d.Calls = 1
		d.Busy = second
		v := viewOf(strings.Repeat(".", c.steps), func(i int, s *Step) {
			if i >= c.steps-c.listed {
				s.Digests = []trend.DigestSummary{d}
			}
		})
		assert.Equal(t, c.usual, v.Norm().Mean(&d) > 0, name)
	}
}

func TestServerWaits(t *testing.T) {
	for wait, want := range map[string]locktree.Family{
		"row lock": locktree.Standby,
		"commit":   locktree.Standby,
		"LWLock:X": locktree.Latch,
	} {
		s := &Step{Length: second, NamedLoad: []state.NamedLoad{
			{Dimension: state.LoadByWait, Name: wait, Time: 9 * second},
			{Dimension: state.LoadByWait, Name: "IPC:SyncRep", Time: second},
			{Dimension: "user", Name: "lock", Time: time.Minute},
		}}
		assert.Equal(t, want, ServerWaitsOf(s).Family, wait)
	}

	running := []state.RunningStatement{{Age: time.Minute}, {Age: time.Minute, Blocked: true}, {Age: second}}
	assert.InDelta(t, 1, Waiters(&Step{Running: running}), 0)
}

func TestCompleteTimes(t *testing.T) {
	load := state.TimeSplit{Unattributed: 9 * second}
	s := Step{Length: second, LoadSplit: load, CPU: trend.Meter{Known: true, Total: second}}
	s.Digests = []trend.DigestSummary{{Load: &load}}
	s.Waits[trend.Throttled].Total = second
	completeTimes(&s)
	assert.Equal(t, state.TimeSplit{CPU: second, RunQueue: 8 * second}, s.Digests[0].Waits())
	assert.Equal(t, 9*second, load.Unattributed, "the history is shared")

	s = Step{LoadSplit: state.TimeSplit{CPU: 3 * second}, Activity: trend.Activity{LoginTime: second}}
	s.Digests = []trend.DigestSummary{{ID: state.DigestNone, Counts: trend.Counts{Busy: second, Time: s.LoadSplit}}}
	completeTimes(&s)
	assert.Equal(t, 2*second, s.LoadSplit.CPU, "logins are not statements")
}

func TestUnreadErrors(t *testing.T) {
	for name, c := range map[string]struct {
		pattern  string
		sampled  uint64
		unread   state.Unread
		reported trend.ReportedErrors
		want     uint64
	}{
		"a pause":      {pattern: "..", sampled: 50, unread: state.Unread{Encrypted: 1000, Paused: 1000}, want: 50},
		"one error":    {pattern: "..", sampled: 1, unread: state.Unread{Encrypted: 1000, Paused: 1000}},
		"after a gap":  {pattern: ".     .", sampled: 50, unread: state.Unread{Encrypted: 1000, Paused: 1000}},
		"all was read": {pattern: "..", reported: trend.ReportedErrors{Known: true, Count: 9}},
		"the server counts": {
			pattern: "..", unread: state.Unread{Encrypted: 1000}, reported: trend.ReportedErrors{Known: true, Count: 9}, want: 9,
		},
	} {
		v := viewOf(c.pattern, func(i int, s *Step) {
			if i == 0 {
				s.Total.Errors = c.sampled
			} else {
				s.Unread = c.unread
				s.Reported = c.reported
			}
		})
		assert.Equal(t, c.want, v.Steps[1].Total.Errors, name)
		assert.Equal(t, c.reported.Count, v.Steps[1].Reported.Count, name)
	}
}

func TestBlockingReads(t *testing.T) {
	for _, c := range []struct {
		engine       state.Engine
		wait         string
		asleep, left time.Duration
		inFlight     int
	}{
		{state.Redis, "", 9 * second, 0, 1},
		{state.Redis, "", second, second, 1},
		{state.MongoDB, "", 9 * second, second, 1},
		{state.MongoDB, "lock", 9 * second, 10 * second, 2},
		{state.MySQL, "", 9 * second, 10 * second, 2},
	} {
		split := state.TimeSplit{CPU: second, Asleep: c.asleep}
		s := Step{
			Length: trend.Step, Gauges: trend.Gauges{InFlight: 2, OldestInFlight: time.Minute},
			Digests:   []trend.DigestSummary{{ID: state.DigestTLS, Counts: trend.Counts{Time: split}, Load: &split}},
			NamedLoad: []state.NamedLoad{{Dimension: state.LoadByWait, Name: c.wait, Time: second}},
			Running: []state.RunningStatement{
				{Digest: state.DigestTLS, Age: time.Minute}, {Digest: state.DigestTLS, Age: time.Minute, Blocked: true},
			},
		}
		(&View{Engine: c.engine}).removeBlockingReads(&s)
		assert.Equal(t, []any{c.left, c.inFlight, time.Minute}, []any{s.Digests[0].Waits().Total(), s.InFlight, s.OldestInFlight}, c)
	}
}

func TestStandingWaits(t *testing.T) {
	for name, c := range map[string]struct {
		id, operation string
		time          state.TimeSplit
		grows, want   bool
	}{
		"a query that always sleeps": {"d", "select", state.TimeSplit{Asleep: trend.Step}, false, true},
		"an update":                  {"d", "update", state.TimeSplit{Asleep: trend.Step}, false, false},
		"a query at work":            {"d", "select", state.TimeSplit{CPU: trend.Step}, false, false},
		"a growing queue":            {"d", "select", state.TimeSplit{Asleep: trend.Step}, true, false},
		"unknown statements":         {state.DigestOther, "select", state.TimeSplit{Asleep: trend.Step}, false, false},
	} {
		v := viewOf("........", func(i int, s *Step) {
			load := c.time
			if c.grows {
				load.Asleep *= time.Duration(i + 1)
			}
			s.Total.Unfinished = load.Total()
			s.Running = []state.RunningStatement{{Digest: c.id}}
			s.Digests = []trend.DigestSummary{{ID: c.id, Operation: c.operation, Load: &load}}
			s.Digests[0].Unfinished = load.Total()
		})
		assert.Equal(t, c.want, v.Window.Total.Active() == 0, name)
	}
}

func TestACandidateWaitsForItsIdleTwin(t *testing.T) {
	for _, c := range []struct {
		state, holds, asks string
		want               bool
	}{
		{state.SessionIdle, "d", "d", true}, {state.SessionRunning, "d", "d", false},
		{state.SessionIdle, "e", "d", false}, {state.SessionIdle, "d", "e", false},
	} {
		s := &Step{Running: []state.RunningStatement{{Digest: c.asks, Operation: "select"}}}
		s.Sessions.Blocking = &state.Blocking{Chain: []state.ChainLink{{Session: state.Session{State: c.state, Digest: c.holds}}}}
		assert.Equal(t, c.want, isCandidate(s, "d"), c)
	}
}

func TestOnlyStandingWaitsAreRemoved(t *testing.T) {
	for unnamed, removed := range map[bool]int{true: 2, false: 1} {
		s := &Step{
			Running: slices.Repeat([]state.RunningStatement{{Digest: state.DigestTLS, Age: second}}, 3),
			NamedLoad: []state.NamedLoad{
				{Dimension: state.LoadByWait, Name: "User lock"}, {Dimension: state.LoadByWait, Name: "row lock"}, {Name: "User lock"},
			},
		}
		s.Sessions.Advisory = []string{"", "d", "busy"}
		s.Sessions.Blocking = &state.Blocking{Chain: []state.ChainLink{{}, {Depth: 1, Session: state.Session{Wait: "User lock"}}}}
		assert.Equal(t, removed, removeStanding(s, map[string]bool{"": unnamed, "d": true}))
		assert.Len(t, s.Running, 4-removed)
		assert.Len(t, s.NamedLoad, 2)
		assert.Equal(t, second, s.OldestInFlight)
		assert.Equal(t, unnamed, s.Sessions.Blocking == nil)
	}
}

func TestTouches(t *testing.T) {
	const query = "select a, branch from Person p join public.ledger_? l on l.a = p.a where b in (c, d) order by a, b"
	touches := func(kind state.ChangeKind, text string) bool {
		v := viewOf("0", nil)
		v.History.Texts = map[string]string{"query": query, "change": text}
		return v.Touches(state.Change{Kind: kind, Digest: "change"}, "query")
	}
	for text, want := range map[string]bool{
		"alter table if exists only s.person add column region text": true,
		"alter table branch add column region text, add person int":  false,
		"alter table a add foreign key (x) references person (y)":    true,
		"alter table a drop index i":                                 false,
		"create unique index concurrently i on only ledger_0007 (a)": true,
		"create temporary table t (a int, person int)":               false,
		"create or replace view v as select a from person":           false,
		"drop table if exists a, person cascade":                     true,
		"rename table a to b, c to person":                           true,
		"truncate table a, person":                                   true,
		"drop index i on t":                                          false,
		"drop index i":                                               true,
		"create or replace function f() returns table (a int)":       true,
		"create publication p for all tables":                        true,
		"create sequence s":                                          false,
		"":                                                           false,
	} {
		assert.Equal(t, want, touches(state.ChangeDDL, text), text)
	}

	assert.True(t, touches(ChangeWrite, "delete from ledger_? where a < ?"))
	assert.False(t, touches(ChangeWrite, "insert into archive select * from person"))
}
