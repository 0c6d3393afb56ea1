//go:build kernel

package probe

import (
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// BenchmarkStatement exchanges a statement and its reply over loopback and reports,
// as probe-ns/op, what the timer's programs took of it by the kernel's own count:
// on the server's side, and on the client's, which they only have to recognise. It
// is the median, for which it does not matter what else the machine does. Before
// each statement of the cold ones the processor's caches are filled with other data,
// as a database does between two.
func BenchmarkStatement(b *testing.B) {
	stats, err := MeasureRunTime()
	require.NoError(b, err)
	defer stats.Close()
	for _, mode := range testModes(b) {
		timer := openTimer(b, mode)
		listen(b, timer)
		for _, e := range exchanges() {
			for _, cold := range []bool{false, true} {
				name := string(mode) + "/" + e.name + "/warm"
				if cold {
					name = string(mode) + "/" + e.name + "/cold"
				}
				b.Run(name, func(b *testing.B) { e.measure(b, timer, cold) })
			}
		}
	}
}

// exchange is one statement by the calls of a server.
type exchange struct {
	name     string
	protocol Protocol
	// request is cut as the server receives it.
	request [][]byte
	reply   []byte
}

func exchanges() []exchange {
	row := strings.Repeat("68487932199-", 10)
	bind := wire.PG('B', "\x00\x00\x00\x00\x00\x01\x00\x00\x00\x06123456\x00\x00")
	return []exchange{
		{"PostgreSQL, extended", ProtocolPostgres,
			[][]byte{slices.Concat(wire.PG('P', "\x00SELECT abalance FROM pgbench_accounts WHERE aid = $1;\x00\x00\x00"),
				bind, wire.PG('D', "P\x00"), wire.PG('E', "\x00\x00\x00\x00\x00"), wire.PG('S', ""))},
			slices.Concat(wire.PG('1', ""), wire.PG('2', ""),
				wire.PG('T', "\x00\x01abalance\x00\x00\x00\x40\x04\x00\x03\x00\x00\x00\x17\x00\x04\xff\xff\xff\xff\x00\x00"),
				wire.PG('D', "\x00\x01\x00\x00\x00\x010"), pgAnswer("SELECT 1"))},
		{"MariaDB, update", ProtocolMySQL, wire.Pieces(wire.Packet(0, "\x03UPDATE sbtest1 SET k=k+1 WHERE id=4985")),
			wire.Packet(1, "\x00\x01\x00\x02\x00\x00\x00(Rows matched: 1  Changed: 1  Warnings: 0")},
		{"PostgreSQL", ProtocolPostgres, [][]byte{pgAsk("SELECT abalance FROM pgbench_accounts WHERE aid = 123456;")}, slices.Concat(
			wire.PG('T', "\x00\x01abalance\x00\x00\x00\x40\x04\x00\x03\x00\x00\x00\x17\x00\x04\xff\xff\xff\xff\x00\x00"),
			wire.PG('D', "\x00\x01\x00\x00\x00\x010"), pgAnswer("SELECT 1"))},
		{"MariaDB", ProtocolMySQL, wire.Pieces(wire.Packet(0, "\x03SELECT c FROM sbtest1 WHERE id=4985")), slices.Concat(
			wire.Packet(1, "\x01"),
			wire.Packet(2, "\x03def\x06sbtest\x07sbtest1\x07sbtest1\x01c\x01c\x0c\x08\x00\xe0\x01\x00\x00\xfe\x01\x00\x00\x00"),
			wire.Packet(3, "\xfe\x00\x00\x02\x00"), wire.Packet(4, string(rune(len(row)))+row), wire.Packet(5, "\xfe\x00\x00\x02\x00"))},
	}
}

func (e exchange) measure(b *testing.B, timer *Statements, cold bool) {
	b.ReportMetric(float64(e.median(b, timer, cold, b.Loop)), "probe-ns/op")
}

// median repeats the exchange while more returns true, and returns the time of the timer's programs for one.
func (e exchange) median(b *testing.B, timer *Statements, cold bool, more func() bool) time.Duration {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(b, err)
	defer l.Close()
	require.NoError(b, timer.Set([]Watched{{
		ID: b.Name(), Protocol: e.protocol, PIDs: []int{os.Getpid()}, Ports: []uint16{uint16(l.Addr().(*net.TCPAddr).Port)},
	}}))
	conn, err := wire.Open(b.Context(), l, wire.RecvSend)
	require.NoError(b, err)
	defer conn.Abandon()
	raw, err := conn.Server.SyscallConn()
	require.NoError(b, err)
	var fd int
	require.NoError(b, raw.Control(func(descriptor uintptr) { fd = int(descriptor) }))
	for range 100 { // until the text has been numbered
		e.once(b, conn, fd)
		time.Sleep(time.Millisecond)
	}

	var took []time.Duration
	other := make([]byte, 8<<20)
	for more() {
		for i := 0; cold && i < len(other); i += 64 {
			other[i]++
		}
		before := programTime(b, timer)
		e.once(b, conn, fd)
		took = append(took, programTime(b, timer)-before)
	}

	slices.Sort(took)
	return took[len(took)/2]
}

// once has the server ask for more too early, as servers do that wait for readiness.
func (e exchange) once(b *testing.B, conn *wire.Conn, fd int) {
	if _, _, err := unix.Recvfrom(fd, make([]byte, 1), 0); err != unix.EAGAIN {
		b.Fatal("there was something to receive", err)
	}
	if _, err := conn.Client.Write(slices.Concat(e.request...)); err != nil {
		b.Fatal(err)
	}

	for _, piece := range e.request {
		if _, _, err := unix.Recvfrom(fd, make([]byte, len(piece)), 0); err != nil {
			b.Fatal(err)
		}
	}
	if err := conn.Reply(e.reply); err != nil {
		b.Fatal(err)
	}
	if _, err := io.ReadFull(conn.Client, make([]byte, len(e.reply))); err != nil {
		b.Fatal(err)
	}
}

// programTime returns how long the timer's programs have run.
func programTime(b *testing.B, timer *Statements) time.Duration {
	return runTime(b, timer.coll) + runTime(b, timer.outcomes.coll)
}

func runTime(b *testing.B, coll *ebpf.Collection) time.Duration {
	var took time.Duration
	for name, p := range coll.Programs {
		stats, err := p.Stats()
		require.NoError(b, err, name)
		took += stats.Runtime
	}
	return took
}
