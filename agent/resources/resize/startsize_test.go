package resize

import (
	"path"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/servercache"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// stoppedPod starts an agent with a pod of 1Gi in which no server was found. It returns the memory limit files of the
// pod, a sidecar and the server's container.
func stoppedPod(t *testing.T, kubeletResizes bool) (a *testAgent, limits []string) {
	f := newFixture(t)
	const pod = "/kubepods/podu1"
	for _, at := range []string{pod, pod + "/backup", pod + "/db"} {
		f.AddInstance(t, at, "orders")
		fakenode.Write(t, filepath.Join(f.Root, "cgroup", at, "cgroup.procs"), "7")
		limits = append(limits, filepath.Join(f.Root, "cgroup", at, "memory.max"))
	}

	f.Result.Instances = nil
	f.API = &fakenode.APIServer{ServesResize: &kubeletResizes}
	a = f.agent(t)
	a.startSizer.pods = func() []discovery.Running {
		return []discovery.Running{{
			Namespace: "shop", Name: "orders", UID: "u1", Cgroups: func() []string { return []string{"/absent", pod} },
			Container: func(cgroup string, _ int) string { return path.Base(cgroup) },
		}}
	}
	return a, limits
}

func TestContainerGrowsWithoutAServer(t *testing.T) {
	const (
		old   = "1073741824"
		grown = "2147483648"
	)
	for _, kubeletResizes := range []bool{true, false} {
		a, limits := stoppedPod(t, kubeletResizes)
		set := func(bytes int64, dryRun bool) error {
			size := StartSize{From: memorySize(1 << 30), To: memorySize(bytes), Pod: memorySize(bytes)}
			_, err := a.SetStartSize(t.Context(), "shop/orders/db", size, Options{PodUID: "u1", DryRun: dryRun})
			return err
		}
		var reasoned reject.Reasoned
		require.ErrorAs(t, set(1<<50, false), &reasoned)
		require.Equal(t, agentpb.Rejection_ABOVE_NODE, reasoned.Detail.GetReason())
		require.NoError(t, set(2<<30, true))
		fakenode.RequireFile(t, limits[0], old)

		require.NoError(t, set(2<<30, false))
		require.NoError(t, set(1500<<20, false), "this must lower nothing")
		for i, file := range limits {
			fakenode.RequireFile(t, file, []string{grown, old, grown}[i])
		}
	}
}

func TestRollbackWithdrawsUnusedMemoryThatTheKubeletNeverGranted(t *testing.T) {
	for usage, want := range map[string]string{"500000000": "1073741824", "1500000000": "2147483648"} {
		a, limits := stoppedPod(t, true)
		fakenode.Write(t, filepath.Dir(limits[2])+"/memory.current", usage)
		for _, bytes := range []int64{2 << 30, 1 << 30} {
			size := StartSize{From: memorySize(1 << 30), To: memorySize(bytes), Pod: memorySize(bytes)}
			_, err := a.SetStartSize(t.Context(), "shop/orders/db", size, Options{PodUID: "u1", GivesBack: bytes == 1<<30})
			require.NoError(t, err)
		}
		require.False(t, a.raiseStarted(t.Context(), a.Snapshot()))
		fakenode.RequireFile(t, limits[2], want)
	}
}

func TestPodWeightGrowsWithoutAServer(t *testing.T) {
	a, limits := stoppedPod(t, true)
	weight := filepath.Dir(limits[0]) + "/cpu.weight"
	fakenode.Write(t, weight, "4")
	for _, request := range []int64{1000, 500} {
		size := StartSize{PodCPURequest: request}
		size.To.CPUMillicores = &request
		_, err := a.SetStartSize(t.Context(), "shop/orders/db", size, Options{PodUID: "u1"})
		require.NoError(t, err)
		fakenode.RequireFile(t, weight, "39")
	}
}

func TestKeepKeysRejectsOnlyADecreaseThatCouldEvict(t *testing.T) {
	cache := servercache.Cache{Bytes: 1000, UsedBytes: 400}
	require.Error(t, Fit{CacheBytes: 450, KeepKeys: true}.checkEviction(state.Valkey, cache))
	require.NoError(t, Fit{CacheBytes: 500, KeepKeys: true}.checkEviction(state.Redis, cache))
	require.NoError(t, Fit{CacheBytes: 100}.checkEviction(state.Redis, cache))
	require.NoError(t, Fit{CacheBytes: 100, KeepKeys: true}.checkEviction(state.MySQL, cache))
	cache.UsedBytes = cache.Bytes
	require.NoError(t, Fit{CacheBytes: 1100, KeepKeys: true}.checkEviction(state.Redis, cache))
}
