package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/cmd/test/e2e/testbed"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

const slowTemplate = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosTemplate
metadata: {name: slow-for-a-moment, namespace: shop}
spec:
  proves: A replica may be slow for a moment.
  expect: Nobody notices.
  emergency: ["` + "`kubectl mooring chaos abort NAME`" + ` ends it."]
  experiment:
    target: {role: replica}
    fault: {networkDelay: {delay: 300ms}}
    duration: 15s
`

const smallDrill = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosWorkflow
metadata: {name: small-drill, namespace: shop}
spec:
  experiments:
  - {name: slow, template: slow-for-a-moment, policy: orders}
  steps:
  - {name: look-first, approval: {question: "Is all well?"}}
  - {name: slow-replica, run: [slow]}
  - {name: well-again, settled: {policy: orders, for: 2s}}
`

// workflow plays a drill of three steps, of which a person approves the first.
func (s *stage) workflow(ctx context.Context) error {
	if err := s.Apply(ctx, []byte(slowTemplate)); err != nil {
		return err
	}
	c, err := s.mooring()
	if err != nil {
		return err
	}
	file := filepath.Join(s.Dir, "small-drill.yaml")
	if err := os.WriteFile(file, []byte(smallDrill), 0o600); err != nil {
		return fmt.Errorf("write workflow: %w", err)
	}
	if _, err := s.program(ctx, s.ctl(), "chaos", "workflow", "run", "-f", file); err != nil {
		return err
	}
	if err := s.Eventually(ctx, "the drill to ask", func(ctx context.Context) error {
		w := &v1alpha1.ChaosWorkflow{}
		if err := c.Get(ctx, types.NamespacedName{Namespace: testbed.Namespace, Name: "small-drill"}, w); err != nil {
			return err
		}
		if w.Status.Phase != v1alpha1.WorkflowWaiting {
			return fmt.Errorf("it is %q: %v", w.Status.Phase, w.Status.Conditions)
		}
		return nil
	}); err != nil {
		return err
	}
	if _, err := s.program(ctx, s.ctl(), "chaos", "workflow", "approve", "small-drill", "-n", "shop"); err != nil {
		return err
	}
	out, err := s.program(ctx, s.ctl(), "chaos", "workflow", "watch", "small-drill", "-n", "shop")
	s.show("chaos workflow watch small-drill", out)
	if err != nil {
		return err
	}
	e, err := s.experiment(ctx, "small-drill.slow-replica.slow")
	if err != nil {
		return err
	}
	s.figures.Equal("the drill's experiment is Recovered", truth(e.Status.Phase == v1alpha1.ExperimentRecovered), "", 1)
	return nil
}
