package daemon

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/answers/responder"
	"github.com/mooring-dev/mooring/controller/answers/web/server"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// answerQueries answers DiagnosticQueries until ctx ends.
func (c *Controller) answerQueries(ctx context.Context) {
	// Discovery cannot be canceled, so it could delay the end of the leader's term.
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(v1alpha1.GroupVersion().WithKind("DiagnosticQuery"), meta.RESTScopeNamespace)
	own, err := client.NewWithWatch(c.opts.Config, client.Options{Scheme: wiring.NewScheme(), Mapper: mapper})
	if err != nil {
		c.log.Error("cannot create the client for DiagnosticQueries", "component", "query", "err", err)
		return
	}
	r := responder.Responder{Client: own, Handlers: c.r.Queries, Namespace: c.opts.Namespace, Log: c.log}
	r.Run(ctx)
}

func (c *Controller) registerDiagnosis() {
	service := diagnosis.Service{Inventory: c.r.Inventory, Agents: c.fleet}
	for _, t := range []v1alpha1.QueryType{
		v1alpha1.QueryTop, v1alpha1.QuerySessions, v1alpha1.QueryDiagnose, v1alpha1.QueryIncidents, v1alpha1.QueryPlan,
	} {
		c.r.Queries[t] = service.Handle
	}
	c.r.Queries[v1alpha1.QueryCompare] = diagnosis.PeriodComparer{Service: service, Inspector: c.fleet, Now: time.Now}.Handle
	c.r.Queries[v1alpha1.QueryRecords] = service.HandleRecords
	c.r.Queries[v1alpha1.QueryLogin] = diagnosis.LoginChecker{Inventory: c.r.Inventory, Agents: c.fleet}.Handle
	c.r.Queries[v1alpha1.QueryNUMA] = diagnosis.NewPlacements(c.r.Inventory, c.fleet).Handle
	c.r.Queries[v1alpha1.QueryMetrics] = c.answerMetrics

	c.pages = server.Reader{
		Kube:      c.r.Kube,
		Agents:    c.fleet,
		Inventory: c.r.Inventory,
		Liveness:  c.r.Liveness,
		Gateways:  &diagnosis.GatewayComparer{Service: service},
	}
	for _, t := range []v1alpha1.QueryType{v1alpha1.QueryFleet, v1alpha1.QueryNodes, v1alpha1.QueryPeriod, v1alpha1.QueryDatabase} {
		c.r.Queries[t] = c.pages.Answer
	}
}

// compareShards runs until ctx ends.
func (c *Controller) compareShards(ctx context.Context) {
	comparer := diagnosis.Comparer{Inventory: c.r.Inventory, Agents: c.fleet, Log: c.log, Trends: c.r.Trends}
	comparer.Run(ctx)
}
