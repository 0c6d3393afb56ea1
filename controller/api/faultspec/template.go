package faultspec

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// FromTemplate builds the spec of a workflow's experiment from its template.
func FromTemplate(t *v1alpha1.ChaosTemplate, x *v1alpha1.WorkflowExperiment) (v1alpha1.ChaosExperimentSpec, error) {
	s := t.Experiment(x.Policy)
	for _, name := range t.Spec.Ask {
		if _, given := x.Set[name]; !given {
			return s, fmt.Errorf("template %q requires a value for %s: specify it in set", x.Template, name)
		}
	}
	if err := setFields(&s.Fault, x.Set); err != nil {
		return s, fmt.Errorf("template %q: %w", x.Template, err)
	}

	s.Target.Cluster = x.Cluster
	s.Target.Selector = x.Selector.DeepCopy()
	s.Target.Pods = slices.Clone(x.Pods)
	s.AcceptRisks = AddRisks(s.AcceptRisks, x.AcceptRisks...)
	if own := x.Canary.DeepCopy(); own != nil {
		if own.Objectives == nil && s.Canary != nil {
			own.Objectives = s.Canary.Objectives
		}
		s.Canary = own
	}

	if x.Duration != nil {
		length, err := x.Duration.Parse()
		if err != nil {
			return s, err
		}
		s.Duration.Duration = length
	}
	return s, nil
}

// setFields overrides fields of a fault, which it identifies by their JSON names.
func setFields(f *v1alpha1.Fault, set map[string]v1alpha1.FaultValue) error {
	convert := runtime.DefaultUnstructuredConverter
	for _, name := range slices.Sorted(maps.Keys(set)) {
		whole, err := convert.ToUnstructured(f)
		if err != nil {
			return fmt.Errorf("read fault: %w", err)
		}

		for _, member := range whole { // exactly one member is set
			fields, ok := member.(map[string]any)
			if !ok {
				return fmt.Errorf("the fault has no field %q", name)
			}

			var changed v1alpha1.Fault
			for _, value := range interpretations(string(set[name])) {
				fields[name] = value
				changed = v1alpha1.Fault{}
				if err = convert.FromUnstructuredWithValidation(whole, &changed, true); err == nil {
					break
				}
			}
			if err != nil {
				return fmt.Errorf("set %s to %q: %w", name, set[name], err)
			}
			*f = changed
		}
	}
	return nil
}

// interpretations returns the possible interpretations of a text: as a string, a number or a Boolean.
func interpretations(text string) []any {
	all := []any{text}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		all = append(all, n)
	}
	if b, err := strconv.ParseBool(text); err == nil {
		all = append(all, b)
	}
	return all
}
