package history

import (
	"bytes"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

var night = time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)

const (
	key        = "shop/orders-0/pg"
	digestText = "select * from salaries where id = ?"
	lockText   = "lock table salaries"
)

// node is the history of an agent with one instance, which has ten calls per second.
type node struct {
	*writer
	t       testing.TB
	now     time.Time
	monitor *incidents.Monitor
	in      state.InstanceStatus
	noText  bool
	seconds int
}

func newNode(t testing.TB, dir string) *node {
	n := &node{t: t, now: night}
	n.in.Instance = state.Instance{ID: key, Name: "orders-0", Namespace: "shop", Pod: "orders-0", Container: "pg", MainPID: 1}
	n.start(Config{StateDir: dir, MaxBytes: DefaultMiB << 20, Log: slog.New(slog.DiscardHandler)})
	return n
}

func (n *node) start(c Config) {
	c.Book = trendbook.NewBook()
	n.monitor = incidents.NewMonitor(c.Book)
	c.Incidents = n.monitor.Incidents
	c.Resume = n.monitor.Resume
	c.Baselines = &n.monitor.Baselines
	n.writer = newWriter(New(c))
	n.timeout = time.Hour // a busy machine must not cut reads short
	n.round(n.now, true)
}

func (n *node) restart() {
	n.stop(n.now)
	n.start(n.cfg)
}

func (n *node) run(length time.Duration) { n.block(length, "", 0) }

// block lets so many statements wait for an application.
func (n *node) block(length time.Duration, application string, waiting int) {
	for since := n.now; n.now.Sub(since) < length; n.now, n.seconds = n.now.Add(time.Second), n.seconds+1 {
		in := n.in
		calls := uint64(10 * n.seconds)
		in.Operations = []state.Operation{{Name: "select", Count: calls}}
		in.Statements = &state.Statements{Digests: []state.Digest{{ID: "d", Text: digestText, Duration: state.Distribution{Count: calls}}}}

		in.Sessions = (&state.Sessions{NoText: n.noText})
		if waiting > 0 {
			root := state.ChainLink{
				Session:    state.Session{Application: application, Client: application, Text: lockText},
				EndCommand: "KILL 7",
			}
			in.Sessions.Blocking = &state.Blocking{Time: n.now, Waiting: waiting, Longest: n.now.Sub(since), Chain: []state.ChainLink{root}}
		}

		snap := &state.Snapshot{Time: n.now, Instances: []state.InstanceStatus{in}}
		n.cfg.Book.Add(snap)
		n.monitor.Update(n.t.Context(), snap)
		if every := int(roundInterval.Seconds()); n.seconds%every == 0 {
			n.round(n.now, n.seconds/every%flushRounds == 0)
		}
	}
}

// wait lets time pass without the instance.
func (n *node) wait(length time.Duration) {
	for end := n.now.Add(length); n.now.Before(end); {
		n.now = n.now.Add(clockTrust)
		n.round(n.now, true)
	}
}

func (n *node) query() Query {
	return Query{Identity: n.Identities()[0], From: night, To: night.Add(time.Hour)}
}

// read returns the first hour, and checks that its steps are right.
func (n *node) read() Period {
	n.t.Helper()
	p, err := n.Read(n.t.Context(), n.query())
	require.NoError(n.t, err)
	for i, s := range p.Points {
		require.InDelta(n.t, 10, s.Rate(s.Total.Calls), 1e-9)
		require.True(n.t, i == 0 || !s.Start.Before(p.Points[i-1].End()), "steps overlap")
	}
	return p
}

func (p Period) covered() time.Duration { return trend.Merge(p.Points, 0).Length }

// walk visits all that is stored, and checks that it is private.
func (n *node) walk(visit func(path string, info fs.FileInfo)) {
	require.NoError(n.t, filepath.Walk(filepath.Join(n.cfg.StateDir, Dir), func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			require.Zero(n.t, info.Mode()&0o077, path)
			visit(path, info)
		}
		return err
	}))
}

func (n *node) diskUsage() (sum int64) {
	n.walk(func(_ string, info fs.FileInfo) { sum += 512 * info.Sys().(*syscall.Stat_t).Blocks })
	return sum
}

func (n *node) diskContains(text string) (found bool) {
	n.walk(func(path string, _ fs.FileInfo) {
		data, _ := os.ReadFile(path) // it fails for a directory
		found = found || bytes.Contains(data, []byte(text))
	})
	return found
}
