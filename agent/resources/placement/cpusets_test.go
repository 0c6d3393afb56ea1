package placement

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/numa"
)

func TestAPinEndsWithItsCgroup(t *testing.T) {
	for name, end := range map[string]func(*testAgent, *pinning) error{
		"while memory moves": func(a *testAgent, p *pinning) error { _, err := a.placer.finishPin(t.Context(), p); return err },
		"on its way back":    func(a *testAgent, p *pinning) error { return a.placer.rollBack(p, pages.ErrFull) },
	} {
		t.Run(name, func(t *testing.T) {
			f, in := fourNodes(t, state.NUMAMinimalNodes)
			f.SetMemoryByNode(t, 100, 100, 100, 100)
			a := f.agent(t)
			p, err := a.placer.beginPin(t.Context(), "orders", state.NUMAMinimalNodes, nil, Options{})
			require.NoError(t, err)
			finish := p.ended(t, a)
			require.NoError(t, os.RemoveAll(filepath.Join(f.Root, "cgroup/db/orders")))
			before := f.Content(t)
			err = end(a, &p)
			finish()
			require.ErrorIs(t, err, reject.ErrRefused)
			require.ErrorContains(t, err, "the instance stopped during the pin")
			_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
			require.False(t, unfinished)
			require.Equal(t, before, f.Content(t))
		})
	}
}

// TestCPUsGoingOfflineFailThePlacement has the kernel take a list of CPUs none of which
// is online, and use that of the cgroup above.
func TestCPUsGoingOfflineFailThePlacement(t *testing.T) {
	f, in := fourNodes(t, "")
	effective := filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus.effective")
	require.NoError(t, os.Remove(effective))
	fakenode.Write(t, effective, "0-7\n")
	a := f.agent(t)
	before := f.Content(t)
	_, err := a.Place(t.Context(), "orders", state.NUMAMinimalNodes, nil, Options{})
	require.ErrorContains(t, err, "offline")
	require.Equal(t, before, f.Content(t))
	require.Nil(t, a.migrations.of(in.Cgroup.ID))
	_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
	require.False(t, unfinished)
}

func TestAnInstanceIsPlacedAnewWhenItsNodeIsGone(t *testing.T) {
	for name, row := range map[string]struct {
		wants  string
		begun  bool
		placed int
		left   string // the nodes whose memory there is still
	}{
		"where it was":                    {state.NUMASingleNode, false, 1, "0-2"},
		"where it was to be":              {state.NUMASingleNode, true, 1, "0-2"},
		"where it was to be, by somebody": {state.NUMANone, true, 0, "0-2"},
		"where it was, but its memory":    {state.NUMASingleNode, false, 1, "3"},
	} {
		t.Run(name, func(t *testing.T) {
			f, in := fourNodes(t, row.wants)
			f.SetCpuset(t, "6-7", "3")
			a := f.agent(t)
			require.Empty(t, turn(t, a).PlacementErr)
			if row.begun {
				a.assignments.setGoal(in.Cgroup.ID, numa.NewCPUSet(3))
			}

			fakenode.Write(t, filepath.Join(f.Root, "sys/devices/system/node/node3/cpulist"), "\n")
			if row.left != "3" {
				require.NoError(t, os.RemoveAll(filepath.Join(f.Root, "sys/devices/system/node/node3")))
				for n := range 3 {
					fakenode.Write(t, filepath.Join(f.Root, fmt.Sprintf("sys/devices/system/node/node%d/distance", n)), "10 20 20\n")
				}
			}

			f.SetCpuset(t, "0-5", row.left)
			a.rereadTopology()
			placed := 0
			a.place = func(_ context.Context, _ *state.InstanceStatus, node *int) (result, error) {
				require.Nil(t, node)
				placed++
				f.SetCpuset(t, "0-1", "0")
				return result{&writer.Outcome{}, numa.NewCPUSet(0)}, nil
			}
			require.Empty(t, turn(t, a).PlacementErr)
			require.Equal(t, row.placed, placed)
		})
	}
}

func TestAnInstanceGetsTheCPUsOfItsNodeThatComeOnline(t *testing.T) {
	const exclusive = `{"policyName":"static","defaultCpuSet":"0,2-7","entries":{"u2":{"db":"1"}}}`
	for name, row := range map[string]struct {
		wants, wrote, kubelet, has string
	}{
		"where its policy has pinned it":       {state.NUMASingleNode, "0", "", "0-1"},
		"where somebody has by hand":           {"", "0", "", "0-1"},
		"not where somebody else has":          {state.NUMASingleNode, "2", "", "0"},
		"not those that another pod has alone": {state.NUMASingleNode, "0", exclusive, "0"},
	} {
		t.Run(name, func(t *testing.T) {
			f, in := fourNodes(t, row.wants)
			in.Source = "kubernetes"
			node := filepath.Join(f.Root, "sys/devices/system/node/node0/cpulist")
			fakenode.Write(t, node, "0\n")
			f.SetCpuset(t, "0", "0")
			a := f.agent(t)
			cpus := filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus")
			tx := a.writer.Lock()
			require.NoError(t,
				a.pins.record(in, []change.FileChange{{Path: cpus, CgroupID: in.Cgroup.ID, New: row.wrote}}, row.wants == ""))
			tx.Unlock()
			require.Empty(t, turn(t, a).PlacementErr)
			fakenode.RequireFile(t, cpus, "0")

			fakenode.Write(t, node, "0-1\n")
			if row.kubelet != "" {
				fakenode.Write(t, filepath.Join(f.Root, "proc/1/root", fakenode.CPUManagerState), row.kubelet)
			}
			a.rereadTopology()
			now := turn(t, a)
			fakenode.RequireFile(t, cpus, row.has)
			require.Equal(t, "0", now.Resources.MemoryNodes)
		})
	}
}

// TestAnInstanceLeavesCPUsThatAnotherPodHasAlone has a container runtime write the list from before
// the kubelet gave one of its CPUs away.
func TestAnInstanceLeavesCPUsThatAnotherPodHasAlone(t *testing.T) {
	f, in := fourNodes(t, state.NUMASingleNode)
	in.Source = "kubernetes"
	node := filepath.Join(f.Root, "sys/devices/system/node")
	fakenode.Write(t, filepath.Join(node, "node0/cpulist"), "0-2\n")
	fakenode.Write(t, filepath.Join(node, "node1/cpulist"), "3\n")
	f.SetCpuset(t, "0-2", "0")
	fakenode.Write(t, filepath.Join(f.Root, "proc/1/root", fakenode.CPUManagerState),
		`{"policyName":"static","defaultCpuSet":"0-1,3-7","entries":{"u2":{"db":"2"}}}`)
	a := f.agent(t)
	a.kubelet.Refresh()
	cpus := filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus")
	tx := a.writer.Lock()
	require.NoError(t, a.pins.record(in, []change.FileChange{{Path: cpus, CgroupID: in.Cgroup.ID, New: "0-2"}}, false))
	tx.Unlock()
	require.Empty(t, turn(t, a).PlacementErr)
	fakenode.RequireFile(t, cpus, "0-1")
}
