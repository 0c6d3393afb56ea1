package templates

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/deploy"
)

// Library returns the built-in templates, sorted by name. They have no namespace.
func Library() ([]client.Object, error) {
	paths, err := fs.Glob(deploy.Manifests(), "scenarios/*.yaml")
	if err != nil {
		return nil, fmt.Errorf("list built-in templates: %w", err)
	}

	var all []client.Object
	for _, path := range paths {
		if path == "scenarios/kustomization.yaml" {
			continue
		}
		t := &v1alpha1.ChaosTemplate{}
		text, err := fs.ReadFile(deploy.Manifests(), path)
		if err := errors.Join(err, yaml.UnmarshalStrict(text, t)); err != nil {
			return nil, fmt.Errorf("read built-in template %s: %w", path, err)
		}
		all = append(all, t)
	}
	return all, nil
}

// Builtin returns a template of the library.
func Builtin(c *plugin.Client, name string) (*v1alpha1.ChaosTemplate, error) {
	all, err := Library()
	if err != nil {
		return nil, err
	}
	for _, t := range all {
		if t.GetName() == name {
			return t.(*v1alpha1.ChaosTemplate), nil
		}
	}
	return nil, plugin.Failf("%w built-in template %q: to list them, run `%s chaos templates --builtin`", plugin.ErrNotFound, name, c.Name)
}

// List returns the templates in the cluster, followed by the built-in ones that the session's namespace does not
// override.
func List(ctx context.Context, c *plugin.Client, s *plugin.Session) ([]client.Object, error) {
	stored, err := resources.List(ctx, c, s, resources.Known("templates"))
	if err != nil {
		return nil, err
	}
	builtin, err := Library()
	return append(stored, slices.DeleteFunc(builtin, func(t client.Object) bool {
		return slices.ContainsFunc(stored, func(o client.Object) bool {
			return o.GetNamespace() == s.Namespace && o.GetName() == t.GetName()
		})
	})...), err
}
