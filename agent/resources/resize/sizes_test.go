package resize

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAContainerThatIsStartedAgainKeepsItsSize(t *testing.T) {
	f := newFixture(t)
	container := func(path string) {
		f.Result.Instances = nil
		in := f.AddInstance(t, path, "orders")
		in.Source = "kubernetes"
		in.Namespace = "bank"
		in.Pod = "orders-0"
		in.PodUID = "u1"
		in.Container = "server"
	}
	limit := func(path string) string {
		b, err := os.ReadFile(filepath.Join(f.Root, "cgroup", path, "cpu.max"))
		require.NoError(t, err)
		return string(b)
	}
	container("/db/first")
	a := f.agent(t)
	a = f.inCluster(t, a, fakenode.APIServer{ServesResize: new(false)})
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1500))}, Options{})
	require.NoError(t, err)
	require.Contains(t, limit("/db/first"), "150000 ")

	container("/db/second")
	a.discovery.Invalidate()
	a.tick(t.Context())
	a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
	require.Contains(t, limit("/db/second"), "150000 ")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/second/cpu.max"), "70000 100000\n")
	a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
	require.Contains(t, limit("/db/second"), "70000 ", "what somebody sets afterwards is theirs")

	t.Run("also with another agent", func(t *testing.T) {
		container("/db/third")
		a.sizes.all = nil
		a.sizes.load()
		a.discovery.Invalidate()
		a.tick(t.Context())
		a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
		require.Contains(t, limit("/db/third"), "150000 ")
	})
	t.Run("also after only the API server was upgraded", func(t *testing.T) {
		*f.API = fakenode.APIServer{ServesResize: new(true)}
		a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
		require.Len(t, a.sizes.all, 1, "the kubelet's version is unknown")

		*f.API = fakenode.APIServer{ServesResize: new(true), Kubelet: "v1.32.9"}
		_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1800))}, Options{})
		require.NoError(t, err)
		container("/db/fourth")
		a.discovery.Invalidate()
		a.tick(t.Context())
		a.sizes.all[0].next = time.Time{} // skip the backoff
		a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
		require.Contains(t, limit("/db/fourth"), "180000 ")
		require.Equal(t, kubelet.WriterAgent, a.Snapshot().LimitsWriter)
		*f.API = fakenode.APIServer{ServesResize: new(false)}
	})
	t.Run("until its pod is gone", func(t *testing.T) {
		require.Empty(t, a.enforcer.sizesDue(&state.Snapshot{}, time.Now().Add(podRetention+time.Minute)))
		require.Empty(t, a.sizes.all)
		b, err := os.ReadFile(a.sizes.path())
		require.NoError(t, err)
		require.JSONEq(t, "[]", string(b))
	})
	t.Run("and not where kubelets change sizes themselves", func(t *testing.T) {
		require.NoError(t, a.sizes.record(&f.Result.Instances[0], cgroup.Stat{}, cgroup.Size{}, Options{}))
		*f.API = fakenode.APIServer{ServesResize: new(true), Kubelet: "v1.33.0"}
		a.sizes.pods = podWithSpec(new(int64(500)))
		require.Empty(t, a.enforcer.sizesDue(a.Snapshot(), time.Now()))
		require.Empty(t, a.sizes.all, "it does not differ from the spec")
		require.NoError(t, a.sizes.record(&f.Result.Instances[0], cgroup.Stat{}, cgroup.Size{}, Options{}))
		require.Empty(t, a.sizes.all)
	})
}

func TestAServiceThatIsStartedAgainKeepsItsSize(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	dir := filepath.Join(f.Root, "cgroup/db/orders.service")
	// start gives the service another cgroup, with the limit that its unit has.
	start := func(unit string) string {
		t.Helper()
		if len(f.Result.Instances) > 0 {
			require.NoError(t, os.Rename(dir, filepath.Join(t.TempDir(), "gone")))
		}
		f.Result.Instances = nil
		f.AddInstance(t, "/db/orders.service", "orders")
		fakenode.Write(t, filepath.Join(dir, "cpu.max"), unit)
		a.discovery.Invalidate()
		a.tick(t.Context())
		a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
		b, err := os.ReadFile(filepath.Join(dir, "cpu.max"))
		require.NoError(t, err)
		return string(b)
	}
	start("50000 100000\n")
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1500))}, Options{})
	require.NoError(t, err)
	require.Contains(t, start("50000 100000\n"), "150000 ")
	a.sizes.all = nil
	a.sizes.load() // as the next agent does
	require.Contains(t, start("50000 100000\n"), "150000 ")
	require.Empty(t, a.enforcer.sizesDue(&state.Snapshot{}, time.Now().Add(podRetention+time.Minute)))
	require.Len(t, a.sizes.all, 1, "it may be stopped for longer")
	older := a.sizes.all[0]
	older.Service = ""
	require.False(t, older.is(&f.Result.Instances[0]), "an agent that knows no services gives its size to nobody")

	require.Equal(t, "70000 100000\n", start("70000 100000\n"), "whoever changes the unit means it")
	require.Empty(t, a.sizes.all)
}
