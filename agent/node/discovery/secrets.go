package discovery

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Secrets gets secrets from the API server by name, on demand. It does not list, watch or cache them.
type Secrets struct {
	of func(namespace string) SecretClient
}

// NewSecrets takes a function that returns the client for a namespace, such as Client.Secrets.
func NewSecrets(of func(namespace string) SecretClient) *Secrets { return &Secrets{of} }

// Get returns a secret's data, which the caller must overwrite after use. Errors never contain secret
// values.
func (s *Secrets) Get(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	secret, err := s.of(namespace).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("secret %s/%s not found", namespace, name)
	case apierrors.IsForbidden(err):
		return nil, fmt.Errorf("the agent has no permission to get secret %s/%s: run `kubectl mooring login`, or apply deploy/probes/role.yaml with this name in resourceNames", namespace, name)
	case errors.Is(err, context.DeadlineExceeded):
		return nil, fmt.Errorf("get secret %s/%s: the API server did not respond in time", namespace, name)
	case err != nil:
		return nil, fmt.Errorf("get secret %s/%s: %s", namespace, name, apierrors.ReasonForError(err))
	}
	return secret.Data, nil
}
