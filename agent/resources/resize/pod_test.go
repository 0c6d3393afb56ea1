package resize

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// crunPod starts an agent with a container of 1Gi in crun's subgroup. It returns the directories of the pod, the
// scope and the subgroup.
func crunPod(t *testing.T) (*fixture, *testAgent, []string) {
	f := newFixture(t)
	const pod = "/kubepods.slice/kubepods-podu1.slice"
	scope := pod + "/crio-" + strings.Repeat("ab", 32) + ".scope"
	var dirs []string
	for _, path := range []string{pod, scope, scope + "/container"} {
		f.Result.Instances = nil
		in := f.AddInstance(t, path, "orders")
		in.Source = "kubernetes"
		in.PodUID = "u1"
		in.Container = "db"
		dirs = append(dirs, filepath.Join(f.Root, "cgroup", path))
	}

	f.API = &fakenode.APIServer{ServesResize: new(false)}
	return f, f.agent(t), dirs
}

func memorySize(bytes int64) cgroup.Size { return cgroup.Size{MemoryBytes: &bytes} }

func TestResizeUnderCrunGrowsInwardAndShrinksOutward(t *testing.T) {
	_, a, dirs := crunPod(t)
	for _, step := range []struct {
		bytes int64
		order []int
	}{{2 << 30, []int{0, 1, 2}}, {1 << 30, []int{2, 1, 0}}} {
		out, err := a.Resize(t.Context(), "orders", memorySize(step.bytes), Options{})
		require.NoError(t, err)
		require.Equal(t, step.bytes, out.Resources.MemoryLimitBytes)
		require.Len(t, out.Changes, len(step.order))
		for i, level := range step.order {
			require.Contains(t, out.Changes[i], dirs[level]+"/memory.max")
		}
	}
}

func TestGrowthIsRejectedWithoutSystemd(t *testing.T) {
	f, a, dirs := crunPod(t)
	require.NoError(t, os.MkdirAll(filepath.Join(f.Root, "proc/1/root/run/systemd/system"), 0o755))
	before := f.Content(t)
	for _, dryRun := range []bool{true, false} {
		_, err := a.Resize(t.Context(), "orders", memorySize(2<<30), Options{DryRun: dryRun})
		require.ErrorIs(t, err, reject.ErrRefused)
		require.ErrorContains(t, err, "cannot reach systemd")
	}
	require.Equal(t, before, f.Content(t))

	_, err := a.Resize(t.Context(), "orders", memorySize(900<<20), Options{})
	require.NoError(t, err, "a reload cannot harm a shrunk pod")
	require.Equal(t, "943718400", fakenode.Read(t, dirs[0]+"/memory.max"))
	require.Len(t, a.writer.Notes(), 1)
	require.Contains(t, a.writer.Notes()[0], "a systemd reload can revert the last resize")
}

func TestPodLimitCoversContainerAndSidecar(t *testing.T) {
	const original = "1342177280" // 1Gi and a sidecar of 256Mi
	for bytes, want := range map[int64]string{2 << 30: "2415919104", 1280 << 20: "1610612736"} {
		f, a, dirs := crunPod(t)
		limit := dirs[0] + "/memory.max"
		fakenode.Write(t, limit, original)
		_, err := a.Resize(t.Context(), "orders", memorySize(bytes), Options{})
		require.NoError(t, err)

		// The kubelet resets the pod while the agent restarts, and systemd does not answer.
		a.Close()
		fakenode.Write(t, limit, original)
		require.NoError(t, os.MkdirAll(filepath.Join(f.Root, "proc/1/root/run/systemd/system"), 0o755))
		a = f.agent(t)
		a.EnforcePodLimits(t.Context(), a.Snapshot())
		fakenode.RequireFile(t, limit, want)
	}
}
