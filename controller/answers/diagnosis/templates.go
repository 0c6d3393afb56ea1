package diagnosis

import (
	"context"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// addOutgrown adds a notice for each server whose pod has the memory that it uses, but whose template does not. The
// agent reports one whose pod lacks it too.
func (s Service) addOutgrown(ctx context.Context, namespace string, listed []inventory.Server, reply *query.Reply) {
	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()

	found, err := s.Inventory.Outgrown(ctx, namespace, listed)
	for _, in := range reply.Instances {
		page := in.Diagnosis.Value.GetExplain()
		outgrown := found[in.Name]
		switch {
		case page == nil:
		case err != nil:
			page.NotMeasured = append(page.NotMeasured, "the memory limit in the pod's template: "+err.Error())
		case outgrown != nil && outgrown.InSpec:
			finding := outgrown.Finding()
			finding.Since = page.GetTo().AsTime()
			finding.SinceAtLeast = true
			page.Findings = append(page.Findings, finding.Message())
			delete(found, in.Name) // a pod that has moved also has a page from its previous node
		}
	}
}
