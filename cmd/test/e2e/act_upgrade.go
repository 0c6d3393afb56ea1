package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// survivesUpgrade lets a fault survive the replacement of agent and controller. It needs no lease,
// because a slow node can take longer to start a controller than a lease lasts.
const survivesUpgrade = "\n  duration: 10m\n  onAgentRestart: Resume\n  onControlLoss: ContinueUntilDeadline"

// upgrade replaces the agent by a new one, as an upgrade does, in the middle of
// an experiment that is to go on.
func (s *stage) upgrade(ctx context.Context) error {
	victim, err1 := s.serverAddress(ctx, "orders-2")
	neighbour, err2 := s.serverAddress(ctx, "orders-1")
	if err := errors.Join(err1, err2); err != nil {
		return err
	}

	h, err := s.slowDown(ctx, victim, "resumed", "{policy: orders, pods: [orders-2]}",
		"fault: {networkDelay: {delay: 300ms}}"+survivesUpgrade)
	if err != nil {
		return err
	}
	defer h.stop()
	if err := undelayed(ctx, neighbour); err != nil {
		return fmt.Errorf("the other replica: %w", err)
	}

	s.figures.Equal("only the target is delayed", truth(requireDelayed(victim) == nil), "", 1)
	return s.replaceAgent(ctx, victim, h, func() error {
		if _, err := s.Kubectl(ctx, "rollout", "restart", "daemonset/mooring-agent", "-n", system); err != nil {
			return err
		}
		_, err := s.Kubectl(ctx, "rollout", "status", "daemonset/mooring-agent", "-n", system, timeoutFlag())
		return err
	})
}

// slowDown begins an experiment that delays a server, and watches it from there on.
func (s *stage) slowDown(ctx context.Context, victim, name, target, rest string) (*handshakes, error) {
	if err := s.Apply(ctx, []byte(experimentText(name, "shop", target, rest))); err != nil {
		return nil, err
	}
	if _, err := s.window(ctx, name); err != nil {
		return nil, err
	}
	return watchHandshakes(ctx, victim), nil
}

// replaceAgent calls replace while the experiment "resumed" delays a server, and aborts the experiment
// after the new agent has resumed it.
func (s *stage) replaceAgent(ctx context.Context, victim string, h *handshakes, replace func() error) error {
	e, err := s.experiment(ctx, "resumed")
	if err != nil {
		return err
	}
	first := e.Status.Targets[0].FaultUID
	begun := time.Now()
	if err := replace(); err != nil {
		return err
	}
	stopped, err := h.fastAfter(ctx, begun)
	if err != nil {
		return fmt.Errorf("the old agent did not end its fault: %w", err)
	}
	s.say("the old agent ended its fault after %.1f s", stopped.Sub(begun).Seconds())
	if err := s.Eventually(ctx, "the new agent to resume the fault", func(ctx context.Context) error {
		e, err := s.experiment(ctx, "resumed")
		if err != nil {
			return err
		}
		if t := e.Status.Targets[0]; t.FaultUID == first || t.State != v1alpha1.ChaosActive {
			return fmt.Errorf("its target is %s: %s", t.State, t.Message)
		}
		return requireDelayed(victim)
	}); err != nil {
		return err
	}
	s.say("the new agent resumed it %.1f s later", time.Since(stopped).Seconds())

	e, err = s.abort(ctx, "resumed")
	if err != nil {
		return err
	}

	s.figures.Equal("an experiment that was resumed after an upgrade is aborted",
		truth(e.Status.Phase == v1alpha1.ExperimentAborted), "", 1)
	if err := undelayed(ctx, victim); err != nil {
		return fmt.Errorf("after the abort: %w", err)
	}
	for _, pod := range databasePods() {
		if err := s.pinned(ctx, pod); err != nil {
			return err
		}
	}
	return nil
}
