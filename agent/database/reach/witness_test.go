package reach

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// listen starts a server. Without serve, it is frozen.
func listen(t *testing.T, serve func(net.Conn)) netip.AddrPort {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for serve != nil {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serve(conn)
			conn.Close()
		}
	}()
	return netip.MustParseAddrPort(l.Addr().String())
}

func greet(conn net.Conn) {
	io.WriteString(conn, "greeting")
	io.Copy(io.Discard, conn)
}

func TestOnlyAFrozenServerIsSilent(t *testing.T) {
	requireTLS := func(conn net.Conn) { tls.Server(conn, &tls.Config{}).Handshake() }
	requireHeader := func(conn net.Conn) {
		bufio.NewReader(conn).ReadString('\n')
		greet(conn)
	}
	for name, c := range map[string]struct {
		wire  state.Wire
		serve func(net.Conn)
		want  string
	}{
		"greeting":          {state.WireMySQL, greet, agentpb.ReachAnswered},
		"PROXY protocol":    {state.WireMySQL, requireHeader, agentpb.ReachAnswered},
		"Redis with TLS":    {state.WireRedis, requireTLS, agentpb.ReachAnswered},
		"MongoDB with TLS":  {state.WireMongoDB, requireTLS, agentpb.ReachAnswered},
		"frozen PostgreSQL": {state.WirePostgreSQL, nil, agentpb.ReachSilent},
		"frozen MySQL":      {state.WireMySQL, nil, agentpb.ReachSilent},
		"unknown protocol":  {"grpc", nil, agentpb.ReachOpen},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := listen(t, c.serve)
			// On a slow machine, a server can miss the timeout.
			require.EventuallyWithT(t, func(attempt *assert.CollectT) {
				outcome, err := new(Witness).Test(t.Context(), address, c.wire, "")
				assert.NoError(attempt, err)
				assert.Equal(attempt, c.want, outcome)
			}, time.Minute, time.Second)
		})
	}
}

func TestMySQLHandshakesAreLimitedForEachRun(t *testing.T) {
	const maxConnectErrors = 100
	w := &Witness{}
	address := listen(t, greet)
	outcomes := map[string]int{}
	for range maxConnectErrors {
		outcome, err := w.Test(t.Context(), address, state.WireMySQL, "first")
		require.NoError(t, err)
		outcomes[outcome]++
	}

	require.Equal(t, 24, outcomes[agentpb.ReachAnswered]+outcomes[agentpb.ReachSilent])
	outcome, err := w.Test(t.Context(), address, state.WireMySQL, "restarted")
	require.NoError(t, err)
	require.NotEqual(t, agentpb.ReachOpen, outcome)
}
