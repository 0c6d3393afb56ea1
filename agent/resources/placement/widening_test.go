package placement

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/containerd/nri/pkg/api"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// crowdedNode has instances of 1Gi that are pinned to node 0. Both nodes have 4Gi.
type crowdedNode struct {
	*testAgent
	t *testing.T
	f *fixture
}

// newCrowdedNode pins manually if the policy is empty.
func newCrowdedNode(t *testing.T, policy string, names ...string) *crowdedNode {
	t.Setenv("TMPDIR", "/dev/shm") // avoids slow syncs
	n := &crowdedNode{t: t, f: newFixture(t)}
	n.f.Files.Write = fakecgroup.Write
	for _, name := range names {
		in := n.f.AddInstance(t, "/db/"+name, name)
		if policy != "" {
			in.Declared = &state.Declared{Namespace: "db", Pod: name, Policy: "db/" + name, NUMA: policy}
		}
		fakenode.Write(t, n.file(name, "memory.numa_stat"), "anon N0=41943040 N1=0\nshmem N0=0 N1=0\n")
	}

	n.testAgent = n.f.agent(t)
	for _, name := range names {
		_, err := n.Place(t.Context(), name, "", new(0), Options{byReconciler: policy != ""})
		require.NoError(t, err)
	}

	n.settle()
	return n
}

func (n *crowdedNode) file(name, control string) string {
	return filepath.Join(n.f.Root, "cgroup/db", name, control)
}

// cpuset returns the CPUs and the memory nodes.
func (n *crowdedNode) cpuset(name string) string {
	return fakenode.Read(n.t, n.file(name, "cpuset.cpus.effective")) + " " + fakenode.Read(n.t, n.file(name, "cpuset.mems.effective"))
}

func (n *crowdedNode) status(name string) *state.InstanceStatus {
	in, err := n.Snapshot().Find(name)
	require.NoError(n.t, err)
	return in
}

// settle runs the guard and the reconciler often enough to widen a pin and to repeat it.
func (n *crowdedNode) settle() {
	for range 3 {
		n.tick(n.t.Context())
		for in, why := range n.endangered(n.Snapshot()) {
			require.True(n.t, n.giveWay(n.t.Context(), in, why))
		}
		n.Reconcile(n.t.Context(), n.Snapshot())
		for _, h := range n.tracker.byInstance {
			if h.work != nil {
				h.await(fakenode.WaitTimeout)
			}
		}
	}
	n.tick(n.t.Context())
}

// later is settle after repinInterval.
func (n *crowdedNode) later() {
	for _, h := range n.tracker.byInstance {
		h.repinAt = h.repinAt.Add(-repinInterval)
	}
	n.settle()
}

// admit asks for growth as the controller does.
func (n *crowdedNode) admit(name string, mib int64) error {
	_, err := n.capacity.Reserve(name, cgroup.Size{MemoryBytes: new(mib << 20)}, time.Minute, admission.ReserveOptions{Grows: true})
	return err
}

func (n *crowdedNode) setLimit(name string, mib int64) {
	fakenode.Write(n.t, n.file(name, "memory.max"), fmt.Sprintln(mib<<20))
	n.settle()
}

// setHugePages gives node 0 a pool of 1Gi.
func (n *crowdedNode) setHugePages(freeMiB int) {
	dir := n.f.Root + "/sys/devices/system/node/node0/hugepages/hugepages-2048kB/"
	fakenode.Write(n.t, dir+"nr_hugepages", "512\n")
	fakenode.Write(n.t, dir+"free_hugepages", fmt.Sprintln(freeMiB/2))
	n.rereadTopology()
	n.tick(n.t.Context())
}

func (n *crowdedNode) setUntouched(mib int64) {
	n.migrator.untouched = func(string, int) (map[int64]int64, error) { return map[int64]int64{2 << 20: mib << 20}, nil }
}

func TestGrowthCountsLimitsReservationsAndHugePages(t *testing.T) {
	n := newCrowdedNode(t, "", "loans", "rates")
	err := n.admit("loans", 3073)
	require.ErrorIs(t, err, reject.ErrNoRoom)
	require.ErrorContains(t, err, "exceeds the 3Gi that other pinned instances and huge pages leave on NUMA node 0")
	require.ErrorContains(t, err, "pinned manually")
	require.NoError(t, n.admit("loans", 2048))
	require.ErrorContains(t, n.admit("rates", 2049), "exceeds the 2Gi")
	n.setHugePages(1024)
	require.ErrorContains(t, n.admit("rates", 1025), "exceeds the 1Gi")
	n.setLimit("loans", 2048)
	require.Equal(t, "0-1 0", n.cpuset("loans"))
}

func TestGrowthMovesAnInstanceThatAPolicyPlaces(t *testing.T) {
	n := newCrowdedNode(t, state.NUMASingleNode, "cards", "loans", "rates")
	require.NoError(t, n.admit("loans", 3500))
	require.ErrorContains(t, n.admit("rates", 3500), "node 1 lacks", "it is promised to loans")
	_, err := n.Place(t.Context(), "cards", "", new(1), Options{DryRun: true})
	require.ErrorContains(t, err, "node 1 lacks")
	n.setLimit("loans", 3500)
	require.Equal(t, []string{"0-1 0", "2-3 1", "0-1 0"}, []string{n.cpuset("cards"), n.cpuset("loans"), n.cpuset("rates")})
	require.Empty(t, n.status("loans").PlacementErr)
}

func TestGrowthLeavesANodeWithAHugePagePool(t *testing.T) {
	n := newCrowdedNode(t, state.NUMASingleNode, "loans")
	n.setHugePages(1024)
	require.NoError(t, n.admit("loans", 3500))
	n.setLimit("loans", 3500)
	require.Equal(t, "2-3 1", n.cpuset("loans"))
}

func TestGrowthAddsANodeWithMinimalNodes(t *testing.T) {
	n := newCrowdedNode(t, state.NUMAMinimalNodes, "loans", "rates")
	n.f.SetFree(t, 1, 2500)
	fakenode.Write(t, n.file("rates", "cpu.max"), "200000 100000\n") // overcommits the CPUs of node 0
	require.ErrorIs(t, n.admit("loans", 7000), reject.ErrNoRoom)
	require.NoError(t, n.admit("loans", 3500))
	n.setLimit("loans", 3500)
	require.Equal(t, "0-3 0-1", n.cpuset("loans"))
	require.Empty(t, n.status("loans").PlacementErr)
}

func TestALimitFromAnotherWriterWidensThePin(t *testing.T) {
	n := newCrowdedNode(t, "", "loans", "rates")
	n.setLimit("rates", 3500)
	n.later()
	require.Equal(t, []string{"0-1 0", "0-1 0-1"}, []string{n.cpuset("loans"), n.cpuset("rates")})
	require.Contains(t, n.status("rates").PlacementErr, "a memory limit of 3500Mi exceeds the 3Gi")
	n.setLimit("loans", 512)
	n.later()
	require.Equal(t, "0-1 0", n.cpuset("rates"))
}

func TestANewAgentMovesTheReplicaOffAnOverfilledNode(t *testing.T) {
	n := newCrowdedNode(t, state.NUMASingleNode, "loans", "rates")
	n.Close()
	n.f.Result.Instances[0].Declared.Role = state.RolePrimary
	n.testAgent = n.f.agent(t)
	n.setLimit("loans", 3500)
	require.Equal(t, []string{"0-1 0", "2-3 1"}, []string{n.cpuset("loans"), n.cpuset("rates")})
}

func TestAPinGivesWayAndReturns(t *testing.T) {
	for name, policy := range map[string]string{"manual": "", "policy": state.NUMASingleNode} {
		t.Run(name, func(t *testing.T) {
			n := newCrowdedNode(t, policy, "loans")
			for round := range 5 { // more than the overwrites that suspend placement
				n.f.SetFree(t, 0, 100)
				n.settle()
				if round == 0 {
					n.Close()
					n.testAgent = n.f.agent(t)
					n.settle()
				}

				require.Equal(t, "0-1 0-1", n.cpuset("loans"))
				require.Contains(t, n.status("loans").PlacementErr, "NUMA node 0 ran short of memory")
				n.f.SetFree(t, 0, 200)
				n.later()
				require.Equal(t, "0-1 0-1", n.cpuset("loans"), "the pin would not last")
				n.f.SetFree(t, 0, 2000)
				n.later()
				require.Equal(t, "0-1 0", n.cpuset("loans"))
				require.Empty(t, n.status("loans").PlacementErr)
			}
		})
	}
}

func TestTheGuardWaitsForNoTickFaultOrMigration(t *testing.T) {
	n := newCrowdedNode(t, "", "loans")
	n.faults["f"] = &state.Fault{Instance: "/db/loans", Phase: state.FaultActive}
	fakenode.Write(t, n.f.Root+"/proc/sys/vm/min_free_kbytes", "1048576\n")
	n.f.SetFree(t, 0, 600) // of which the kernel keeps 512Mi
	in := &n.status("loans").Instance
	sweep, err := n.migrator.startMove(in, 0)
	require.NoError(t, err)
	context.AfterFunc(sweep.ctx, func() { n.migrations.finish(in, sweep) })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { n.Guard(ctx) })
	require.Eventually(t, func() bool { return n.cpuset("loans") == "0-1 0-1" }, fakenode.WaitTimeout, guardInterval)
	cancel()
	running.Wait()
	require.Error(t, sweep.ctx.Err())

	n.Close()
	_, err = n.f.uninstall(t)
	require.NoError(t, err)
	require.Equal(t, "0-3 0-1", n.cpuset("loans"))
}

func TestTheGuardIgnoresPageCacheAndForeignCpusets(t *testing.T) {
	n := newCrowdedNode(t, "", "loans")
	n.f.AddInstance(t, "/db/foreign", "foreign")
	n.f.Confine(t, "foreign", 1)
	n.discovery.Invalidate()
	n.f.SetFree(t, 1, 10)
	fakenode.Write(t, n.f.Root+"/sys/devices/system/node/node0/meminfo",
		"Node 0 MemTotal: 4194304 kB\nNode 0 MemFree: 10240 kB\nNode 0 Inactive(file): 2097152 kB\n")
	before := n.f.Content(t)
	n.settle()
	require.Equal(t, before, n.f.Content(t))
}

func TestAReusedCgroupIDInheritsNoWidening(t *testing.T) {
	n := newCrowdedNode(t, "")
	n.assignments.setWidening(n.f.AddInstance(t, "/db/new", "new").Cgroup.ID, &widening{Nodes: []int{0}, Outgrown: true})
	n.discovery.Invalidate()
	n.settle()
	require.Equal(t, "0-3 0-1", n.cpuset("new"))
	require.Empty(t, n.status("new").PlacementErr)
}

func TestUnpinningEndsAWidening(t *testing.T) {
	n := newCrowdedNode(t, "", "loans")
	n.f.SetFree(t, 0, 10)
	n.settle()
	_, err := n.Place(t.Context(), "loans", "", nil, Options{Everywhere: true})
	require.NoError(t, err)
	n.f.SetFree(t, 0, 4000)
	n.later()
	require.Equal(t, "0-3 0-1", n.cpuset("loans"))
	require.Empty(t, n.status("loans").PlacementErr)
}

func TestAPinGivesWayWhenOthersTakeItsHugePages(t *testing.T) {
	n := newCrowdedNode(t, "", "loans")
	for _, mib := range []int{1024, 600} { // the server touches its own pages
		n.setUntouched(int64(mib))
		n.setHugePages(mib)
		n.settle()
		require.Equal(t, "0-1 0", n.cpuset("loans"))
	}

	n.setHugePages(500)
	n.settle()
	n.later()
	require.Equal(t, "0-1 0-1", n.cpuset("loans"))
	require.Contains(t, n.status("loans").PlacementErr, "ran short of huge pages")
	_, err := n.Place(t.Context(), "loans", "", new(0), Options{})
	require.ErrorContains(t, err, "node 0 lacks 100Mi of free huge pages")
	n.setHugePages(600)
	n.later()
	require.Equal(t, "0-1 0", n.cpuset("loans"))
}

func TestARestartedContainerIsPinnedOnlyIfItFits(t *testing.T) {
	n := newCrowdedNode(t, "", "loans")
	r := n.f.StartRuntime(t, n.runtime)
	mems := func(mib int64, huge ...*api.HugepageLimit) string {
		n.runtime.Keep(map[cri.Container]cri.Place{{PodUID: "u1", Name: "db"}: {CPUs: "0-1", Mems: "0"}}, time.Now())
		limits := &api.LinuxResources{Memory: &api.LinuxMemory{Limit: api.Int64(mib << 20)}, HugepageLimits: huge}
		reply, err := r.CreateContainer(t.Context(), &api.CreateContainerRequest{
			Pod:       &api.PodSandbox{Uid: "u1"},
			Container: &api.Container{Id: "c2", Name: "db", Linux: &api.LinuxContainer{Resources: limits}},
		})
		require.NoError(t, err)
		return reply.GetAdjust().GetLinux().GetResources().GetCpu().GetMems()
	}
	require.Eventually(t, func() bool { return mems(3072) == "0" }, fakenode.WaitTimeout, time.Millisecond)
	require.Empty(t, mems(3073))
	require.Empty(t, r.Resize(t), "an update does not restore the pin either")
	n.setHugePages(1024)
	forbidden := &api.HugepageLimit{PageSize: "2MB"}
	require.Equal(t, "0", mems(512, forbidden))
	require.Empty(t, mems(512))
	require.Empty(t, mems(512, &api.HugepageLimit{PageSize: "2MB", Limit: 1 << 30}))
	n.f.SetFree(t, 0, 10)
	require.Empty(t, mems(512, forbidden))
}
