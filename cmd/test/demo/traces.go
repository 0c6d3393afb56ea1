package main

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

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/bpf/kerneltest/cgroups"
)

// nothingLeft checks that the node is as it was, however slow it is just now, and that the agent knows it.
func (d *demo) nothingLeft(ctx context.Context, before, uids []string) error {
	if err := d.asBefore(before, time.Now().Add(10*time.Second)); err != nil {
		return err
	}
	return d.allEnded(ctx, uids)
}

// asBefore returns once the node is as it was, which may take until some moment.
func (d *demo) asBefore(before []string, limit time.Time) error {
	for {
		looked := time.Now()
		after, err := d.traces()
		if err != nil || slices.Equal(before, after) {
			return err
		}
		if looked.After(limit) {
			return fmt.Errorf("left behind:\n%s", difference(before, after))
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// difference has what was and is not, and the other way round.
func difference(was, is []string) string {
	var out strings.Builder
	for i := range was {
		if was[i] != is[i] {
			fmt.Fprintf(&out, "was %s\nis  %s\n", was[i], is[i])
		}
	}
	return out.String()
}

// allEnded checks what the agent says of faults that are over.
func (d *demo) allEnded(ctx context.Context, uids []string) error {
	for _, uid := range uids {
		f, err := d.reported(ctx, uid)
		if err != nil {
			return err
		}
		if f.GetPhase() != "ended" || len(f.GetResidue()) > 0 {
			return fmt.Errorf("fault %s is %s (%s): %s %v", uid, f.GetPhase(), f.GetReason(), f.GetError(), f.GetResidue())
		}
	}
	return nil
}

// reported is what the agent says of a fault whose effect is over. It calls one ended only when it
// has read the node back and written that down, which may take as long as a fault has to be gone.
func (d *demo) reported(ctx context.Context, uid string) (*agentpb.Fault, error) {
	for limit := time.Now().Add(gone); ; time.Sleep(50 * time.Millisecond) {
		asked := time.Now()
		f, err := d.agent.fault(ctx, uid)
		if err != nil || f.GetPhase() == "ended" || asked.After(limit) {
			return f, err
		}
	}
}

func (d *demo) neighbourWell(ctx context.Context) error {
	if took := d.ledger.connect(); took > prompt {
		return fmt.Errorf("a handshake with the neighbour takes %v", took)
	}
	if _, err := d.ledger.Query(ctx, "SELECT COUNT(*) FROM sbtest.sbtest1"); err != nil {
		return fmt.Errorf("the neighbour: %w", err)
	}
	return nil
}

// traces are all that a fault may change on the node for orders: first its effects, then what only
// an agent takes away or a keeper has for a while.
func (d *demo) traces() ([]string, error) {
	out, err := d.effects()
	if err != nil {
		return nil, err
	}
	for _, args := range d.networkTraces() {
		line, err := printed(args...)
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
		{"programs on", "/sys/kernel/tracing/enabled_functions", fileHooks},
		{"mounts", "/proc/self/mounts", mounted},
	} {
		b, err := os.ReadFile(list.file)
		if err != nil {
			return nil, fmt.Errorf("look at the node: %w", err)
		}
		out = append(out, fmt.Sprintf("%s %q", list.name, list.of(string(b))))
	}
	keepers, err := countKeepers()
	return append(out, keepers), err
}

// networkTraces are the commands that show what a network fault can leave behind.
func (d *demo) networkTraces() [][]string {
	if d.hostNetwork {
		// The empty clsact qdiscs stay on the host's interfaces by design.
		return [][]string{
			{"ip", "-brief", "link", "show", "type", "ifb"}, {"tc", "qdisc", "show", "dev", d.orders.link, "root"},
			{"tc", "filter", "show", "dev", d.orders.link, "ingress"}, {"tc", "filter", "show", "dev", d.orders.link, "egress"},
		}
	}
	return [][]string{{"tc", "-netns", d.orders.name, "qdisc", "show"}, {"tc", "qdisc", "show", "dev", d.orders.link}}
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

// effects are what has to be as it was at the end of a fault, also when there is no agent: limits,
// the table of the volume, what a command has left, and processes that use something up.
func (d *demo) effects() ([]string, error) {
	var out []string
	for _, f := range faultFiles() {
		out = append(out, f+" "+strings.Join(strings.Fields(d.orders.file(f)), " "))
	}
	if d.restarts != nil {
		table, err := printed("dmsetup", "table", volume)
		if err != nil {
			return nil, err
		}
		_, err = os.Lstat(commandsMark)
		out = append(out, table, fmt.Sprintf("what a command leaves is there: %t", err == nil))
	}
	loads, err := ownProcesses(filepath.Dir(cgroups.File(d.orders.cgroup, "cpu.stat")))
	return append(out, loads), err
}

// printed is what a program says, in one line.
func printed(args ...string) (string, error) {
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
