//go:build kernel

package activeprobe

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// peerProbe is a prober that records the transport of each login and what it stores for the next agent.
type peerProbe struct {
	*Prober
	saved  atomic.Pointer[[]byte]
	mu     sync.Mutex
	logins []string
}

func startPeerProbe(t *testing.T, s *dbserver.Server, password string, saved []byte) *peerProbe {
	p := &peerProbe{Prober: New(&own{user: "mooring", password: password}, Dialer("/proc"))}
	e := p.engines[state.PostgreSQL]
	e.login = func(conn net.Conn, t Target, l *Login) (session, error) {
		p.mu.Lock()
		p.logins = append(p.logins, conn.RemoteAddr().Network())
		p.mu.Unlock()
		return loginPostgres(conn, t, l)
	}
	p.engines[state.PostgreSQL] = e
	require.NoError(t, p.Restore(saved, func(data []byte) { p.saved.Store(&data) }))
	spec := state.ProbeSpec{Secret: "s", Read: time.Second, Write: state.WriteOff, TLS: state.TLSDisable}
	p.Set([]Target{target("p", state.PostgreSQL, s, spec)})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx) }()
	t.Cleanup(func() { cancel(); require.NoError(t, <-done) })
	return p
}

func (p *peerProbe) requireLogins(t *testing.T, failed int, transports ...string) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	require.Equal(t, transports, p.logins)
	p.refusals.mu.Lock()
	defer p.refusals.mu.Unlock()
	require.Equal(t, failed, p.refusals.by["p"].Count)
}

func TestProbeUsesTCPIfTheSocketRequiresPeerAuthentication(t *testing.T) {
	s, err := dbserver.StartPostgres(t.Context(), dbserver.Options{
		Root: tree(), Dir: dir(t, "pg-peer"), Address: "127.0.0.1", Port: int(dbserver.Port(t)), Args: mapped(),
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, postgresSetup)
	setRules := func(tcp string) {
		const loaded = "SELECT pg_conf_load_time()"
		before := query(t, s, loaded)
		hba := "local all mooring peer\nhost all mooring all " + tcp + "\nlocal all all trust\nhost all all all trust\n"
		require.NoError(t, os.WriteFile(filepath.Join("/", tree(), s.Dir, "pg_hba.conf"), []byte(hba), 0o644))
		query(t, s, "SELECT pg_reload_conf()")
		require.Eventually(t, func() bool { return query(t, s, loaded) != before }, 2*time.Minute, 50*time.Millisecond)
	}
	rejected := func(a *state.Active) bool { return a.Note != "" }
	readError := func(a *state.Active) string { return a.Probes[len(a.Probes)-1].Err }
	setRules("scram-sha-256")

	p := startPeerProbe(t, s, "pass word", nil)
	a := becomes(t, p.Prober, "p", is(state.RolePrimary))
	require.Empty(t, readError(a))
	p.requireLogins(t, 0, "unix", "tcp")
	loan, err := p.Lend(t.Context(), s.PID)
	require.NoError(t, err)
	require.True(t, loan.Target.TCP, "faults that borrow the login use TCP too")

	restarted := startPeerProbe(t, s, "pass word", *p.saved.Load())
	becomes(t, restarted.Prober, "p", is(state.RolePrimary))
	restarted.requireLogins(t, 0, "tcp")

	wrong := startPeerProbe(t, s, "wrong", nil)
	require.Equal(t, "auth: SQLSTATE 28P01", readError(becomes(t, wrong.Prober, "p", rejected)))
	wrong.requireLogins(t, 1, "unix", "tcp")

	setRules("reject")
	closed := startPeerProbe(t, s, "pass word", nil)
	require.Contains(t, readError(becomes(t, closed.Prober, "p", rejected)), "rejected by pg_hba.conf")
	closed.requireLogins(t, 1, "unix", "tcp")
	require.False(t, closed.refusals.usesTCP("p"), "the next attempt tries both transports again")
}
