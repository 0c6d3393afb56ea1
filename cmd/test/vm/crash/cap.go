package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// capRound is the name of this round for -only.
	capRound = "neighbor-cap"
	capLease = 15 * time.Second
)

var victim, burner = bed.Pod{Namespace: "bank", Name: "teller"}, bed.Pod{Namespace: "batch", Name: "burner"}

// surviveCap kills the agent while it caps the CPU of a noisy neighbor. No agent may be running.
func (d *suite) surviveCap(ctx context.Context) error {
	node, err := d.NewNode(victim, burner)
	if err != nil {
		return err
	}

	oneCPU := map[string]string{"cpuset.cpus": "1"}
	weight := map[string]string{"cpu.weight": "800"}
	quota := func() string { return burner.File("", "cpu.max") }
	if d.cgroupV1 {
		weight = map[string]string{"cpu.shares": "8192"}
		quota = func() string { return burner.File("sidecar", "cpu.cfs_quota_us") }
	}

	server, err := dbserver.StartPostgres(ctx, dbserver.Options{
		Dir: "/scratch/teller/data", Address: "127.0.0.1", Port: 5432, Cgroup: victim.Dir("main"),
	})
	if err != nil {
		return err
	}
	defer server.Stop()
	d.Agent.NoProbe = false
	rules := &agentpb.IsolationRules{Throttle: true, ThrottleNamespaces: []string{burner.Namespace}}
	if err := errors.Join(
		bed.WriteControls(victim.Dir("main"), oneCPU), bed.WriteControls(burner.Dir("sidecar"), oneCPU),
		bed.WriteControls(burner.Dir(""), weight), d.Agent.Start(ctx), node.Configure(ctx, rules, victim.Declared("postgresql")),
	); err != nil {
		return err
	}

	client, err := lab.StartSteadyClient(ctx, server.Address, lab.Compute)
	if err != nil {
		return err
	}
	defer client.Stop()
	stop, err := burner.Run(exec.Command("/bin/sh", "-c", "while :; do :; done"))
	if err != nil {
		return err
	}
	defer stop()
	return d.killDuringCap(ctx, client, quota)
}

func (d *suite) killDuringCap(ctx context.Context, client *lab.SteadyClient, quota func() string) error {
	original := quota()
	seen := map[string]bool{}
	// Only the watchdog's marker has the value of an adjusted cap.
	if err := bed.Await(ctx, "a cap that was adjusted twice", func() (bool, error) {
		now := quota()
		if !seen[now] {
			median, _ := client.Median(time.Now().Add(-2 * time.Second))
			d.Logf("the neighbor's quota is %s, and the victim's median latency %.1f ms", now, median)
		}
		seen[now] = true
		return len(seen) > 3 && now != original, nil
	}); err != nil {
		return err
	}

	d.Agent.Kill()
	killed := time.Now()
	d.Figures.Equal("a neighbor is capped when the agent is killed", bed.Bit(quota() != original), "", 1)
	if err := bed.Await(ctx, "the cap to end", func() (bool, error) { return quota() == original, nil }); err != nil {
		return err
	}

	d.Figures.AtMost("a cap outlasts the agent by", time.Since(killed).Seconds(), "s", (capLease + bed.RollbackLimit).Seconds())
	if _, err := client.Median(killed); err != nil {
		return fmt.Errorf("the victim without an agent: %w", err)
	}

	d.Agent.NoProbe = true
	if err := d.Agent.Start(ctx); err != nil {
		return err
	}

	markers, err := os.ReadDir(bed.StateDir + "/keepers")
	d.Figures.Equal("the next agent leaves no cap and no watchdog", bed.Bit(len(markers) == 0 && quota() == original), "", 1)
	return err
}
