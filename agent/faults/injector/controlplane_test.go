package injector

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestNetworkFaultsLeaveTheAPIServerAloneWhereverItIs(t *testing.T) {
	service := netip.MustParseAddr("10.96.0.1")
	machine := netip.MustParseAddrPort("192.168.0.1:6443")
	known := fakenode.APIServer{Where: discovery.Whereabouts{Service: []netip.Addr{service}, Machines: []netip.AddrPort{machine}}}
	own := netip.MustParseAddrPort("10.96.0.1:443")
	away := fakenode.APIServer{WhereErr: errors.New("away")}
	for name, c := range map[string]struct {
		server fakenode.APIServer
		own    netip.AddrPort
		peers  []string
		ports  []uint16
		spared []netip.AddrPort
		says   string
	}{
		"everybody else":                {known, own, nil, nil, []netip.AddrPort{machine, own}, ""},
		"its network":                   {known, machine, []string{"192.168.0.0/16"}, nil, []netip.AddrPort{machine}, ""},
		"what else is on its machine":   {known, machine, []string{"192.168.0.1/32"}, nil, []netip.AddrPort{machine}, ""},
		"another port of its machine":   {known, machine, []string{"192.168.0.1/32"}, []uint16{6443, 5432}, []netip.AddrPort{machine}, ""},
		"its port of its machine alone": {known, machine, []string{"192.168.0.1/32"}, []uint16{6443}, nil, "which faults never affect"},
		"its Service alone":             {known, own, []string{"10.96.0.1/32"}, nil, nil, "which faults never affect"},
		"it has not answered":           {away, own, nil, nil, []netip.AddrPort{own}, ""},
		"nobody knows where it is":      {away, netip.AddrPort{}, []string{"10.0.0.0/8"}, nil, nil, "no API server address is known"},
	} {
		t.Run(name, func(t *testing.T) {
			h := &netHandler{excluded: func(*change.NetRule) ([]netip.Addr, []netip.AddrPort, error) {
				w, err := locateAPIServer(c.server, c.own)
				return w.Service, w.Machines, err
			}}
			r := &change.NetRule{Ports: c.ports}
			for _, p := range c.peers {
				r.Peers = append(r.Peers, netip.MustParsePrefix(p))
			}

			err := h.setExclusions(r)
			if c.says != "" {
				require.ErrorContains(t, err, c.says)
				return
			}

			require.NoError(t, err)
			require.Equal(t, c.server.Where.Service, r.Spared)
			require.Equal(t, c.spared, r.SparedPorts)
		})
	}
}
