package activeprobe

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestProbeFindsTheClientPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hung atomic.Bool
		serve := speakMySQL("8.0.11-TiDB",
			saying{"VERSION": {rows: [][]string{{"v"}, {"8"}}}, "read_only": {rows: [][]string{{"ro"}, {"0"}}}})
		p := New(newFake(), func(_ context.Context, t Target) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go func() {
				defer theirs.Close()
				switch {
				case t.Ports[0] == 1 || hung.Load(): // HTTP waits for a request
					_, _ = io.Copy(io.Discard, theirs)
				case t.Ports[0] == 2:
					_, _ = io.WriteString(theirs, "\x05\x00\x00\x00\x0b\x08\x05\x1a\x00") // the X Protocol
				default:
					_ = serve(theirs)
				}
			}()
			return ours, nil
		})
		target := Target{ID: "a", Engine: state.TiDB, PID: 1, Ports: []uint16{1, 2, 3}, Spec: spec()}
		p.Set([]Target{target})
		go func() { _ = p.Run(t.Context()) }()
		for range 60 {
			after(time.Second)
			require.NotEqual(t, new(false), p.Results()["a"].Up)
		}
		require.Equal(t, new(true), p.Results()["a"].Up)
		loan, err := p.Lend(t.Context(), 1)
		require.NoError(t, err)
		require.Equal(t, []uint16{3}, loan.Target.Ports)

		hung.Store(true)
		target.PID++
		p.Set([]Target{target})
		after(time.Minute)
		require.Equal(t, new(false), p.Results()["a"].Up, "silence on the known client port")

		target.ID = "b"
		p.Set([]Target{target})
		after(2 * time.Minute)
		require.Equal(t, new(false), p.Results()["b"].Up, "silence on all ports")
	})
}

func TestPostgresThatCannotForkIsBusy(t *testing.T) {
	conn := served(t, func(c net.Conn) error {
		_, _ = io.ReadFull(c, make([]byte, 8))
		_, err := io.WriteString(c, "E")
		return err
	})
	require.Equal(t, ReasonBusy, asFailure(greetPostgres(conn, Target{})).Reason)
}

func TestOceanBaseSockets(t *testing.T) {
	for name, want := range map[string]bool{"sql.sock": true, "lua.sock": false, "rpc.sock": false} {
		require.Equal(t, want, isClientSocket(Target{Engine: state.OceanBase}, name), name)
	}
}

// oracleTenant answers a login as a tenant in Oracle mode does.
type oracleTenant struct {
	net.Conn
	received []byte
	writes   int
}

func (c *oracleTenant) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received = append(c.received, b[:n]...)
	return n, err
}

func (c *oracleTenant) Write(b []byte) (int, error) {
	c.writes++
	if c.writes == 2 {
		b = []byte("\x07\x00\x00\x02\x00\x00\x00\x06\x00\x00\x00")
		if binary.LittleEndian.Uint32(c.received[4:])&(1<<27) == 0 {
			b = []byte("\x09\x00\x00\x02\xff\xd3\x04#0A000")
		}
	}

	return c.Conn.Write(b)
}

func TestOceanBaseTenantInOracleMode(t *testing.T) {
	serve := speakMySQL("5.7.25-OceanBase", saying{
		"FROM SYS.V$OB_LOG_STAT":         {rows: [][]string{{"id", "role", "mode", "age"}, {"1", "LEADER", "APPEND", "0"}}},
		`SELECT 'a''b\' AS id FROM DUAL`: {},
	})
	s, r := askAs(t, "mooring@bank", state.OceanBase, func(c net.Conn) error { return serve(&oracleTenant{Conn: c}) })
	require.Equal(t, state.RolePrimary, r.role)
	require.NoError(t, s.Write(`a'b\`))
}
