package main

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// experimentText returns the manifest of a ChaosExperiment. rest has the other fields of its spec.
func experimentText(name, namespace, target, rest string) string {
	return fmt.Sprintf("apiVersion: mooring.dev/v1alpha1\nkind: ChaosExperiment\nmetadata: {name: %s, namespace: %s}\nspec:\n  target: %s\n  %s\n",
		name, namespace, target, rest)
}

const freezeRest = "fault: {freeze: {}}\n  duration: 5s"

// refusedByController checks that the controller rejects an experiment for a reason.
func (s *stage) refusedByController(ctx context.Context, name, text, reason string) error {
	if err := s.Apply(ctx, []byte(text)); err != nil {
		return err
	}

	e, err := s.ended(ctx, name)
	if err != nil {
		return err
	}

	c := condition(e.Status.Conditions, v1alpha1.TargetsResolved)
	s.say("%s: %s: %s: %s", name, e.Status.Phase, c.Reason, c.Message)
	ok := e.Status.Phase == v1alpha1.ExperimentRefused && c.Status == metav1.ConditionFalse && c.Reason == reason
	s.figures.Equal("refused by the controller: "+name, truth(ok), "", 1)
	return nil
}

// abortExperiments ends the faults that a failed case has left, and waits until the databases answer.
func (s *stage) abortExperiments(ctx context.Context) error {
	c, err := s.mooring()
	if err != nil {
		return err
	}

	var list v1alpha1.ChaosExperimentList
	if err := c.List(ctx, &list); err != nil && !meta.IsNoMatchError(err) {
		return err
	}

	for _, e := range list.Items {
		if over(e.Status.Phase) {
			continue
		}
		if _, err := s.abort(ctx, e.Name); err != nil {
			return err
		}
	}
	return s.databasesAnswer(ctx)
}
