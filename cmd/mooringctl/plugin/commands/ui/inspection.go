package ui

import (
	"context"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// audit takes an empty namespace for the scope of the command.
func (s *source) audit(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*report.Inspection, error) {
	spec.AllNamespaces = namespace == "" && s.client.AllNamespaces
	if spec.AllNamespaces {
		namespace = s.client.SystemNamespace
	} else if namespace == "" {
		namespace = s.session.Namespace
	}

	result := &report.Inspection{}
	return result, s.send(ctx, namespace, spec, result)
}
