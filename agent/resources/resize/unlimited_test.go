package resize

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// newBoundless is a carried whose instance has no limits at first.
func newBoundless(t *testing.T) *carried {
	c := newCarried(t)
	fakenode.Write(t, c.Root+"/cgroup/db/orders/cpu.max", "max 100000\n")
	fakenode.Write(t, c.Root+"/cgroup/db/orders/memory.max", "max\n")
	c.a.tick(t.Context())
	return c
}

func TestRollbackRestoresUnlimited(t *testing.T) {
	for name, end := range map[string]func(*carried){
		"aborted before its first step": func(c *carried) {
			_, _, err := c.a.stepper.Abort("orders")
			require.NoError(t, err)
		},
		"aborted on the way": func(c *carried) {
			c.look()
			require.EqualValues(t, 3200, c.cpu())
			_, _, err := c.a.stepper.Abort("orders")
			require.NoError(t, err)
		},
		"not borne": func(c *carried) { c.needs = 3000 },
		"taken back by the next agent": func(c *carried) {
			c.look()
			c.alive(func() { c.dies = c.writes + 1; c.look() })
			c.needs = 3500
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newBoundless(t)
			_, err := c.ask(lower(2500, 2048))
			require.NoError(t, err)
			end(c)
			r := c.carry()
			require.Equal(t, crdtypes.TargetRolledBack, r.State, r.Step)
			require.Contains(t, r.Step, "rolled back to no CPU limit, no memory limit")
			cpu, memory := c.limits(t)
			require.Equal(t, []string{"max 100000\n", "max\n"}, []string{cpu, memory})

			// Nor is it given any when it is started again.
			require.NoError(t, os.Rename(filepath.Join(c.Root, "cgroup/db/orders"), filepath.Join(t.TempDir(), "gone")))
			c.Result.Instances = nil
			c.AddInstance(t, "/db/orders", "orders")
			fakenode.Write(t, c.Root+"/cgroup/db/orders/cpu.max", "max 100000\n")
			fakenode.Write(t, c.Root+"/cgroup/db/orders/memory.max", "max\n")
			c.a.discovery.Invalidate()
			c.a.tick(t.Context())
			c.a.enforcer.EnforceSizes(t.Context(), c.a.Snapshot())
			cpu, memory = c.limits(t)
			require.Equal(t, []string{"max 100000\n", "max\n"}, []string{cpu, memory})
		})
	}
}

// TestUnlimitedInstanceCanBePinnedDuringAResize has another size each time by what it may use, and
// nobody has changed a limit.
func TestUnlimitedInstanceCanBePinnedDuringAResize(t *testing.T) {
	begin := func(t *testing.T) *carried {
		c := newBoundless(t)
		fakenode.Write(t, c.Root+"/cgroup/db/orders/memory.max", "1073741824\n")
		c.a.tick(t.Context())
		_, err := c.ask(lower(2500, 2048))
		require.NoError(t, err)
		return c
	}
	abort := func(t *testing.T, c *carried) {
		_, _, err := c.a.stepper.Abort("orders")
		require.NoError(t, err)
	}
	ends := func(t *testing.T, c *carried) {
		r := c.carry()
		require.Equal(t, crdtypes.TargetRolledBack, r.State, r.Step)
		cpu, memory := c.limits(t)
		require.Equal(t, []string{"max 100000\n", "1073741824\n"}, []string{cpu, memory})
	}
	t.Run("while its memory cannot be taken back yet", func(t *testing.T) {
		c := begin(t)
		c.look()
		uses := func(bytes string) {
			fakenode.Write(t, c.Root+"/cgroup/db/orders/memory.current", bytes+"\n")
			fakenode.Write(t, c.Root+"/cgroup/db/orders/memory.stat",
				"anon "+bytes+"\nfile 0\nshmem 0\nkernel_stack 0\npagetables 0\nslab_unreclaimable 0\nsock 0\n")
		}
		uses("1500000000")
		abort(t, c)
		c.look()
		cpu, memory := c.limits(t)
		require.Equal(t, []string{"max 100000\n", "2147483648\n"}, []string{cpu, memory}, c.last().Step)
		c.Confine(t, "orders", 0)
		c.look()
		uses("400000000")
		ends(t, c)
	})
	t.Run("before its first step", func(t *testing.T) {
		c := begin(t)
		c.Confine(t, "orders", 0)
		c.look()
		require.EqualValues(t, 3200, c.cpu(), c.last().Step)
		abort(t, c)
		ends(t, c)
	})
}

func TestALimitAsLargeAsTheMachineIsSetAndTakenBack(t *testing.T) {
	c := newBoundless(t)
	resize := lower(4000, 0)
	resize.Soak = &crdtypes.Soak{Duration: "1m", Limits: []crdtypes.GuardLimit{{MaxThrottled: "10%"}}}
	_, err := c.ask(resize)
	require.NoError(t, err)
	c.look()
	cpu, _ := c.limits(t)
	require.Equal(t, "400000 100000\n", cpu)
	_, _, err = c.a.stepper.Abort("orders")
	require.NoError(t, err)
	require.Equal(t, crdtypes.TargetRolledBack, c.carry().State)
	require.Zero(t, *c.last().Original().CPUMillicores)
	cpu, _ = c.limits(t)
	require.Equal(t, "max 100000\n", cpu)
}

func TestUnlimitedInstanceKeepsItsReservation(t *testing.T) {
	c := newBoundless(t)
	c.a.cfg.Pool.Class = "dedicated"
	_, err := c.ask(lower(2500, 2048))
	require.NoError(t, err)
	c.look()
	c.a.tick(t.Context())
	for _, p := range c.a.Snapshot().Pool.Places {
		require.Zero(t, p.Reserved, "%+v", p) // and not the whole machine
	}
}
