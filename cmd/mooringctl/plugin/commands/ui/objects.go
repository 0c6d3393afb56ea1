package ui

import (
	"context"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Experiments implements page.Drills.
func (s *source) Experiments(ctx context.Context, namespace string) ([]v1alpha1.ChaosExperiment, error) {
	var list v1alpha1.ChaosExperimentList
	err := s.list(ctx, "experiments", namespace, &list)
	return list.Items, err
}

// Workflows implements page.Drills.
func (s *source) Workflows(ctx context.Context, namespace string) ([]v1alpha1.ChaosWorkflow, error) {
	var list v1alpha1.ChaosWorkflowList
	err := s.list(ctx, "workflows", namespace, &list)
	return list.Items, err
}

func (s *source) list(ctx context.Context, what, namespace string, list client.ObjectList) error {
	ctx, cancel := s.client.WithTimeout(ctx)
	defer cancel()
	return s.client.APIError("list "+what, s.session.List(ctx, list, client.InNamespace(namespace)))
}

// Report implements page.Drills.
func (s *source) Report(ctx context.Context, namespace, configMap string) (map[string][]byte, error) {
	ctx, cancel := s.client.WithTimeout(ctx)
	defer cancel()

	var stored corev1.ConfigMap
	err := s.session.Get(ctx, client.ObjectKey{Namespace: namespace, Name: configMap}, &stored)
	return stored.BinaryData, err
}

// halted reports whether the kill switch is on. It is false for a user who may not read that.
func (s *source) halted(ctx context.Context) bool {
	if !s.readsConfig {
		return false
	}

	ctx, cancel := s.client.WithTimeout(ctx)
	defer cancel()

	config, err := kube.ChaosConfig(ctx, s.session)
	return err == nil && config.Halt
}

// access selects the links of the navigation bar. The API server checks each request, whatever they are.
func (s *source) access(ctx context.Context) page.Access {
	var access page.Access
	if s.may(ctx, "create", "diagnosticqueries", s.client.SystemNamespace) {
		access |= page.SeesNodes
	}
	if s.may(ctx, "list", "chaosexperiments", s.defaultNamespace()) {
		access |= page.SeesDrills
	}
	return access
}

func (s *source) may(ctx context.Context, verb, resource, namespace string) bool {
	ctx, cancel := s.client.WithTimeout(ctx)
	defer cancel()

	review := &authorizationv1.SelfSubjectAccessReview{}
	review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{
		Namespace: namespace,
		Verb:      verb,
		Group:     v1alpha1.GroupName,
		Resource:  resource,
	}
	err := s.session.Create(ctx, review)
	return err == nil && review.Status.Allowed
}
