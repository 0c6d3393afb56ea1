//go:build kernel

package daemon

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// execute has a client prepare one statement, and execute it until ctx ends.
func execute(ctx context.Context, c *wire.Conn) error {
	prepared := wire.Packet(1, "\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00")
	ok := wire.Packet(1, "\x00\x01\x00\x02\x00\x00\x00")
	err := c.Ask(wire.Packet(0, "\x16UPDATE account SET owner = 'hunter2' WHERE id = ?"), prepared)
	for err == nil && ctx.Err() == nil {
		err = c.Ask(wire.Packet(0, "\x17\x07\x00\x00\x00\x00\x01\x00\x00\x00"), ok)
		time.Sleep(5 * time.Millisecond)
	}
	return errors.Join(err, c.Close())
}

// serverAt is this process as a server of MySQL.
func serverAt(port uint16) []state.Instance {
	return []state.Instance{{ID: "a", Engine: state.MySQL, PIDs: []int{os.Getpid()}, MainPID: os.Getpid(), Ports: []uint16{port}}}
}

// counted waits until the digest with a text has so many statements, and returns it and
// how many the others have.
func counted(t *testing.T, a *Agent, n uint64) (named state.Digest, others map[string]uint64) {
	t.Helper()
	require.Eventually(t, func() bool {
		all, err := a.probe.Digests().Tick()
		require.NoError(t, err)
		others = map[string]uint64{}
		for _, d := range all["a"] {
			if d.Text != "" {
				named = d
			} else if d.Duration.Count > 0 {
				others[d.ID] = d.Duration.Count
			}
		}
		return named.Duration.Count >= n
	}, time.Minute, 100*time.Millisecond, "%v", &others)
	return named, others
}

// TestDigestsStayKnownWhenTheAgentIsStartedAgain has clients that never connect anew, as
// those of a pool.
func TestDigestsStayKnownWhenTheAgentIsStartedAgain(t *testing.T) {
	const (
		clients = 10
		enough  = 200
	)
	dir := t.TempDir()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer l.Close()
	port := uint16(l.Addr().(*net.TCPAddr).Port)
	a, end := agentWithProbe(t, dir, port, 0)

	patient, done := context.WithTimeout(t.Context(), 5*time.Minute)
	defer done()
	ctx, stop := context.WithCancel(patient)
	ended := make(chan error, clients)
	for range clients {
		c, err := wire.Open(patient, l, wire.RecvSend)
		require.NoError(t, err)
		go func() { ended <- execute(ctx, c) }()
	}
	before, others := counted(t, a, enough)
	require.Equal(t, "update account set owner = ? where id = ?", before.Text)
	require.Equal(t, map[string]uint64{state.DigestNone: clients}, others)
	end()
	left, err := os.ReadFile(filepath.Join(dir, monitor.HandoverFile))
	require.NoError(t, err)
	require.NotContains(t, string(left), "hunter2")

	a, end = agentWithProbe(t, dir, port, 0)
	require.NoFileExists(t, filepath.Join(dir, monitor.HandoverFile))
	after, others := counted(t, a, enough)
	require.Equal(t, []string{before.ID, before.Text, "update"}, []string{after.ID, after.Text, after.Operation})
	require.Empty(t, others)
	lost, err := a.probe.Timer().Lost()
	require.NoError(t, err)
	require.Zero(t, lost["unresolved"])
	stop()
	for range clients {
		require.NoError(t, <-ended)
	}
	end()
}

// logIn has a client log in as shopkeeper.
func logIn(c *wire.Conn) error {
	greeting := wire.Packet(0,
		"\x0a8.0.36\x00\x01\x00\x00\x00saltsalt\x00\xff\xf7\x2d\x02\x00\xff\xc7\x15"+strings.Repeat("\x00", 10)+"saltsaltsalt\x00")
	if err := c.Reply(greeting); err != nil {
		return err
	}
	if _, err := io.ReadFull(c.Client, make([]byte, len(greeting))); err != nil {
		return err
	}
	// Protocol 4.1, secure connection, plug-in authentication.
	response := "\x00\x82\x08\x00\x00\x00\x00\x01\x2d" + strings.Repeat("\x00", 23) + "shopkeeper\x00\x14" + strings.Repeat("x", 20)
	return c.Ask(wire.Packet(1, response), wire.Packet(2, "\x00\x00\x00\x02\x00\x00\x00"))
}

// TestUsersStayKnownWhenTheAgentIsStartedAgain has a client that logs in once, as those of a pool.
func TestUsersStayKnownWhenTheAgentIsStartedAgain(t *testing.T) {
	dir := t.TempDir()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer l.Close()
	port := uint16(l.Addr().(*net.TCPAddr).Port)
	patient, done := context.WithTimeout(t.Context(), 4*time.Minute)
	defer done()
	var c *wire.Conn
	for _, when := range []string{"at first", "after a restart", "after another one"} {
		a, end := agentWithProbe(t, dir, port, state.AuditWrite)
		told, cancel := a.records.Recorder().Subscribe("a", []string{record.KindWrite})
		if c == nil {
			c, err = wire.Open(patient, l, wire.RecvSend)
			require.NoError(t, err)
			require.NoError(t, logIn(c))
		}

		require.NoError(t,
			c.Ask(wire.Packet(0, "\x03UPDATE account SET owner = 'hunter2'"), wire.Packet(1, "\x00\x01\x00\x02\x00\x00\x00")))
		// A server that asks for more has sent all of a reply.
		require.NoError(t, c.Ask(wire.Packet(0, "\x0e"), wire.Packet(1, "\x00\x00\x00\x02\x00\x00\x00")))
		select {
		case r := <-told.C:
			require.Equal(t, "shopkeeper", r.User, when)
		case <-patient.Done():
			require.Fail(t, "no record came", when)
		}

		cancel()
		end()
		left, err := os.ReadFile(filepath.Join(dir, monitor.HandoverFile))
		require.NoError(t, err)
		require.NotContains(t, string(left), "hunter2")
	}
	require.NoError(t, c.Close())
}

// agentWithProbe starts the statement components on the state in dir. end stops them as a shutdown does.
func agentWithProbe(t *testing.T, dir string, port uint16, audit state.Audit) (a *Agent, end func()) {
	t.Helper()
	cfg := Default()
	cfg.StateDir = dir
	cfg.Statements.Audit = audit
	a = withProbe(t, cfg, nil, slog.New(slog.DiscardHandler))
	require.NoError(t, a.statements.TakeOver())
	stop := a.readEvents()
	require.NoError(t, a.statements.Watch(serverAt(port)))
	return a, func() {
		stop()
		require.NoError(t, a.statements.HandOver())
		require.NoError(t, a.probe.Close())
	}
}
