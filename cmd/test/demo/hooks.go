package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/chaos"
)

// lacksFunctionHooks reports whether the kernel was built without ftrace's direct calls, which BPF
// needs to attach to a kernel function. arm64 has them since Linux 6.4. The demo does not ask the
// agent, because it would then accept a wrong rejection.
func lacksFunctionHooks() bool {
	symbols, err := os.ReadFile("/proc/kallsyms")
	return err == nil && !bytes.Contains(symbols, []byte(" register_ftrace_direct\n"))
}

// diskStep fails writes, or checks the rejections on a kernel that cannot.
func (d *demo) diskStep() tourStep {
	if lacksFunctionHooks() {
		return tourStep{"Disk fault", "Request file faults, which this kernel does not support", 10 * time.Second, d.rejectFileFaults}
	}
	return tourStep{"Disk fault", "Fail the writes of orders", 20 * time.Second, d.failWrites}
}

func (d *demo) rejectFileFaults(ctx context.Context) (string, error) {
	const reason = "cannot attach BPF programs to kernel functions"
	before, err := d.agent.status(ctx)
	if err != nil {
		return "", err
	}
	faults := append(slices.Concat(rounds()...), crashed{kind: "start-denied"})
	rejected := 0
	for _, kind := range chaos.Kinds() {
		if kind.Tier() != chaos.Hooks {
			continue
		}
		i := slices.IndexFunc(faults, func(f crashed) bool { return f.kind == kind.Name })
		if i < 0 {
			return "", fmt.Errorf("the demo has no parameters for %s", kind.Name)
		}
		args := []string{"fault", "start", kind.Name, d.orders.name, "--duration", "10s"}
		for _, p := range faults[i].set {
			args = append(args, "--set", p)
		}
		_, err := d.agent.ctl(ctx, args...)
		d.say("%v", err)
		explained := err != nil && strings.Contains(err.Error(), reason)
		d.figures.Equal(kind.Name+" rejected with the reason", boolean(explained), "", 1)
		rejected++
	}
	if err := d.agent.refresh(ctx); err != nil {
		return "", err
	}
	after, err := d.agent.status(ctx)
	if err != nil {
		return "", err
	}
	d.figures.Equal("rejected faults that started", float64(len(after.GetFaults())-len(before.GetFaults())), "", 0)
	_, err = d.orders.Query(ctx, spill)
	return fmt.Sprintf("%d kinds rejected: the kernel %s", rejected, reason), err
}
