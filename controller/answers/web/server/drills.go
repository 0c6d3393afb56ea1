package server

import (
	"cmp"
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Experiments implements page.Drills.
func (s userSource) Experiments(ctx context.Context, namespace string) ([]v1alpha1.ChaosExperiment, error) {
	var list v1alpha1.ChaosExperimentList
	if err := s.reader.Kube.List(ctx, &list, client.InNamespace(namespace), kube.NoCopy); err != nil {
		return nil, fmt.Errorf("list experiments: %w", err)
	}
	return visible(ctx, s, namespace, list.Items, (*v1alpha1.ChaosExperiment).GetNamespace)
}

// Workflows implements page.Drills.
func (s userSource) Workflows(ctx context.Context, namespace string) ([]v1alpha1.ChaosWorkflow, error) {
	var list v1alpha1.ChaosWorkflowList
	if err := s.reader.Kube.List(ctx, &list, client.InNamespace(namespace), kube.NoCopy); err != nil {
		return nil, fmt.Errorf("list workflows: %w", err)
	}
	return visible(ctx, s, namespace, list.Items, (*v1alpha1.ChaosWorkflow).GetNamespace)
}

// Report implements page.Drills. It reads with the user's token, because the controller may not read ConfigMaps.
func (s userSource) Report(ctx context.Context, namespace, configMap string) (map[string][]byte, error) {
	return s.auth.read(ctx, s.token, namespace, configMap)
}

// visible returns the objects that the user may see. A namespace that is not empty must be visible itself.
func visible[T any](ctx context.Context, s userSource, namespace string, all []T, namespaceOf func(*T) string) ([]T, error) {
	if namespace != "" {
		if err := s.requireAccess(ctx, namespace); err != nil {
			return nil, err
		}
	}

	var kept []T
	for i := range all {
		allowed, err := s.auth.maySee(ctx, s.user, namespaceOf(&all[i]))
		if err != nil {
			return nil, err
		}
		if allowed {
			kept = append(kept, all[i])
		}
	}
	return kept, nil
}

// requireAccess takes an empty namespace for all.
func (s userSource) requireAccess(ctx context.Context, namespace string) error {
	allowed, err := s.auth.maySee(ctx, s.user, namespace)
	if !allowed {
		return cmp.Or[error](err, page.ErrNotFound)
	}
	return nil
}
