package install

import (
	_ "embed"
	"fmt"
	"maps"
	"strings"
	"sync"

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

// adoptedManifest returns the manifest from which Kustomize created an object, given this version's manifest for it.
// Only RBAC rules have changed since the first release. Without the old rules, a permission that this version adds
// would look like one that the user removed.
func adoptedManifest(current *object) (map[string]any, error) {
	if current.Object["rules"] == nil {
		return current.Object, nil
	}
	released, err := releaseObjects()
	previous := maps.Clone(current.Object)
	previous["rules"] = []any{} // for a role of a later release
	for _, o := range released {
		if o.GetKind() == current.GetKind() && o.GetName() == current.GetName() {
			previous["rules"] = o.Object["rules"]
		}
	}
	return previous, err
}
