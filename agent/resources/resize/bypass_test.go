package resize

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// podWithSpec lists the pod u1, whose container has 1Gi and the CPU limit at an address.
func podWithSpec(millicores *int64) func() []discovery.Running {
	return func() []discovery.Running {
		return []discovery.Running{{UID: "u1", Limits: func(string) (int64, int64) { return *millicores, 1 << 30 }}}
	}
}

func TestAgentKeepsLimitsThatBypassTheKubelet(t *testing.T) {
	for _, end := range []string{"the spec changes", "it is resized back"} {
		t.Run(end, func(t *testing.T) {
			f := newFixture(t)
			f.API = &fakenode.APIServer{ServesResize: new(true), Kubelet: "v1.34.0"}
			a := f.agent(t)
			startContainer := func(path string) (cpuMax string) {
				f.Result.Instances = nil
				in := f.AddInstance(t, path, "orders")
				in.Source = "kubernetes"
				in.Namespace = "bank"
				in.Pod = "orders-0"
				in.PodUID = "u1"
				in.Container = "db"
				file := filepath.Join(f.Root, "cgroup", path, "cpu.max")
				fakenode.Write(t, file, "50000 100000\n")
				a.discovery.Invalidate()
				a.tick(t.Context())
				a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
				return file
			}
			resize := func(millicores int64, bypass bool) error {
				_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: &millicores}, Options{BypassKubelet: bypass})
				return err
			}
			startContainer("/db/first")
			require.ErrorContains(t, resize(1500, true), "has not read its pod")
			spec := int64(500)
			a.sizes.pods = podWithSpec(&spec)
			require.ErrorContains(t, resize(1500, false), "the kubelet manages")
			require.NoError(t, resize(1500, true))

			a.sizes.all = nil
			a.sizes.load() // as the next agent does
			fakenode.RequireFile(t, startContainer("/db/second"), "150000 100000")
			require.Equal(t, []string{"u1"}, a.BypassedPods())

			if end == "the spec changes" {
				spec = 700
			} else {
				require.NoError(t, resize(spec, true))
			}
			a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
			require.Empty(t, a.BypassedPods())
			fakenode.RequireFile(t, startContainer("/db/third"), "50000 100000")
		})
	}
}

func TestContainerWithoutAServerCanBypassTheKubelet(t *testing.T) {
	a, limits := stoppedPod(t, true)
	a.sizes.pods = podWithSpec(new(int64(500)))
	size := StartSize{From: memorySize(1 << 30), To: memorySize(2 << 30)}
	_, err := a.SetStartSize(t.Context(), "shop/orders/db", size, Options{PodUID: "u1", BypassKubelet: true})
	require.NoError(t, err)
	a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
	require.Equal(t, []string{"u1"}, a.BypassedPods())
	fakenode.RequireFile(t, limits[0], "2147483648")
	fakenode.RequireFile(t, limits[2], "2147483648")
}

func TestMemoryOutlastsAKubeletUpgradeAndANewCPULimit(t *testing.T) {
	f := newFixture(t)
	f.API = &fakenode.APIServer{ServesResize: new(true), Kubelet: "v1.33.0"}
	a := f.agent(t)
	a.sizes.all = []savedSize{{
		PodUID: "u1", Container: "db", CPUMillicores: new(int64(1500)), MemoryBytes: new(int64(2 << 30)), Seen: time.Now(),
	}}
	a.enforcer.EnforceSizes(t.Context(), a.Snapshot()) // before the pods are known
	spec := int64(500)
	a.sizes.pods = podWithSpec(&spec)
	a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
	require.Equal(t, []string{"u1"}, a.BypassedPods())

	spec = 700
	a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
	require.Nil(t, a.sizes.all[0].CPUMillicores)
	require.EqualValues(t, 2<<30, *a.sizes.all[0].MemoryBytes)
}
