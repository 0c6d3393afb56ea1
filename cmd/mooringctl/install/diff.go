package install

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/pmezard/go-difflib/difflib"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// Diff prints what Install would change, as a unified diff. It runs the same checks, and changes nothing.
func (c *Cluster) Diff(ctx context.Context, r Request) error {
	p, err := c.plan(ctx, r)
	if err != nil {
		return err
	}

	outcomes := p.dryRuns
	for _, o := range p.obsolete {
		live, err := c.get(ctx, o)
		if err != nil {
			return err
		}
		if live != nil {
			outcomes = append(outcomes, outcome{previous: live})
		}
	}

	var all strings.Builder
	for _, o := range outcomes {
		diff, err := o.diff()
		if err != nil {
			return err
		}
		all.WriteString(diff)
	}
	if p.managesCertificates() {
		ids, err := c.identities(ctx, r.Namespace)
		if err != nil {
			return err
		}
		if reason := ids.verify(time.Now().Add(renewBefore)); reason != nil {
			fmt.Fprintf(&all, "New certificates are needed: %v.\n", reason)
		}
	}

	for line := range strings.Lines(cmp.Or(all.String(), "No changes.")) {
		c.printf("%s", strings.TrimSuffix(line, "\n"))
	}
	if all.Len() > 0 {
		c.printRejections(ctx, p.wanted)
	}

	c.warn(ctx, p)
	return nil
}

func (o outcome) diff() (string, error) {
	if reflect.DeepEqual(o.previous, o.stored) {
		return "", nil
	}

	before, err := diffLines(o.previous)
	if err != nil {
		return "", err
	}

	after, err := diffLines(o.stored)
	if err != nil {
		return "", err
	}

	name := describe(cmp.Or(o.stored, o.previous))
	return difflib.GetUnifiedDiffString(difflib.UnifiedDiff{
		A: before, FromFile: "installed/" + name, B: after, ToFile: "new/" + name, Context: 3,
	})
}

var urlLogin = regexp.MustCompile(`://[^/\s]+@`)

var maskSeed = maphash.MakeSeed()

// mask hides a value, but lets a diff show that it has changed. The result differs in each run.
func mask(value string) string {
	return fmt.Sprintf("(hidden-%08x)", uint32(maphash.String(maskSeed, value)))
}

// diffLines returns an object as YAML, without bookkeeping and without the values that can be credentials.
func diffLines(o *object) ([]string, error) {
	if o == nil {
		return nil, nil
	}

	o = o.DeepCopy()
	delete(o.Object, "status")
	if o.GetKind() == "Secret" {
		delete(o.Object, "data")
	}

	metadata := child(o.Object, "metadata")
	annotations := child(o.Object, "metadata", "annotations")
	for _, key := range []string{"creationTimestamp", "generation", "managedFields", "resourceVersion", "selfLink", "uid"} {
		delete(metadata, key)
	}

	delete(annotations, renderedAnnotation)
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	delete(annotations, "deprecated.daemonset.template.generation")
	if len(annotations) == 0 {
		delete(metadata, "annotations")
	}

	pod := child(o.Object, "spec", "template", "spec")
	for _, container := range append(children(pod, "initContainers"), children(pod, "containers")...) {
		for _, variable := range children(container, "env") {
			if value, ok := variable["value"].(string); ok {
				variable["value"] = mask(value)
			}
		}
	}

	data, err := yaml.Marshal(o.Object)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", describe(o), err)
	}

	text := urlLogin.ReplaceAllStringFunc(string(data), func(login string) string { return "://" + mask(login) + "@" })
	return slices.Collect(strings.Lines(text)), nil
}

func (o outcome) restartsPods() bool {
	return o.previous != nil &&
		!reflect.DeepEqual(child(o.previous.Object, "spec", "template"), child(o.stored.Object, "spec", "template"))
}

// warn prints the side effects of an upgrade.
func (c *Cluster) warn(ctx context.Context, p plan) {
	if pinned(p.installed.agentImage) && !pinned(p.wanted.agentImage) {
		c.printf("Warning: the installed images are pinned by digest, but the new ones are not. " +
			"To pin them, specify --agent-digest and --controller-digest.")
	}
	if !slices.ContainsFunc(p.dryRuns, outcome.restartsPods) {
		return
	}

	experiments, err := c.list(ctx, mooringAPI, "ChaosExperiment")
	if err != nil {
		c.printf("Warning: experiments may be running: %v", err)
	}

	var running []string
	for _, o := range experiments {
		if isRunning(o) {
			running = append(running, qualifiedName(o))
		}
	}
	if running != nil {
		c.printf("Warning: this change restarts Mooring's pods, which can end these running experiments early: %s",
			abbreviate(running))
	}
}
