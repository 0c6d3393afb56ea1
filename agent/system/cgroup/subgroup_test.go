package cgroup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func TestScopeIsWidenedOnlyWhereItRestrictsTheSubgroup(t *testing.T) {
	pod := t.TempDir()
	scope := filepath.Join(pod, "c1.scope")
	require.NoError(t, os.Mkdir(scope, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(pod, "cpuset.cpus.effective"), []byte("0-7\n"), 0o644))
	for _, c := range []struct{ scope, pin, want string }{
		{"", "4-7", ""}, {"0-7", "4-7", ""}, {"0-1", "4-7", "0-1,4-7"}, {"0-1", "", "0-7"},
	} {
		file := filepath.Join(scope, "cpuset.cpus")
		require.NoError(t, os.WriteFile(file, []byte(c.scope+"\n"), 0o644))
		plan, err := PlanScopeCpusets([]change.FileChange{{Path: filepath.Join(scope, "container/cpuset.cpus"), New: c.pin}})
		require.NoError(t, err)
		if c.want == "" {
			require.Empty(t, plan, "%+v", c)
			continue
		}
		require.Len(t, plan, 1)
		require.Equal(t, []string{file, c.want}, []string{plan[0].Path, plan[0].New})
	}
}

func TestPodPath(t *testing.T) {
	require.Equal(t, "/pod.slice", PodPath("/pod.slice/c1.scope/container"))
	require.Equal(t, "/pod.slice", PodPath("/pod.slice/c1.scope"))
	require.Equal(t, "/pod", PodPath("/pod/container"), "only a scope has a subgroup")
}
