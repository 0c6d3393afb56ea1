//go:build kernel

package activeprobe

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// probeStalledSocket starts a probe whose attempts to open the server's socket block until resume is called.
func probeStalledSocket(t *testing.T, to Target, user string) (p *Prober, resume func()) {
	proc := fmt.Sprint("/proc/", to.PID)
	paths, err := ownSockets("/proc", to)
	require.NoError(t, err)
	require.Len(t, paths, 1)

	// Callers with the same description share one attempt.
	files := &safefile.Files{}
	resumed := make(chan struct{})
	attempt := fmt.Sprintf("connect to %s of process %d as user %d", paths[0], to.PID, os.Geteuid())
	_, err = safefile.Await(files, 0, attempt, func() (net.Conn, error) {
		<-resumed
		return connectBelow(t.Context(), proc, paths[0], os.Geteuid())
	})
	require.Error(t, err)
	resume = sync.OnceFunc(func() { close(resumed) })

	p = New(&own{user: user, password: "secret"}, dialer(files, "/proc"))
	p.Set([]Target{to})
	done := make(chan error, 1)
	go func() { done <- p.Run(t.Context()) }()
	t.Cleanup(func() { resume(); require.NoError(t, <-done) })
	return p, resume
}

func TestProbeRetriesASlowSocket(t *testing.T) {
	s, err := dbserver.StartMariaDB(t.Context(), dbserver.Options{
		Root: tree(), Dir: dir(t, "slow-socket"), Address: "127.0.0.1", Port: int(dbserver.Port(t)),
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, `FLUSH PRIVILEGES;
		GRANT REPLICA MONITOR ON *.* TO socket_only@localhost IDENTIFIED BY 'secret';
		GRANT REPLICA MONITOR ON *.* TO tcp_only@127.0.0.1 IDENTIFIED BY 'secret'`)
	to := target("m", state.MariaDB, s, state.ProbeSpec{
		Secret: "s", Read: time.Second, Write: state.WriteOff, TLS: state.TLSDisable,
	})
	up := func(a *state.Active) bool { return a.Up != nil && *a.Up }

	t.Run("a brief stall causes no rejected login", func(t *testing.T) {
		p, resume := probeStalledSocket(t, to, "socket_only")
		a := becomes(t, p, "m", func(a *state.Active) bool { return len(a.Probes) > 0 })
		require.Equal(t, "timeout: the unix socket could not be opened in time", a.Probes[0].Err)
		require.Nil(t, a.Up)
		resume()
		becomes(t, p, "m", up)
	})
	t.Run("an unavailable volume falls back to TCP", func(t *testing.T) {
		p, _ := probeStalledSocket(t, to, "tcp_only")
		becomes(t, p, "m", up)
		loan, err := p.Lend(t.Context(), s.PID)
		require.NoError(t, err)
		require.True(t, loan.Target.TCP)
	})
	t.Run("a shared attempt outlives its first caller", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		to := to
		to.awaitSocket = true
		conn, err := dialUnix(ctx, &safefile.Files{}, "/proc", to, os.Geteuid())
		require.NoError(t, err)
		require.NoError(t, conn.Close())
	})
}

func TestLentLoginStaysOnASocketWithAFullQueue(t *testing.T) {
	t.Chdir(t.TempDir())
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	defer unix.Close(fd)
	require.NoError(t, unix.Bind(fd, &unix.SockaddrUnix{Name: "mysqld.sock"}))
	require.NoError(t, unix.Listen(fd, 0))
	queued, err := net.Dial("unix", "mysqld.sock")
	require.NoError(t, err)
	defer queued.Close()

	loan := Loan{ProcRoot: "/proc", Target: Target{Engine: state.MariaDB, PID: os.Getpid()}}
	_, err = loan.Open(t.Context())
	require.EqualError(t, err, "timeout: the listen queue of the unix socket is full")
}
