package resize

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// TestInvalidSteppedResizeIsRejectedUpFront has half a CPU, and 1 GiB with 400 MiB in
// use, on a machine of 8 GiB.
func TestInvalidSteppedResizeIsRejectedUpFront(t *testing.T) {
	for name, bad := range map[string]struct {
		memory int64
		o      Options
		is     func(*carried)
		kind   error
		says   string
	}{
		"below what is in use": {
			256, Options{}, nil, reject.ErrRefused, "memory limit 256Mi is below what the database has in use (400Mi) plus headroom (64Mi)",
		},
		"more than the machine": {9000, Options{}, nil, reject.ErrRefused, "a memory limit of 9000Mi is more than this machine has (8Gi)"},
		"above the red line": {
			8000, Options{}, func(c *carried) { c.a.cfg.Pool.Class = "dedicated" }, reject.ErrRefused,
			"a memory limit of 8000Mi would put this machine above its red line threshold of 88%: the maximum is 7208Mi",
		},
		"a pod that is gone": {768, Options{PodUID: "u2"}, nil, reject.ErrRefused, "the pod was recreated"},
		"while it is backed up": {768, Options{}, func(c *carried) {
			c.AddChild(c.t, "server", `postgres: walsender backup 10.0.0.7(34110) sending backup "nightly"`)
		}, reject.ErrLater, "might need more than the 400Mi in use"},
		"where it would swap": {
			470, Options{}, swapping, reject.ErrRefused,
			"memory usage is 476Mi including page cache, and the kernel might swap the server out to get below 470Mi",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCarried(t)
			if bad.is != nil {
				bad.is(c)
			}
			before := c.Content(t)
			_, _, err := c.a.stepper.Start(t.Context(), "r1", "orders", lower(250, bad.memory), bad.o)
			require.ErrorIs(t, err, bad.kind)
			require.ErrorContains(t, err, bad.says)
			require.Nil(t, c.last())
			require.NoFileExists(t, c.a.operations.path())
			require.Equal(t, before, c.Content(t))
		})
	}
}

func swapping(c *carried) {
	fakenode.Write(c.t, c.Root+"/cgroup/db/orders/memory.swap.max", "max\n")
	fakenode.Write(c.t, c.Root+"/cgroup/db/orders/memory.swap.current", "0\n")
	fakenode.Write(c.t, c.Root+"/proc/swaps", "Filename\tType\tSize\tUsed\tPriority\n/dev/sda2 partition 8388604 0 -2\n")
}

func TestIneffectiveCacheShrinkIsRolledBack(t *testing.T) {
	c := newCarried(t)
	c.cache = 512 << 20
	fakenode.Write(t, c.Root+"/cgroup/db/orders/memory.stat", "anon "+strconv.Itoa(900<<20)+"\nfile 0\nshmem 0\n")
	resize := lower(500, 512)
	resize.Cache = true
	_, err := c.ask(resize)
	require.NoError(t, err)
	r := c.carry()
	require.Equal(t, crdtypes.TargetRolledBack, r.State)
	require.Contains(t, r.Step, "memory limit 512Mi is below what the database has in use (900Mi) plus headroom (64Mi)")
	require.Contains(t, r.Step, "rolled back to 0.5 CPUs, 1Gi")
	require.Empty(t, c.cpus)
	_, limit := c.limits(t)
	require.Equal(t, "1073741824\n", limit)
}

func TestAFullDiskLeavesEachSizeAsItIs(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.journal = fakenode.FullDisk{}
	a := f.agent(t)
	before := f.Content(t)
	_, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1000)), MemoryBytes: new(int64(2) << 30)}, Options{})
	require.ErrorIs(t, err, unix.ENOSPC)
	require.ErrorContains(t, err, "nothing was changed")

	require.Equal(t, before, f.Content(t))
	require.Empty(t, a.sizes.all)
}

func TestAResizeThatWaitsForTooLongIsTakenBack(t *testing.T) {
	c := newCarried(t)
	want := lower(400, 768)
	want.Timeout = time.Minute
	c.a.fit = func(context.Context, string, Fit, FitOptions) (*Fitting, error) {
		return &Fitting{Step: "waiting: a backup is running"}, nil
	}
	began := c.now
	_, err := c.ask(want)
	require.NoError(t, err)
	r := c.carry()
	require.Equal(t, crdtypes.TargetRolledBack, r.State)
	require.Equal(t, "the resize did not finish within 1m0s (waiting: a backup is running); rolled back to 0.5 CPUs, 1Gi", r.Step)
	require.Less(t, r.Ended.Sub(began), time.Minute+r.soak()+20*time.Second)
}

func TestResizeOfAnUnreadableInstanceEnds(t *testing.T) {
	c := newCarried(t)
	_, err := c.ask(lower(250, 0))
	require.NoError(t, err)
	c.look()
	fakenode.Write(t, c.Root+"/cgroup/db/orders/cpu.max", "nonsense\n")
	c.a.tick(t.Context())
	for range (defaultTimeout + rollbackTimeout + time.Minute) / (10 * time.Second) {
		c.look()
	}

	require.Equal(t, crdtypes.TargetFailed, c.last().State)
	require.Contains(t, c.last().Step,
		"the resize did not finish within 30m0s (waiting for the instance to reappear); the rollback to 0.5 CPUs failed: ")
}
