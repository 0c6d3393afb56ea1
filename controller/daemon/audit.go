package daemon

import (
	"github.com/mooring-dev/mooring/controller/answers/inspect"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func (c *Controller) registerAudit() {
	auditor := &inspect.Auditor{
		Inspector: c.r.Inspector, Agents: c.fleet, Kube: c.r.Kube,
		Versions: c.r.Kube.RESTMapping,
	}
	c.r.Queries[v1alpha1.QueryAudit] = auditor.Answer
	c.registerIndexPlans(auditor)
}
