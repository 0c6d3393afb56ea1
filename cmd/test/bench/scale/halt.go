package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// everywhere is how long faults last that are to be ended before.
const everywhere = 5 * time.Minute

// halt has faults in force on every node and ends them all by the kill switch, and then once
// more without an API server.
func (m *measurement) halt(ctx context.Context) error {
	all, err := m.breakEverywhere(ctx)
	if err != nil {
		return err
	}

	m.breakByHand("by-hand")
	faults := m.inForce()
	begun := time.Now()
	c := &v1alpha1.MooringConfig{
		ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName},
		Spec:       v1alpha1.MooringConfigSpec{Chaos: v1alpha1.ChaosConfig{Halt: true}},
	}
	if err := m.kube.Create(ctx, c); err != nil {
		return fmt.Errorf("set the kill switch: %w", err)
	}

	if err := until(ctx, patience, m.noneInForce); err != nil {
		return err
	}

	m.most(fmt.Sprintf("from the kill switch until %d faults on all nodes are over", faults), time.Since(begun).Seconds(), "s", 5)
	for _, e := range all {
		if err := until(ctx, patience, func(ctx context.Context) error {
			return m.stands(ctx, e, v1alpha1.ExperimentAborted)
		}); err != nil {
			return err
		}
	}
	return m.haltAgents(ctx)
}

// breakEverywhere begins an experiment for each policy, which together have a target on
// each node, and waits until all of them are active.
func (m *measurement) breakEverywhere(ctx context.Context) ([]*v1alpha1.ChaosExperiment, error) {
	var all []*v1alpha1.ChaosExperiment
	for policy := range m.policies {
		e := m.lag(policy)
		e.Name = "everywhere"
		e.Spec.Duration = metav1.Duration{Duration: everywhere}
		if err := m.kube.Create(ctx, e); err != nil {
			return nil, fmt.Errorf("make experiment: %w", err)
		}
		all = append(all, e)
	}

	for _, e := range all {
		if err := until(ctx, patience, func(ctx context.Context) error {
			return errors.Join(m.stands(ctx, e, v1alpha1.ExperimentActive), m.api.Died())
		}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// breakByHand begins a fault on each node as somebody does who has logged in there: no
// controller knows of it.
func (m *measurement) breakByHand(uid string) {
	for _, n := range m.nodes {
		n.mu.Lock()
		n.fault(&agentpb.ApplyRequest{
			Uid:     uid,
			Desired: &agentpb.ApplyRequest_Fault{Fault: &agentpb.FaultSpec{Kind: "freeze", Duration: durationpb.New(everywhere)}},
		})
		n.mu.Unlock()
	}
}

// inForce is how many faults are in force on all nodes together.
func (m *measurement) inForce() int {
	all := 0
	for _, n := range m.nodes {
		active, _, _ := n.under()
		all += active
	}
	return all
}

func (m *measurement) noneInForce(context.Context) error {
	if n := m.inForce(); n > 0 {
		return errors.Join(fmt.Errorf("%d faults are still active", n), m.api.Died())
	}
	return nil
}

// haltAgents ends the API server, and faults on all nodes by asking the agents themselves.
func (m *measurement) haltAgents(ctx context.Context) error {
	if err := m.api.Process.Kill(); err != nil {
		return err
	}

	m.breakByHand("by-hand-again")
	args := []string{"fault", "stop", "--all", "--tls-dir", m.api.Path("tls")}
	for _, n := range m.nodes {
		args = append(args, "--agents", fmt.Sprintf("%s:%d", n.address, m.port))
	}

	begun := time.Now()
	if _, err := rig.Run(exec.CommandContext(ctx, filepath.Join(m.bin, "mooringctl"), args...)); err != nil {
		return fmt.Errorf("have the agents end their faults: %w", err)
	}

	took := time.Since(begun).Seconds()
	if err := m.noneInForce(ctx); err != nil {
		return err
	}

	m.most("until mooringctl has ended a fault on each of them without an API server", took, "s", 5)
	return nil
}
