package install

import (
	_ "embed"
	"fmt"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"
)

// releaseYAML is the Kustomize output of the previous release, without the CRDs. It has the components canary,
// extender, node-faults, node-topologies, page, prometheus-guards, records, report-volume, volume-expansion and
// webhook.
//
//go:embed release.yaml
var releaseYAML string

var releaseObjects = sync.OnceValues(func() ([]*object, error) {
	var objects []*object
	for document := range strings.SplitSeq(releaseYAML, "\n---\n") {
		o := &object{}
		if err := yaml.Unmarshal([]byte(document), o); err != nil {
			return nil, fmt.Errorf("load the manifests of the previous release: %w", err)
		}
		objects = append(objects, o)
	}
	return objects, nil
})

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
	objects, err := releaseObjects()
	if err != nil {
		return nil, err
	}

	released := map[string]any{"rules": []any{}} // for an object that releaseYAML lacks
	for _, o := range objects {
		if o.GetKind() == current.GetKind() && o.GetName() == current.GetName() {
			released = o.Object
		}
	}

	previous := current.DeepCopy().Object
	switch {
	case previous["rules"] != nil:
		previous["rules"] = released["rules"]
	case (current.GetKind() == "DaemonSet" || current.GetKind() == "Deployment") && released["spec"] != nil:
		firstContainer(previous)["resources"] = firstContainer(released)["resources"]
	}
	return previous, nil
}

func firstContainer(workload map[string]any) map[string]any {
	return children(child(workload, "spec", "template", "spec"), "containers")[0]
}
