package placement

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// pinned notes a pin of the instance and writes it, as Place does. The lists
// are of one length, since a plain file keeps what is not written over.
func (f *fixture) pinned(t *testing.T, a *testAgent, in *state.Instance) (cpus, mems string) {
	t.Helper()
	dir := filepath.Join(f.Root, "cgroup", in.Cgroup.Path)
	cpus = filepath.Join(dir, "cpuset.cpus")
	mems = filepath.Join(dir, "cpuset.mems")
	fakenode.Write(t, cpus, "0-3\n")
	fakenode.Write(t, mems, "0-1\n")
	tx := a.writer.Lock()
	defer tx.Unlock()
	require.NoError(t, a.pins.record(in, []change.FileChange{
		{Path: cpus, CgroupID: in.Cgroup.ID, New: "2-3"}, {Path: mems, CgroupID: in.Cgroup.ID, New: "1-1"},
	}, false))
	fakenode.Write(t, cpus, "2-3\n")
	fakenode.Write(t, mems, "1-1\n")
	return cpus, mems
}

func TestUnpinWithoutPreviousValueUsesTheParent(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	cpus := filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus")
	fakenode.Write(t, cpus, "2-3\n")
	files, err := a.restorer.planRestore(in, []pinFile{{Path: cpus, CgroupID: in.Cgroup.ID, New: "2-3"}})
	require.NoError(t, err)
	require.Equal(t, []change.FileChange{{Path: cpus, CgroupID: in.Cgroup.ID}}, files)
}

func TestAPinnedAgainCgroupKeepsWhatWasBeforeTheFirstPin(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	cpus, _ := f.pinned(t, a, in)
	again := []change.FileChange{{Path: cpus, CgroupID: in.Cgroup.ID, New: "0-1"}}
	file := func() pinFile {
		pins, err := readPins(a.cfg.StateDir)
		require.NoError(t, err)
		require.Len(t, pins, 1)
		return pins[0].Files[0]
	}
	require.NoError(t, a.pins.record(in, again, false))
	require.Equal(t, pinFile{Path: cpus, CgroupID: in.Cgroup.ID, Old: "0-3", New: "0-1", Prior: "2-3"}, file(),
		"the first pin may still be there")
	fakenode.Write(t, cpus, "1-3\n")
	require.NoError(t, a.pins.record(in, again, false))
	require.Equal(t, pinFile{Path: cpus, CgroupID: in.Cgroup.ID, Old: "1-3", New: "0-1"}, file(),
		"somebody else's list is now what was before")
	require.NoError(t, a.pins.forget(in))
	pins, err := readPins(a.cfg.StateDir)
	require.NoError(t, err)
	require.Empty(t, pins)
}

func TestRecordsOfPinsThatAreGoneMakeRoomAndLiveOnesDoNot(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	other := f.AddInstance(t, "/db/ledger", "ledger")
	a := f.agent(t)
	path := filepath.Join(f.Root, "cgroup/db/ledger/cpuset.cpus")
	fill := func(boot string, id uint64) {
		var pins []pin
		for i := range maxPins {
			pins = append(pins, pin{
				Instance: fmt.Sprint(i), BootID: boot, Cgroup: state.Cgroup{Path: fmt.Sprint(i), ID: id},
				Files: []pinFile{{Path: path, CgroupID: id, New: "0"}},
			})
		}
		b, err := json.Marshal(pins)
		require.NoError(t, err)
		fakenode.Write(t, filepath.Join(a.cfg.StateDir, PinsFile), string(b))
	}
	files := []change.FileChange{{Path: filepath.Join(f.Root, "cgroup/db/orders/cpuset.cpus"), CgroupID: in.Cgroup.ID, New: "0-1"}}
	fill(a.host.BootID(), other.Cgroup.ID)
	require.ErrorContains(t, a.pins.record(in, files, false), filepath.Join(a.cfg.StateDir, PinsFile))
	for _, fillGone := range []func(){
		func() { fill(a.host.BootID(), other.Cgroup.ID+1<<40) },
		func() { fill("another boot", other.Cgroup.ID) },
	} {
		fillGone()
		require.NoError(t, a.pins.record(in, files, false))
		pins, err := readPins(a.cfg.StateDir)
		require.NoError(t, err)
		require.Len(t, pins, 1)
		require.Equal(t, in.ID, pins[0].Instance)
	}
}

func TestCreationTimePinIsReverted(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	for file, list := range map[string]string{"cpuset.cpus": "2-3\n", "cpuset.mems": "1-1\n"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders", file), list)
	}

	g, err := a.host.Open(in)
	require.NoError(t, err)
	back, err := g.PlanPin("", "")
	require.NoError(t, err)
	for range 2 { // it is on record once
		require.NoError(t, a.pins.recordLists(in, back))
	}

	p, err := a.pins.find(in)
	require.NoError(t, err)
	require.Len(t, p.Files, 2)
	require.Equal(t, []int{1}, p.On, "it comes back there once more")
	a.Close()
	out, err := f.uninstall(t)
	require.NoError(t, err)
	require.Contains(t, out, `cpuset.cpus: "2-3" -> ""`)
	require.Contains(t, out, `cpuset.mems: "1-1" -> ""`)
}

func TestAPinOutsideThePodCgroupBelongsToItsPod(t *testing.T) {
	at := func(uid string) *state.Instance {
		path := "/system.slice/kubepods-pod" + uid + ".slice:cri-containerd:" + strings.Repeat("ab", 32)
		return &state.Instance{ID: "orders", Cgroup: state.Cgroup{Path: path}}
	}
	p := &pin{Instance: "orders", Cgroup: at("u1").Cgroup}
	require.True(t, wasPinOf(p, at("u1")))
	require.False(t, wasPinOf(p, at("u2")), "another pod of the same name")
}
