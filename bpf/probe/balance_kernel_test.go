//go:build kernel

package probe

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// selfLab makes this process a PostgreSQL server.
func selfLab(t testing.TB, timer *Statements, ip net.IP) (*outcomeLab, *net.TCPListener) {
	port, err := net.ListenTCP("tcp", &net.TCPAddr{IP: ip})
	require.NoError(t, err)
	t.Cleanup(func() { port.Close() })
	w := Watched{Protocol: ProtocolPostgres, PIDs: []int{os.Getpid()}, Ports: []uint16{uint16(port.Addr().(*net.TCPAddr).Port)}}
	return &outcomeLab{timer: timer, watched: w}, port
}

// repeatUntil runs an exchange until the outcomes meet a condition, and returns how often.
func (l *outcomeLab) repeatUntil(t *testing.T, exchange func() error, met func(Outcomes) bool) (n int) {
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		n++
		require.NoError(t, exchange())
		all, err := l.timer.Outcomes()
		require.NoError(t, err)
		require.True(t, met(all[l.watched.ID]), "%+v", all)
	}, time.Minute, 20*time.Millisecond)
	return n
}

func TestSocketBytesAreAccountedFor(t *testing.T) {
	request := pgAsk("SELECT 1")
	reply := pgAnswer("SELECT 1")
	noise := bytes.Repeat([]byte{0xfe, 0x9c}, 40)
	hasUnaccounted := func(o Outcomes) bool { return o.Unaccounted > 0 }
	eachTimer(t, func(t *testing.T, timer *Statements) {
		require.NoError(t, timer.FollowConnections())
		l, port := selfLab(t, timer, net.IPv4(127, 0, 0, 1))
		open := func(t *testing.T) *wire.Conn {
			c, err := wire.Open(t.Context(), port, wire.RecvSend)
			require.NoError(t, err)
			require.NoError(t, c.Client.SetDeadline(time.Time{}))
			require.NoError(t, c.Server.SetDeadline(time.Time{}))
			return c
		}
		t.Run("statements and notifications", func(t *testing.T) {
			l.watch(t)
			c := open(t)
			notification := wire.PG('A', "\x00\x00\x00\x01jobs\x00\x00")
			n := l.repeatUntil(t, func() error { return c.Ask(request, reply) }, func(o Outcomes) bool { return o.AuditedBytes > 0 })
			require.NoError(t, c.Reply(notification))
			_, err := io.ReadFull(c.Client, notification)
			require.NoError(t, err)
			require.NoError(t, c.Close())
			o := l.requireEnded(t, "statements client closed")
			const fin = 1
			require.EqualValues(t, n*(len(request)+len(reply))+len(notification)+fin, o.AuditedBytes)
			require.Zero(t, o.UnaccountedBytes)
		})
		for _, older := range []bool{false, true} {
			t.Run(map[bool]string{false: "a new", true: "an older"}[older]+" connection changes its protocol", func(t *testing.T) {
				require.NoError(t, timer.Set(nil))
				if !older {
					l.watch(t)
				}
				c := open(t)
				defer c.Abandon()
				l.watch(t)
				require.NoError(t, c.Ask(request, reply))
				l.repeatUntil(t, func() error { return c.Ask(noise, noise) }, func(o Outcomes) bool {
					return o.Unaccounted == 1 && o.UnaccountedBytes >= uint64(2*len(noise))
				})
			})
		}

		t.Run("a server uses calls that the probe does not follow", func(t *testing.T) {
			l.watch(t)
			c := open(t)
			defer c.Abandon()
			file, err := os.CreateTemp(t.TempDir(), "")
			require.NoError(t, err)
			defer file.Close()
			_, err = file.Write(reply)
			require.NoError(t, err)
			l.repeatUntil(t, func() error {
				if err := c.Request(slices.Concat(noise, request)); err != nil {
					return err
				}
				_, _ = file.Seek(0, io.SeekStart)
				if _, err := c.Server.ReadFrom(file); err != nil { // sendfile
					return err
				}
				_, err := io.ReadFull(c.Client, make([]byte, len(reply)))
				return err
			}, hasUnaccounted)
		})
	})
}

func TestOutcomesOfAServerThatDropsClients(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		require.NoError(t, timer.FollowConnections())
		for _, ip := range []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback} {
			l, port := selfLab(t, timer, ip)
			l.expect(t, ip.String(), func(t *testing.T) {
				client, err := net.Dial("tcp", port.Addr().String())
				require.NoError(t, err)
				t.Cleanup(func() { client.Close() })
				server, err := port.Accept()
				require.NoError(t, err)
				require.NoError(t, server.Close())
			}, "accepted server dropped")
		}
	})
}

// BenchmarkConnection reports the median time of the probe's programs for a connection with a login and no statement,
// including the client's side. outcome-ns/op is the part that finds its outcome.
func BenchmarkConnection(b *testing.B) {
	stats, err := MeasureRunTime()
	require.NoError(b, err)
	defer stats.Close()
	login := []byte("\x00\x00\x00\x12\x00\x03\x00\x00user\x00app\x00\x00")
	welcome := slices.Concat(wire.PG('R', "\x00\x00\x00\x00"), wire.PG('Z', "I"))
	timers := map[string]func(testing.TB) *Statements{"system calls": openSyscallTimer}
	for _, mode := range testModes(b) {
		timers[string(mode)] = func(b testing.TB) *Statements { return openTimer(b, mode) }
	}

	for name, open := range timers {
		b.Run(name, func(b *testing.B) {
			timer := open(b)
			listen(b, timer)
			l, port := selfLab(b, timer, net.IPv4(127, 0, 0, 1))
			l.watched.ID = b.Name()
			require.NoError(b, timer.Set([]Watched{l.watched}))
			var all, outcome []time.Duration
			for b.Loop() {
				outcomeBefore := runTime(b, timer.outcomes.coll)
				before := programTime(b, timer)
				c, err := wire.Open(b.Context(), port, wire.RecvSend)
				require.NoError(b, err)
				require.NoError(b, c.Ask(login, welcome))
				require.NoError(b, c.Request(wire.PG('X', "")))
				require.NoError(b, c.Close())
				all = append(all, programTime(b, timer)-before)
				outcome = append(outcome, runTime(b, timer.outcomes.coll)-outcomeBefore)
			}

			slices.Sort(all)
			slices.Sort(outcome)
			b.ReportMetric(float64(all[len(all)/2]-measuringTime(b, timer)), "probe-ns/op")
			b.ReportMetric(float64(outcome[len(outcome)/2]), "outcome-ns/op")
		})
	}
}
