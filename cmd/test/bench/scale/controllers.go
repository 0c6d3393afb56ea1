package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// passPatience is how long a first pass may take.
	passPatience = 10 * time.Minute
	// passPoll is long, because each question costs the API server or the controller as much as many reconciliations.
	passPoll = 2 * time.Second
)

// instance is a controller that runs.
type instance struct {
	*rig.Process
	metrics string
	container
}

// controller starts a controller. In a bank, it has a cgroup with the shipped limits.
func (m *measurement) controller(name string, more ...string) (*instance, error) {
	port, err := rig.FreePort()
	if err != nil {
		return nil, err
	}

	at := fmt.Sprintf("127.0.0.1:%d", port)
	c := &instance{metrics: "http://" + at + "/metrics"}
	if m.bank != nil {
		c.container = container(kerneltest.CgroupDir(fmt.Sprintf("mooring-scale-%d-%d", os.Getpid(), port)))
		m.containers = append(m.containers, c.container)

		err = c.create(m.shipped.Limits)
		if err != nil {
			return nil, fmt.Errorf("limit the controller: %w", err)
		}
	}

	c.Process, err = m.api.StartIn(string(c.container), name, exec.Command(filepath.Join(m.bin, controllerName), append([]string{
		"--kubeconfig=" + m.kubeconfig, "--identity=" + name, "--namespace=" + system,
		"--metrics=" + at, fmt.Sprintf("--agent-port=%d", m.port), "--tls-dir=" + m.api.Path("tls"),
	}, more...)...))
	return c, err
}

// standby starts a controller, and waits until it could take over.
func (m *measurement) standby(ctx context.Context, name string) (*instance, error) {
	c, err := m.controller(name)
	if err != nil {
		return nil, err
	}

	return c, m.await(ctx, func(ctx context.Context) error {
		_, err := scrape(ctx, strings.TrimSuffix(c.metrics, "metrics")+"readyz")
		return err
	})
}

// await asks seldom, and fails as soon as a process has died.
func (m *measurement) await(ctx context.Context, ask func(context.Context) error) error {
	err := until(ctx, passPatience, func(ctx context.Context) error {
		if m.api.Died() != nil {
			return nil
		}

		err := ask(ctx)
		if err != nil {
			return errors.Join(err, rest(ctx, passPoll))
		}
		return nil
	})
	return errors.Join(err, m.api.Died())
}

// epoch is the highest that an agent has heard of.
func (m *measurement) epoch() uint64 {
	highest := uint64(0)
	for _, n := range m.nodes {
		highest = max(highest, n.told())
	}
	return highest
}

// awaitAgents waits until each agent has its instances from a leader after an epoch.
func (m *measurement) awaitAgents(ctx context.Context, after uint64) error {
	err := until(ctx, passPatience, func(context.Context) error {
		for _, n := range m.nodes {
			if (n.told() <= after || !n.declared()) && m.api.Died() == nil {
				return fmt.Errorf("the agent of %s has not been told of its instances", n.name)
			}
		}
		return nil
	})
	return errors.Join(err, m.api.Died())
}

// awaitCalm waits until a leader has no work left, and the policies say so.
func (m *measurement) awaitCalm(ctx context.Context, leader *instance) error {
	return m.await(ctx, func(ctx context.Context) error {
		metrics, err := scrape(ctx, leader.metrics)
		if err != nil {
			return err
		}

		waiting := sum(metrics, "mooring_controller_queue_depth")
		if waiting > 0 {
			return fmt.Errorf("%.0f objects wait for their reconciliation", waiting)
		}
		return m.applied(ctx)
	})
}

// applied is nil once every policy says that all agents go by it.
func (m *measurement) applied(ctx context.Context) error {
	var all v1alpha1.DatabasePolicyList
	if err := m.kube.List(ctx, &all); err != nil {
		return err
	}
	for i := range all.Items {
		p := &all.Items[i]
		if !meta.IsStatusConditionTrue(p.Status.Conditions, v1alpha1.PolicyApplied) {
			return fmt.Errorf("policy of %s: %d of %d instances are ready", p.Namespace, p.Status.Ready, p.Status.Matched)
		}
	}
	return nil
}
