package injector

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/faults/exhaust"
	"github.com/mooring-dev/mooring/agent/faults/reboot"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/command"
	"github.com/mooring-dev/mooring/agent/system/devmapper"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/systemd"
	"github.com/mooring-dev/mooring/bpf/clockfault"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// Statements resolves the prepared statements that a network fault matches. statement.Probe implements it.
type Statements interface {
	Executions(id string, match func(text string) bool) ([]probe.Execution, error)
	Folds(id, statement string) bool
}

// Handlers holds the handler of each change class.
type Handlers struct {
	byClass map[change.Class]change.Handler
	log     *slog.Logger
	net     *netHandler
	io      *ioHandler
	clocks  clockHandler
	load    *exhaust.Handler
}

// NewHandlers returns the handlers. They load their eBPF programs at first use.
func NewHandlers(
	h *host.Host, files cgroup.Files, loads *exhaust.Handler, services *systemd.Handler, statements Statements, log *slog.Logger,
) *Handlers {
	processes := proc.Handler{Proc: h.ProcRoot()}
	ha := &Handlers{
		log: log, load: loads,
		net:    newNetHandler(h, statements),
		io:     &ioHandler{procRoot: h.ProcRoot()},
		clocks: clockHandler{clockfault.NewClockFaults(h.ProcRoot()), processes},
	}
	ha.byClass = map[change.Class]change.Handler{
		// A fault can last for an hour, so the rollback preserves a limit that another process sets
		// meanwhile.
		change.File:    limitHandler{Files: cgroup.Files{Yield: true, Write: files.Write}},
		change.Freeze:  freezeHandler{Files: files},
		change.Stall:   stallHandler{keeper.Stalls{Dir: keeperDir(h)}},
		change.Net:     ha.net,
		change.IO:      ha.io,
		change.Clock:   ha.clocks,
		change.Signal:  signalHandler{h.ProcRoot()},
		change.Process: processHandler{Handler: processes},
		change.Load:    loadHandler{loads},
		change.Command: commandHandler{Handler: command.Handler{Dir: filepath.Join(h.StateDir(), "commands")}},
		change.Table:   tableHandler{devmapper.New(h.SysRoot())},
		change.Service: serviceHandler{Handler: services},
		change.Machine: machineHandler{reboot.New(h.SysRoot(), h.Uptime)},
	}
	return ha
}

// Of returns the handler of a class.
func (ha *Handlers) Of(class change.Class) change.Handler { return ha.byClass[class] }

// observe reads what a change affects. See observer.
func (ha *Handlers) observe(c change.Change) (subject string, lines []string, err error) {
	if h, ok := ha.Of(c.Class).(observer); ok {
		return h.observe(c)
	}
	return string(c.Class), nil, fmt.Errorf("cannot read changes of class %q", c.Class)
}

// setByOthers reports whether another process replaced the value of a change. See overwritable.
func (ha *Handlers) setByOthers(c change.Change, now []string) bool {
	h, ok := ha.Of(c.Class).(overwritable)
	return ok && h.setByOthers(c, now)
}

// ExcludeControlPlane makes network faults exclude the node's addresses and the API server, which the agent reaches
// at address. The kubelet's probes come from the node, and databases elect their leader through the API server.
func (ha *Handlers) ExcludeControlPlane(api APIServer, address func() netip.AddrPort, hostIPs func() []netip.Addr) {
	ha.net.mu.Lock()
	defer ha.net.mu.Unlock()
	ha.net.excluded = func(r *change.NetRule) ([]netip.Addr, []netip.AddrPort, error) {
		where, err := locateAPIServer(api, address())
		if err != nil {
			return nil, nil, err
		}
		node, err := nodeAddresses(ha.net.procRoot, r, hostIPs())
		return append(node, where.Service...), where.Machines, err
	}
}

// Run renews the kernel leases of active rules until ctx ends. It never takes the Manager's lock.
func (ha *Handlers) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, h := range ha.byClass {
		if h, ok := h.(Renewer); ok {
			wg.Go(func() { ha.renewLeases(ctx, h.Renew) })
		}
	}
	wg.Wait()
}

// Close unloads the eBPF programs and stops the load processes.
func (ha *Handlers) Close() error {
	return errors.Join(ha.net.Close(), ha.io.Close(), ha.clocks.Close(), ha.load.Close())
}

// renewLeases periodically renews the leases of one handler. If the agent exits or hangs, the kernel
// stops applying the rules.
func (ha *Handlers) renewLeases(ctx context.Context, renew func(lease time.Duration) error) {
	t := time.NewTicker(kernel.Lease / 3)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		if err := renew(kernel.Lease); err != nil {
			ha.log.Warn("cannot renew the lease", "component", "chaos", "err", err)
		}
	}
}

// NewLoads returns the handler of load processes. They leave the agent's cgroup, so they also end while the agent is
// frozen.
func NewLoads(h *host.Host) *exhaust.Handler {
	loads := exhaust.New(h.ProcRoot())
	loads.Leave = func(pid int) error { return keeper.Leave(h.CgroupRoot(), pid) }
	return loads
}
