package resize

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// The weights of 4 and 8 CPUs.
const (
	specWeight  = "157"
	grownWeight = "313"
)

// guaranteedPod is crunPod with a limit and a request of 4 CPUs.
func guaranteedPod(t *testing.T, kubeletResizes bool) (*fixture, *testAgent, []string) {
	f, a, dirs := crunPod(t)
	for _, dir := range dirs {
		fakenode.Write(t, dir+"/cpu.max", "400000 100000")
		fakenode.Write(t, dir+"/cpu.weight", specWeight)
	}

	f.API.ServesResize = &kubeletResizes
	f.API.Kubelet = "v1.35.2"
	a.sizes.pods = func() []discovery.Running {
		return []discovery.Running{{UID: "u1", Limits: func(string) (int64, int64) { return 4000, 1 << 30 }}}
	}
	a.tick(t.Context())
	return f, a, dirs
}

// growAndSync grows the pod to 8 CPUs, and returns what the runtime is sent afterward.
func growAndSync(t *testing.T, a *testAgent) (sent cri.Limits) {
	want := cgroup.Size{CPUMillicores: new(int64(8000)), MemoryBytes: new(int64(2 << 30))}
	_, err := a.Resize(t.Context(), "orders", want, Options{BypassKubelet: true, GivesBack: true})
	require.NoError(t, err)
	a.tick(t.Context())
	record := func(_ context.Context, _ string, _ cri.Place, l cri.Limits) error { sent = l; return nil }
	require.NoError(t, a.resizer.runtimeSync.Sync(t.Context(), &a.Snapshot().Instances[0].Instance, false, record))
	require.EqualValues(t, 800_000, sent.CPUQuotaMicros)
	return sent
}

func requireWeights(t *testing.T, dirs []string, want string) {
	t.Helper()
	for _, dir := range dirs {
		require.Equal(t, want, fakenode.Read(t, dir+"/cpu.weight"), dir)
	}
}

// The kubelet would report larger weights as requests, and fail another pod of a full node at its next start.
func TestGrowthLeavesTheRequestThatTheKubeletReports(t *testing.T) {
	_, a, dirs := guaranteedPod(t, true)
	fakenode.Write(t, dirs[2]+"/memory.high", fmt.Sprint(768<<20))
	sent := growAndSync(t, a)
	require.Zero(t, sent.CPUShares, "the runtime keeps its own")
	require.EqualValues(t, 1536<<20, sent.MemoryHighBytes)
	requireWeights(t, dirs, specWeight)
}

func TestWeightsReturnToTheRequestAfterAKubeletUpgrade(t *testing.T) {
	f, a, dirs := guaranteedPod(t, false)
	enforce := func() {
		a.EnforceSizes(t.Context(), a.Snapshot())
		a.EnforcePodLimits(t.Context(), a.Snapshot())
	}
	require.EqualValues(t, 8192, growAndSync(t, a).CPUShares)
	enforce()
	requireWeights(t, dirs, grownWeight)

	f.API.ServesResize = new(true)
	enforce()
	requireWeights(t, dirs, specWeight)
	require.Equal(t, "800000 100000", fakenode.Read(t, dirs[2]+"/cpu.max"))
}

func TestLoweredWeightsReturnToTheRequest(t *testing.T) {
	f, a, dirs := guaranteedPod(t, false)
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1000))}, Options{BypassKubelet: true, GivesBack: true})
	require.NoError(t, err)
	a.tick(t.Context())
	requireWeights(t, dirs, "39")

	f.API.ServesResize = new(true)
	a.EnforceSizes(t.Context(), a.Snapshot())
	a.EnforcePodLimits(t.Context(), a.Snapshot())
	requireWeights(t, dirs, specWeight)
}

func TestDecreaseCountsTheVolumesOfAnEarlierContainer(t *testing.T) {
	_, a, dirs := crunPod(t)
	fakenode.Write(t, dirs[0]+"/memory.stat", fmt.Sprintln("shmem", 500<<20))
	for _, dir := range dirs[1:] {
		fakenode.Write(t, dir+"/memory.stat", fmt.Sprintln("anon", 4<<20))
	}

	_, byAgent := a.Resize(t.Context(), "orders", memorySize(400<<20), Options{})
	_, forKubelet := a.Fit(t.Context(), "orders", Fit{MemoryBytes: 400 << 20}, FitOptions{DryRun: true})
	for _, err := range []error{byAgent, forKubelet} {
		require.ErrorIs(t, err, reject.ErrRefused)
		require.ErrorContains(t, err, "500Mi of it in the pod's memory-backed volumes")
	}

	_, err := a.Resize(t.Context(), "orders", memorySize(600<<20), Options{DryRun: true})
	require.NoError(t, err)
}

func TestSizeReturnsAfterARebootThatReusesTheCgroupID(t *testing.T) {
	f, a, dirs := crunPod(t)
	_, err := a.Resize(t.Context(), "orders", memorySize(2<<30), Options{})
	require.NoError(t, err)
	a.sizes.all[0].BootID = "the previous boot"
	require.NoError(t, a.sizes.save())
	a.Close()
	for _, dir := range dirs {
		fakenode.Write(t, dir+"/memory.max", fmt.Sprint(1<<30))
	}

	a = f.agent(t)
	a.EnforceSizes(t.Context(), a.Snapshot())
	for _, dir := range dirs {
		require.Equal(t, fmt.Sprint(2<<30), fakenode.Read(t, dir+"/memory.max"))
	}
}

func TestSizeOutlastsALongOutageOfItsServer(t *testing.T) {
	_, a, _ := guaranteedPod(t, true)
	growAndSync(t, a)
	later := time.Now().Add(2 * podRetention)
	a.enforcer.sizesDue(&state.Snapshot{}, later)
	require.Len(t, a.sizes.all, 1)
	a.sizes.pods = func() []discovery.Running { return nil }
	a.enforcer.sizesDue(&state.Snapshot{}, later)
	require.Empty(t, a.sizes.all)
}

func TestCacheIsComparedWithItsSizeAndItsLimit(t *testing.T) {
	for name, c := range map[string]struct {
		limit    int64
		capacity string
		problem  string
	}{
		"it keeps its size":      {768, "384MiB", "^$"},
		"a user changes it":      {768, "400MiB", "^$"},
		"growth is undone":       {1536, "512MiB", "was reset from 768Mi to 512Mi, probably by its operator: "},
		"it outgrows the limit":  {768, "760MiB", "is 760Mi, so the server can be OOM-killed at its limit of 768Mi"},
		"the server is not read": {768, "nonsense", "^$"},
	} {
		t.Run(name, func(t *testing.T) {
			s := resized(t, c.limit)
			s.mu.Lock()
			s.capacity = c.capacity
			s.sized = nil
			s.mu.Unlock()
			s.a.tick(t.Context())
			snap := *s.a.Snapshot()
			s.a.readCaches(t.Context(), &snap)
			s.a.ReportCaches(&snap)
			require.Regexp(t, c.problem, snap.Instances[0].CacheProblem)
			sized, _ := s.held()
			require.Empty(t, sized, "the agent does not fight over it")
		})
	}
}

func TestRequestLogCountsAPeriod(t *testing.T) {
	var log requestLog
	start := time.Now()
	for i := range 30 {
		log.add("db", start.Add(time.Duration(i)*time.Second))
	}
	require.EqualValues(t, 10, log.between("db", start.Add(5*time.Second), start.Add(15*time.Second)))
	require.Zero(t, log.between("other", start, start.Add(time.Hour)))
	log.add("other", start.Add(time.Hour))
	require.Len(t, log.by, 1)
}
