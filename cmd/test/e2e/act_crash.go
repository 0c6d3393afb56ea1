package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const orphans = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: orphan-delay, namespace: shop}
spec:
  target: {policy: orders, pods: [orders-1]}
  fault: {networkDelay: {delay: 300ms}}
  duration: 20s
  onControlLoss: ContinueUntilDeadline
---
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: orphan-freeze, namespace: shop}
spec:
  target: {policy: cache}
  fault: {freeze: {}}
  duration: 20s
  onControlLoss: ContinueUntilDeadline
`

// loseEverything kills the agent and the API server, and stops the kubelet, while
// two faults are in force, one that the kernel ends and one that the agent's
// keeper has to.
func (s *stage) loseEverything(ctx context.Context) error {
	victim, err := s.serverAddress(ctx, "orders-1")
	if err != nil {
		return err
	}

	redis, err := s.Pod(ctx, "cache-0")
	if err != nil {
		return err
	}
	if err := s.Apply(ctx, []byte(orphans)); err != nil {
		return err
	}

	freeze, err1 := s.window(ctx, "orphan-freeze")
	delay, err2 := s.window(ctx, "orphan-delay")
	pid, err3 := s.Node.Must(ctx, agentPID)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}

	h := watchHandshakes(ctx, victim)
	defer h.stop()
	packets, err := s.record(ctx, node.PacketHits, counterRose)
	if err != nil {
		return err
	}
	defer packets.stop()
	freezer, err := s.record(ctx, s.containerFile(redis, "cgroup.events"), isFrozen)
	if err != nil {
		return err
	}
	defer freezer.stop()
	// Nobody is to start the agent again, and it gets no chance to tidy up: what
	// ends the faults now is the kernel, and the keeper that the agent left behind.
	if err := s.Node.StopService(ctx, node.Kubelet); err != nil {
		return err
	}

	if err := s.killAgent(ctx, pid, delay, h, packets); err != nil {
		return err
	}

	// The API server goes late: the longer it is away, the longer its clients back off afterwards.
	time.Sleep(time.Until(freeze.surelyActiveUntil()))
	if err := s.Control.Process.Kill(); err != nil {
		return err
	}
	if err := s.checkFreezeEnds(ctx, freeze, freezer); err != nil {
		return err
	}

	freezer.stop()
	if out, err := s.RedisAt(ctx, redis.Status.PodIP, "ping"); err != nil || out != "PONG" {
		return fmt.Errorf("the thawed Redis does not answer: %q: %w", out, err)
	}
	return s.allReturns(ctx)
}

// agentPID prints the process id of the agent; its keepers have another name.
const agentPID = "pgrep -f '^/mooring-agent --'"

// killAgent kills the agent and deletes its pod, and checks that the network delay ends with the process.
func (s *stage) killAgent(ctx context.Context, pid string, delay faultWindow, h *handshakes, packets *recording) error {
	defer h.stop()
	defer packets.stop()
	activeUntil := slices.MinFunc([]time.Time{time.Now().Add(-injectedDelay), delay.surelyActiveUntil()}, time.Time.Compare)
	if _, err := s.Node.Must(ctx, "kill -9 "+pid); err != nil {
		return err
	}

	killed, err := s.Node.Clock(ctx)
	if err != nil {
		return err
	}
	if _, err := s.Kubectl(ctx, "delete", "pod", "-n", system, "-l", "app.kubernetes.io/name=mooring-agent", "--force",
		"--grace-period=0"); err != nil {
		return err
	}
	if err := s.checkOverrun(ctx, "packets delayed after the agent was killed for", packets, killed.Time, 5*time.Second); err != nil {
		return err
	}

	s.figures.Equal("undelayed handshakes before the agent was killed", float64(h.fastBefore(activeUntil)), "", 0)
	_, err = h.fastAfter(ctx, activeUntil)
	return err
}

// checkFreezeEnds checks that the watchdog thaws a cgroup at the deadline, neither earlier nor later.
func (s *stage) checkFreezeEnds(ctx context.Context, w faultWindow, r *recording) error {
	if err := s.checkOverrun(ctx, "frozen after the deadline, with no agent and no API server, for", r, w.deadline,
		maxOverrun); err != nil {
		return err
	}

	samples, err := s.samplesAfter(ctx, r, w.deadline, 1)
	if err != nil {
		return err
	}

	early := 0
	for _, sample := range samples {
		if sample.After.Before(w.deadline.Add(-maxEarly)) && !isFrozen(sample, sample) {
			early++
		}
	}

	s.figures.Equal("samples of a thawed cgroup before the deadline", float64(early), "", 0)
	return nil
}

// allReturns starts the API server again and waits until everything is as it
// was.
func (s *stage) allReturns(ctx context.Context) error {
	begun := time.Now()
	if err := s.Control.Up(ctx); err != nil {
		return err
	}
	// There is an API server again, and no agent yet that could say what became of
	// the faults: they count as being in force. The controller lists again when
	// client-go's back-off ends, which doubles while there is no API server, up to
	// 30 s and as much again by chance (client-go's tools/cache/reflector.go).
	if err := s.refusedByController(ctx, "one-too-many",
		experimentText("one-too-many", "shop", "{policy: orders, pods: [orders-2]}", freezeRest), "ClusterBusy"); err != nil {
		return err
	}

	if err := s.Node.StartService(ctx, node.Kubelet); err != nil {
		return err
	}
	if err := s.installed(ctx); err != nil {
		return err
	}

	for _, name := range []string{"orphan-delay", "orphan-freeze"} {
		e, err := s.ended(ctx, name)
		if err != nil {
			return err
		}
		s.say("%s: %s, %q", name, e.Status.Phase, e.Status.Targets[0].Message)
		s.figures.Equal(name+" is over for the controller, too", truth(e.Status.Phase == v1alpha1.ExperimentRecovered), "", 1)
	}
	if err := s.applied(ctx); err != nil {
		return err
	}

	s.figures.Noted("all is reconciled after the API server's return", "s", time.Since(begun).Seconds())
	for _, pod := range databasePods() {
		if err := s.pinned(ctx, pod); err != nil {
			return err
		}
	}
	return nil
}
