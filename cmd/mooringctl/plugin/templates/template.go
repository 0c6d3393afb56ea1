// Package templates reads and prints ChaosTemplates, and builds experiments from them.
package templates

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Get returns a template of the session's namespace, or else a built-in one. If neither exists, the error lists the
// available templates.
func Get(ctx context.Context, c *plugin.Client, s *plugin.Session, name string) (*v1alpha1.ChaosTemplate, error) {
	t := &v1alpha1.ChaosTemplate{}
	// Any other error could hide a template with stricter guards than the built-in one.
	if err := resources.Get(ctx, c, s, resources.Known("templates"), name, t); !errors.Is(err, plugin.ErrNotFound) {
		return t, err
	}
	if t, err := Builtin(c, name); !errors.Is(err, plugin.ErrNotFound) {
		return t, err
	}

	all, err := List(ctx, c, s)
	if err != nil {
		return nil, err
	}

	var names []string
	for _, t := range all {
		names = append(names, t.GetName())
	}
	return nil, plugin.Failf("there is no template %q%s; available templates: %s", name, c.InNamespace(s), strings.Join(names, ", "))
}

// GetInstalled is Get for workflows. The controller reads their templates, so a built-in one must be installed.
func GetInstalled(ctx context.Context, c *plugin.Client, s *plugin.Session, name string) (*v1alpha1.ChaosTemplate, error) {
	t, err := Get(ctx, c, s, name)
	if err == nil && t.Namespace == "" {
		return nil, plugin.Failf("there is no template %q%s; to install the built-in templates for workflows, run "+
			"`%s chaos templates --builtin -o yaml | kubectl create -n %s -f -`", name, c.InNamespace(s), c.Name, s.Namespace)
	}
	return t, err
}

// Experiment builds an experiment from a template. set must contain every parameter for which needed returns
// true.
func Experiment(
	t *v1alpha1.ChaosTemplate, policy string, set []string, needed func(chaos.Param) bool,
) (v1alpha1.ChaosExperimentSpec, error) {
	x := t.Experiment(policy)
	k, err := specflags.KindOf(x.Fault)
	if err != nil {
		return x, plugin.Failf("template %q: %w", t.Name, err)
	}
	if err := specflags.SetParams(&x.Fault, k, set, needed); err != nil {
		return x, plugin.Invalidf("template %q: %w", t.Name, err)
	}
	return x, nil
}

// Print prints the purpose, experiment and parameters of a template.
func Print(c *plugin.Client, t *v1alpha1.ChaosTemplate) error {
	does, err := yaml.Marshal(t.Spec.Experiment)
	if err != nil {
		return fmt.Errorf("print: %w", err)
	}

	PrintGuidance(c, &t.Spec.Guidance)
	fmt.Fprintf(c.Out, "\nExperiment:\n  %s\n", strings.ReplaceAll(strings.TrimSpace(string(does)), "\n", "\n  "))
	run := fmt.Sprintf("%s chaos run -n %s --template %s --policy POLICY", c.Name, cmp.Or(t.Namespace, c.Namespace, "NAMESPACE"), t.Name)
	k, _ := specflags.KindOf(t.Spec.Experiment.Fault)
	var more []string
	for _, p := range k.Params {
		if slices.Contains(t.Spec.Ask, p.Name) {
			run += " " + specflags.ExampleOf(p)
			continue
		}
		more = append(more, fmt.Sprintf("  %s  %s", specflags.ExampleOf(p), p.Help))
	}

	if faultspec.Traffic(&t.Spec.Experiment.Fault) != nil {
		for _, h := range specflags.PeersHelp() {
			more = append(more, "  "+h)
		}
	}

	fmt.Fprintf(c.Out, "\nTo run it:\n  %s\n", run)
	if len(more) > 0 {
		fmt.Fprintf(c.Out, "\nTo change the fault:\n%s\n", strings.Join(more, "\n"))
	}
	return nil
}

// PrintGuidance prints the hypothesis, expected result and emergency steps of a template.
func PrintGuidance(c *plugin.Client, g *v1alpha1.Guidance) {
	fmt.Fprintf(c.Out, "\nHypothesis:\n  %s\n\nExpected result:\n  %s\n\nEmergency steps:\n", screen.OneLine(g.Proves),
		screen.OneLine(g.Expect))
	for i, step := range g.Emergency {
		fmt.Fprintf(c.Out, "  %d. %s\n", i+1, screen.OneLine(step))
	}
}
