package daemon

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestPinWarnsOfNUMABalancing(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	kernel := filepath.Join(f.Root, "proc/sys/kernel")
	fakenode.Write(t, filepath.Join(kernel, "osrelease"), "6.1.0-18-amd64\n")
	a := f.agent(t)
	for mode, ok := range map[string]bool{"1\n": false, "0\n": true} {
		fakenode.Write(t, filepath.Join(kernel, "numa_balancing"), mode)
		a.tick(t.Context())
		doctor := a.Snapshot().Capability("numa-balancing")
		require.Equal(t, ok, doctor.OK, doctor.Detail)
		out, err := a.Place(t.Context(), "orders", "", new(1), placement.Options{DryRun: true})
		require.NoError(t, err)
		if ok {
			require.NotContains(t, out.Reasons, doctor.Detail)
		} else {
			require.Contains(t, out.Reasons, doctor.Detail)
		}
	}
}
