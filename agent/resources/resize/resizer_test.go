package resize

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// TestUnexpectedParentCgroupIsNotResized has containerd make a pod's cgroup below the one in
// which all services are.
func TestUnexpectedParentCgroupIsNotResized(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/system.slice", "") // for its control files
	f.Result.Instances = nil
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/system.slice/memory.events"), "oom_kill 7\n")
	at := func(uid string) string {
		return "/system.slice/kubepods-pod" + uid + ".slice:cri-containerd:" + strings.Repeat("ab", 32)
	}
	in := f.AddInstance(t, at("u1"), "orders")
	in.Source = "kubernetes"
	in.PodUID = "u1"
	a := f.agent(t)
	require.Nil(t, a.Snapshot().Instances[0].Resources.PodOOMKills)
	require.Empty(t, a.servers.podProcesses(in))
	out, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(250))}, Options{DryRun: true, Raw: true})
	require.NoError(t, err)
	require.Len(t, out.Changes, 1)
	require.Contains(t, out.Changes[0], at("u1"))

}

func TestSizesAreComparedInPagesOfTheKernel(t *testing.T) {
	defer func(size int64) { pageSize = size }(pageSize)
	pageSize = 64 << 10
	memory := func(bytes int64) cgroup.Size { return cgroup.Size{MemoryBytes: &bytes} }
	require.True(t, hasSize(memory(999_948_288), memory(1_000_000_000)))
	require.False(t, hasSize(memory(999_948_288-64<<10), memory(1_000_000_000)))
}
