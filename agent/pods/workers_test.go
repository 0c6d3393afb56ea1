package pods

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWorkerIsReadAgainOnlyIfItsPIDIsReused(t *testing.T) {
	n := newFakeNode(t, "v2").add(postgres(100, 1, unit, 5432), child(101, 100, unit, "/usr/lib/postgresql/15/bin/postgres"))
	source := NewStandalone(n.options())
	pids := func() []int {
		found, err := source.Instances(t.Context())
		require.NoError(t, err)
		return only(t, found).PIDs
	}
	require.Equal(t, []int{100, 101}, pids())
	n.write("proc/101/stat", "not read again")
	require.Equal(t, []int{100, 101}, pids())

	require.NoError(t, os.Rename(n.dir+"/proc/101", n.dir+"/exited")) // keeps its inode number in use
	n.buildProcess(child(101, 1, unit, "/usr/sbin/sshd"))
	require.Equal(t, []int{100}, pids())
}

func TestSharedScanReadsProcessesOnce(t *testing.T) {
	n := newFakeNode(t, "v2").add(postgres(100, 1, unit, 5432))
	s, shared := newScanner(n.options()), WithSharedScan(t.Context())
	first, err := s.scan(shared)
	require.NoError(t, err)
	first.problemf("only for the first source")
	n.remove(100)
	second, err := s.scan(shared)
	require.NoError(t, err)
	require.Len(t, second.servers, 1)
	require.Empty(t, second.problems)
}
