package daemon

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakekubelet"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// besideKubelet is a machine of CPUs 0 and 1 on one NUMA node and 2 and 3 on the other, with a
// pod and an instance of nobody's, and what writes the kubelet's state.
func besideKubelet(t *testing.T) (f *fixture, a *Agent, cpus func(string)) {
	t.Helper()
	f = newFixture(t)
	f.API = &fakenode.APIServer{}
	f.Pods = &fakenode.Pods{}
	in := f.AddInstance(t, "/db/orders", "orders")
	in.Source = "kubernetes"
	in.PodUID = "u1"
	f.AddInstance(t, "/db/ledger", "ledger")
	return f, f.agent(t), func(s string) {
		fakenode.Write(t, filepath.Join(f.Root, "proc/1/root", fakenode.CPUManagerState), s)
	}
}

func TestAPodIsPinnedWithinWhatItsKubeletShares(t *testing.T) {
	f, a, cpus := besideKubelet(t)
	pin := func(name string, node int) (string, error) {
		out, err := a.Place(t.Context(), name, "", &node, placement.Options{DryRun: true})
		if err != nil {
			return "", err
		}
		return out.Changes[0], nil
	}
	all := func(want string) {
		t.Helper()
		got, err := pin("orders", 1)
		require.NoError(t, err)
		require.Contains(t, got, want)
	}
	all(`"2-3"`)
	cpus(`{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`)
	all(`"2-3"`)

	cpus(`{"policyName":"static","defaultCpuSet":"0-1,3","entries":{"u2":{"db":"2"}},"checksum":4}`)
	all(`"3"`)
	got, err := pin("ledger", 1)
	require.NoError(t, err)
	require.Contains(t, got, `"3"`, "no kubelet chooses its CPUs, and yet one pod has CPU 2 alone")
	cpus(`{"policyName":"static","defaultCpuSet":"0-2","entries":{"c2":"3"}}`) // before Kubernetes 1.18
	got, err = pin("ledger", 1)
	require.NoError(t, err)
	require.Contains(t, got, `"2"`)
	cpus(`{"policyName":"static","defaultCpuSet":"0-1","entries":{"u2":{"db":"2-3"}},"checksum":4}`)
	_, err = pin("orders", 1)
	require.ErrorIs(t, err, reject.ErrRefused, "all of that node is another pod's")

	// What a pod has alone is left as it is.
	cpus(`{"policyName":"static","defaultCpuSet":"0,2-3","entries":{"u1":{"db":"1"}},"checksum":4}`)
	_, err = pin("orders", 0)
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "exclusively")
	cpus(`{"policyName":"static","defaultCpuSet":"0-3","checksum":4}`)
	fakenode.Write(t, filepath.Join(f.Root, "proc/1/root", fakenode.MemoryManagerState),
		`{"policyName":"Static","entries":{"u1":{"db":[{"numaAffinity":[0],"type":"memory","size":1}]}},"checksum":4}`)
	_, err = pin("orders", 0)
	require.ErrorContains(t, err, "exclusively")
	cpus(`{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`)
	_, err = pin("orders", 0)
	require.ErrorContains(t, err, "exclusively", "the memory manager placed it without the CPU manager")

	cpus("{")
	_, err = pin("orders", 0)
	require.ErrorContains(t, err, "decode /var/lib/kubelet/cpu_manager_state")
	cpus(`{"policyName":"static"}`)
	_, err = pin("orders", 0)
	require.ErrorContains(t, err, "lists a shared CPU pool")
}

func TestAKubeletWithADirectoryOfItsOwnIsSeen(t *testing.T) {
	f, a, _ := besideKubelet(t)
	host := filepath.Join(f.Root, "proc/1/root")
	for dir, volume := range map[string]string{
		"/var/lib/kubelet": "kubernetes.io~projected/kube-api-access-4x7rq",
		"/data/kubelet":    "kubernetes.io~secret/default-token-4x7rq", // up to Kubernetes 1.20
		"/var/snap/microk8s/common/var/lib/kubelet": "kubernetes.io~projected/kube-api-access-4x7rq",
	} {
		t.Run(dir, func(t *testing.T) {
			fakenode.Write(t, filepath.Join(f.Root, "proc/1/mountinfo"),
				"1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 0:55 / "+dir+"/pods/u9/volumes/"+volume+" rw - tmpfs tmpfs rw\n")
			fakenode.Write(t, filepath.Join(host, dir, "cpu_manager_state"),
				`{"policyName":"static","defaultCpuSet":"0-1,3","entries":{"u2":{"db":"2"}},"checksum":4}`)
			defer func() { require.NoError(t, os.Remove(filepath.Join(host, dir, "cpu_manager_state"))) }()
			out, err := a.Place(t.Context(), "orders", "", new(1), placement.Options{DryRun: true})
			require.NoError(t, err)
			require.Contains(t, out.Changes[0], `"3"`, "another pod has CPU 2 alone")
		})
	}
}

func TestReservedCPUsAreNotAvailable(t *testing.T) {
	f, a, cpus := besideKubelet(t)
	room := a.Snapshot().Nodes[0].RoomMillicores
	cpus(`{"policyName":"static","defaultCpuSet":"0-3","checksum":4}`)
	f.kubeletReports(t, a, 1, 2, 3)
	a.rereadTopology()
	a.tick(t.Context())
	nodes := rpc.SnapshotToPB(a.Snapshot()).GetNodes()
	require.Equal(t, "0-1", nodes[0].GetCpus())
	require.Equal(t, "0", nodes[0].GetReserved())
	require.Equal(t, room-1000, nodes[0].GetRoomMillicores())
	require.Empty(t, nodes[1].GetReserved())
}

func TestReservedCPUsSurviveAKubeletRestart(t *testing.T) {
	f, a, cpus := besideKubelet(t)
	cpus(`{"policyName":"static","defaultCpuSet":"0-3","checksum":4}`)
	f.kubeletReports(t, a, 1, 2, 3)
	a.kubelet.Refresh()
	require.Equal(t, "0", a.kubelet.State().Reserved.String())
	require.Contains(t, a.kubelet.State().PinDetail, "CPUs 1-3,")
	out, err := a.Place(t.Context(), "orders", "", new(0), placement.Options{DryRun: true})
	require.NoError(t, err)
	require.Contains(t, out.Changes[0], `"1"`)

	cpus(`{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`)
	a.kubelet.Refresh()
	require.Empty(t, a.kubelet.State().Reserved.String(), "it gives no CPUs away any more")
}

func TestReassignedCPUsAreNotRestored(t *testing.T) {
	_, a, cpus := besideKubelet(t)
	orders, err := a.Snapshot().Find("orders")
	require.NoError(t, err)
	ledger, err := a.Snapshot().Find("ledger")
	require.NoError(t, err)
	cpus(`{"policyName":"static","defaultCpuSet":"0,2-3","entries":{"u2":{"db":"1"}},"checksum":4}`)
	for _, row := range []struct {
		what, is string
		in       *state.InstanceStatus
	}{
		{"0-3", "0,2-3", orders}, {"2", "2", orders}, {"1", "0,2-3", orders}, {"", "0,2-3", orders}, {"0-3", "0-3", ledger},
	} {
		files := []change.FileChange{{Path: "/x/cpuset.cpus", New: row.what}, {Path: "/x/cpuset.mems", New: "0-1"}}
		require.NoError(t, a.kubelet.RestrictToSharedPool(&row.in.Instance, files))
		require.Equal(t, row.is, files[0].New)
		require.Equal(t, "0-1", files[1].New)
	}

	// What does not write CPUs does not depend on the kubelet's files.
	cpus("{")
	require.NoError(t, a.kubelet.RestrictToSharedPool(&orders.Instance, []change.FileChange{{Path: "/x/cpu.max", New: "100000 100000"}}))
	require.Error(t, a.kubelet.RestrictToSharedPool(&orders.Instance, []change.FileChange{{Path: "/x/cpuset.cpus", New: "0-3"}}))
}

// kubeletReports runs a kubelet that reserves all other CPUs for the system, until the agent has seen that.
func (f *fixture) kubeletReports(t *testing.T, a *Agent, cpus ...int64) {
	t.Helper()
	server, err := fakekubelet.Serve(filepath.Join(f.Root, "proc/1/root/var/lib/kubelet"), fakekubelet.Unassigned{Allocatable: cpus})
	require.NoError(t, err)
	defer server.Stop()
	require.Eventually(t, func() bool {
		a.kubelet.Refresh()
		return a.kubelet.State().Reserved.Len() > 0
	}, fakenode.WaitTimeout, time.Millisecond)
}
