//go:build kernel

package daemon

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/network"
	"github.com/mooring-dev/mooring/chaos"
)

// TestWithoutNetemPacketsAreLostAndNotLate is about a node whose kernel has no module sch_netem,
// as those of RHEL and its kin without the package kernel-modules-extra.
func TestWithoutNetemPacketsAreLostAndNotLate(t *testing.T) {
	const forbidden = "/etc/modprobe.d/no-netem.conf"
	require.NoError(t, os.MkdirAll("/etc/modprobe.d", 0o755))
	require.NoError(t, os.WriteFile(forbidden, []byte("install sch_netem /bin/false\n"), 0o600))
	t.Cleanup(func() { require.NoError(t, os.Remove(forbidden)) })
	// An earlier test may have left it, and queues of its throw-away networks for a moment.
	require.Eventually(t, func() bool {
		return exec.CommandContext(t.Context(), "modprobe", "-r", "sch_netem").Run() == nil
	}, time.Minute, 100*time.Millisecond)

	a := wired(t)
	before := tool(t, podQdiscs)
	a.capabilities = nil
	for _, f := range []kernel.Feature{network.ProbeNetLoss(t.Context()), network.ProbeNetDelay(t.Context())} {
		a.capabilities = append(a.capabilities, state.Capability{Name: f.Name, OK: f.OK, Detail: f.Detail})
	}
	a.tick(t.Context())
	loss := a.Snapshot().Capability("net-loss")
	require.True(t, loss.OK, loss.Detail)
	require.ErrorContains(t, a.breakAs(t, "late", "net-delay delay=1ms"), "kernel-modules-extra")

	for _, k := range chaos.Kinds() {
		if k.Needs != "net-loss" {
			continue
		}
		spec := chaos.Spec{UID: k.Name, Kind: k.Name, Instance: "orders", Duration: time.Minute, Params: map[string]string{}}
		for _, p := range k.Params {
			if p.Required {
				spec.Params[p.Name] = p.Example
			}
		}
		_, _, err := a.StartFault(t.Context(), spec, injector.Options{})
		require.NoError(t, err, k.Name)
		require.NotEqual(t, before, tool(t, podQdiscs), k.Name)
		f, err := a.StopFault(k.Name)
		require.NoError(t, err, k.Name)
		require.True(t, f.Verified, "%s: %s", k.Name, f.Err)
		require.Empty(t, f.Residue, k.Name)
		require.Equal(t, before, tool(t, podQdiscs), k.Name)
	}
}
