package resize

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/systemd"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

const (
	formerCPU    = "50000 100000\n"
	formerMemory = "1073741824\n"
	givenCPU     = "150000 100000\n"
	givenMemory  = "2147483648\n"
)

// sizedService is a service that was given another size than its unit has.
type sizedService struct {
	f *fixture
	a *testAgent
	// told is what systemd was asked to keep, and err its answer.
	told []systemd.Limits
	err  error
	// hangs is nil for one that answers.
	hangs chan struct{}
}

func (s *sizedService) Keep(l systemd.Limits) error {
	s.told = append(s.told, l)
	if s.hangs != nil {
		<-s.hangs
	}
	return s.err
}

func newSizedService(t *testing.T) *sizedService {
	t.Helper()
	s := &sizedService{f: newFixture(t)}
	s.f.AddInstance(t, "/system.slice/orders.service", "orders")
	s.a = s.f.agent(t)
	s.a.unitSync.systemd = s
	s.resize(t, 1500)
	return s
}

func (s *sizedService) resize(t *testing.T, millicores int64) {
	t.Helper()
	_, err := s.a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: &millicores, MemoryBytes: new(int64(2) << 30)}, Options{})
	require.NoError(t, err)
}

func (s *sizedService) file(name string) string {
	return filepath.Join(s.f.Root, "cgroup/system.slice/orders.service", name)
}

// set has somebody else set the limits, and returns them as they are after two turns of the agent.
func (s *sizedService) set(t *testing.T, cpu, memory string) (cpuNow, memoryNow string) {
	t.Helper()
	fakenode.Write(t, s.file("cpu.max"), cpu)
	fakenode.Write(t, s.file("memory.max"), memory)
	for range 2 {
		s.a.tick(t.Context())
		s.a.enforcer.EnforceSizes(t.Context(), s.a.Snapshot())
		s.a.unitSync.syncUnits(t.Context(), s.a.Snapshot())
	}

	s.a.tick(t.Context())
	c, err := os.ReadFile(s.file("cpu.max"))
	require.NoError(t, err)
	m, err := os.ReadFile(s.file("memory.max"))
	require.NoError(t, err)
	return string(c), string(m)
}

func TestRevertedSizeIsReappliedUntilConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSizedService(t)
		for range writer.MaxRewrites {
			time.Sleep(time.Minute)
			cpu, memory := s.set(t, formerCPU, formerMemory)
			require.Equal(t, givenCPU+givenMemory, cpu+memory)
			require.Empty(t, s.a.Snapshot().Unresolved)
		}

		time.Sleep(time.Minute)
		cpu, memory := s.set(t, formerCPU, formerMemory)
		require.Equal(t, formerCPU+formerMemory, cpu+memory)
		require.Equal(t, []string{
			`an unknown process keeps restoring the previous limits of "/system.slice/orders.service" (4 times in 10m0s), so the agent stops enforcing them until 2000-01-01 01:04 UTC: find the component responsible and change its configuration`,
		},
			s.a.Snapshot().Unresolved)
		time.Sleep(writer.MinSuspension)
		cpu, memory = s.set(t, formerCPU, formerMemory)
		require.Equal(t, givenCPU+givenMemory, cpu+memory, "it is tried again")
		require.Empty(t, s.a.Snapshot().Unresolved)
	})
}

// TestSizeEnforcementIsBounded has others write the former limits, the given ones or any, at any time.
// What they write follows from the number of the test.
func TestSizeEnforcementIsBounded(t *testing.T) {
	for seed := range uint64(8) {
		synctest.Test(t, func(t *testing.T) {
			s := newSizedService(t)
			draw := rand.New(rand.NewPCG(seed, 0))
			var again []time.Time
			for range 40 {
				time.Sleep(time.Duration(draw.IntN(10*int(seed+1))) * time.Second)
				cpu := []string{formerCPU, formerCPU, givenCPU, "70000 100000\n"}[draw.IntN(4)]
				memory := []string{formerMemory, givenMemory, givenMemory, "3221225472\n"}[draw.IntN(4)]
				cpuNow, memoryNow := s.set(t, cpu, memory)
				require.True(t, cpuNow == cpu || cpu == formerCPU && cpuNow == givenCPU, "seed %d: %q became %q", seed, cpu, cpuNow)
				require.True(t, memoryNow == memory || memory == formerMemory && memoryNow == givenMemory, "seed %d: %q became %q", seed,
					memory, memoryNow)
				if cpuNow != cpu || memoryNow != memory {
					again = append(again, time.Now())
				}

				if n := len(again); n > writer.MaxRewrites {
					require.GreaterOrEqual(t, again[n-1].Sub(again[n-1-writer.MaxRewrites]), time.Minute, "seed %d", seed)
				}
			}
			require.NotEmpty(t, again, "seed %d", seed)
		})
	}
}

func TestExternalLimitIsKept(t *testing.T) {
	s := newSizedService(t)
	cpu, memory := s.set(t, "70000 100000\n", formerMemory)
	require.Equal(t, "70000 100000\n"+givenMemory, cpu+memory, "one is back where it was, the other is news")

	s = newSizedService(t)
	s.a.sizes.all = nil
	s.a.sizes.load() // as the next agent does
	cpu, memory = s.set(t, formerCPU, formerMemory)
	require.Equal(t, formerCPU+formerMemory, cpu+memory, "it was so when that agent came")
}

func TestEnforcerKeepsAFaultsLimit(t *testing.T) {
	s := newSizedService(t)
	s.a.faults["f1"] = &state.Fault{UID: "f1", Kind: "cpu-throttle", Instance: "/system.slice/orders.service", Phase: state.FaultActive}
	cpu, _ := s.set(t, formerCPU, givenMemory)
	require.Equal(t, formerCPU, cpu)
	s.a.faults["f1"].Phase = state.FaultEnded
	cpu, _ = s.set(t, formerCPU, givenMemory)
	require.Equal(t, givenCPU, cpu)
}

func TestSystemdKeepsTheSizeOfAService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSizedService(t)
		s.a.capabilities = append(s.a.capabilities, state.Capability{Name: "service-stop", OK: true})
		s.err = errors.New("access denied")
		s.set(t, givenCPU, givenMemory)
		require.Len(t, s.told, 1, "it is not asked all the time")
		s.err = nil
		time.Sleep(writer.RetryInterval)
		s.set(t, givenCPU, givenMemory)
		time.Sleep(writer.RetryInterval)
		s.set(t, givenCPU, givenMemory)
		require.Equal(t, systemd.Limits{
			Unit: "orders.service", Group: "/system.slice/orders.service",
			CPUMillicores: 1500, KeepCPU: true, MemoryBytes: 2 << 30, KeepMemory: true,
		}, s.told[1])
		require.Len(t, s.told, 2)

		cpu, memory := s.set(t, formerCPU, formerMemory)
		require.Equal(t, formerCPU+formerMemory, cpu+memory, "no reload does that now: whoever changes the unit means it")

		s.resize(t, 1200)
		s.set(t, "120000 100000\n", givenMemory)
		require.Len(t, s.told, 3)
		require.EqualValues(t, 1200, s.told[2].CPUMillicores)

		// start gives the service another cgroup, with the limits that systemd has for it.
		start := func(cpu, memory string) string {
			require.NoError(t, os.Rename(s.file(""), filepath.Join(t.TempDir(), "gone")))
			s.f.Result.Instances = nil
			s.f.AddInstance(t, "/system.slice/orders.service", "orders")
			s.a.discovery.Invalidate()
			time.Sleep(time.Minute)
			cpu, _ = s.set(t, cpu, memory)
			return cpu
		}
		require.Equal(t, "120000 100000\n", start("120000 100000\n", givenMemory))
		require.Len(t, s.told, 3, "it has its size on record")
		s.a.Close()
		fakenode.Write(t, filepath.Join(s.f.Root, "proc/sys/kernel/random/boot_id"), "boot-2\n")
		capabilities := s.a.capabilities
		s.a = s.f.agent(t)
		s.a.unitSync.systemd = s
		s.a.capabilities = capabilities
		require.Equal(t, "120000 100000\n", start(formerCPU, formerMemory), "the node was restarted, and systemd has forgotten")
		require.Len(t, s.told, 4)
		require.Equal(t, "70000 100000\n", start("70000 100000\n", givenMemory), "the unit was changed")
		require.Empty(t, s.a.sizes.all)
	})
}

func TestSystemdKeepsNoLimitThatWasTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSizedService(t)
		s.a.capabilities = append(s.a.capabilities, state.Capability{Name: "service-stop", OK: true})
		s.set(t, givenCPU, givenMemory)
		_, err := s.a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(0))}, Options{GivesBack: true, saved: true})
		require.NoError(t, err)
		time.Sleep(writer.RetryInterval)
		cpu, _ := s.set(t, "max 100000\n", givenMemory)
		require.Equal(t, "max 100000\n", cpu)
		require.Len(t, s.told, 2)
		require.True(t, s.told[1].KeepCPU)
		require.Zero(t, s.told[1].CPUMillicores)
	})
}

func TestHungSystemdDoesNotBlockOthers(t *testing.T) {
	s := newSizedService(t)
	s.f.AddInstance(t, "/db/ledger", "ledger")
	s.a.capabilities = append(s.a.capabilities, state.Capability{Name: "service-stop", OK: true})
	s.a.discovery.Invalidate()
	s.a.tick(t.Context())
	s.hangs = make(chan struct{})
	var all sync.WaitGroup
	all.Go(func() { s.a.unitSync.syncUnits(context.Background(), s.a.Snapshot()) })
	waits := func(users int) {
		require.Eventually(t, func() bool { return goroutinesIn("(*sizedService).Keep")+goroutinesIn("(*KeyedMutex).Lock") == users },
			time.Minute, time.Millisecond)
	}
	waits(1)
	all.Go(func() { s.resize(t, 1000) }) // it would be written over
	waits(2)

	done := make(chan error)
	go func() {
		_, err := s.a.Resize(context.Background(), "ledger", cgroup.Size{CPUMillicores: new(int64(700))}, Options{})
		s.a.writer.LockInstance("/db/ledger").Unlock() // as a pin does
		s.a.enforcer.EnforceSizes(context.Background(), s.a.Snapshot())
		done <- err
	}()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(time.Minute):
		t.Error("it waits for systemd")
	}
	close(s.hangs)
	all.Wait()
	b, err := os.ReadFile(s.file("cpu.max"))
	require.NoError(t, err)
	require.Equal(t, "100000 100000\n", string(b))

}

// goroutinesIn counts the goroutines that are inside a function.
func goroutinesIn(function string) int {
	stacks := make([]byte, 1<<20)
	return bytes.Count(stacks[:runtime.Stack(stacks, true)], []byte(function+"("))
}
