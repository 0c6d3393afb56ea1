package daemon

import (
	"path/filepath"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/resources/isolation"
	"github.com/mooring-dev/mooring/agent/system/systemd"
)

func (a *Agent) newIsolation(volumes isolation.Volumes) *isolation.Manager {
	return isolation.New(isolation.Config{
		Host: a.host, Log: a.log, Journal: a.journal, Executor: a.writer.Executor(), Policy: a.policy, Faults: a.faults,
		Volumes: volumes, Systemd: systemd.NewUnits(filepath.Join(a.cfg.ProcRoot, "1/root")), Pods: a.sources.running,
		Resizing: func(id string) bool { return a.resizes.Resizing(id) }, StaleUnit: a.writer.Units().Stale, Kubelet: a.kubelet,
	})
}

// faultsAndCaps presents a CPU cap as a fault, so that no component records it as the size of an instance.
type faultsAndCaps struct {
	*injector.Manager
	isolation *isolation.Manager
}

func (f faultsAndCaps) ActiveOn(id string) (uid string, ok bool) {
	if f.isolation.CPUCapped(id) {
		return agentpb.CapsUID, true
	}
	return f.Manager.ActiveOn(id)
}
