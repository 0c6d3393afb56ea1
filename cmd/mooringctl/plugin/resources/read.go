package resources

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// List returns the resources of a type in the selected namespaces, in table order.
func List(ctx context.Context, c *plugin.Client, s *plugin.Session, n Type, how ...client.ListOption) ([]client.Object, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if !n.ClusterScoped {
		how = append(how, c.Scope(s))
	}
	if err := s.List(ctx, n.List, how...); err != nil {
		return nil, c.APIError("list "+n.Names[0], err)
	}

	found, err := meta.ExtractList(n.List)
	if err != nil {
		return nil, fmt.Errorf("read list: %w", err)
	}

	all := make([]client.Object, len(found))
	for i := range found {
		all[i] = found[i].(client.Object)
		if err := plugin.PrepareObject(s, all[i]); err != nil {
			return nil, err
		}
	}

	slices.SortFunc(all, func(a, b client.Object) int {
		age := 0
		if n.RunsOnce {
			age = a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time)
		}
		return cmp.Or(age, cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
	return all, nil
}

// GetAll reads resources by name. On error, it still returns those that it found.
func GetAll(ctx context.Context, c *plugin.Client, s *plugin.Session, n Type, names []string) ([]client.Object, error) {
	if c.AllNamespaces && !n.ClusterScoped {
		return nil, plugin.Invalidf("a name cannot be combined with -A: specify the namespace with -n")
	}

	var all []client.Object
	var errs []error
	for _, name := range names {
		o := n.Object.DeepCopyObject().(client.Object)
		if err := Get(ctx, c, s, n, name, o); err != nil {
			errs = append(errs, err)
			continue
		}
		all = append(all, o)
	}
	return all, errors.Join(errs...)
}

// Get reads one resource by name. If it does not exist, the error wraps plugin.ErrNotFound.
func Get(ctx context.Context, c *plugin.Client, s *plugin.Session, n Type, name string, into client.Object) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	key := client.ObjectKey{Name: name}
	scope := ""
	if !n.ClusterScoped {
		key.Namespace = s.Namespace
		scope = c.InNamespace(s)
	}

	err := s.Get(ctx, key, into)
	if apierrors.IsNotFound(err) {
		return plugin.Failf("%w %s %q%s", plugin.ErrNotFound, n.Title(), name, scope)
	}
	if err != nil {
		return c.APIError("get "+n.Names[0], err)
	}
	return plugin.PrepareObject(s, into)
}

// Policies returns the policies in the selected namespaces, sorted by namespace and name.
func Policies(ctx context.Context, c *plugin.Client, s *plugin.Session) ([]*v1alpha1.DatabasePolicy, error) {
	all, err := List(ctx, c, s, Known("policies"))
	var policies []*v1alpha1.DatabasePolicy
	for _, o := range all {
		policies = append(policies, o.(*v1alpha1.DatabasePolicy))
	}
	return policies, err
}

// searchScope returns the namespace part of a "not found" message, or "" if the search was cluster-wide.
func searchScope(c *plugin.Client, s *plugin.Session, n Type) string {
	if n.ClusterScoped || c.AllNamespaces {
		return ""
	}
	return c.InNamespace(s)
}
