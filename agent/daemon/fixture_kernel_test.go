//go:build kernel || kernelv1

package daemon

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/discovery"
)

// pinner is an agent on the real kernel that knows these instances.
func pinner(t *testing.T, cfg Config, instances ...state.Instance) *Agent {
	t.Helper()
	a, err := New(cfg, slog.New(slog.NewTextHandler(t.Output(), nil)))
	require.NoError(t, err)
	t.Cleanup(a.Close)
	f := &fixture{}
	f.Result.Instances = instances
	a.discoverFrom(f)
	a.capabilities = []state.Capability{{Name: "pin", OK: true}}
	a.tick(t.Context())
	return a
}

func pinConfig(t *testing.T) Config {
	t.Helper()
	cfg := Default()
	cfg.NodeName = "n1"
	cfg.Probe = "off"
	cfg.StateDir = t.TempDir()
	cfg.Tick = 100 * time.Millisecond
	cfg.Discover = 100 * time.Millisecond
	return cfg
}

// atWork runs the agent's loops until the test ends.
func atWork(t *testing.T, a *Agent) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { a.snapshots.Run(ctx, a.cfg.Tick, a.tick) })
	wg.Go(func() { a.reconcile(ctx) })
	t.Cleanup(func() { cancel(); a.placement.Interrupt(); wg.Wait() })
}

// discoverFrom replaces the source of instances.
func (a *Agent) discoverFrom(source discovery.Source) {
	a.sources.instances = source
	a.discovery = collect.NewDiscovery(source, a.cfg.Discover, a.log, a.probes, a.statements)
}
