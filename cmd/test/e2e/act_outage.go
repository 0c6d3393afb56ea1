package main

import (
	"context"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const whileAway = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: %s, namespace: shop}
spec:
  target: %s
  fault: {networkDelay: {delay: 300ms}}
  duration: %s
  onControlLoss: %s
`

// loseControl takes the API server away for as long as -outage says, in the middle of two
// faults: one ends since nobody asks for it any more, the other goes on to its deadline.
func (s *stage) loseControl(ctx context.Context) error {
	lasts := (s.outage * 8 / 10).Round(time.Second)
	type away struct{ name, pod, target, loss string }
	both := []away{
		{"away-leased", "orders-1", "{policy: orders, pods: [orders-1]}", string(v1alpha1.Recover)},
		{"away-lasting", "cache-0", "{policy: cache}", string(v1alpha1.ContinueUntilDeadline)},
	}
	address := map[string]string{}
	var lasting faultWindow
	for _, a := range both {
		if err := s.begin(ctx, a.name, fmt.Sprintf(whileAway, a.name, a.target, lasts, a.loss)); err != nil {
			return err
		}
		var err error

		address[a.name], err = s.serverAddress(ctx, a.pod)
		if err != nil {
			return err
		}

		lasting, err = s.window(ctx, a.name)
		if err != nil { // the last one lasts
			return err
		}
	}
	h := watchHandshakes(ctx, address["away-lasting"])
	defer h.stop()
	packets, err := s.record(ctx, node.PacketHits, counterRose)
	if err != nil {
		return err
	}
	defer packets.stop()
	primary, err := s.serverAddress(ctx, "orders-0")
	if err != nil {
		return err
	}
	if err := s.Control.Process.Kill(); err != nil {
		return err
	}
	gone := time.Now()
	s.say("the API server is gone for %v", s.outage)
	clock, err := s.Node.Clock(ctx)
	if err != nil {
		return err
	}
	if err := undelayed(ctx, address["away-leased"]); err != nil {
		return fmt.Errorf("a fault outlives its lease: %w", err)
	}
	failed := 0
	for end := gone.Add(s.outage); ctx.Err() == nil && time.Now().Before(end); time.Sleep(5 * time.Second) {
		if _, err := handshake(primary); err != nil {
			failed++
		}
	}
	s.figures.Equal("connections that a database refused meanwhile", float64(failed), "", 0)
	if err := s.checkDelayEnds(ctx, "away-lasting", lasting, h, packets); err != nil {
		return err
	}
	back := time.Now()
	if err := s.Control.Up(ctx); err != nil {
		return err
	}
	for _, a := range both {
		e, err := s.ended(ctx, a.name)
		if err != nil {
			return err
		}
		s.say("%s: %s, %s after %v", a.name, e.Status.Phase, e.Status.Targets[0].Reason,
			e.Status.EndedAt.Sub(e.Status.StartedAt.Time).Round(time.Second))
		if t := e.Status.Targets[0]; a.loss == string(v1alpha1.Recover) && t.EndedAt != nil {
			s.figures.AtMost("a fault that is to end with its controller ended after", t.EndedAt.Sub(clock.Time).Seconds(), "s", 60)
		}
		s.figures.Equal(a.name+" is over for the controller, too", truth(e.Status.Phase == v1alpha1.ExperimentRecovered), "", 1)
	}
	if err := s.applied(ctx); err != nil {
		return err
	}
	s.figures.Noted("all is reconciled after the API server's return", "s", time.Since(back).Seconds())
	// Kubernetes takes pods whose node it has not heard of for not ready, for a while longer.
	_, err = s.Kubectl(ctx, "wait", "pod", "--all", "-n", "shop", "--for=condition=Ready", timeoutFlag())
	return err
}
