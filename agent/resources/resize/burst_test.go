package resize

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// bursting is an instance with 500m CPU on a kernel that lets it save up CPU time.
func bursting(t *testing.T) (*fixture, *testAgent, string) {
	f := newFixture(t)
	f.Files.Write = fakecgroup.Write
	f.AddInstance(t, "/db/orders", "orders")
	file := f.Root + "/cgroup/db/orders/cpu.max.burst"
	fakenode.Write(t, file, "0\n")
	return f, f.agent(t), file
}

func TestABurstKeepsItsShareOfTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a, file := bursting(t)
		has := func() string {
			a.tick(t.Context())
			a.enforcer.EnforceBursts(t.Context(), a.Snapshot())
			return strings.TrimSpace(f.Content(t)[file])
		}
		out, err := a.Burst(t.Context(), "orders", 80, Options{})
		require.NoError(t, err)
		require.EqualValues(t, 400, out.Resources.CPUBurstMillicores)
		for _, to := range []struct {
			millicores int64
			burst      string
		}{{100, "8000"}, {2000, "160000"}} { // the first is below the burst that it had
			_, err = a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: &to.millicores}, Options{})
			require.NoError(t, err)
			require.Equal(t, to.burst, has())
		}

		fakenode.Write(t, file, "160\n") // as after a container runtime has written the same limit again
		require.Equal(t, "160", has(), "nobody is fought")
		time.Sleep(burstRetryInterval)
		require.Equal(t, "160000", has())
		fakenode.Write(t, file, "50000\n")
		time.Sleep(burstRetryInterval)
		require.Equal(t, "50000", has(), "what somebody else sets is theirs")

		a.Close()
		fakenode.Write(t, file, "0\n")
		a = f.agent(t)
		require.Equal(t, "160000", has(), "the next agent knows of it")
		_, err = a.Burst(t.Context(), "orders", 0, Options{})
		require.NoError(t, err)
		time.Sleep(burstRetryInterval)
		require.Equal(t, "0", has())
	})
}

func TestABurstEndsWhereKubeletsBeginToWriteLimits(t *testing.T) {
	f, a, file := bursting(t)
	in := &f.Result.Instances[0]
	in.Source = "kubernetes"
	in.PodUID = "u1"
	in.Container = "server"
	pod := f.Root + "/cgroup/db/cpu.max.burst"
	fakenode.Write(t, pod, "0\n")
	fakenode.Write(t, f.Root+"/cgroup/db/cpu.max", "50000 100000\n")
	a = f.inCluster(t, a, fakenode.APIServer{ServesResize: new(false)})
	a.discovery.Invalidate()
	a.tick(t.Context())
	_, err := a.Burst(t.Context(), "orders", 50, Options{})
	require.NoError(t, err)
	require.Equal(t, "25000\n25000\n", f.Content(t)[file]+f.Content(t)[pod])
	*f.API = fakenode.APIServer{ServesResize: new(true), Kubelet: "v1.33.0"}
	a.sizes.pods = podWithSpec(new(int64(500)))
	for range 2 {
		a.tick(t.Context())
		a.enforcer.EnforceSizes(t.Context(), a.Snapshot())
		a.enforcer.EnforceBursts(t.Context(), a.Snapshot())
	}

	require.Equal(t, "0\n0\n", f.Content(t)[file]+f.Content(t)[pod])
	require.Empty(t, a.sizes.all)
}

func TestInvalidBurstIsRejected(t *testing.T) {
	f, a, file := bursting(t)
	refusal := func(percent int64) error {
		before := f.Content(t)
		_, err := a.Burst(t.Context(), "orders", percent, Options{})
		require.Equal(t, before, f.Content(t))
		return err
	}
	require.ErrorContains(t, refusal(101), "0% to 100%")
	require.NoError(t, os.Remove(file))
	require.ErrorContains(t, refusal(50), "this kernel does not support CPU burst")
	fakenode.Write(t, f.Root+"/cgroup/db/orders/cpu.max", "max 100000\n")
	require.ErrorContains(t, refusal(50), "has no CPU limit")
	f.Result.Instances[0].Source = "kubernetes"
	a = f.inCluster(t, a, fakenode.APIServer{ServesResize: new(true)})
	a.discovery.Invalidate()
	a.tick(t.Context())
	require.ErrorContains(t, refusal(50), "the kubelet might manage the limits")
}
