//go:build kernel

package iolatency

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// openSyncCallTimer times fsync by system calls also where there are trampolines.
func openSyncCallTimer(t testing.TB) *IOLatency {
	t.Helper()
	timer := &IOLatency{watched: map[uint64]IOWatch{}, block: errors.New("not asked for")}
	t.Cleanup(func() { require.NoError(t, timer.Close()) })
	require.NoError(t, timer.openSyncCalls(errors.New("not asked for")))
	require.Equal(t, probe.ModeTracepoint, timer.FsyncMode())
	return timer
}

func TestFsyncBySystemCalls(t *testing.T) {
	timer := openSyncCallTimer(t)
	require.Empty(t, timer.calls, "while there is no server nobody pays")
	target := dbserver.Cgroup(t)
	neighbour := dbserver.Cgroup(t)
	id := dbserver.CgroupID(t, target)
	require.NoError(t, timer.Set(map[uint64]IOWatch{id: {Fsync: true, Block: true}}))
	file := filepath.Join(t.TempDir(), "file")

	t.Run("of a cgroup, and of no other", func(t *testing.T) {
		took := dd(t, target, "if=/dev/zero", "of="+file, "bs=4k", "count=10", "conv=fsync")
		took += dd(t, target, "if=/dev/zero", "of="+file, "bs=4k", "count=10", "conv=fdatasync")
		dd(t, neighbour, "if=/dev/zero", "of="+file, "bs=4k", "count=10", "conv=fsync")
		counts := ioCounts(t, timer, id)
		require.Len(t, counts, 1)
		require.Equal(t, uint64(2), counts["fsync"].Count)
		require.Positive(t, counts["fsync"].SumNanoseconds)
		require.LessOrEqual(t, time.Duration(counts["fsync"].SumNanoseconds), took)
	})
	t.Run("what it costs is told", func(t *testing.T) {
		measuring, err := probe.MeasureRunTime()
		require.NoError(t, err)
		defer measuring.Close()
		dd(t, neighbour, "if=/dev/zero", "of="+file, "bs=4k", "count=1", "conv=fsync")
		times, err := timer.RunTime()
		require.NoError(t, err)
		require.NotEmpty(t, times)
	})
	t.Run("of a server's processes", func(t *testing.T) { fsyncsOfProcesses(t, timer) })
	t.Run("msync counts if it waits", func(t *testing.T) {
		self := IOServer(os.Getpid())
		require.NoError(t, timer.Set(map[uint64]IOWatch{self: {Fsync: true, PIDs: []int{os.Getpid()}}}))
		memory, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_ANONYMOUS)
		require.NoError(t, err)
		defer func() { require.NoError(t, unix.Munmap(memory)) }()
		require.NoError(t, unix.Msync(memory, unix.MS_ASYNC))
		require.Zero(t, ioCounts(t, timer, self)["fsync"].Count)
		require.NoError(t, unix.Msync(memory, unix.MS_SYNC))
		require.Equal(t, uint64(1), ioCounts(t, timer, self)["fsync"].Count)
	})
	lost, err := timer.Lost()
	require.NoError(t, err)
	require.Equal(t, map[string]uint64{"requests_full": 0, "fsyncs_full": 0}, lost)
}

// fsyncsOfProcesses has a server without a cgroup of its own sync in children that it starts
// after it is watched, as PostgreSQL does for each connection.
func fsyncsOfProcesses(t *testing.T, timer *IOLatency) {
	dir := t.TempDir()
	script := fmt.Sprintf("read go; for i in 1 2 3; do dd if=/dev/zero of=%s/$i bs=4k count=1 conv=fsync; done", dir)
	server := exec.Command("sh", "-c", script)
	neighbour := exec.Command("sh", "-c", script)
	gates := map[*exec.Cmd]*os.File{}
	for _, cmd := range []*exec.Cmd{server, neighbour} {
		in, gate, err := os.Pipe()
		require.NoError(t, err)
		gates[cmd] = gate
		cmd.Stdin = in
		require.NoError(t, cmd.Start())
		require.NoError(t, in.Close())
	}

	id := IOServer(server.Process.Pid)
	require.NoError(t, timer.Set(map[uint64]IOWatch{id: {Fsync: true, Block: true, PIDs: []int{server.Process.Pid}}}))
	for cmd, gate := range gates {
		_, err := gate.WriteString("go\n")
		require.NoError(t, errors.Join(err, gate.Close()))
		require.NoError(t, cmd.Wait())
	}

	require.Equal(t, uint64(3), ioCounts(t, timer, id)["fsync"].Count)
	left, err := kernel.Contents[uint32, uint64](timer.syncs.Maps["io_processes"])
	require.NoError(t, err)
	require.Empty(t, left, "those that ended are forgotten")
}

// BenchmarkSystemCall shows what the tracepoints cost each system call of the node: the
// fastest of many thousands is what a machine that has other work to do does not alter.
func BenchmarkSystemCall(b *testing.B) {
	timer := openSyncCallTimer(b)
	for _, timed := range []bool{false, true} {
		b.Run(fmt.Sprintf("fsync timed %v", timed), func(b *testing.B) {
			if timed {
				require.NoError(b, timer.Set(map[uint64]IOWatch{1: {Fsync: true}}))
			}

			const calls = 1000
			fastest := time.Duration(math.MaxInt64)
			for b.Loop() {
				began := time.Now()
				for range calls {
					unix.Getppid()
				}
				fastest = min(fastest, time.Since(began))
			}
			b.ReportMetric(float64(fastest.Nanoseconds())/calls, "ns/call")
		})
	}
}
