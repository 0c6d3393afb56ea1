package resize

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// resized is a store whose cache has gone with its limit of 1 GiB to another one.
func resized(t *testing.T, mib int64) *store {
	s := newStore(t, true)
	want := toMemory(mib)
	want.Cache = true
	want.AtOnce = true
	_, err := s.ask(want)
	require.NoError(t, err)
	require.Equal(t, crdtypes.TargetVerified, s.carry().State)
	return s
}

// restart has it come back with a limit and the cache of its configuration, and with another agent.
func (s *store) restart(limitMiB int64, capacity string) {
	was := s.Result.Instances[0]
	require.NoError(s.t, os.Rename(s.Root+"/cgroup/db/orders", filepath.Join(s.t.TempDir(), "gone")))
	s.Result.Instances = nil
	in := s.AddInstance(s.t, "/db/orders", "orders")
	in.Engine = was.Engine
	in.Ports = was.Ports
	fakenode.Write(s.t, s.Root+"/cgroup/db/orders/memory.max", fmt.Sprintln(limitMiB<<20))
	s.mu.Lock()
	s.capacity = capacity
	s.sized = nil
	s.mu.Unlock()
	s.a.Close()
	s.start()
}

// held returns the sizes that its cache is given until nothing is owed to it, and its limit then.
func (s *store) held() (sized []string, limit string) {
	soon(s.t, func() bool {
		s.a.tick(s.t.Context())
		_, owed := s.a.caches.pending(&s.Result.Instances[0])
		s.a.enforcer.EnforceSizes(s.t.Context(), s.a.Snapshot())
		s.a.caches.RestoreCaches(s.t.Context(), s.a.Snapshot())
		return !owed
	})
	_, limit = s.limits(s.t)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sized, limit
}

func TestAServerThatIsStartedAgainKeepsTheSizeOfItsCache(t *testing.T) {
	for name, c := range map[string]struct {
		to, startsWith int64
		configured     string
		// cache is what it is given while its limit is at, in MiB.
		cache, at int64
	}{
		"smaller, before its limit":                  {768, 1024, "512MiB", 384, 1024},
		"smaller, under a limit that has stayed":     {768, 768, "512MiB", 384, 768},
		"larger, after its limit":                    {1536, 1024, "512MiB", 768, 1536},
		"whoever has changed its configuration":      {768, 1024, "400MiB", 0, 0},
		"unless the kernel would kill it for that":   {768, 1024, "700MiB", 384, 1024},
		"and a configuration with the same size too": {768, 1024, "384MiB", 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := resized(t, c.to)
			s.restart(c.startsWith, c.configured)
			sized, limit := s.held()
			require.Equal(t, fmt.Sprintln(c.to<<20), limit)
			if c.cache == 0 {
				require.Empty(t, sized)
				return
			}
			require.Equal(t, []string{fmt.Sprintf("%dB of %d", c.cache<<20, c.at<<20)}, sized)
		})
	}
}

func TestAServerWhoseCacheCannotBeMadeSmallerAgainKeepsItsLargerLimit(t *testing.T) {
	s := resized(t, 768)
	_, err := s.a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1500))}, Options{})
	require.NoError(t, err)
	s.restart(1024, "nonsense")
	for range 2 {
		s.a.caches.RestoreCaches(t.Context(), s.a.Snapshot())
		s.a.enforcer.EnforceSizes(t.Context(), s.a.Snapshot())
	}
	cpu, limit := s.limits(t)
	require.Equal(t, "150000 100000\n1073741824\n", cpu+limit, "its CPU does not wait")

	s.mu.Lock()
	s.capacity = "512MiB"
	s.mu.Unlock()
	s.a.Close()
	s.start()
	_, limit = s.held()
	require.Equal(t, "805306368\n", limit, "until it can")

	s.a.caches.forgetCaches(&state.Snapshot{}, time.Now().Add(serviceRetention+time.Hour))
	s.a.caches.load()
	require.Empty(t, s.a.caches.by, "until it is gone")
}

func TestACacheGoesWithTheLimitThatItWasFor(t *testing.T) {
	s := resized(t, 768)
	s.restart(2048, "512MiB") // somebody has changed its unit
	sized, limit := s.held()
	require.Empty(t, sized)
	require.Equal(t, "2147483648\n", limit)
	require.Empty(t, s.a.caches.by)
}

func TestInvalidCacheSizeIsNotStored(t *testing.T) {
	c := newCarried(t)
	_, err := c.a.KeepCache("orders", 0, 1<<20, FitOptions{})
	require.ErrorIs(t, err, reject.ErrInvalid)
	_, err = c.a.KeepCache("orders", 2<<20, 1<<20, FitOptions{})
	require.ErrorContains(t, err, "PostgreSQL cannot resize shared_buffers without a restart")
	require.Empty(t, c.a.caches.by)
}
