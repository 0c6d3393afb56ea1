package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const slowStatement = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: slow-statement, namespace: shop}
spec:
  target: {policy: orders, role: replica, pods: [orders-1]}
  fault:
    statementDelay:
      statement: select count(*) from pg_class where relname = ?
      delay: 3s
  duration: 5m
`

const failingStatement = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: failing-statement, namespace: shop}
spec:
  target: {policy: orders, role: replica, pods: [orders-1]}
  fault:
    statementError:
      statement: select count(*) from pg_class where relname = ?
  duration: 5m
  guards: [{of: Targets, maxErrors: 5%}]
`

const hangingStorage = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: hanging-storage, namespace: shop}
spec:
  target: {policy: orders, role: replica, pods: [orders-1]}
  fault: {ioHang: {}}
  duration: 5m
`

// breakFinely slows one statement of a replica, has it fail until a guard ends that, and then
// has its storage hang.
func (s *stage) breakFinely(ctx context.Context) error {
	took := func(sql string) (float64, error) {
		begun := time.Now()
		_, err := s.PostgreSQL(ctx, "orders-1", sql)
		return time.Since(begun).Seconds(), err
	}
	if err := s.begin(ctx, "slow-statement", slowStatement); err != nil {
		return err
	}
	chosen, err := took("SELECT count(*) FROM pg_class WHERE relname = 'orders'")
	if err != nil {
		return err
	}
	s.figures.AtLeast("the statement that is slowed by 3 s", chosen, "s", 3)
	// One fast run proves that another statement is not delayed. A slow run may be due to the machine.
	if err := s.Eventually(ctx, "another statement to run without delay", func(context.Context) error {
		other, err := took("SELECT 1")
		if err == nil && other >= 3 {
			err = fmt.Errorf("it took %.1f s", other)
		}
		return err
	}); err != nil {
		return err
	}
	if err := s.abortAndVerify(ctx, "slow-statement"); err != nil {
		return err
	}

	if err := s.begin(ctx, "failing-statement", failingStatement); err != nil {
		return err
	}
	if _, err := took("SELECT count(*) FROM pg_class WHERE relname = 'orders'"); err == nil {
		return errors.New("a statement that is to fail did not")
	}
	e, err := s.failUntilOver(ctx, "failing-statement", "SELECT count(*) FROM pg_class WHERE relname = 'orders'")
	if err != nil {
		return err
	}
	steady := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.SteadyState)
	if steady == nil || e.Status.EndedAt == nil || e.Status.StartedAt == nil {
		return fmt.Errorf("an experiment with a guard ended otherwise: %+v", e.Status)
	}
	s.say("%s after %.1f s of 300: %s", e.Status.Phase, e.Status.EndedAt.Sub(e.Status.StartedAt.Time).Seconds(), steady.Message)
	s.figures.Equal("a guard ended the fault",
		truth(e.Status.Phase == v1alpha1.ExperimentAborted && steady.Status == metav1.ConditionFalse), "", 1)
	s.figures.Equal("and its end is verified", truth(isTrue(e.Status.Conditions, v1alpha1.RecoveryVerified) == nil), "", 1)

	if err := s.begin(ctx, "hanging-storage", hangingStorage); err != nil {
		return err
	}
	// A new connection opens files.
	answered := make(chan error, 1)
	go func() {
		_, err := took("SELECT 1")
		answered <- err
	}()
	time.Sleep(2 * time.Second)
	if err := s.awaitHit(ctx, "hanging-storage"); err != nil {
		return err
	}
	s.figures.Equal("a new connection waits for storage", truth(len(answered) == 0), "", 1)
	if err := s.abortAndVerify(ctx, "hanging-storage"); err != nil {
		return err
	}
	if err := <-answered; err != nil {
		return fmt.Errorf("the replica after its storage hung: %w", err)
	}
	return nil
}

// begin applies an experiment and returns once it is in force.
func (s *stage) begin(ctx context.Context, name, manifest string) error {
	if err := s.Apply(ctx, []byte(manifest)); err != nil {
		return err
	}
	return s.inForce(ctx, name)
}

// failUntilOver repeats a failing statement on orders-1 until an experiment is over. With a single failure,
// the guard would depend on which sample of a slow node contains it.
func (s *stage) failUntilOver(ctx context.Context, name, sql string) (*v1alpha1.ChaosExperiment, error) {
	var client sync.WaitGroup
	defer client.Wait()
	done := make(chan struct{})
	defer close(done)
	client.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(2 * time.Second):
				_, _ = s.PostgreSQL(ctx, "orders-1", sql) // it succeeds again once the guard has ended the fault
			}
		}
	})
	return s.ended(ctx, name)
}

// inForce waits until an experiment's fault is active, and fails at once if the experiment ends before that.
func (s *stage) inForce(ctx context.Context, name string) error {
	var ended error
	err := s.Eventually(ctx, "experiment "+name+" to become active", func(ctx context.Context) error {
		e, err := s.experiment(ctx, name)
		switch {
		case err != nil || e.Status.Phase == v1alpha1.ExperimentActive:
			return err
		case over(e.Status.Phase):
			ended = fmt.Errorf("experiment %s is %s and was never seen active: %v", name, e.Status.Phase, e.Status.Conditions)
			return nil
		}
		return fmt.Errorf("it is %q: %v", e.Status.Phase, e.Status.Conditions)
	})
	return errors.Join(err, ended)
}
