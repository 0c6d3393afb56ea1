//go:build kernel

package network

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestNamespaceFaultsOfOneStatement(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	// Without delayed ACKs, a slow server causes no retransmission, which would count as another hit.
	ipBatch(t, pod.name, "route add "+hostIP+" dev eth0 quickack 1")
	for i, c := range []struct {
		protocol  string
		start     func(context.Context, dbserver.Options) (*dbserver.Server, error)
		prepare   string // stores the value x
		pattern   string
		matching  string // changes the value
		other     string
		wantError string
		read      string
	}{
		{"postgresql", dbserver.StartPostgres, "CREATE TABLE t (id int, a text); INSERT INTO t VALUES (1, 'x')",
			"update t set a = ? where id = ?", "UPDATE t SET a = 'it''s' WHERE id=1", "UPDATE t SET a = 'x'", "syntax error",
			"SELECT a FROM t"},
		{"mysql", dbserver.StartMariaDB, "CREATE DATABASE d; CREATE TABLE d.t (id int, a text); INSERT INTO d.t VALUES (1, 'x')",
			"update d.t set a = ? where id = ?", `/* app */ UPDATE d.t SET a = "it's" WHERE id=1`, "UPDATE d.t SET a = 'x'",
			"error in your SQL syntax", "SELECT a FROM d.t"},
		{"redis", dbserver.StartRedis, "SET k x", "append ? ?", "APPEND k y", "STRLEN k", "unknown command", "GET k"},
	} {
		t.Run(c.protocol, func(t *testing.T) {
			o := dbserver.Options{
				Dir: "/srv/test/netfault-" + c.protocol, Port: 7000 + i, Cgroup: dbserver.Cgroup(t),
				Netns: "/var/run/netns/" + pod.name, Address: podIP,
			}
			t.Cleanup(func() { require.NoError(t, os.RemoveAll(o.Dir)) })
			s, err := c.start(t.Context(), o)
			require.NoError(t, err)
			defer func() { require.NoError(t, s.Stop()) }()
			query := func(statement string) (string, time.Duration) {
				start := time.Now()
				out, err := s.Query(t.Context(), statement)
				require.NoError(t, err)
				require.NotContains(t, out, c.wantError)
				return out, time.Since(start)
			}
			query(c.prepare)

			fail := inject(t, n, pod.rule(change.NetRule{Statement: c.pattern, Protocol: c.protocol, SpoiltPPM: allPackets}))
			require.Contains(t, fmt.Sprint(s.Query(t.Context(), c.matching)), c.wantError)
			value, usual := query(c.read)
			require.Equal(t, "x", value, "the failed statement has no effect")
			require.EqualValues(t, 1, hitsOf(t, n, fail))
			require.NoError(t, n.Remove(fail))

			delay := inject(t, n, pod.rule(change.NetRule{Statement: c.pattern, Protocol: c.protocol, Delay: usual + time.Second}))
			query(c.other)
			require.Zero(t, hitsOf(t, n, delay))
			_, took := query(c.matching)
			require.GreaterOrEqual(t, took, delay.Delay)
			require.Positive(t, hitsOf(t, n, delay))
		})
	}
}

// Other faults are not renewed while a classifier loads, and a slow node must still load it within their lease.
func TestTheStatementClassifierIsCheapToVerify(t *testing.T) {
	g, err := loadGate(change.NetRule{Delay: time.Second, Protocol: "postgresql", Statement: "select count(*) from t"}, 0)
	require.NoError(t, err)
	defer g.objs.Close()
	info, err := g.objs.OnClsEgress.Info()
	require.NoError(t, err)
	verified, _ := info.VerifiedInstructions() // 0 before Linux 5.16
	require.Less(t, verified, uint32(60_000))
}

func TestNamespaceFaultsRejectInvalidStatements(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	before := pod.state(t)
	for _, r := range []change.NetRule{
		{Delay: faultDelay, Statement: "select ?", Protocol: "smtp"},
		{Delay: faultDelay, Statement: "?", Protocol: "mysql"},
		{SpoiltPPM: allPackets},
	} {
		r.Deadline = kernel.BootTime() + time.Hour
		require.ErrorContains(t, n.Set(pod.rule(r)), "statement")
		require.Equal(t, before, pod.state(t))
	}
}
