package daemon

import (
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/queries/inspect"
)

func (c *Controller) registerAudit() {
	auditor := &inspect.Auditor{
		Inspector: c.r.Inspector, Agents: c.fleet, Kube: c.r.Kube,
		Versions: func(kind schema.GroupKind) (*meta.RESTMapping, error) { return c.r.Kube.RESTMapper().RESTMapping(kind) },
	}
	c.r.Queries[v1alpha1.QueryAudit] = auditor.Answer
	c.registerIndexPlans(auditor)
}
