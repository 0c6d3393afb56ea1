package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestUnknownKubeletSettingsAreReported(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	require.Empty(t, a.kubelet.Capabilities(""), "without Kubernetes there are no pods")
	a.kubelet.Refresh()
	require.Nil(t, a.kubelet.State().Static, "its files may be elsewhere")
	a = f.inCluster(t, a, fakenode.APIServer{KubeletErr: errors.New(`nodes "n1" is forbidden`)})
	a.tick(t.Context())
	require.Equal(t, state.Capability{
		Name:   "limits-of-pods",
		Detail: `the managing component is unknown (cgroup driver unknown, the kubelet version is unknown: nodes "n1" is forbidden)`,
	}, a.Snapshot().Capability("limits-of-pods"))
}

func TestDoctorShowsCgroupOwners(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	a = f.inCluster(t, a, fakenode.APIServer{ServesResize: new(true), Kubelet: "v1.36.1+k3s1"})
	pods := filepath.Join(f.Root, "cgroup/kubepods.slice")
	require.NoError(t, os.Mkdir(pods, 0o755))
	fakenode.Write(t, filepath.Join(f.Root, "proc/1/root", fakenode.CPUManagerState), `{"policyName":"static","defaultCpuSet":"0-3"}`)
	a.kubelet.Refresh()
	a.tick(t.Context())
	require.Equal(t,
		state.Capability{Name: "limits-of-pods", OK: true, Detail: "managed by the kubelet (cgroup driver systemd, kubelet v1.36.1+k3s1)"},
		a.Snapshot().Capability("limits-of-pods"))
	places := a.Snapshot().Capability("places-of-pods")
	require.False(t, places.OK, "no runtime is connected")
	require.LessOrEqual(t, len(places.Detail), 200, "metrics cut it off there")

	limits := func() string {
		a.kubelet.Refresh()
		a.tick(t.Context())
		return a.Snapshot().Capability("limits-of-pods").Detail
	}
	require.NoError(t, os.Mkdir(filepath.Join(f.Root, "cgroup/kubepods"), 0o755))
	require.Contains(t, limits(), "cgroup driver unknown", "which of them is in use?")
	require.NoError(t, os.Remove(pods))
	require.Contains(t, limits(), "cgroup driver cgroupfs")
}

func TestPinIsRejectedIfTheKubeletOverwritesIt(t *testing.T) {
	f, a, cpus := besideKubelet(t)
	cpus(`{"policyName":"static","defaultCpuSet":"0-3"}`)
	a.kubelet.Refresh()
	pin := func(name string, o placement.Options) error {
		o.DryRun = true
		_, err := a.Place(t.Context(), name, "", new(1), o)
		return err
	}
	*f.API = fakenode.APIServer{Kubelet: "v1.21.14"}
	err := pin("orders", placement.Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "reverts pins within 10s: set the CPU manager policy to none")
	require.NoError(t, pin("orders", placement.Options{Everywhere: true}), "what an older agent did can be taken back")
	require.NoError(t, pin("ledger", placement.Options{}), "it is no pod")
	for _, version := range []string{"v1.22.0", ""} {
		*f.API = fakenode.APIServer{Kubelet: version}
		require.NoError(t, pin("orders", placement.Options{}))
	}
}
