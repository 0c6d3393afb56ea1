package plugin

import (
	"context"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Query sends a query to the controller and decodes its reply. It waits at most for --request-timeout.
func (c *Client) Query(ctx context.Context, s *Session, namespace string, spec v1alpha1.DiagnosticQuerySpec, reply any) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()

	return query.Do(ctx, s, namespace, spec, reply)
}

// QueryNamespace returns the namespace in which to send a query. One about all namespaces belongs in the controller's.
func (c *Client) QueryNamespace(ctx context.Context, s *Session, allNamespaces bool) string {
	if !allNamespaces {
		return s.Namespace
	}

	c.FindSystemNamespace(ctx, s)
	return c.SystemNamespace
}
