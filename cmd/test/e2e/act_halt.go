package main

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const longDelay = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: asked-agents, namespace: shop}
spec:
  target: {policy: orders, role: replica, pods: [orders-1]}
  fault: {networkDelay: {delay: 300ms}}
  duration: 5m
`

// fromLibrary begins the same fault as longDelay by a template of the library.
func (s *stage) fromLibrary(ctx context.Context) error {
	if _, err := s.Kubectl(ctx, "apply", "-n", "shop", "-k", filepath.Join(s.Build.Source, "deploy", "scenarios")); err != nil {
		return err
	}
	out, err := s.program(ctx, s.ctl(), "chaos", "run", "-n", "shop", "--name", "halted-cluster", "--template", "network-slow", "--policy",
		"orders",
		"--role", "replica", "--pods", "orders-1", "--set", "delay=310ms", "--duration", "5m", "--guard", "none")
	if err != nil {
		return err
	}
	s.show("chaos run --template network-slow", out)
	return s.inForce(ctx, "halted-cluster")
}

// halt ends a fault by the kill switch, and another one by asking the agent itself, as one
// would without an API server.
func (s *stage) halt(ctx context.Context) error {
	victim, err := s.serverAddress(ctx, "orders-1")
	if err != nil {
		return err
	}

	agent, err := s.Kubectl(ctx, "get", "pods", "-n", system, "-l", "app.kubernetes.io/name=mooring-agent", "-o",
		"jsonpath={.items[0].status.podIP}")
	if err != nil {
		return err
	}

	for _, way := range []struct {
		name  string
		begin func(context.Context) error
		phase v1alpha1.ExperimentPhase
		args  []string
	}{
		{
			"asked-agents", func(ctx context.Context) error { return s.begin(ctx, "asked-agents", longDelay) }, v1alpha1.ExperimentFailed,
			[]string{s.packaged("mooringctl"), "fault", "stop", "--all", "--agents", agent, "--tls-dir", s.certs("controller")},
		},
		{"halted-cluster", s.fromLibrary, v1alpha1.ExperimentAborted, []string{s.ctl(), "chaos", "halt"}},
	} {
		if err := way.begin(ctx); err != nil {
			return err
		}
		if err := requireDelayed(victim); err != nil {
			return err
		}

		begun := time.Now()
		out, err := s.program(ctx, way.args[0], way.args[1:]...)
		if err != nil {
			return err
		}
		if err := undelayed(ctx, victim); err != nil {
			return err
		}

		s.show(strings.Join(way.args[1:3], " "), out)
		s.figures.Noted(way.name+": time until the fault ended", "s", time.Since(begun).Seconds())
		e, err := s.ended(ctx, way.name)
		if err != nil {
			return err
		}
		s.figures.Equal(way.name+" is "+string(way.phase), truth(e.Status.Phase == way.phase), "", 1)
	}

	if err := s.refusedByController(ctx, "while-halted",
		experimentText("while-halted", "shop", "{policy: orders, pods: [orders-2]}", freezeRest), "Halted"); err != nil {
		return err
	}

	_, err = s.program(ctx, s.ctl(), "chaos", "halt", "--off")
	return err
}
