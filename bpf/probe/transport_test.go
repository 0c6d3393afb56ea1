package probe

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestOnlyRemoteReadableConnectionsCountAsPlain(t *testing.T) {
	for name, c := range map[string]struct {
		client, operation string
		flags             uint32
		state             uint8
		want              Open
	}{
		"remote":             {"10.0.0.8", "select", 0, statePlaintext, Open{RemotePlain: 1}},
		"loopback":           {"127.0.0.1", "select", 0, statePlaintext, Open{}},
		"IPv6 loopback":      {"::1", "select", 0, statePlaintext, Open{}},
		"unix socket":        {"", "select", 0, statePlaintext, Open{}},
		"login":              {"10.0.0.8", "auth", 0, statePlaintext, Open{}},
		"compressed":         {"10.0.0.8", "other", connCompressed, statePlaintext, Open{}},
		"not understood":     {"10.0.0.8", "other", 0, stateUnclear, Open{}},
		"unread TLS":         {"10.0.0.8", "tls", 0, stateTLSUnread, Open{Encrypted: 1}},
		"TLS with text read": {"10.0.0.8", "select", 0, stateTLSRead, Open{Encrypted: 1}},
	} {
		conn := queryCoreConnection{Sent: 1, Flags: c.flags, State: c.state, Operation: uint8(slices.Index(operationNames(), c.operation))}
		if c.client != "" {
			conn.Family = unix.AF_INET6
			conn.Address = netip.MustParseAddr(c.client).As16()
		}
		var got Open
		got.addTransport(&conn)
		require.Equal(t, c.want, got, name)
	}
}
