package discovery

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWorkerIsReadAgainOnlyIfItsPIDIsReusedOrItsServerExits(t *testing.T) {
	const first = 5_000_000 // no real process has such a PID, so these have no CPU clock
	server := postgres(first, 1, unit, 5432)
	n := newFakeNode(t, "v2").add(server, child(first+1, first, unit, server.exe), child(first+2, first, unit, server.exe))
	source := NewStandalone(n.options())
	source.scanner.incremental = true
	pids := func() []int {
		found, err := source.Instances(t.Context())
		require.NoError(t, err)
		return only(t, found).PIDs
	}
	require.Equal(t, []int{first, first + 1, first + 2}, pids())
	n.write("proc/5000001/stat", "not read again")
	require.Equal(t, []int{first, first + 1, first + 2}, pids())

	require.NoError(t, os.Rename(n.dir+"/proc/5000001", n.dir+"/exited")) // keeps its inode number in use
	n.buildProcess(child(first+1, 1, unit, "/usr/sbin/sshd"))
	require.Equal(t, []int{first, first + 2}, pids())

	n.remove(first)
	n.add(postgres(first+2, 1, unit, 5432))
	n.buildProcess(n.processes[len(n.processes)-1])
	require.Equal(t, []int{first + 2}, pids(), "the child of a daemon takes over")
}

func TestSharedScanReadsProcessesOnce(t *testing.T) {
	n := newFakeNode(t, "v2").add(postgres(100, 1, unit, 5432))
	s := newScanner(n.options())
	shared := WithSharedScan(t.Context())
	first, err := s.scan(shared)
	require.NoError(t, err)
	first.problemf("only for the first source")
	n.remove(100)
	second, err := s.scan(shared)
	require.NoError(t, err)
	require.Len(t, second.servers, 1)
	require.Empty(t, second.problems)
}
