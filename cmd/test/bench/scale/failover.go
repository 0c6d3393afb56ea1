package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// experiment breaks fifty replicas at once, kills the controller that leads while the
// fault is in force, and sees whether the next one keeps it in force.
func (m *measurement) experiment(ctx context.Context) error {
	second, err := m.standby(ctx, "standby")
	if err != nil {
		return err
	}

	leader := m.leader
	m.leader = second
	for _, n := range m.nodes {
		n.forgetFaults()
	}

	e := m.lag(0)
	targets := map[string]*node{}
	for _, name := range e.Spec.Target.Pods {
		for _, n := range m.nodes {
			for _, p := range n.pods {
				if p.Name == name {
					targets[name] = n
				}
			}
		}
	}
	begun := time.Now()
	if err := m.kube.Create(ctx, e); err != nil {
		return fmt.Errorf("make experiment: %w", err)
	}
	var last time.Time
	if err := until(ctx, patience, func(ctx context.Context) error {
		inForce := 0
		for _, n := range targets {
			active, _, at := n.under()
			inForce += min(active, 1)
			if at.After(last) {
				last = at
			}
		}
		if inForce < len(targets) {
			return errors.Join(fmt.Errorf("the fault is active on %d of %d targets", inForce, len(targets)),
				m.stands(ctx, e, v1alpha1.ExperimentActive), m.api.Died())
		}
		return nil
	}); err != nil {
		return err
	}
	m.most(fmt.Sprintf("from an experiment's creation until its fault is active on %d targets", len(targets)),
		last.Sub(begun).Seconds(), "s", 1)
	if err := until(ctx, patience, func(ctx context.Context) error { return m.stands(ctx, e, v1alpha1.ExperimentActive) }); err != nil {
		return err
	}
	return m.takeover(ctx, e, leader, targets)
}

// stands is nil when an experiment is in that phase.
func (m *measurement) stands(ctx context.Context, e *v1alpha1.ChaosExperiment, phase v1alpha1.ExperimentPhase) error {
	var now v1alpha1.ChaosExperiment
	if err := m.kube.Get(ctx, client.ObjectKeyFromObject(e), &now); err != nil {
		return err
	}
	if now.Status.Phase == phase {
		return nil
	}

	text := fmt.Sprintf("the experiment is %s and not %s", now.Status.Phase, phase)
	for _, c := range now.Status.Conditions {
		text += "; " + c.Reason + ": " + c.Message
	}
	return errors.New(text)
}

// takeover kills the controller that leads. No fault may end before its deadline for that.
func (m *measurement) takeover(ctx context.Context, e *v1alpha1.ChaosExperiment, leader *instance, targets map[string]*node) error {
	epoch := uint64(0)
	for _, n := range targets {
		epoch = max(epoch, n.told())
	}

	killed := time.Now()
	if err := leader.Kill(); err != nil {
		return err
	}
	if err := until(ctx, patience, func(context.Context) error {
		heard := 0
		for _, n := range targets {
			if n.told() > epoch {
				heard++
			}
		}
		if heard < len(targets) {
			return errors.Join(fmt.Errorf("%d of %d targets' agents have heard the next controller", heard, len(targets)), m.api.Died())
		}
		return nil
	}); err != nil {
		return err
	}

	m.most("from the leader's death until the next controller has renewed every lease", time.Since(killed).Seconds(), "s", 15)
	if err := until(ctx, patience, func(ctx context.Context) error { return m.stands(ctx, e, v1alpha1.ExperimentRecovered) }); err != nil {
		return err
	}

	early := 0
	for _, n := range targets {
		if _, reasons, _ := n.under(); len(reasons) != 1 || reasons[0] != "deadline" {
			early++
		}
	}

	m.most("faults that ended before their deadline by that", float64(early), "", 0)
	return nil
}

// lag delays the first replica of fifty database clusters of one policy.
func (m *measurement) lag(policy int) *v1alpha1.ChaosExperiment {
	var pods []string
	for _, p := range m.databases {
		if p.Namespace == namespace(policy) && p.Name[len(p.Name)-2:] == "-1" && len(pods) < broken {
			pods = append(pods, p.Name)
		}
	}

	all := percent(100)
	return &v1alpha1.ChaosExperiment{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace(policy), Name: "lag"},
		Spec: v1alpha1.ChaosExperimentSpec{
			Target:   v1alpha1.ChaosTarget{Policy: "orders", Role: v1alpha1.Replica, Pods: pods, Count: &all},
			Fault:    v1alpha1.Fault{NetworkDelay: &v1alpha1.NetworkDelay{Delay: metav1.Duration{Duration: 100 * time.Millisecond}}},
			Duration: metav1.Duration{Duration: 45 * time.Second},
		},
	}
}
