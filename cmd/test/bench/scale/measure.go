package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/bench/scale/replay"
	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

const (
	// broken is how many targets the experiment has, each in another database cluster.
	broken = 50
	// patience is how long anything may take before the measurement is given up.
	patience = 2 * time.Minute
)

// measurement is one cluster.
type measurement struct {
	api *apiserver.Server
	*crowd
	figures *lab.Figures
	say     func(string, ...any)
	// bin holds the controller; quiet is for how long it is watched while nothing happens.
	bin   string
	quiet time.Duration
	// events is how many of them a storm has.
	events int
	port   int

	// The remaining fields are set only for a bank.
	bank           *bank
	size           size
	shipped        corev1.ResourceRequirements
	leader         *instance
	containers     []container
	leaderRenewals renewals
	// starts are those in this cluster. usualStarts are shared with the other clusters of the run.
	starts      []startCost
	usualStarts *[]startCost
}

// measureKills kills the controller in a small cluster, because the API server must validate what happens to its pods.
func (m *measurement) measureKills(ctx context.Context, nodes, kills int) error {
	m.crowd = newSmallCrowd(nodes)
	err := m.connect(m.api.Kubeconfig)
	if err != nil {
		return err
	}

	err = m.settle(ctx)
	if err != nil {
		return err
	}

	port, stop, err := serve(m.crowd, m.api.Authority)
	if err != nil {
		return err
	}
	defer stop()

	m.port = port
	return m.kill(ctx, kills)
}

// measureBank starts a controller in a bank, and measures the rows.
func (m *measurement) measureBank(ctx context.Context, s size, rows []row) (err error) {
	m.size = s
	m.bank = newBank(s)
	m.crowd = m.bank.crowd

	m.shipped, err = shippedResources()
	if err != nil {
		return err
	}

	if s.nodes > shippedNodes {
		m.shipped.Limits = largeLimits
	}

	m.bank.front, err = replay.Start(m.api, m.leaderRenewals.observe)
	if err != nil {
		return err
	}
	defer m.bank.front.Close()

	err = m.openBank(ctx)
	if err != nil {
		return err
	}

	port, stop, err := serve(m.crowd, m.api.Authority)
	if err != nil {
		return err
	}
	defer stop()
	defer func() { err = errors.Join(err, m.removeContainers()) }()

	m.port = port
	first, err := m.start(ctx, false)
	if err != nil {
		return err
	}
	m.starts = append(m.starts, first)

	for _, r := range rows {
		begun := time.Now()
		err = r.measure(m, ctx)
		if err != nil {
			return errors.Join(fmt.Errorf("%s: %w", r.name, err), m.api.Died())
		}
		m.say("%s: measured in %.0f s", r.name, time.Since(begun).Seconds())
	}
	return nil
}

// openBank writes all objects, and leaves the crowd connected to the front.
func (m *measurement) openBank(ctx context.Context) error {
	begun := time.Now()
	err := m.connect(m.api.Kubeconfig)
	if err != nil {
		return err
	}

	m.bank.models, err = parseModels()
	if err != nil {
		return err
	}

	err = m.bank.complete(ctx, m.kube)
	if err != nil {
		return err
	}

	m.bank.fill()
	err = m.bank.declare(ctx)
	if err != nil {
		return err
	}

	err = m.bank.addFinishedWork(ctx, m.api)
	if err != nil {
		return err
	}

	m.say("%s, %d policies: written in %.0f s", m.size, len(m.bank.allPolicies()), time.Since(begun).Seconds())
	return m.connect(m.bank.front.Kubeconfig)
}

func (m *measurement) removeContainers() error {
	err := m.api.Kill()
	for _, c := range m.containers {
		err = errors.Join(err, kerneltest.RemoveCgroup(string(c)))
	}
	return err
}

// most records a value with its goal.
func (m *measurement) most(name string, value float64, unit string, goal float64) {
	m.figures.AtMost(fmt.Sprintf("%s: %s", m.size, name), value, unit, goal)
}

// note records a value that has no goal.
func (m *measurement) note(name string, value float64, unit string) lab.Figure {
	return m.figures.Noted(fmt.Sprintf("%s: %s", m.size, name), unit, value)
}
