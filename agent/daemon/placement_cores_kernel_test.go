//go:build kernel && cores

package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/numa"
)

// TestExclusiveCores is on a machine with two cores on each of its two nodes.
func TestExclusiveCores(t *testing.T) {
	alone := holding(t, "alone", 8)
	other := holding(t, "other", 8)
	for _, in := range []state.Instance{alone, other} {
		require.NoError(t, os.WriteFile(filepath.Join(in.ID, "cpu.max"), []byte("100000 100000"), 0))
	}
	a := pinner(t, pinConfig(t), alone, other)
	atWork(t, a)
	cpus := func(in *state.Instance) numa.CPUSet {
		set, err := numa.ParseCPUSet(fakenode.Read(t, filepath.Join(in.ID, "cpuset.cpus.effective")))
		require.NoError(t, err)
		return set
	}
	node := cpus(&alone).Len() / 2
	require.Equal(t, 2, node)
	for _, in := range []string{"alone", "other"} {
		_, err := a.Place(t.Context(), in, "", new(0), placement.Options{})
		require.NoError(t, err)
	}
	require.Equal(t, cpus(&alone), cpus(&other))

	_, err := a.Place(t.Context(), "alone", "", new(0), placement.Options{Cores: "own"})
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		return cpus(&alone).Len() == 1 && cpus(&other).Len() == 1 && cpus(&alone).Minus(cpus(&other)).Len() == 1
	}, time.Minute, 50*time.Millisecond)

	// One that needs both cores is not narrowed, and nobody is alone any more.
	require.NoError(t, os.WriteFile(filepath.Join(other.ID, "cpu.max"), []byte("200000 100000"), 0))
	require.Eventually(t, func() bool { return cpus(&other).Len() == 2 && cpus(&alone).Len() == 2 }, time.Minute, 50*time.Millisecond)
	require.Eventually(t, func() bool {
		in, err := a.Snapshot().Find("alone")
		return err == nil && in.CoresErr != ""
	}, time.Minute, 50*time.Millisecond)

	_, err = a.Place(t.Context(), "other", "", nil, placement.Options{Everywhere: true})
	require.NoError(t, err)
	require.Eventually(t, func() bool { return cpus(&alone).Len() == 1 }, time.Minute, 50*time.Millisecond)
}

// TestExclusiveCoresOnOneNode is on a machine with two cores and one NUMA node.
func TestExclusiveCoresOnOneNode(t *testing.T) {
	require.Equal(t, "0", fakenode.Read(t, "/sys/devices/system/node/online"))
	alone := holding(t, "alone", 8)
	other := holding(t, "other", 8)
	for _, in := range []state.Instance{alone, other} {
		require.NoError(t, os.WriteFile(filepath.Join(in.ID, "cpu.max"), []byte("100000 100000"), 0))
	}

	other.Declared = &state.Declared{Namespace: "db", Pod: "other", Policy: "db/postgres", NUMA: state.NUMASingleNode}
	a := pinner(t, pinConfig(t), alone, other)
	atWork(t, a)
	runOn := func(first, second string) {
		t.Helper()
		require.Eventually(t, func() bool {
			return fakenode.Read(t, filepath.Join(alone.ID, "cpuset.cpus.effective")) == first &&
				fakenode.Read(t, filepath.Join(other.ID, "cpuset.cpus.effective")) == second
		}, time.Minute, 50*time.Millisecond)
	}
	_, err := a.Place(t.Context(), "alone", "", nil, placement.Options{Cores: "own"})
	require.NoError(t, err)
	runOn("0", "1")
	require.NoError(t, os.WriteFile(filepath.Join(other.ID, "cpuset.cpus"), []byte("0-1"), 0))
	runOn("0", "1")
	_, err = a.Place(t.Context(), "alone", "", nil, placement.Options{Everywhere: true})
	require.NoError(t, err)
	runOn("0-1", "0-1")
}

// holding starts a process in a cgroup of its own that has allocated some memory on node
// 0, and returns it as an instance.
func holding(t *testing.T, name string, mib int) state.Instance {
	t.Helper()
	// dd fills its buffer and then waits for ever to be rid of it.
	in := inCgroup(t, fmt.Sprintf("taskset -c 0 dd if=/dev/zero bs=%dM count=1 | sleep 1000", mib)).Instance
	in.Name = name
	in.Source = "standalone"
	filled := func() bool { return fakenode.AnonymousBytes(t, in.ID, 0) >= int64(mib)<<20 }
	require.Eventually(t, filled, time.Minute, 50*time.Millisecond)
	return in
}
