package agent

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/internal/nodetest"
	"github.com/mooring-dev/mooring/agent/pods"
	"github.com/mooring-dev/mooring/agent/state"
)

func TestDoctorSaysWhereTheAPIServerIsSpared(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a = f.inCluster(t, a, nodetest.APIServer{WhereErr: errors.New("forbidden")})
	a.tick(t.Context())
	require.Equal(t, state.Capability{
		Name: "api-server-spared", Detail: "network faults exclude only the API server address that this agent uses, and pods might use others: forbidden",
	}, a.Snapshot().Capability("api-server-spared"))
	*f.API = nodetest.APIServer{WhereErr: errors.New("away"), Where: pods.Whereabouts{
		Service: []netip.Addr{netip.MustParseAddr("10.96.0.1")}, Machines: []netip.AddrPort{netip.MustParseAddrPort("192.168.0.7:6443")},
	}}
	a.tick(t.Context())
	require.Equal(t, state.Capability{Name: "api-server-spared", OK: true, Detail: "network faults exclude the API server at 10.96.0.1, 192.168.0.7:6443"},
		a.Snapshot().Capability("api-server-spared"))
}
