package exhaust

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestConnectionFloodSupportsBothAddressFamilies(t *testing.T) {
	for _, to := range []string{"127.0.0.1:5432", "[::ffff:127.0.0.1]:5432"} {
		family, address := socketAddress(netip.MustParseAddrPort(to))
		require.Equal(t, unix.AF_INET, family)
		require.Equal(t, &unix.SockaddrInet4{Port: 5432, Addr: [4]byte{127, 0, 0, 1}}, address)
	}
	family, address := socketAddress(netip.MustParseAddrPort("[::1]:5432"))
	require.Equal(t, unix.AF_INET6, family)
	require.Equal(t, &unix.SockaddrInet6{Port: 5432, Addr: [16]byte{15: 1}}, address)
}
