package placement

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/nri/pkg/api"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAResizeDuringAMoveTakesNoMemoryNodesAway(t *testing.T) {
	f := newFixture(t)
	id := "/db/" + strings.Repeat("a", 64)
	in := f.AddInstance(t, id, "orders")
	in.PodUID = "u1"
	in.Container = "db"
	in.Declared = &state.Declared{Namespace: "db", Pod: "orders", PodUID: "u1", Policy: "db/postgres", NUMA: state.NUMASingleNode}
	f.Confine(t, filepath.Base(id), 0)
	lies := func(text string) { fakenode.Write(t, filepath.Join(f.Root, "cgroup", id, "memory.numa_stat"), text) }
	lies("anon N0=419430400 N1=0\nshmem N0=0 N1=0\n")
	a := f.agent(t)
	r := f.StartRuntime(t, a.runtime)
	a.reconciler.Reconcile(t.Context(), a.Snapshot())
	require.Eventually(t, func() bool { return r.Resize(t) == "0-1 0" }, fakenode.WaitTimeout, time.Millisecond)

	_, err := a.Place(t.Context(), "orders", "", new(1), Options{})
	require.ErrorContains(t, err, "400Mi of its memory has not migrated")
	require.Equal(t, "0-1 0-1", r.Resize(t), "its CPUs are back with its memory")
	require.Equal(t, []string{"2-3 0-1", "0-1 0-1"}, r.Told)
	a.placer.publishPlaces(a.Snapshot().Nodes, a.Snapshot().Instances)
	require.Equal(t, "0-1 0-1", r.Resize(t), "the snapshot is older")
	a.tick(t.Context())
	a.placer.publishPlaces(a.Snapshot().Nodes, a.Snapshot().Instances)
	require.Equal(t, "0-1 0-1", r.Resize(t))
}

func TestRuntimeIsUpdatedAfterAPin(t *testing.T) {
	f, in := fourNodes(t, state.NUMAMinimalNodes)
	in.PodUID = "u1"
	in.Container = "db"
	f.SetMemoryByNode(t, 100, 100, 100, 100)
	a := f.agent(t)
	r := f.StartRuntime(t, a.runtime)
	require.Empty(t, r.Resize(t), "it was never pinned")
	p, err := a.placer.beginPin(t.Context(), "orders", state.NUMAMinimalNodes, nil, Options{})
	require.NoError(t, err)
	finish := p.ended(t, a)
	a.placer.syncRuntime(t.Context(), p.in)
	require.Eventually(t, func() bool { return r.Resize(t) == "0-3 0-3" }, fakenode.WaitTimeout, time.Millisecond)
	require.Error(t, a.placer.rollBack(&p, pages.ErrFull))
	finish()
	require.Equal(t, "0-7 0-3", r.Resize(t))

	f.SetMemoryByNode(t, 200, 200, 0, 0)
	_, err = a.Place(t.Context(), "orders", state.NUMAMinimalNodes, nil, Options{})
	require.NoError(t, err)
	require.Equal(t, "0-3 0-1", r.Resize(t))
}

// TestRuntimeIsAnsweredWhileTheAgentIsBusy has it ask while all is locked that an agent locks for
// a move, a resize or a fault.
func TestRuntimeIsAnsweredWhileTheAgentIsBusy(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	r := f.StartRuntime(t, a.runtime)
	c := cri.Container{PodUID: "u1", Name: "db"}
	a.runtime.Keep(map[cri.Container]cri.Place{c: {CPUs: "0-1", Mems: "0"}}, time.Now())
	require.Eventually(t, func() bool { return r.Resize(t) == "0-1 0" }, time.Minute, time.Millisecond, "it knows its plug-in")

	defer a.writer.LockInstance("/db/orders").Unlock()
	for _, l := range []sync.Locker{&a.assignments.mu, &a.migrations.mu, &a.tracker.mu} {
		l.Lock()
		defer l.Unlock()
	}
	require.Equal(t, "0-1 0", r.Resize(t))
	reply, err := r.CreateContainer(t.Context(),
		&api.CreateContainerRequest{Pod: &api.PodSandbox{Uid: c.PodUID}, Container: &api.Container{Id: "c2", Name: c.Name}})
	require.NoError(t, err)
	require.Equal(t, "0-1", reply.GetAdjust().GetLinux().GetResources().GetCpu().GetCpus())
}
