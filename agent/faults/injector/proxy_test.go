package injector

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

const (
	tcpEstablished = "01"
	tcpListen      = "0A"
)

func tcpRow(status string, ends ...string) string {
	row := "0:"
	for _, end := range ends {
		a := netip.MustParseAddrPort(end)
		row += " "
		for word := range slices.Chunk(a.Addr().AsSlice(), 4) {
			row += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(word))
		}
		row += fmt.Sprintf(":%04X", a.Port())
	}
	return row + " " + status + " 0:0 0:0 0 0 0 1\n"
}

func TestProxyDetection(t *testing.T) {
	const (
		server   = "10.0.0.1:5432"
		loopback = "127.0.0.1:5432"
		timeWait = "06"
	)
	listens := func(port string) string { return tcpRow(tcpListen, "0.0.0.0:"+port, "0.0.0.0:0") }
	open := func(local, remote string) string { return tcpRow(tcpEstablished, local, remote) }
	inside := func(to, from string) string { return open(to, from) + open(from, to) }
	replica := open(server, "10.0.0.2:40000")
	pooler := listens("6432") + open("10.0.0.1:6432", "10.0.0.7:40001") + open("10.0.0.1:6432", "10.0.0.7:40002")
	unknown := listens("7000") + open("10.0.0.1:7000", "10.0.0.7:40001") + open("10.0.0.1:7000", "10.0.0.7:40002")
	local := inside(loopback, "127.0.0.1:40003") + inside(server, "10.0.0.1:40004")
	closed := tcpRow(timeWait, "127.0.0.1:40005", loopback) + tcpRow(timeWait, loopback, "127.0.0.1:40006")
	for name, c := range map[string]struct {
		tcp, peer string
		unix      int
		host      bool
		want      []uint16
	}{
		"sidecar":              {tcp: listens("15006") + replica + inside(server, "127.0.0.6:40001"), want: []uint16{15006}},
		"sidecar, closed IPv6": {tcp: listens("15006") + replica + tcpRow(timeWait, "[::6]:1", "[fd00::1]:5432"), want: []uint16{15006}},
		"ambient":              {tcp: listens("15008") + replica + inside(server, "10.0.0.7:40001"), want: []uint16{15008}},
		"idle mesh":            {tcp: listens("4143"), want: []uint16{4143}},
		"pooler":               {tcp: pooler + local + replica, want: []uint16{6432}},
		"pooler, Unix socket":  {tcp: pooler + replica, unix: 2, want: []uint16{6432}},
		"pooler on the host":   {tcp: pooler + local, host: true, want: []uint16{6432}},
		"pooled peer":          {tcp: pooler + local + replica, peer: "10.0.0.7/32", want: []uint16{6432}},
		"pooler and replicas":  {tcp: pooler + closed + replica + open(server, "10.0.0.3:40000"), want: []uint16{6432}},
		"unknown proxy":        {tcp: unknown + local + replica, want: []uint16{7000}},
		"short connections":    {tcp: listens("7000") + closed, want: []uint16{7000}},

		"idle":                   {},
		"direct peer":            {tcp: pooler + local + replica, peer: "10.0.0.2/32"},
		"port outside the mesh":  {tcp: listens("15006") + replica + closed},
		"standby with sidecars":  {tcp: listens("6432") + listens("3501") + local + open("10.0.0.1:40001", "10.0.0.2:5432")},
		"sshd":                   {tcp: listens("22") + open("10.0.0.1:22", "10.0.0.9:40001") + local, unix: 1, host: true},
		"another user's service": {tcp: strings.ReplaceAll(unknown, " 0 0 1\n", " 33 0 1\n") + local + replica},
		"health checks":          {tcp: closed + local},
		"exporter":               {tcp: listens("9187") + open("10.0.0.1:9187", "10.0.0.9:40001") + local},
		"unknown sidecar":        {tcp: listens("9999") + open("10.0.0.1:9999", "10.0.0.9:40001") + local + closed + replica},
		"client of a primary":    {tcp: listens("9999") + open("10.0.0.1:40001", "10.0.0.2:5432")},
		"services of the host":   {tcp: listens("22") + closed, host: true},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			fakenode.Write(t, root+"/7/net/tcp", listens("5432")+c.tcp)
			fakenode.Write(t, root+"/7/net/unix", strings.Repeat("0: 3 0 0 0001 03 9 /tmp/.s.PGSQL.5432\n", c.unix))
			in := &state.Instance{MainPID: 7, Engine: state.PostgreSQL, Ports: []uint16{5432}, HostNetwork: c.host}
			var peers []netip.Prefix
			if c.peer != "" {
				peers = append(peers, netip.MustParsePrefix(c.peer))
			}
			table, err := readSockets(root, in)
			require.NoError(t, err)
			require.Equal(t, c.want, table.proxyPorts(in, peers))
		})
	}
}

func TestTheAgentIsNotALocalClient(t *testing.T) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	probe, err := net.Dial("tcp4", listener.Addr().String())
	require.NoError(t, err)
	defer probe.Close()
	otherAgent := t.TempDir()
	require.NoError(t, os.Symlink("/proc/self", fmt.Sprint(otherAgent, "/", os.Getpid())))
	in := &state.Instance{MainPID: os.Getpid(), Ports: []uint16{netip.MustParseAddrPort(listener.Addr().String()).Port()}}
	for root, clients := range map[string]int{"/proc": 0, otherAgent: 1} {
		// The kernel can skip rows while other connections close.
		require.Eventually(t, func() bool {
			table, err := readSockets(root, in)
			return err == nil && table.paths(in.Ports, nil).local.open == clients
		}, fakenode.WaitTimeout, 10*time.Millisecond, root)
	}
}
