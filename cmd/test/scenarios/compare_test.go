//go:build scenario

package scenarios

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	withoutIndexScans = "-c enable_indexscan=off -c enable_bitmapscan=off"
	disableIndexScans = "ALTER SYSTEM SET enable_indexscan = off;\nALTER SYSTEM SET enable_bitmapscan = off;\nSELECT pg_reload_conf()"
)

// changeBed has room for the requests of all sites.
var changeBed = testbed.Options{
	CPU:        "128",
	Memory:     "256Gi",
	AgentFlags: []string{"--history-min-free=0", "--node-size=80"},
	Long:       true,
}

// TestChangeWindow gates real changes on the exit status of compare.
func TestChangeWindow(t *testing.T) {
	testbed.Run(t, changeBed, func(b *testbed.Bed) {
		b.SetPodWeight(16)
		b.Probe("mooring")
		b.Together(map[string]func(*testbed.Bed){
			"rolling-restart": func(b *testbed.Bed) { passesTheGate(b, "ledger", (*changeSite).rollingRestart, "restart on ledger-1") },
			"switchover":      func(b *testbed.Bed) { passesTheGate(b, "cards", (*changeSite).switchOver, "failover on cards-1") },
			"slower-primary":  slowerPrimaryFailsTheGate,
			"parameter":       parameterFailsTheGate,
		})
	})
}

// openWindow returns when a site has enough history for a change.
func openWindow(b *testbed.Bed, name string, l siteLayout, history time.Duration, edit func(*changeSite)) *changeSite {
	s := openSite(b, name, l)
	s.startTraffic(l)
	edit(s)

	time.Sleep(history)
	return s
}

// withSteadyTimes lets the statements mostly sleep, so that the machine's speed cannot change them.
func withSteadyTimes(s *changeSite) {
	s.release("read", "SELECT balance, pg_sleep(0.01) FROM account WHERE id = ID")
	s.release("write", "UPDATE account SET balance = balance + 1 WHERE id = ID RETURNING pg_sleep(0.01)")
	s.release("report", "SELECT count(*), pg_sleep(0.02) FROM payment WHERE branch = 7")
	s.release("poll", "SELECT value, pg_sleep(0.01) FROM rate")
}

func passesTheGate(b *testbed.Bed, name string, change func(*changeSite), recorded string) {
	s := openWindow(b, name, siteLayout{engine: "postgresql", replica: new("")}, 90*time.Second, withSteadyTimes)
	start := time.Now().Format(time.RFC3339)
	change(s)

	out, passed := s.compare("--change", start)
	require.False(b.T, passed, "there is no evidence yet:\n%s", out)

	out, passed = s.compare("--change", start, "--watch", "--timeout", "10m")
	b.T.Log("\n" + out)
	require.True(b.T, passed)
	assert.Contains(b.T, out, recorded)
	assert.Contains(b.T, out, "Interruption:")

	out, passed = s.compare("--watch", "--timeout", "10m", "-o", "junit")
	assert.True(b.T, passed, "the last recorded change:\n%s", out)
	assert.Contains(b.T, out, `failures="0" errors="0"`)

	out, passed = s.compare("--change", start, "--guard", "max-p99=1ms")
	assert.False(b.T, passed)
	assert.Regexp(b.T, `guard p99 +worse`, out)
}

// awaitWorse also saves the page, beside the logs if those are kept.
func (s *changeSite) awaitWorse(change string) *query.Comparison {
	page := filepath.Join(cmp.Or(os.Getenv("MOORING_TEST_LOGS"), s.T.TempDir()), s.name+".html")
	out, passed := s.compare("--change", change, "--watch", "--timeout", "10m", "-o", "html", "--out", page)
	s.T.Log("\n" + out)
	require.False(s.T, passed)
	require.FileExists(s.T, page)

	r := s.report("--change", change)
	require.Equal(s.T, query.Worse, r.Verdict, r.Reason)
	assert.Regexp(s.T, `(?i)account .*where id = `, r.Statements[0].Text)
	assert.Equal(s.T, "cpu", r.Statements[0].Cause)
	return r
}

func slowerPrimaryFailsTheGate(b *testbed.Bed) {
	l := siteLayout{engine: "postgresql", replica: new(withoutIndexScans), login: true}
	s := openWindow(b, "orders", l, 130*time.Second, func(*changeSite) {})
	s.switchOver()

	r := s.awaitWorse("failover")
	primary := query.Group{Role: "primary"}
	assert.Contains(b.T, r.Differences, query.Difference{Group: primary, Name: "pod", Before: "orders-0", After: "orders-1"})
	assert.Contains(b.T, r.Differences, query.Difference{Group: primary, Name: "enable_indexscan", Before: "on", After: "off"})
}

func parameterFailsTheGate(b *testbed.Bed) {
	s := openWindow(b, "loans", siteLayout{engine: "postgresql", login: true}, 100*time.Second, func(*changeSite) {})
	start := time.Now().Format(time.RFC3339)
	s.sql(disableIndexScans)
	time.Sleep(time.Minute)

	b.Eventually("the report has the setting and the plans", func(c *assert.CollectT) {
		time.Sleep(5 * time.Second)
		out, _ := s.compare("--change", start)
		assert.Contains(c, out, "enable_indexscan changed from on to off")
		assert.Regexp(c, `plan before: .*Index Scan.*\n.*plan after: .*Seq Scan`, out)
	})
	s.awaitWorse(start)
}
