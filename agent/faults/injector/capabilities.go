package injector

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/reboot"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/chaos"
)

// NodeFaults lists the faults that affect a whole node. Each must be allowed explicitly, because the node also runs
// other workloads.
func NodeFaults() []string {
	var names []string
	for _, k := range chaos.Kinds() {
		if k.WholeNode() {
			names = append(names, k.Name)
		}
	}
	return append(names, chaos.RestartWithoutSync)
}

// CheckNodeFaults rejects names that NodeFaults does not list.
func CheckNodeFaults(names []string) error {
	for _, n := range names {
		if !slices.Contains(NodeFaults(), n) {
			return fmt.Errorf("unknown node fault %q: valid faults are %s", n, strings.Join(NodeFaults(), ", "))
		}
	}
	return nil
}

// ProbeNodeFaults returns a capability for each node fault, and probes only the allowed ones. others are the
// capabilities that were probed before.
func ProbeNodeFaults(h *host.Host, allowed []string, others []state.Capability) []state.Capability {
	var out []state.Capability
	for _, name := range NodeFaults() {
		c := state.Capability{Name: name, Detail: "not allowed on this node: start the agent with --node-faults=" + name}
		if slices.Contains(allowed, name) {
			detail, err := probeNodeFault(h, allowed, name, others)

			c.OK = err == nil
			c.Detail = detail
			if err != nil {
				c.Detail = err.Error()
			}
		}
		out = append(out, c)
	}
	return out
}

func probeNodeFault(h *host.Host, allowed []string, name string, others []state.Capability) (string, error) {
	switch name {
	case "node-isolate":
		const by = "net-loss"
		i := slices.IndexFunc(others, func(c state.Capability) bool { return c.Name == by })
		if i < 0 || !others[i].OK {
			return "", errors.New("requires the capability " + by)
		}
		return "allowed; " + others[i].Detail, nil
	case chaos.RestartWithoutSync:
		if !slices.Contains(allowed, "node-restart") {
			return "", errors.New("--node-faults must also list node-restart")
		}
	case "node-power-off":
		return reboot.New(h.SysRoot(), h.Uptime).ProbeClock()
	}
	return reboot.Probe()
}

// FileDenied derives the capability of file-denied from those of its two mechanisms, which were probed before.
func FileDenied(others []state.Capability) state.Capability {
	probed := state.Snapshot{Capabilities: others}
	c := state.Capability{Name: "file-denied", OK: true}
	switch hooks, fanotify := probed.Capability("io-error"), probed.Capability("io-hang"); {
	case hooks.OK:
		c.Detail = hooks.Detail
	case fanotify.OK:
		c.Detail = "by fanotify, so opens fail with EPERM instead of EACCES"
	default:
		c.OK = false
		c.Detail = "requires the capability io-error or io-hang: follow the advice for either"
	}
	return c
}

// ProbeDisk tests an I/O limit on the node's first disk, in an empty cgroup. It prefers physical disks.
func ProbeDisk(h *host.Host) (string, error) {
	disks, err := filepath.Glob(filepath.Join(h.SysRoot(), "block/*"))
	if err != nil {
		return "", fmt.Errorf("list disks: %w", err)
	}
	if len(disks) == 0 {
		return "", errors.New("the node has no disk")
	}

	first := disks[0]
	if i := slices.IndexFunc(disks, func(dir string) bool { _, err := os.Stat(filepath.Join(dir, "device")); return err == nil }); i >= 0 {
		first = disks[i]
	}

	d, err := readDevice(first)
	if err != nil {
		return "", err
	}
	return h.Cgroups().ProbeDisk(d.String())
}

// ProbeSignals checks whether the agent can signal the processes of other users.
func ProbeSignals() (string, error) {
	fd, err := proc.OpenPidfd(os.Getpid())
	if err != nil {
		return "", fmt.Errorf("open a process: %w", err)
	}
	defer unix.Close(fd)
	if err := proc.SignalPidfd(fd, os.Getpid(), 0); err != nil {
		return "", fmt.Errorf("signal a process: %w", err)
	}

	may, err := host.Capable(unix.CAP_KILL)
	if err != nil {
		return "", err
	}
	if !may {
		return "", errors.New("the agent lacks the capability KILL, which it needs to signal database processes")
	}
	if !proc.PidfdPollable(fd) {
		return "uses /proc and the capability KILL, because pidfd_open is unavailable", nil
	}
	return "uses pidfd and the capability KILL", nil
}

// takesDown reports whether an operation restarts or powers off the node.
func takesDown(op *change.Operation) bool {
	return op != nil && slices.ContainsFunc(op.Changes, func(c change.Change) bool { return c.Class == change.Machine })
}
