package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// manyInstances is an agent whose node has lines and 200 instances of half a CPU.
func manyInstances(t testing.TB) (*fixture, *Agent) {
	f := newFixture(t)
	for i := range 200 {
		f.AddInstance(t, fmt.Sprintf("/db/%d", i), fmt.Sprintf("db-%d", i))
	}
	a := f.agent(t)
	a.cfg.Pool.Class = "dense"
	a.cfg.Pool.Overcommit = 100
	a.tick(t.Context())
	return f, a
}

var moreCPU, lessMemory = cgroup.Size{CPUMillicores: new(int64(1000))}, cgroup.Size{MemoryBytes: new(int64(512) << 20)}

func rehearse(t testing.TB, a *Agent, want cgroup.Size) {
	_, err := a.Resize(t.Context(), "/db/7", want, resize.Options{DryRun: true})
	require.NoError(t, err)
}

// BenchmarkDryRun is a whole decision on a node with 200 instances: the lines are about more CPU,
// the floor is about less memory.
func BenchmarkDryRun(b *testing.B) {
	_, a := manyInstances(b)
	for name, want := range map[string]cgroup.Size{"more CPU": moreCPU, "less memory": lessMemory} {
		b.Run("200 instances, "+name, func(b *testing.B) {
			for b.Loop() {
				rehearse(b, a, want)
			}
		})
	}
}

// TestCapacityCheckReadsOnlyLimits compares times of the same machine at the same moment.
func TestCapacityCheckReadsOnlyLimits(t *testing.T) {
	_, a := manyInstances(t)
	best := func(times int, do func()) time.Duration {
		least := time.Hour
		for range times {
			began := time.Now()
			do()
			least = min(least, time.Since(began))
		}
		return least
	}
	decision := best(20, func() { rehearse(t, a, moreCPU) })
	everything := best(3, func() {
		for i := range a.Snapshot().Instances {
			_, err := a.host.Stat(&a.Snapshot().Instances[i].Instance)
			require.NoError(t, err)
		}
	})
	require.Less(t, decision, everything/4)
}

func TestLimitFilesStayOpenWhileThresholdsAreSet(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.AddInstance(t, "/db/ledger", "ledger")
	f.AddInstance(t, "/mixed", "mixed").Cgroup.Shared = "it also holds pid 77 (sshd)"
	a := f.agent(t)
	open := func() (n int) {
		fds, err := filepath.Glob("/proc/self/fd/*")
		require.NoError(t, err)
		for _, fd := range fds {
			if to, err := os.Readlink(fd); err == nil && filepath.Base(to) == "cpu.max" {
				n++
			}
		}
		return n
	}
	require.Zero(t, open())
	a.cfg.Pool.Class = "dedicated"
	for range 2 {
		a.tick(t.Context())
		require.Equal(t, 2, open())
	}

	f.Result.Instances = f.Result.Instances[:1]
	a.discovery.Invalidate()
	a.tick(t.Context())
	require.Equal(t, 1, open(), "one is gone")
	a.cfg.Pool.Class = ""
	a.tick(t.Context())
	require.Zero(t, open())
	a.cfg.Pool.Class = "dedicated"
	a.tick(t.Context())
	a.Close()
	require.Zero(t, open())
}
