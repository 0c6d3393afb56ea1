package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/containerd/nri/pkg/api"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// TestCreationTimePlacementDoesNotOverrideALaterPin has one be pinned to another node before it is noted
// that it began in its place.
func TestCreationTimePlacementDoesNotOverrideALaterPin(t *testing.T) {
	f := newFixture(t)
	f.Files.Write = fakecgroup.Write
	in := f.AddInstance(t, "/db/orders", "orders")
	in.PodUID = "u1"
	in.Container = "db"
	dir := filepath.Join(f.Root, "cgroup/db/orders")
	fakenode.Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=0 N1=419430400\nshmem N0=0 N1=0\n")
	a := f.agent(t)
	r := f.StartRuntime(t, a.runtime)
	c := cri.Container{PodUID: in.PodUID, Name: in.Container}
	a.runtime.Keep(map[cri.Container]cri.Place{c: {CPUs: "0-1", Mems: "0"}}, time.Now())
	require.Eventually(t, func() bool {
		_, err := r.CreateContainer(t.Context(),
			&api.CreateContainerRequest{Pod: &api.PodSandbox{Uid: c.PodUID}, Container: &api.Container{Id: "c1", Name: c.Name}})
		require.NoError(t, err)
		return a.runtime.Born(c)
	}, fakenode.WaitTimeout, time.Millisecond)
	for _, suffix := range []string{"", ".effective"} {
		fakenode.Write(t, filepath.Join(dir, "cpuset.cpus"+suffix), "0-1\n")
		fakenode.Write(t, filepath.Join(dir, "cpuset.mems"+suffix), "0\n")
	}

	a.tick(t.Context())
	_, err := a.Place(t.Context(), "orders", "", new(1), placement.Options{})
	require.NoError(t, err)
	require.False(t, a.runtime.Born(c))
	a.Close()
	out, err := f.uninstall(t, a.cfg)
	require.NoError(t, err)
	require.Contains(t, out, `cpuset.cpus: "2-3" -> ""`)
	require.Contains(t, out, `cpuset.mems: "1" -> ""`)
}

func TestSingleNodeSetsNoRuntimeCpuset(t *testing.T) {
	f := newFixture(t)
	node := filepath.Join(f.Root, "sys/devices/system/node")
	require.NoError(t, os.RemoveAll(filepath.Join(node, "node1")))
	fakenode.Write(t, filepath.Join(node, "online"), "0\n")
	fakenode.Write(t, filepath.Join(node, "node0/cpulist"), "0-3\n")
	fakenode.Write(t, filepath.Join(node, "node0/distance"), "10\n")
	in := f.AddInstance(t, "/db/orders", "orders")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset.mems.effective"), "0\n")
	in.PodUID = "u1"
	in.Container = "db"
	in.Declared = &state.Declared{Namespace: "db", Pod: "orders", PodUID: "u1", Policy: "db/postgres", NUMA: state.NUMASingleNode}
	a := f.agent(t)
	require.Len(t, a.Snapshot().Nodes, 1)
	a.placement.Reconcile(t.Context(), a.Snapshot())
	require.Empty(t, a.runtime.Now(cri.Container{PodUID: "u1", Name: "db"}), "more may come online")
}

func TestAResizeIsNotUndoneByWhatTheRuntimeIsToldMeanwhile(t *testing.T) {
	f := newFixture(t)
	id := "/db/" + strings.Repeat("a", 64)
	in := f.AddInstance(t, id, "orders")
	a := f.agent(t)
	limit := filepath.Join(f.Root, "cgroup", id, "cpu.max")
	resized := make(chan error, 1)
	err := a.runtimeSync.Sync(t.Context(), in, false, func(_ context.Context, _ string, _ cri.Place, l cri.Limits) error {
		go func() {
			_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1500))}, resize.Options{})
			resized <- err
		}()
		time.Sleep(200 * time.Millisecond) // it would be done by now
		fakenode.Write(t, limit, fmt.Sprintf("%d %d\n", l.CPUQuotaMicros, l.CPUPeriodMicros))
		return nil
	})
	require.NoError(t, err)
	require.NoError(t, <-resized)
	require.Contains(t, fakenode.Read(t, limit), "150000 ")
}

func TestDockerContainersAreSyncedToo(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/"+strings.Repeat("a", 64), "orders")
	a := f.agent(t)
	for id, asked := range map[string]int{"containerd://aa": 1, "docker://aa": 1} {
		in.ContainerID = id
		n := 0
		require.NoError(t,
			a.runtimeSync.Sync(t.Context(), in, false, func(context.Context, string, cri.Place, cri.Limits) error { n++; return nil }))
		require.Equal(t, asked, n, id)
	}
}

// TestALimitThatIsTakenAwayAgainDoesNotComeBackFromTheRuntime has an instance that had none, as one
// whose resize is taken back.
func TestALimitThatIsTakenAwayAgainDoesNotComeBackFromTheRuntime(t *testing.T) {
	f := newFixture(t)
	id := "/db/" + strings.Repeat("a", 64)
	f.AddInstance(t, id, "orders")
	dir := filepath.Join(f.Root, "cgroup", id)
	has := func() string {
		return strings.Fields(fakenode.Read(t, filepath.Join(dir, "cpu.max")))[0] + " " + fakenode.Read(t, filepath.Join(dir, "memory.max"))
	}
	fakenode.Write(t, filepath.Join(dir, "cpu.max"), "max 100000\n")
	fakenode.Write(t, filepath.Join(dir, "memory.max"), "max\n")
	a := f.agent(t)
	r := f.StartRuntime(t, a.runtime)
	r.Dir = dir
	resize := func(cpu, memory int64) error {
		_, err := a.resizes.Restore(t.Context(), "orders", cgroup.Size{CPUMillicores: &cpu, MemoryBytes: &memory}, resize.Options{})
		return err
	}
	require.NoError(t, resize(2000, 2<<30))
	require.Equal(t, "200000 2147483648", has())
	require.NoError(t, resize(0, 0))
	require.Equal(t, "max max", has())

	t.Run("and one that does is no success", func(t *testing.T) {
		fakenode.Write(t, filepath.Join(dir, "memory.swap.max"), "max\n") // so that it is told nothing of memory
		r.Knows.MemoryBytes = 1 << 30
		require.ErrorContains(t, resize(1000, 2<<30), "changed the limits during the update: they are now 1 CPU, 1Gi")
	})
}

// TestTheRuntimeIsToldAfterAFaultWhatChangedDuringIt has the agent be started again during the fault, too.
func TestTheRuntimeIsToldAfterAFaultWhatChangedDuringIt(t *testing.T) {
	for _, pinned := range []bool{false, true} {
		for _, restarted := range []bool{false, true} {
			t.Run(fmt.Sprintf("pinned %t, another agent %t", pinned, restarted), func(t *testing.T) {
				f := newFixture(t)
				f.AddInstance(t, "/db/"+strings.Repeat("a", 64), "orders")
				for _, file := range []string{"cgroup.procs", "mooring.keeper/cgroup.procs"} {
					fakenode.Write(t, filepath.Join(f.Root, "cgroup", file), "")
				}
				f.Confine(t, strings.Repeat("a", 64), 0)
				a := f.agent(t)
				r := f.StartRuntime(t, a.runtime)
				_, _, err := a.StartFault(t.Context(), throttle("f1"), injector.Options{})
				require.NoError(t, err)
				want := ""
				if pinned {
					_, err = a.Place(t.Context(), "orders", "", new(1), placement.Options{})
					require.NoError(t, err)
					want = "2-3 1"
				}
				_, err = a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(int64(2) << 30)}, resize.Options{})
				require.NoError(t, err)
				a.runtimeSync.Retry(t.Context(), time.Now())
				require.Empty(t, r.Told, "it would write the fault's limit for good")

				if restarted {
					a.Close()
					a = f.agent(t)
					a.runtimeSync.Retry(t.Context(), time.Now())
					r = f.StartRuntime(t, a.runtime)
				} else {
					_, err = a.StopFault("f1")
					require.NoError(t, err)
				}
				for range 2 {
					a.runtimeSync.Retry(t.Context(), time.Now())
				}
				require.Equal(t, []string{want}, r.Told)
				require.Equal(t, []int64{2 << 30}, r.Memory)
			})
		}
	}
}

// TestRejectedRuntimeUpdateIsRetried has it refuse what is changed during a fault and after it.
func TestRejectedRuntimeUpdateIsRetried(t *testing.T) {
	for _, faulted := range []bool{false, true} {
		for _, restarted := range []bool{false, true} {
			t.Run(fmt.Sprintf("fault %t, another agent %t", faulted, restarted), func(t *testing.T) {
				f := newFixture(t)
				id := "/db/" + strings.Repeat("a", 64)
				f.AddInstance(t, id, "orders")
				for _, file := range []string{"cgroup.procs", "mooring.keeper/cgroup.procs"} {
					fakenode.Write(t, filepath.Join(f.Root, "cgroup", file), "")
				}

				a := f.agent(t)
				r := f.StartRuntime(t, a.runtime)
				r.Refuses = errors.New("not now")
				if faulted {
					_, _, err := a.StartFault(t.Context(), throttle("f1"), injector.Options{})
					require.NoError(t, err)
				}

				_, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(int64(2) << 30)}, resize.Options{})
				require.NoError(t, err)
				if faulted {
					_, err = a.StopFault("f1")
					require.NoError(t, err)
					a.runtimeSync.Retry(t.Context(), time.Now())
				}

				r.Refuses = nil
				a.runtimeSync.Retry(t.Context(), time.Now())
				require.Empty(t, r.Memory, "a minute later")
				due := time.Now()
				if restarted {
					a.Close()
					a = f.agent(t)
					r = f.StartRuntime(t, a.runtime)
				} else {
					due = due.Add(2 * writer.RetryInterval)
				}

				for range 2 {
					a.runtimeSync.Retry(t.Context(), due)
				}
				require.Equal(t, []int64{2 << 30}, r.Memory)
			})
		}
	}
}

// TestTheRuntimeIsToldWhenItIsBackWhatChangedMeanwhile has an instance get more memory while nobody is
// there to be told.
func TestTheRuntimeIsToldWhenItIsBackWhatChangedMeanwhile(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/"+strings.Repeat("a", 64), "orders")
	a := f.agent(t)
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{MemoryBytes: new(int64(2) << 30)}, resize.Options{})
	require.NoError(t, err)
	a.runtimeSync.Retry(t.Context(), time.Now())
	r := f.StartRuntime(t, a.runtime)
	for range 2 {
		a.runtimeSync.Retry(t.Context(), time.Now())
	}
	require.Equal(t, []int64{2 << 30}, r.Memory)
}
