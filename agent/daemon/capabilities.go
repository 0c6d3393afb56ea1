package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/exhaust"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/devmapper"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/agent/system/systemd"
	"github.com/mooring-dev/mooring/bpf/clockfault"
	"github.com/mooring-dev/mooring/bpf/iofault"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/network"
)

// Check runs the same probes as Run and returns the node's capabilities. It opens no journal and leaves
// no BPF program attached.
func Check(ctx context.Context, cfg Config) ([]state.Capability, error) {
	fs, err := cgroup.New(cfg.CgroupRoot)
	if err != nil {
		return nil, fmt.Errorf("open cgroup file system: %w", err)
	}

	h := newHost(&cfg, fs, "", environment{clock: kernel.BootTime})
	log := slog.New(slog.DiscardHandler)
	a := &Agent{
		cfg: cfg, log: log, host: h, kubelet: kubelet.NewMonitor(h, nil, log), probe: monitor.NewProbe(),
		usage: collect.NewUsage(h, cfg.Discover), load: exhaust.New(cfg.ProcRoot), commands: injector.NewCommands(cfg.Commands),
	}
	_ = a.probe.SetSize(1, 0) // a check watches nothing, and no size fails without a limit
	a.probeNode(ctx)
	return a.nodeCapabilities(), errors.Join(a.probe.Close(), a.usage.Close())
}

// probeNode runs every capability probe once and leaves the statement probe open. The kernel takes
// longest to verify the statement probe, so the other probes run concurrently.
func (a *Agent) probeNode(ctx context.Context) {
	var statements []state.Capability
	var opening sync.WaitGroup
	opening.Go(func() { statements = a.probe.Open(ctx, a.cfg.Probe) })
	others := a.probeOthers(ctx)
	a.kubelet.Refresh()
	opening.Wait()
	a.capabilities = append(append(a.capabilities, statements...), others...)
	for _, c := range a.capabilities {
		a.log.Info("capability probed", "component", "agent", "name", c.Name, "ok", c.OK, "detail", c.Detail)
	}
}

func (a *Agent) probeOthers(ctx context.Context) []state.Capability {
	out := a.usage.OpenLatency(a.cfg.Probe)
	for _, p := range []struct {
		name string
		fire func() (string, error)
	}{
		{"resize", a.host.Cgroups().ProbeLimits},
		{"pin", a.probePin},
		{"freeze", a.host.Cgroups().ProbeFreeze},
		{"memory-pressure", a.host.Cgroups().ProbeHigh},
		{"thread-limit", a.host.Cgroups().ProbeThreads},
		{"disk-throttle", func() (string, error) { return injector.ProbeDisk(a.host) }},
		{"disk-delay", devmapper.Probe},
		{"process-kill", injector.ProbeSignals},
		{"container-files", safefile.ProbeOpenat2},
		{"directory-contents", collect.ProbeDirectories},
		{"load", a.load.Probe},
		{"io-hang", exhaust.ProbeReads},
		{"custom-command", a.commands.Load},
		{"audit", a.probeAudit},
		{"records", a.probeRecordStore},
		{"record-coverage", probeRecordCoverage},
		{"service-stop", systemd.Probe},
	} {
		detail, err := p.fire()
		c := state.Capability{Name: p.name, OK: err == nil, Detail: detail}
		if err != nil {
			c.Detail = err.Error()
		}
		out = append(out, c)
	}

	out = append(out, probeFaults(ctx,
		iofault.ProbeIOFaults, iofault.ProbeStarts, iofault.ProbeReads, clockfault.ProbeClock,
		network.ProbeNetLoss, network.ProbeNetDelay, network.ProbeNetPayload,
	)...)
	out = append(out, injector.FileDenied(out))
	return append(out, injector.ProbeNodeFaults(a.host, a.cfg.NodeFaults, out)...)
}

// probeFaults runs the self-tests of BPF faults. It sets no deadline: each test limits its own waits, and the rest of
// its time is spent in the kernel's verifier, which is slow on a busy node and cannot be interrupted.
func probeFaults(ctx context.Context, probes ...func(context.Context) kernel.Feature) []state.Capability {
	var capabilities []state.Capability

	for _, fire := range probes {
		feature := fire(ctx)
		capabilities = append(capabilities, state.Capability{Name: feature.Name, OK: feature.OK, Detail: feature.Detail})
	}

	return capabilities
}

// probePin checks the two requirements of a pin: writing cpusets and migrating memory.
func (a *Agent) probePin() (string, error) {
	written, err := a.host.Cgroups().ProbeCpuset()
	if err != nil {
		return "", err
	}
	moved, err := pages.Probe()
	if err != nil {
		return "", fmt.Errorf("cannot migrate memory after a pin: %w", err)
	}
	return written + "; " + moved, nil
}

// nodeCapabilities returns the probed capabilities, with the settings that can change while the agent runs.
func (a *Agent) nodeCapabilities() []state.Capability {
	all := slices.Clone(a.capabilities)
	for i := range all {
		if c := &all[i]; c.Name == "pin" && c.OK {
			c.Detail += a.kubelet.State().PinDetail
		}
	}
	return append(all, placement.Balancing(a.host))
}

// probeRecordCoverage tells a controller that this agent's replies have such gaps.
func probeRecordCoverage() (string, error) {
	return "a search names the classes and views that were not recorded", nil
}

// probeRecordStore reports whether records can be searched.
func (a *Agent) probeRecordStore() (string, error) {
	if a.archive.Records() == nil {
		return "", rpc.ErrRecordsOff
	}
	return fmt.Sprintf("keeps up to %d MiB of records", a.cfg.RecordsMiB), nil
}

// probeAudit reports where audit records are stored.
func (a *Agent) probeAudit() (string, error) {
	if a.cfg.Records == "" {
		return "", errors.New(
			"statement records are not stored: start the agent with --records, or view them live with mooringctl records on the node")
	}
	return "statement records are written to " + a.cfg.Records, nil
}
