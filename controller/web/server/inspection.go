package server

import (
	"cmp"
	"context"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// audit names accounts, so it requires the permission to run kubectl mooring inspect. As there, that for the fleet is
// one in the controller's namespace.
func (s userSource) audit(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*report.Inspection, error) {
	if s.Audit == nil {
		return nil, errNoPage
	}
	if namespace != "" {
		if yes, err := s.auth.maySee(ctx, s.user, namespace); err != nil || !yes {
			return nil, cmp.Or(err, errNoPage)
		}
	}
	if err := s.requireDiagnoseRole(ctx, cmp.Or(namespace, s.namespace), "inspect these databases"); err != nil {
		return nil, err
	}
	return s.Audit(ctx, namespace, spec)
}
