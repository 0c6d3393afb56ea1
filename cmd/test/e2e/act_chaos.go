package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const delayReplica = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: replica-behind, namespace: shop}
spec:
  target: {policy: orders, role: replica, pods: [orders-1]}
  fault: {networkDelay: {delay: 300ms}}
  duration: 20s
`

// delay makes a replica's network slow for 20 s.
func (s *stage) delay(ctx context.Context) error {
	// Well before the primary's writes fail: a checkpoint is followed by one more
	// record in the log, which a PostgreSQL that cannot write it panics at.
	if _, err := s.PostgreSQL(ctx, "orders-0", "CHECKPOINT"); err != nil {
		return err
	}

	victim, err := s.serverAddress(ctx, "orders-1")
	if err != nil {
		return err
	}

	applied := time.Now()
	if err := s.Apply(ctx, []byte(delayReplica)); err != nil {
		return err
	}

	const name = "replica-behind"
	window, err := s.window(ctx, name)
	if err != nil {
		return err
	}

	s.figures.Noted("from apply to the start of the fault on the node", "s", window.local(window.start).Sub(applied).Seconds())
	h := watchHandshakes(ctx, victim)
	defer h.stop()
	packets, err := s.record(ctx, node.PacketHits, counterRose)
	if err != nil {
		return err
	}
	defer packets.stop()
	if err := s.checkDelayEnds(ctx, name, window, h, packets); err != nil {
		return err
	}

	e, err := s.ended(ctx, name)
	if err != nil {
		return err
	}
	return s.recovered(ctx, e)
}

// recovered checks what an experiment says of its end.
func (s *stage) recovered(ctx context.Context, e *v1alpha1.ChaosExperiment) error {
	out, err := s.Kubectl(ctx, "get", "chaos", "-n", e.Namespace, e.Name)
	if err != nil {
		return err
	}

	s.show("kubectl get chaos -n "+e.Namespace+" "+e.Name, out)
	residue := 0
	for _, t := range e.Status.Targets {
		residue += len(t.Residue)
		s.say("%s on %s: %s, %s, %d hits, residue %q", e.Status.Fault, t.Pod, t.State, t.Reason, t.Hits, t.Residue)
	}

	want := v1alpha1.ExperimentRecovered
	if e.Spec.Abort {
		want = v1alpha1.ExperimentAborted
	}

	s.figures.Equal(e.Name+" is "+string(want), truth(e.Status.Phase == want), "", 1)
	s.figures.AtLeast(e.Name+" hits", float64(e.Status.Hits), "", 1)
	s.figures.Equal(e.Name+" effect was observed", truth(isTrue(e.Status.Conditions, v1alpha1.EffectObserved) == nil), "", 1)
	s.figures.Equal(e.Name+" recovery is verified with an empty diff",
		truth(isTrue(e.Status.Conditions, v1alpha1.RecoveryVerified) == nil && residue == 0), "", 1)
	return nil
}

const breakWrites = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: primary-writes, namespace: shop}
spec:
  target: {policy: orders, role: primary}
  fault: {ioError: {operations: Write, accept: Damage}}
  acceptRisks: [UnconfirmedCopy]
  duration: 5m
`

// spill is a statement that needs temporary files in the data directory.
const spill = "SET work_mem = '64kB'; SELECT count(*) FROM (SELECT md5(g::text) AS m FROM generate_series(1, 8000) g ORDER BY 1) s"

// breakPrimary makes the primary's writes fail.
func (s *stage) breakPrimary(ctx context.Context) error {
	if _, err := s.PostgreSQL(ctx, "orders-0", spill); err != nil {
		return fmt.Errorf("before the fault: %w", err)
	}

	before, err := s.restarts(ctx, "orders-0")
	if err != nil {
		return err
	}
	// A controller that has just changed its leader is still connecting to agents.
	if err := s.applied(ctx); err != nil {
		return err
	}
	if err := s.begin(ctx, "primary-writes", breakWrites); err != nil {
		return err
	}

	_, err = s.PostgreSQL(ctx, "orders-0", spill)
	s.figures.Equal("a statement of the primary fails with EIO",
		truth(err != nil && strings.Contains(err.Error(), "Input/output error")), "", 1)
	if _, err := s.MariaDB(ctx, "ledger-0", "INSERT INTO shop.entry VALUES (2); FLUSH TABLES shop.entry"); err != nil {
		return fmt.Errorf("the neighbour on the same disk: %w", err)
	}

	e, err := s.abort(ctx, "primary-writes")
	if err != nil {
		return err
	}

	_, err = s.PostgreSQL(ctx, "orders-0", spill)
	s.figures.Equal("the primary writes again", truth(err == nil), "", 1)
	after, err := s.restarts(ctx, "orders-0")
	if err != nil {
		return err
	}

	s.figures.Equal("restarts of the primary by the fault", float64(after-before), "", 0)
	return s.recovered(ctx, e)
}
