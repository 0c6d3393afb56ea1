package placement

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// version1 is a pod's instance on node 0 of a machine with cgroup version 1, which an agent has
// pinned to its CPUs 0 and 1.
type version1 struct {
	*fixture
	t *testing.T
	a *testAgent
}

func newVersion1(t *testing.T) *version1 {
	f, in := fourNodes(t, state.NUMASingleNode)
	f.Files.Write = fakecgroup.Write
	f.UseCgroupV1(t, in)
	v := &version1{fixture: f, t: t}
	v.has("", "0-7", "0-3")
	v.has("db", "0-7", "0-3")
	v.has("db/orders", "0-7", "0-3")
	v.a = f.agent(t)
	cpus := filepath.Join(f.Root, "cgroup/cpuset/db/orders/cpuset.cpus")
	fi, err := os.Stat(filepath.Dir(cpus))
	require.NoError(t, err)
	tx := v.a.writer.Lock()
	defer tx.Unlock()
	require.NoError(t, v.a.pins.record(in, []change.FileChange{{Path: cpus, CgroupID: fi.Sys().(*syscall.Stat_t).Ino, New: "0-1"}}, false))
	v.has("db/orders", "0-1", "0")
	return v
}

// has sets what a cgroup has, as the kernel or somebody else does.
func (v *version1) has(dir, cpus, mems string) {
	v.t.Helper()
	for file, list := range map[string]string{
		"cpuset.cpus":           cpus,
		"cpuset.effective_cpus": cpus,
		"cpuset.mems":           mems,
		"cpuset.effective_mems": mems,
	} {
		fakenode.Write(v.t, filepath.Join(v.Root, "cgroup/cpuset", dir, file), list+"\n")
	}
}

// online sets which CPUs of node 0 are.
func (v *version1) online(cpus string) {
	v.t.Helper()
	fakenode.Write(v.t, filepath.Join(v.Root, "sys/devices/system/node/node0/cpulist"), cpus+"\n")
	v.a.rereadTopology()
}

// then has the agent look once more, and the instance have these CPUs after that.
func (v *version1) then(cpus string) {
	v.t.Helper()
	if h := v.a.tracker.byInstance["/db/orders"]; h != nil {
		h.cpusCheckedAt = time.Time{}
	}
	require.Empty(v.t, turn(v.t, v.a).PlacementErr)
	fakenode.RequireFile(v.t, filepath.Join(v.Root, "cgroup/cpuset/db/orders/cpuset.cpus"), cpus)
}

func TestVersion1RestoresCPUsWithTheParent(t *testing.T) {
	v := newVersion1(t)
	v.then("0-1")
	v.online("0")
	v.has("", "0,2-7", "0-3")
	v.has("db", "0,2-7", "0-3")
	v.has("db/orders", "0", "0")
	v.then("0")
	v.online("0-1")
	v.has("", "0-7", "0-3")
	v.then("0")
	require.Contains(t, v.a.tracker.byInstance["/db/orders"].cpusErr, "the parent cgroups of /db/orders lack CPUs 1")
	_, err := v.a.Place(t.Context(), "orders", "", new(0), Options{})
	require.NoError(t, err)
	v.then("0")
	v.has("db", "0-7", "0-3")
	v.then("0-1")
}

func TestVersion1KeepsExternalWrites(t *testing.T) {
	v := newVersion1(t)
	v.then("0-1")
	v.has("db/orders", "0", "0")
	v.then("0")
}

func TestOnVersion1AnInstanceLeavesCPUsThatAnotherPodHasAlone(t *testing.T) {
	v := newVersion1(t)
	kubelet := func(shared, own string) {
		fakenode.Write(t, filepath.Join(v.Root, "proc/1/root", fakenode.CPUManagerState),
			`{"policyName":"static","defaultCpuSet":"`+shared+`","entries":{`+own+`}}`)
		v.a.kubelet.Refresh()
	}
	kubelet("0,2-7", `"u2":{"db":"1"}`)
	v.then("0")
	kubelet("0-7", "")
	v.then("0-1")
}

func TestOnVersion1UninstallGivesBackWhatTheCgroupAboveStillHas(t *testing.T) {
	v := newVersion1(t)
	v.has("", "0-6", "0-3")
	v.has("db", "0-6", "0-3")
	v.a.Close()
	out, err := v.uninstall(t)
	require.NoError(t, err)
	require.Contains(t, out, `cpuset.cpus: "0-1" -> "0-6"`)
}

func TestOnVersion1PagesFollowTheirNodesAsTheyDidBeforeThePin(t *testing.T) {
	for _, before := range []string{"0", "1"} {
		t.Run(before, func(t *testing.T) {
			v := newVersion1(t)
			file := filepath.Join(v.Root, "cgroup/cpuset/db/orders", memoryMigrateFile)
			fakenode.Write(t, file, before+"\n")
			pin := func(node int) {
				t.Helper()
				_, err := v.a.Place(t.Context(), "orders", "", &node, Options{})
				require.NoError(t, err)
				fakenode.RequireFile(t, file, "0")
			}
			pin(1)
			pin(2)
			_, err := v.a.Place(t.Context(), "orders", "", nil, Options{Everywhere: true})
			require.NoError(t, err)
			fakenode.RequireFile(t, file, before)
			pin(3)
			v.a.Close()
			_, err = v.uninstall(t)
			require.NoError(t, err)
			fakenode.RequireFile(t, file, before)
		})
	}
}

func TestVersion1WidensOnlyTheMemoryNodes(t *testing.T) {
	v := newVersion1(t)
	dir := filepath.Join(v.Root, "cgroup/cpuset/db/orders")
	fakenode.Write(t, dir+"/cpuset.memory_migrate", "1\n")
	v.SetFree(t, 0, 10)
	v.a.tick(t.Context())
	for in, why := range v.a.endangered(v.a.Snapshot()) {
		require.True(t, v.a.giveWay(t.Context(), in, why))
	}

	require.Contains(t, turn(t, v.a).PlacementErr, "its pin is widened")
	for file, want := range map[string]string{"cpuset.cpus": "0-1", "cpuset.mems": "0-3", memoryMigrateFile: "0"} {
		fakenode.RequireFile(t, filepath.Join(dir, file), want)
	}
}
