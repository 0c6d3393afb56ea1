package placement

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/numa"
)

// startAgain gives the instance of heldInstance a new container, whose first memory is on node 0.
func startAgain(t *testing.T, f *fixture, a *testAgent, d *state.Declared) {
	t.Helper()
	dir := filepath.Join(f.Root, "cgroup/db/orders")
	f.ends(t, dir)
	f.AddInstance(t, "/db/orders", "orders").Declared = d
	fakenode.Write(t, filepath.Join(dir, "memory.numa_stat"), "anon N0=41943040 N1=0\nshmem N0=0 N1=0\n")
	a.discovery.Invalidate()
}

// ends has the container of a cgroup be gone, if there is one.
func (f *fixture) ends(t *testing.T, dir string) {
	t.Helper()
	if _, err := os.Stat(dir); err == nil {
		require.NoError(t, os.Rename(dir, filepath.Join(t.TempDir(), "gone")))
	}
	f.Result.Instances = nil
}

func TestAContainerThatIsStartedAgainComesBackToItsNode(t *testing.T) {
	t.Setenv("TMPDIR", "/dev/shm") // a busy disk takes long for all that is synced
	policy := &state.Declared{Namespace: "db", Pod: "orders", PodUID: "u1", Policy: "db/postgres", NUMA: state.NUMASingleNode}
	for name, tt := range map[string]struct {
		declared                          *state.Declared
		full, nextAgent, givenBack, other bool
		mems                              string
	}{
		"pinned by hand":                           {mems: "1"},
		"pinned by hand, with another agent":       {nextAgent: true, mems: "1"},
		"pinned by hand and given back":            {givenBack: true, mems: ""},
		"pinned by hand, and others are there now": {full: true, mems: ""},
		"by its policy":                            {declared: policy, mems: "1"},
		"by its policy, with another agent":        {declared: policy, nextAgent: true, mems: "1"},
		"after another one was pinned":             {declared: policy, other: true, mems: "1"},
		"unless others are there now":              {declared: policy, full: true, mems: "0"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.Files.Write = fakecgroup.Write
			a := f.agent(t)
			startAgain(t, f, a, tt.declared)
			a.tick(t.Context())
			_, err := a.Place(t.Context(), "orders", "", new(1), Options{})
			require.NoError(t, err)
			turn(t, a)
			if tt.givenBack {
				_, err := a.Place(t.Context(), "orders", "", nil, Options{Everywhere: true})
				require.NoError(t, err)
			}

			if tt.full {
				f.SetFree(t, 1, 100)
			}
			if tt.other {
				f.ends(t, filepath.Join(f.Root, "cgroup/db/orders"))
				f.AddInstance(t, "/db/ledger", "ledger")
				fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/ledger/memory.numa_stat"), "anon N0=41943040 N1=0\nshmem N0=0 N1=0\n")
				a.discovery.Invalidate()
				a.tick(t.Context())
				_, err := a.Place(t.Context(), "ledger", "", new(0), Options{})
				require.NoError(t, err)
			}

			if tt.nextAgent {
				a.Close()
				a = f.agent(t)
			}

			startAgain(t, f, a, tt.declared)
			in := turn(t, a)
			if tt.full && tt.declared == nil {
				require.Contains(t, in.PlacementErr, "its manual pin to node 1 was lost when its container restarted; pin it again: ")
			} else {
				require.Empty(t, in.PlacementErr)
			}

			require.Equal(t, tt.mems, fakenode.Read(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset.mems")))
			turn(t, a)
			require.Equal(t, tt.mems, fakenode.Read(t, filepath.Join(f.Root, "cgroup/db/orders/cpuset.mems")))
		})
	}
}

// pinnedByHand returns an agent that has pinned an instance to node 1 by hand.
func pinnedByHand(t *testing.T) (f *fixture, a *testAgent, mems string) {
	t.Helper()
	t.Setenv("TMPDIR", "/dev/shm") // a busy disk takes long for all that is synced
	f = newFixture(t)
	f.Files.Write = fakecgroup.Write
	a = f.agent(t)
	startAgain(t, f, a, nil)
	a.tick(t.Context())
	_, err := a.Place(t.Context(), "orders", "", new(1), Options{})
	require.NoError(t, err)
	return f, a, filepath.Join(f.Root, "cgroup/db/orders/cpuset.mems")
}

// amend changes the only record of a pin.
func amend(t *testing.T, a *testAgent, change func(p *pin)) {
	t.Helper()
	pins, err := readPins(a.cfg.StateDir)
	require.NoError(t, err)
	require.Len(t, pins, 1)
	change(&pins[0])
	require.NoError(t, a.pins.save(pins))
}

func TestAContainerThatIsStartedAgainGoesWhereItWasAskedToLast(t *testing.T) {
	for name, first := range map[string]bool{"its first pin": true, "after another one": false} {
		t.Run(name, func(t *testing.T) {
			f, a, mems := pinnedByHand(t)
			a.tick(t.Context())
			p, err := a.placer.beginPin(t.Context(), "orders", "", new(0), Options{})
			require.NoError(t, err)
			a.migrations.finish(&p.in.Instance, p.migration) // its memory has not followed
			if first {
				amend(t, a, func(p *pin) { p.On = nil })
			}

			startAgain(t, f, a, nil)
			// Another record is written before it is seen again.
			pins, _, err := a.pins.pinsWith(&state.Instance{ID: "/db/ledger"})
			require.NoError(t, err)
			require.NoError(t, a.pins.save(pins))
			turn(t, a)
			require.Equal(t, "0", fakenode.Read(t, mems))
		})
	}
}

func TestThePinOfAnOlderReleaseOutlivesItsContainer(t *testing.T) {
	f, a, mems := pinnedByHand(t)
	amend(t, a, func(p *pin) { p.On = nil })
	a.Close()
	a = f.agent(t)
	startAgain(t, f, a, nil)
	turn(t, a)
	require.Equal(t, "1", fakenode.Read(t, mems))
}

func TestAPinThatEndedUnnotedIsOnRecordWithItsNode(t *testing.T) {
	f, a, _ := pinnedByHand(t)
	amend(t, a, func(p *pin) {
		p.On = nil
		p.setGoal(numa.NewCPUSet(1))
	})
	a.Close()
	a = f.agent(t)
	turn(t, a)
	amend(t, a, func(p *pin) {
		require.Equal(t, []int{1}, p.On)
		require.Zero(t, p.goal().Len())
	})
}

func TestAPinThatCouldNotGoOnIsStillWanted(t *testing.T) {
	f, a, mems := pinnedByHand(t)
	a.Close()
	f.Files.Write = func(int, string, string) error { return errors.New("busy") }
	a = f.agent(t)
	startAgain(t, f, a, nil)
	require.Contains(t, turn(t, a).PlacementErr, "busy")
	a.Close()
	f.Files.Write = fakecgroup.Write
	a = f.agent(t)
	turn(t, a)
	require.Equal(t, "1", fakenode.Read(t, mems))
}
