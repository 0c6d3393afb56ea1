package kube

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/faults"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func (c *command) chaosTemplatesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "templates [NAME]",
		Short: "List experiment templates, or show one in detail",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.open()
			if err != nil {
				return err
			}
			if len(args) == 0 {
				n := ours("templates")
				all, err := c.objects(cmd.Context(), s, n)
				if err != nil {
					return err
				}
				err = c.showObjects(s, n, all, false)
				if len(all) == 0 {
					fmt.Fprintln(c.errOut, library(s))
				}
				return err
			}
			t, err := c.template(cmd.Context(), s, args[0])
			if err != nil {
				return err
			}
			if err := tidy(s, t); err != nil {
				return err
			}
			return c.show(t, func() error { return c.printTemplate(t) })
		},
	}
}

// template reads a ChaosTemplate. If it does not exist, the error lists the available templates.
func (c *command) template(ctx context.Context, s *session, name string) (*v1alpha1.ChaosTemplate, error) {
	once, cancel := c.within(ctx)
	defer cancel()
	t := &v1alpha1.ChaosTemplate{}
	err := s.Get(once, client.ObjectKey{Namespace: s.namespace, Name: name}, t)
	if !apierrors.IsNotFound(err) {
		return t, c.explain("get chaostemplates", err)
	}
	all, err := c.objects(ctx, s, ours("templates"))
	if err != nil {
		return nil, err
	}
	there := ""
	if len(all) > 0 {
		var names []string
		for i := range all {
			names = append(names, all[i].GetName())
		}
		there = "; available templates: " + strings.Join(names, ", ")
	}
	return nil, failed("there is no template %q%s%s; %s", name, c.inside(s), there, library(s))
}

// library tells the user how to install the scenario library.
func library(s *session) string {
	return fmt.Sprintf("install the scenario library with `kubectl apply -n %s -k deploy/scenarios`", s.namespace)
}

// fromTemplate returns the template's experiment with the flags applied.
func (c *command) fromTemplate(ctx context.Context, s *session, f runFlags) (v1alpha1.ChaosExperimentSpec, error) {
	t, err := c.template(ctx, s, f.template)
	if err != nil {
		return v1alpha1.ChaosExperimentSpec{}, err
	}
	return f.of(t, func(p chaos.Param) bool { return slices.Contains(t.Spec.Ask, p.Name) })
}

// of builds an experiment from a template. set must contain every parameter for which needed returns
// true.
func (f runFlags) of(t *v1alpha1.ChaosTemplate, needed func(chaos.Param) bool) (v1alpha1.ChaosExperimentSpec, error) {
	x := t.Experiment(f.policy)
	k, err := kindOf(x.Fault)
	if err != nil {
		return x, failed("template %q: %w", t.Name, err)
	}
	if err := change(&x.Fault, k, f.set, needed); err != nil {
		return x, wrong("template %q: %w", t.Name, err)
	}
	return x, f.apply(&x)
}

// kindOf returns the catalog entry of a fault in a resource.
func kindOf(f v1alpha1.Fault) (chaos.Kind, error) {
	name, _ := faults.Of(&f)
	if k, err := chaos.Find(name); err == nil {
		return k, nil
	}
	return chaos.Kind{}, errors.New("this CLI does not support the template's fault: upgrade the CLI")
}

// printTemplate prints the purpose, experiment and parameters of a template.
func (c *command) printTemplate(t *v1alpha1.ChaosTemplate) error {
	does, err := yaml.Marshal(t.Spec.Experiment)
	if err != nil {
		return fmt.Errorf("print: %w", err)
	}
	c.printGuidance(&t.Spec.Guidance)
	fmt.Fprintf(c.out, "\nExperiment:\n  %s\n", strings.ReplaceAll(strings.TrimSpace(string(does)), "\n", "\n  "))
	run := fmt.Sprintf("%s chaos run -n %s --template %s --policy POLICY", c.name, t.Namespace, t.Name)
	k, _ := kindOf(t.Spec.Experiment.Fault)
	var more []string
	for _, p := range k.Params {
		if slices.Contains(t.Spec.Ask, p.Name) {
			run += " " + exampleOf(p)
			continue
		}
		more = append(more, fmt.Sprintf("  %s  %s", exampleOf(p), p.Help))
	}
	if faults.Traffic(&t.Spec.Experiment.Fault) != nil {
		for _, h := range peersHelp() {
			more = append(more, "  "+h)
		}
	}
	fmt.Fprintf(c.out, "\nTo run it:\n  %s\n", run)
	if len(more) > 0 {
		fmt.Fprintf(c.out, "\nTo change the fault:\n%s\n", strings.Join(more, "\n"))
	}
	return nil
}

func (c *command) printGuidance(g *v1alpha1.Guidance) {
	fmt.Fprintf(c.out, "\nHypothesis:\n  %s\n\nExpected result:\n  %s\n\nEmergency steps:\n", oneLine(g.Proves), oneLine(g.Expect))
	for i, step := range g.Emergency {
		fmt.Fprintf(c.out, "  %d. %s\n", i+1, oneLine(step))
	}
}
