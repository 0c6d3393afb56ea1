//go:build kernel

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// begin starts a fault that must begin.
func (n *node) begin(db *dbserver.Database, uid, kind string, d time.Duration, params map[string]string) *agentpb.Fault {
	n.t.Helper()
	r, err := n.apply(&agentpb.ApplyRequest{Uid: uid, Instance: id(db), Desired: &agentpb.ApplyRequest_Fault{
		Fault: &agentpb.FaultSpec{Kind: kind, Params: params, Duration: durationpb.New(d)},
	}})
	require.NoError(n.t, err)
	return r.GetFault()
}

// lowered are the limits that faults lower, of one server.
func lowered(t *testing.T, db *dbserver.Database) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, f := range []string{"cpu.max", "memory.high", "pids.max", "io.max"} {
		b, err := os.ReadFile(filepath.Join(db.Cgroup, f))
		require.NoError(t, err)
		all[f] = strings.TrimSpace(string(b))
	}
	return all
}

// limits lowers each limit of orders and has it put back.
func (n *node) limits(t *testing.T) {
	before := lowered(t, n.orders)
	neighbour := lowered(t, n.ledger)
	for kind, c := range map[string]struct {
		file   string
		params map[string]string
	}{
		"cpu-throttle":    {"cpu.max", map[string]string{"cpu": "0.2"}},
		"memory-pressure": {"memory.high", map[string]string{"percent": "90"}},
		"thread-limit":    {"pids.max", nil},
		"disk-throttle":   {"io.max", map[string]string{"riops": "50", "wiops": "none"}},
	} {
		t.Run(kind, func(t *testing.T) {
			n.begin(n.orders, kind, kind, time.Minute, c.params)
			for file, value := range lowered(t, n.orders) {
				require.Equal(t, file == c.file, value != before[file], "%s is %q", file, value)
			}
			require.Equal(t, neighbour, lowered(t, n.ledger))
			require.NoError(t, ping(n.orders))
			r, err := n.apply(&agentpb.ApplyRequest{Uid: kind, Withdraw: true})
			require.NoError(t, err)
			require.True(t, r.GetFault().GetVerified(), r.GetFault().GetError())
			require.Empty(t, r.GetFault().GetResidue())
			require.Equal(t, before, lowered(t, n.orders))
		})
	}
}

// kills sends the server of orders a signal. It does not come back.
func (n *node) kills(t *testing.T) {
	require.NoError(t, ping(n.orders))
	f := n.begin(n.orders, "f-signal", "process-kill", time.Minute, nil)
	require.Equal(t, "ended", f.GetPhase())
	require.Equal(t, "done", f.GetReason())
	require.Eventually(t, func() bool { return len(dbserver.PIDs(t, n.orders.Cgroup)) == 0 }, 45*time.Second, 20*time.Millisecond)
	require.NoError(t, ping(n.ledger), "the neighbour answers")
}
