package rpc

import (
	"context"
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// ownAddress is one of this machine that is not for itself alone.
func ownAddress(t *testing.T) netip.Addr {
	t.Helper()
	all, err := net.InterfaceAddrs()
	require.NoError(t, err)
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() && !p.Addr().IsLoopback() &&
			!p.Addr().IsLinkLocalUnicast() {
			return p.Addr()
		}
	}
	t.Fatalf("this machine has no address in a network: %v", all)
	return netip.Addr{}
}

func TestRemoteInstanceReachability(t *testing.T) {
	s := NewServer(nil, nil)
	l, err := net.Listen("tcp", netip.AddrPortFrom(ownAddress(t), 0).String())
	require.NoError(t, err)
	r, err := s.Reach(t.Context(), &agentpb.ReachRequest{Address: l.Addr().String()})
	require.NoError(t, err)
	require.True(t, r.GetReached())
	require.NoError(t, l.Close())
	r, err = s.Reach(t.Context(), &agentpb.ReachRequest{Address: l.Addr().String()})
	require.NoError(t, err)
	require.False(t, r.GetReached())
	require.Contains(t, r.GetError(), "refused")
	// The canceled context prevents a connection even if the check is broken.
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, bad := range []string{
		"", "db:5432", "10.1.2.3", "127.0.0.1:22", "[::ffff:127.0.0.1]:22", "169.254.7.7:5432", "0.0.0.0:1", "10.1.2.3:0", "224.0.0.1:1",
	} {
		_, err := s.Reach(canceled, &agentpb.ReachRequest{Address: bad})
		require.Equal(t, codes.InvalidArgument, status.Code(err), bad)
	}
}
