package proc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

const (
	listenerRows = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1538 00000000:0000 0A 00000000:00000000 00:00000000 00000000   999        0 24046 1 ffff 100 0 0 10 0
   1: 00000000000000000000000001000000:0CEA 00000000000000000000000000000000:0000 0A 0:0 0:0 0 113 0 30001 1 ffff
`
	connectionRow = "   2: 0100007F:1538 0100007F:9999 01 0:0 0:0 0 999 0 24099 1 ffff 20 4 30 10 -1\n"
)

func TestConnectionsAfterTheListenersAreNotRead(t *testing.T) {
	r := strings.NewReader(listenerRows + strings.Repeat(connectionRow, 50_000))
	var found []string
	require.NoError(t, parseTable(r, Listening, func(s Socket) { found = append(found, fmt.Sprint(s.Local, s.Inode)) }))
	require.Equal(t, []string{"127.0.0.1:5432 24046", "[::1]:3306 30001"}, found)
	require.LessOrEqual(t, int(r.Size())-r.Len(), 8192)
}

func TestABrokenSocketTableIsAnError(t *testing.T) {
	for _, field := range []string{":1538", " 01 ", "24099", " 0:0 0:0 0 999 0 24099 1 ffff"} {
		line := strings.TrimSpace(strings.Replace(connectionRow, field, " x ", 1))
		require.ErrorContains(t, parseTable(strings.NewReader(line), AnyState, nil), line)
	}
}

// accept returns the server's ends of n connections from 127.0.0.1 or ::1.
func accept(t *testing.T, l net.Listener, n int) (all []net.Conn) {
	for range n {
		client, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		server, err := l.Accept()
		require.NoError(t, err)
		t.Cleanup(func() { client.Close() })
		t.Cleanup(func() { server.Close() })
		all = append(all, server)
	}
	return all
}

func addressOf(a net.Addr) netip.AddrPort { return netip.MustParseAddrPort(a.String()) }

func TestDumpsLookupsAndTablesAgree(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := net.Listen("tcp", address)
		if err != nil && address[0] == '[' {
			continue // IPv6 is off
		}
		require.NoError(t, err)
		defer l.Close()
		local := addressOf(l.Addr())
		accepted := accept(t, l, 3*lookupBatch)
		ends := []Ends{EndsOf(local, netip.AddrPortFrom(local.Addr(), 1))} // the kernel answers with the listener
		for _, c := range accepted {
			ends = append(ends, EndsOf(local, addressOf(c.RemoteAddr())))
		}
		require.NoError(t, accepted[0].Close())

		n, err := OpenNetwork("/proc", os.Getpid())
		require.NoError(t, err)
		defer n.Close()
		n.Statistics = true
		found := map[uint64]Socket{}
		dumped := map[uint64]Socket{}
		into := func(all map[uint64]Socket) func(Socket) {
			return func(s Socket) {
				s.Silent = 0 // it grows between the readings
				all[s.Cookie] = s
			}
		}
		require.NoError(t, n.Lookup(ends, into(found)))
		require.NoError(t, n.Dump(Established, local.Port(), into(dumped)))
		require.Len(t, found, len(accepted)-1)
		require.Subset(t, dumped, found)

		listeners, err := Sockets("/proc", os.Getpid(), Listening)
		require.NoError(t, err)
		asked := listeners[slices.IndexFunc(listeners, func(s Socket) bool { return s.Local == local })]
		require.NotZero(t, asked.Cookie)
		asked.Cookie = 0
		var read []Socket
		require.NoError(t, readTables("/proc", os.Getpid(), Listening, func(s Socket) { read = append(read, s) }))
		require.Contains(t, read, asked)
	}
}

func TestSilenceEndsWithDataInEitherDirection(t *testing.T) {
	var info unix.TCPInfo
	info.Last_data_sent = 9000
	info.Last_data_recv = 2000
	info.Data_segs_out = 7
	header := unix.NlAttr{Len: unix.NLA_HDRLEN + unix.SizeofTCPInfo, Type: diagInfo}
	message, err := binary.Append(make([]byte, diagMessageSize), binary.NativeEndian, header)
	require.NoError(t, err)
	message = append(message, unsafe.Slice((*byte)(unsafe.Pointer(&info)), unix.SizeofTCPInfo)...)

	s, err := parseMessage(message)
	require.NoError(t, err)
	require.Equal(t, 2*time.Second, s.Silent)
	require.EqualValues(t, 7, s.DataSent)
}

func FuzzSockets(f *testing.F) {
	f.Add([]byte(listenerRows + connectionRow))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = parseMessage(data)
		_ = parseTable(bytes.NewReader(data), AnyState, func(s Socket) { require.True(t, s.Local.IsValid()) })
	})
}
