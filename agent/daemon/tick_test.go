package daemon

import (
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// The threads' counters are the only sign of a CPU wait for short statements, and for engines without wait classes.
func TestEveryTickHasTheRunDelayOfTheThreads(t *testing.T) {
	const perSecond = 300 * time.Millisecond
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/cgroup.threads"), "4242\n")
	synctest.Test(t, func(t *testing.T) {
		a := f.agent(t)
		for second := range 30 {
			fakenode.Write(t, filepath.Join(f.Root, "proc/4242/schedstat"), fmt.Sprintf("0 %d 0\n", time.Duration(second)*perSecond))
			time.Sleep(time.Second)

			a.tick(t.Context())
			if second >= 15 {
				require.InEpsilon(t, perSecond, a.Snapshot().Instances[0].Interval.RunDelay, 0.01)
			}
		}
	})
}
