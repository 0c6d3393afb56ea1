package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// lacksFunctionHooks reports whether the kernel was built without ftrace's direct calls, which BPF
// needs to attach to a kernel function. arm64 has them since Linux 6.4. The demo does not ask the
// agent, because it would then accept a wrong rejection.
func lacksFunctionHooks() bool {
	symbols, err := os.ReadFile("/proc/kallsyms")
	return err == nil && !bytes.Contains(symbols, []byte(" register_ftrace_direct\n"))
}

// diskStep fails writes or, on a kernel that cannot, opens.
func (d *demo) diskStep() tourStep {
	if lacksFunctionHooks() {
		return tourStep{"Disk fault", "Deny orders one of its files", 15 * time.Second, d.denyFiles}
	}
	return tourStep{"Disk fault", "Fail the writes of orders", 20 * time.Second, d.failWrites}
}

// denyFiles injects the one file fault that needs no hooks, and checks that the others are rejected.
func (d *demo) denyFiles(ctx context.Context) (string, error) {
	// The two databases share a mount, on which this kernel can deny only single files.
	const (
		uid  = "denied-orders"
		read = "SELECT pg_read_file('PG_VERSION')"
	)
	if _, err := d.startFault(ctx, uid, "file-denied", d.Orders, "5m", "path=PG_VERSION", "accept=damage"); err != nil {
		return "", err
	}

	_, err := d.Orders.Query(ctx, read)
	d.Logf("orders: %v", err)
	d.Figures.Equal("a statement of orders failed with EPERM", bed.Bit(strings.Contains(fmt.Sprint(err), "not permitted")), "", 1)
	if err := d.Show(ctx, "fault", "stop", uid); err != nil {
		return "", err
	}
	if _, err := d.ended(ctx, uid, "stopped", d.Orders); err != nil {
		return "", err
	}

	_, err = d.Orders.Query(ctx, read)
	d.Figures.Equal("orders opens the file after the fault", bed.Bit(err == nil), "", 1)
	rejections, err := d.rejectFileFaults(ctx)
	return "EPERM until the fault was stopped; " + rejections, err
}

func (d *demo) rejectFileFaults(ctx context.Context) (string, error) {
	const reason = "cannot attach BPF programs to kernel functions"
	before, err := d.Agent.Status(ctx)
	if err != nil {
		return "", err
	}

	rejected := 0
	for _, kind := range chaos.Kinds() {
		if kind.Tier() != chaos.Hooks {
			continue
		}

		args := []string{"fault", "start", kind.Name, d.Orders.Name, "--duration", "10s"}
		for _, p := range fileFaultParams[kind.Name] {
			args = append(args, "--set", p)
		}

		_, err := d.Agent.Ctl(ctx, args...)
		d.Logf("%v", err)
		explained := err != nil && strings.Contains(err.Error(), reason)
		d.Figures.Equal(kind.Name+" rejected with the reason", bed.Bit(explained), "", 1)
		rejected++
	}

	if err := d.Agent.Refresh(ctx); err != nil {
		return "", err
	}

	after, err := d.Agent.Status(ctx)
	if err != nil {
		return "", err
	}

	d.Figures.Equal("rejected faults that started", float64(len(after.GetFaults())-len(before.GetFaults())), "", 0)
	_, err = d.Orders.Query(ctx, bed.SpillSQL)
	return fmt.Sprintf("%d kinds rejected: the kernel %s", rejected, reason), err
}

// fileFaultParams make each request valid, so that only the kernel can be the reason for its rejection.
var fileFaultParams = map[string][]string{
	"io-error":              {"operations=write", bed.SpillPath},
	"disk-full":             {bed.SpillPath},
	"file-missing":          {bed.SpillPath},
	"file-locked":           {bed.SpillPath},
	"descriptor-exhaustion": {"percent=0.1", "accept=damage"},
	"disk-read-only":        {"accept=damage"},
	"disk-corruption":       {"percent=10", "accept=damage"},
}
