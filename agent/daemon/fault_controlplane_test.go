package daemon

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestDoctorSaysWhereTheAPIServerIsSpared(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a = f.inCluster(t, a, fakenode.APIServer{WhereErr: errors.New("forbidden")})
	a.tick(t.Context())
	require.Equal(t, state.Capability{
		Name:   "api-server-spared",
		Detail: "network faults exclude only the API server address that this agent uses, and pods might use others: forbidden",
	}, a.Snapshot().Capability("api-server-spared"))
	*f.API = fakenode.APIServer{WhereErr: errors.New("away"), Where: discovery.Whereabouts{
		Service: []netip.Addr{netip.MustParseAddr("10.96.0.1")}, Machines: []netip.AddrPort{netip.MustParseAddrPort("192.168.0.7:6443")},
	}}
	a.tick(t.Context())
	require.Equal(t, state.Capability{
		Name:   "api-server-spared",
		OK:     true,
		Detail: "network faults exclude the API server at 10.96.0.1, 192.168.0.7:6443",
	},
		a.Snapshot().Capability("api-server-spared"))
}
