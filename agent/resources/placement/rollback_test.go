package placement

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// TestAbandonedPlacementRestoresAllMemoryNodes has somebody write an instance's CPUs again and again,
// and never its memory nodes.
func TestAbandonedPlacementRestoresAllMemoryNodes(t *testing.T) {
	t.Setenv("TMPDIR", "/dev/shm") // a busy disk takes long for all that is synced
	f := newFixture(t)
	f.Files.Write = fakecgroup.Write
	in := f.AddInstance(t, "/db/orders", "orders")
	in.Declared = &state.Declared{Namespace: "db", Pod: "orders", PodUID: "u1", Policy: "db/postgres", NUMA: state.NUMASingleNode}
	dir := filepath.Join(f.Root, "cgroup/db/orders")
	fakenode.Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=419430400 N1=0\nshmem N0=0 N1=0\n")
	a := f.agent(t)
	require.Equal(t, 0, turn(t, a).Placement.Node)
	for range writer.MaxRewrites {
		fakenode.Write(t, filepath.Join(dir, "cpuset.cpus"), "0-3\n")
		fakenode.Write(t, filepath.Join(dir, "cpuset.cpus.effective"), "0-3\n")
		require.Empty(t, turn(t, a).PlacementErr)
		require.Equal(t, "0", fakenode.Read(t, filepath.Join(dir, "cpuset.mems")))
	}

	fakenode.Write(t, filepath.Join(dir, "cpuset.cpus"), "0-3\n")
	fakenode.Write(t, filepath.Join(dir, "cpuset.cpus.effective"), "0-3\n")
	left := turn(t, a)
	require.Contains(t, left.PlacementErr, "so placement is suspended until")
	require.Equal(t, "0-1", fakenode.Read(t, filepath.Join(dir, "cpuset.mems")))
	require.Equal(t, "0-3", fakenode.Read(t, filepath.Join(dir, "cpuset.cpus")))
	require.Nil(t, left.Placement, "it is on no node")
}
