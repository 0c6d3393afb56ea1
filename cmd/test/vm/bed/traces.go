package bed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

const (
	// RollbackLimit is how long after a fault's deadline or lease the node must be restored.
	RollbackLimit = 2 * time.Second
	// HandshakeLimit is the longest TCP handshake without a fault.
	HandshakeLimit = 80 * time.Millisecond
	// hookedFunctions is absent without the function tracer, and nothing can then be attached to a function.
	hookedFunctions = "/sys/kernel/tracing/enabled_functions"
)

// CheckRestored checks that the node is as it was, however slow it is just now, and that the agent knows it.
func (d *Bed) CheckRestored(ctx context.Context, before, uids []string) error {
	if err := d.AwaitTraces(before, time.Now().Add(10*time.Second)); err != nil {
		return err
	}
	return d.CheckEnded(ctx, uids)
}

// AwaitTraces returns once the node is as it was, which may take until some moment.
func (d *Bed) AwaitTraces(before []string, limit time.Time) error {
	for {
		looked := time.Now()
		after, err := d.Traces()
		if err != nil || slices.Equal(before, after) {
			return err
		}
		if looked.After(limit) {
			return fmt.Errorf("left behind:\n%s", Difference(before, after))
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// Difference has what was and is not, and the other way round.
func Difference(was, is []string) string {
	var out strings.Builder
	for i := range was {
		if was[i] != is[i] {
			fmt.Fprintf(&out, "was %s\nis  %s\n", was[i], is[i])
		}
	}
	return out.String()
}

// CheckEnded checks what the agent says of faults that are over.
func (d *Bed) CheckEnded(ctx context.Context, uids []string) error {
	for _, uid := range uids {
		f, err := d.Reported(ctx, uid)
		if err != nil {
			return err
		}
		if f.GetPhase() != "ended" || len(f.GetResidue()) > 0 {
			return fmt.Errorf("fault %s is %s (%s): %s %v", uid, f.GetPhase(), f.GetReason(), f.GetError(), f.GetResidue())
		}
	}
	return nil
}

// Reported is what the agent says of a fault whose effect is over. It calls one ended only when it
// has read the node back and written that down, which may take as long as a fault has to be gone.
func (d *Bed) Reported(ctx context.Context, uid string) (*agentpb.Fault, error) {
	for limit := time.Now().Add(RollbackLimit); ; time.Sleep(50 * time.Millisecond) {
		asked := time.Now()
		f, err := d.Agent.Fault(ctx, uid)
		if err != nil || f.GetPhase() == "ended" || asked.After(limit) {
			return f, err
		}
	}
}

func (d *Bed) CheckNeighbor(ctx context.Context) error {
	if took := d.Ledger.Handshake(); took > HandshakeLimit {
		return fmt.Errorf("a handshake with the neighbour takes %v", took)
	}
	if _, err := d.Ledger.Query(ctx, "SELECT COUNT(*) FROM sbtest.sbtest1"); err != nil {
		return fmt.Errorf("the neighbour: %w", err)
	}
	return nil
}

// Traces are all that a fault may change on the node for orders: first its effects, then what only
// an agent takes away or a keeper has for a while.
func (d *Bed) Traces() ([]string, error) {
	out, err := d.Effects()
	if err != nil {
		return nil, err
	}

	for _, args := range d.networkTraces() {
		line, err := Output(args...)
		if err != nil {
			return nil, err
		}
		out = append(out, line)
	}

	for _, list := range []struct {
		name, file string
		of         func(string) []string
	}{
		{"probes", "/sys/kernel/tracing/uprobe_events", strings.Fields},
		{"programs on", hookedFunctions, fileHooks},
		{"mounts", "/proc/self/mounts", mounted},
	} {
		b, err := os.ReadFile(list.file)
		if err != nil && (list.file != hookedFunctions || !errors.Is(err, os.ErrNotExist)) {
			return nil, fmt.Errorf("look at the node: %w", err)
		}
		out = append(out, fmt.Sprintf("%s %q", list.name, list.of(string(b))))
	}

	keepers, err := countKeepers()
	return append(out, keepers), err
}

// networkTraces are the commands that show what a network fault can leave behind.
func (d *Bed) networkTraces() [][]string {
	if d.HostNetwork {
		// The empty clsact qdiscs stay on the host's interfaces by design. "ip link" would print
		// the hardware addresses of the kernel's own ifb devices, which change with each boot.
		return [][]string{
			{"ip", "-brief", "address", "show", "type", "ifb"}, {"tc", "qdisc", "show", "dev", d.Orders.Link, "root"},
			{"tc", "filter", "show", "dev", d.Orders.Link, "ingress"}, {"tc", "filter", "show", "dev", d.Orders.Link, "egress"},
		}
	}
	return [][]string{{"tc", "-netns", d.Orders.Name, "qdisc", "show"}, {"tc", "qdisc", "show", "dev", d.Orders.Link}}
}

// fileHooks picks those that faults of files use from the functions to which something is attached
// (kernel/trace/ftrace.c, t_show). The exporter's come and go with the agent.
func fileHooks(enabled string) (names []string) {
	for line := range strings.Lines(enabled) {
		name, _, _ := strings.Cut(line, " ")
		if strings.HasPrefix(name, "security_") || strings.HasPrefix(name, "bpf_lsm_") || strings.HasPrefix(name, "vfs_read") {
			names = append(names, name)
		}
	}
	return names
}

// mounted has place, type and options of each mount, without what a restart of the machine changes:
// their order, and the numbers of devices.
func mounted(mounts string) (all []string) {
	for line := range strings.Lines(mounts) {
		if f := strings.Fields(line); len(f) >= 4 {
			all = append(all, strings.Join(f[1:4], " "))
		}
	}
	slices.Sort(all)
	return all
}

// Effects are what has to be as it was at the end of a fault, also when there is no agent: limits,
// the table of the volume, what a command has left, and processes that use something up.
func (d *Bed) Effects() ([]string, error) {
	var out []string
	for _, f := range faultFiles() {
		out = append(out, f+" "+strings.Join(strings.Fields(d.Orders.File(f)), " "))
	}
	if d.MoreEffects != nil {
		more, err := d.MoreEffects()
		if err != nil {
			return nil, err
		}
		out = append(out, more...)
	}

	loads, err := ownProcesses(filepath.Dir(kerneltest.CgroupFile(d.Orders.CgroupDir, "cpu.stat")))
	return append(out, loads), err
}

// Output is what a program says, in one line.
func Output(args ...string) (string, error) {
	b, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil && !strings.Contains(string(b), "class not found") {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, b)
	}
	return strings.Join(strings.Fields(string(b)), " "), nil
}

// ownProcesses says how many processes of Mooring's own are in a cgroup; one that is not there has
// none.
func ownProcesses(dir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", fmt.Errorf("list processes: %w", err)
	}

	n := 0
	for _, pid := range strings.Fields(string(b)) {
		exe, err := os.Readlink(filepath.Join("/proc", pid, "exe"))
		if err == nil && strings.HasSuffix(exe, "/mooring-agent") {
			n++
		}
	}
	return fmt.Sprintf("%d processes of Mooring's in %s", n, dir), nil
}

// CheckData has both databases check what they hold.
func (d *Bed) CheckData(ctx context.Context) error {
	if _, err := d.Orders.Query(ctx, "CREATE EXTENSION IF NOT EXISTS amcheck"); err != nil {
		return err
	}
	_, err := d.Orders.Query(ctx,
		"SELECT bt_index_check(c.oid, true) FROM pg_class c JOIN pg_am a ON a.oid = c.relam WHERE a.amname = 'btree' AND c.relkind = 'i'")
	d.Figures.Equal("orders: every index agrees with its table", Bit(err == nil), "", 1)
	out, qerr := d.Ledger.Query(ctx, "CHECK TABLE sbtest.sbtest1 EXTENDED")
	d.Figures.Equal("ledger: its table is sound", Bit(qerr == nil && strings.Contains(out, "OK")), "", 1)
	return errors.Join(err, qerr)
}
