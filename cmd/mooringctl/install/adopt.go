package install

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"
)

// releaseYAML is the Kustomize output of the first release with all components that change a workload, except
// report-bucket. The CRDs are omitted.
//
//go:embed release.yaml
var releaseYAML string

var releaseObjects = sync.OnceValues(func() ([]*object, error) {
	var objects []*object
	for document := range strings.SplitSeq(releaseYAML, "\n---\n") {
		o := &object{}
		if err := yaml.Unmarshal([]byte(document), o); err != nil {
			return nil, fmt.Errorf("load the manifests of the first release: %w", err)
		}
		objects = append(objects, o)
	}
	return objects, nil
})

// supersededRules lists, by ClusterRole, the rules that only releases between the first and this one had. When you
// change or remove a released rule that releaseYAML lacks, add it here, or adoption keeps it as the user's own.
var supersededRules = map[string][]any{
	// v0.4.0
	canaryName: {map[string]any{"apiGroups": []any{""}, "resources": []any{"services"}, "verbs": []any{"get"}}},
	// v0.5.0 and v0.6.0
	controllerName: {map[string]any{
		"apiGroups": []any{"apiextensions.k8s.io"},
		"resources": []any{"customresourcedefinitions"},
		"resourceNames": []any{
			"chaosexperiments.mooring.dev", "chaosschedules.mooring.dev", "chaostemplates.mooring.dev",
			"chaosworkflows.mooring.dev", "databasepolicies.mooring.dev", "diagnosticqueries.mooring.dev",
			"instanceresizes.mooring.dev", "mooringconfigs.mooring.dev", "nodepools.mooring.dev",
		},
		"verbs": []any{"get"},
	}},
}

// previousManifest returns the manifest that live was last made from, without the user's changes.
func previousManifest(live, current *object) (map[string]any, error) {
	var rendered map[string]any
	if utiljson.Unmarshal([]byte(live.GetAnnotations()[renderedAnnotation]), &rendered) != nil || isReapplied(live) {
		return adoptedManifest(current)
	}
	return rendered, nil
}

// isReapplied reports whether kubectl apply has overwritten an object, as in a downgrade, which leaves an outdated
// renderedAnnotation. An applied file with that annotation is the user's edit of the live object.
func isReapplied(live *object) bool {
	var applied map[string]any
	return utiljson.Unmarshal([]byte(live.GetAnnotations()[corev1.LastAppliedConfigAnnotation]), &applied) == nil &&
		child(applied, "metadata", "annotations")[renderedAnnotation] == nil &&
		len(differences("", applied, live.Object)) == 0
}

// adoptedManifest returns the manifest from which Kustomize created an object, given this version's manifest for it.
// It reverts the fields that have changed between releases, whose old values would look like the user's changes.
func adoptedManifest(current *object) (map[string]any, error) {
	released, err := releaseObjects()
	first := map[string]any{"rules": []any{}} // for an object of a later release
	for _, o := range released {
		if o.GetKind() == current.GetKind() && o.GetName() == current.GetName() {
			first = o.Object
		}
	}
	previous := current.DeepCopy().Object
	switch {
	case previous["rules"] != nil && current.GetKind() == "ClusterRole":
		rules, _ := first["rules"].([]any)
		previous["rules"] = slices.Concat(rules, supersededRules[current.GetName()])
	case previous["rules"] != nil:
		previous["rules"] = first["rules"]
	case current.GetKind() == "DaemonSet" && first["spec"] != nil:
		firstContainer(previous)["resources"] = firstContainer(first)["resources"]
	case current.GetKind() == "ValidatingWebhookConfiguration" && current.GetName() == "mooring-users":
		children(children(previous, "webhooks")[0], "rules")[0]["operations"] = []any{"CREATE", "UPDATE", "DELETE"}
	}
	return previous, err
}

func firstContainer(workload map[string]any) map[string]any {
	return children(child(workload, "spec", "template", "spec"), "containers")[0]
}
