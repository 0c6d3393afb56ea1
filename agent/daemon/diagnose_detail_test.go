package daemon

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/peer"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/rpc"
)

func TestDetailHasTrendsAndTheCPULimit(t *testing.T) {
	r, err := twoTenants(t).Diagnose(t.Context(), &agentpb.DiagnoseRequest{Namespace: "shop", Pod: "orders-0", Detail: true})
	require.NoError(t, err)
	require.NotContains(t, r.String(), "payroll")
	require.InDelta(t, 0.1, r.Digests[0].Trend[rpc.TrendPoints-1], 0.001)
	require.EqualValues(t, 1000, r.Steps[0].CpuLimitMillicores)
}

func TestOnlyTheLocalSocketDiagnosesAServerOutsideAPod(t *testing.T) {
	a := bareAgent(t)
	for second := 0; second <= 60; second += 10 {
		snap := busy(diagnosisStart.Add(time.Duration(second)*time.Second), second)
		a.trends.Add(snap)
		a.snapshots.Publish(snap)
	}

	diagnose := func(listener net.Addr) error {
		ctx := peer.NewContext(t.Context(), &peer.Peer{LocalAddr: listener})
		_, err := NewServer(a, nil).Diagnose(ctx, &agentpb.DiagnoseRequest{Instance: "shop/orders-0/pg"})
		return err
	}
	require.NoError(t, diagnose(&net.UnixAddr{Net: "unix"}))
	require.ErrorContains(t, diagnose(&net.TCPAddr{}), "no history")
}
