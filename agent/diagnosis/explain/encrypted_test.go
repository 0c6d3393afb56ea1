package explain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// encrypted is like calm, but no request is read.
func encrypted(engine state.Engine, changes ...func(*trend.Summary)) trendbook.History {
	h := calm(6, changes...)
	h.Engine = string(engine)
	for i := range h.Points {
		p := &h.Points[i]
		p.Unread.Encrypted = p.Total.Calls
		p.Reported.Known = true
		p.Digests = []trend.DigestSummary{{ID: state.DigestTLS, Counts: p.Total}}
	}
	return h
}

func unanswered(p *trend.Summary) {
	p.Running = slices.Repeat([]state.RunningStatement{{Digest: state.DigestTLS, Age: time.Minute}}, 4)
	p.InFlight = 6
	p.OldestInFlight = time.Minute
	p.OldestAtWork = time.Minute
}

func standstill(p *trend.Summary) { p.Total = trend.Counts{} }

func countedByServer(code string, n uint64) func(*trend.Summary) {
	return func(p *trend.Summary) {
		p.Reported = trend.ReportedErrors{Known: true, Count: n, Codes: []trend.Code{{Code: code, Count: n}}}
	}
}

func TestUnreadSleepAloneIsNoWarning(t *testing.T) {
	polling := spending(orders, 8, state.TimeSplit{Asleep: 36 * seconds})
	busyThread := spending(orders, 0, state.TimeSplit{CPU: 4 * seconds})
	routine := encrypted(state.PostgreSQL)
	for i := range routine.Points {
		countedByServer(state.CodeRollback, 1000)(&routine.Points[i])
	}

	for name, h := range map[string]trendbook.History{
		"Redis workers":              encrypted(state.Redis, polling, busyThread, unanswered),
		"Redis workers without jobs": encrypted(state.Redis, standstill, unanswered),
		"change streams":             encrypted(state.MongoDB, polling),
		"a leader election":          encrypted(state.PostgreSQL, unanswered),
		"GET_LOCK with a timeout":    encrypted(state.MySQL, polling),
		"a pool that rolls back":     routine,
	} {
		assert.Empty(t, warnings(h), name)
	}
}

func TestIncidentsInsideUnreadTLS(t *testing.T) {
	working := func(p *trend.Summary) {
		p.Running = []state.RunningStatement{{Digest: state.DigestTLS, Age: time.Minute}}
		p.Sessions.Unread = &state.Session{State: state.SessionRunning, Age: time.Minute, Text: "query shop.orders"}
	}
	for says, h := range map[string]trendbook.History{
		"probably on a lock":      encrypted(state.PostgreSQL, standstill, unanswered),
		"fail or are rolled back": encrypted(state.PostgreSQL, countedByServer(state.CodeRollback, 2000)),
		"most of them 1461":       encrypted(state.MySQL, countedByServer("1461", 2000)),
		"most of them OOM":        encrypted(state.Redis, countedByServer("OOM", 700)),
		"the server has counted":  encrypted(state.MongoDB, countedByServer(state.CodeOther, 700)),
		"query shop.orders":       encrypted(state.MongoDB, working),
	} {
		if all := warnings(h); assert.Len(t, all, 1, says) {
			assert.Contains(t, fmt.Sprint(all[0].Title, all[0].Evidence), says)
		}
	}
}

func TestUnreadStatementsAreNotCalledFine(t *testing.T) {
	h := encrypted(state.PostgreSQL, func(p *trend.Summary) { p.Waits[trend.IO].Total = 7 * seconds })
	assert.Contains(t, fmt.Sprint(page(h)), "effect on encrypted statements is unknown")
	assert.Contains(t, fmt.Sprint(page(h)), "set statements.tlsText")
	h.TLSText = true
	assert.NotContains(t, fmt.Sprint(page(h)), "statements.tlsText")
}

func TestErrorsLastThroughAPause(t *testing.T) {
	h := calm(12, failing("42703", 500))
	for i := range h.Points {
		if p := &h.Points[i]; i%4 > 0 {
			p.Unread = state.Unread{Encrypted: p.Total.Calls, Paused: p.Total.Calls}
			p.Total.Errors = 0
			p.Codes = nil
		}
	}

	all := warnings(h)
	require.Len(t, all, 1)
	assert.Contains(t, all[0].Title, "about 25% of statements fail, most of them 42703")
	assert.Zero(t, all[0].Until)
}

func TestALoginStormDoesNotDependOnTheSpeedOfTheCPU(t *testing.T) {
	for each, want := range map[time.Duration]int{8 * time.Millisecond: 1, 2 * time.Millisecond: 1, time.Millisecond / 5: 0} {
		h := calm(6, func(p *trend.Summary) {
			p.Activity.Logins = 150
			p.Activity.LoginTime = 150 * each
		})
		for i := range h.Points {
			p := &h.Points[i]
			p.Total = trend.Counts{}
			p.Digests = nil
			spend(p, orders, 900, state.TimeSplit{CPU: 900 * each / 20})
		}
		assert.Len(t, warnings(h), want, each)
	}
}

// The server describes no statement that takes less than a second, but the sampled sessions have names.
func TestTheSourceOfShortHeavyStatementsInsideUnreadTLS(t *testing.T) {
	heavy := spending(orders, 60, state.TimeSplit{CPU: 20 * seconds, RunQueue: 20 * seconds})
	load := func(dimension string, names ...string) func(*trend.Summary) {
		return func(p *trend.Summary) {
			for _, name := range names {
				share := 40 * seconds / time.Duration(len(names))
				p.NamedLoad = append(p.NamedLoad, state.NamedLoad{Dimension: dimension, Name: name, Time: share})
			}
		}
	}
	evidence := func(identify bool, changes ...func(*trend.Summary)) string {
		h := encrypted(state.MongoDB, append(changes, heavy)...)
		found := Explain(h, Options{Now: now, Since: DefaultSince, Identify: identify}).Findings
		require.NotEmpty(t, found)
		require.Equal(t, KindHeavy, found[0].Kind)
		return fmt.Sprint(found[0].Evidence)
	}
	export := load("application", "export")
	client := load("client", "10.1.0.7")
	const source = "of the added load, including waits: "
	assert.Contains(t, evidence(true, export, client), "100% "+source+`application "export"`)
	assert.Contains(t, evidence(true, load("application", state.LoadUnknown), client), source+"from 10.1.0.7")
	assert.NotContains(t, evidence(true, load("application", "export", "web")), source)
	assert.NotContains(t, evidence(false, export, client), source)
}
