//go:build kernel

package probe

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// BenchmarkSystemCallCost compares system call mode with the socket tracepoints, as BenchmarkStatement measures them.
// It excludes the system calls that the benchmark makes to read the programs' times. The goal is a ratio of 2.
func BenchmarkSystemCallCost(b *testing.B) {
	const exchangesPerRound = 200
	stats, err := MeasureRunTime()
	require.NoError(b, err)
	defer stats.Close()
	sockets := openTimer(b, ModeTracepoint)
	syscalls := openSyscallTimer(b)
	require.False(b, sockets.syscalls, "this benchmark needs the socket tracepoints of Linux 6.3")
	listen(b, sockets)
	listen(b, syscalls)
	orm := exchange{"PostgreSQL, 1 KB", ProtocolPostgres, [][]byte{pgAsk(ormSelect(1000, "id", 7))}, pgAnswer("SELECT 1")}
	for _, e := range append(exchanges(), orm) {
		for _, cold := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/cold=%t", e.name, cold), func(b *testing.B) {
				round := func(timer *Statements) float64 {
					left := exchangesPerRound
					took := e.median(b, timer, cold, func() bool { left--; return left >= 0 })
					require.NoError(b, timer.Set(nil))
					return float64(took - measuringTime(b, timer))
				}
				var bySocket, bySyscall, ratios []float64
				for i := 0; b.Loop(); i++ {
					bySocket = append(bySocket, round(sockets))
					bySyscall = append(bySyscall, round(syscalls))
					ratios = append(ratios, bySyscall[i]/bySocket[i])
				}

				median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
				b.ReportMetric(median(bySocket), "sockets-ns")
				b.ReportMetric(median(bySyscall), "syscalls-ns")
				b.ReportMetric(median(ratios), "ratio")
			})
		}
	}
}

// measuringTime returns what the programs add to the system calls of programTime itself.
func measuringTime(b *testing.B, timer *Statements) time.Duration {
	took := make([]time.Duration, 101)
	for i := range took {
		before := programTime(b, timer)
		took[i] = programTime(b, timer) - before
	}
	slices.Sort(took)
	return took[len(took)/2]
}

// BenchmarkSystemCallDigests sends 6,000 statements a second with varying literals, for one second per iteration. It
// reports the share that is counted under their digest. The goal is 99.9%.
func BenchmarkSystemCallDigests(b *testing.B) {
	const rate = 6000
	timer := openSyscallTimer(b)
	heard := listen(b, timer)
	for _, s := range sqlSenders() {
		b.Run(s.name, func(b *testing.B) {
			l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
			require.NoError(b, err)
			defer l.Close()
			require.NoError(b, timer.Set([]Watched{{
				ID: b.Name(), Protocol: s.protocol, PIDs: []int{os.Getpid()}, Ports: []uint16{uint16(l.Addr().(*net.TCPAddr).Port)},
			}}))
			conn, err := wire.Open(b.Context(), l, wire.RecvSend)
			require.NoError(b, err)
			start := time.Now()
			sent := 0
			for b.Loop() {
				for range rate {
					time.Sleep(time.Until(start.Add(time.Duration(sent) * time.Second / rate)))
					require.NoError(b, conn.Ask(s.request(ormSelect(400, "id", rand.IntN(100_000))), s.reply))
					sent++
				}
			}

			b.ReportMetric(float64(sent)/time.Since(start).Seconds(), "statements/s")
			require.NoError(b, conn.Close())
			heard.hearsAll(b)
			got := heard.digests(b, b.Name())
			delete(got, fmt.Sprint(DigestUnsampled))
			delete(got, "")
			named := uint64(0)
			for _, n := range got {
				named += n
			}
			b.ReportMetric(100*float64(named)/float64(sent), "%digests")
		})
	}
}
