package answers

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mooring-dev/mooring/controller/answers/capacity"
	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/answers/inspect"
	"github.com/mooring-dev/mooring/controller/answers/overview"
	"github.com/mooring-dev/mooring/controller/answers/whatif"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
	"github.com/mooring-dev/mooring/controller/drills/experiment"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
	"github.com/mooring-dev/mooring/controller/resources/resize"
)

// Dependencies are what the answers read. They change none of it.
type Dependencies struct {
	Kube *kube.Client
	// Statuses has what the agents report by themselves, and Agents sends them requests.
	Statuses  inventory.Agents
	Agents    *fleet.Fleet
	Inventory *inventory.Inventory
	Clusters  *clusters.Reader
	Trends    *trends.Store
	Liveness  overview.Liveness
	// A prediction runs the code of the action that it predicts.
	Resizes     *resize.Reconciler
	Experiments *experiment.Planner

	// Namespace is the controller's own.
	Namespace string
	Registry  *prometheus.Registry
	Log       *slog.Logger
	Now       func() time.Time
}

// Service answers all queries.
type Service struct {
	*Table
	Overview  overview.Reader
	Inspector *inspect.Inspector

	shards *diagnosis.Comparer
}

// New gives each query of the table in package query its handler.
func New(d Dependencies) *Service {
	diagnoses := diagnosis.Service{Inventory: d.Inventory, Agents: d.Agents}
	periods := diagnosis.PeriodComparer{Service: diagnoses, Inspector: d.Agents, Now: d.Now}
	logins := diagnosis.LoginChecker{Inventory: d.Inventory, Agents: d.Agents}
	placements := diagnosis.NewPlacements(d.Inventory, d.Agents)

	inspector := &inspect.Inspector{Cache: d.Kube, Agents: d.Statuses, Inventory: d.Inventory, Trends: d.Trends, Now: d.Now}
	auditor := &inspect.Auditor{Inspector: inspector, Agents: d.Agents, Workloads: d.Agents, Kube: d.Kube, Versions: d.Kube.RESTMapping}
	d.Registry.MustRegister(inspector)

	usage := capacity.Service{Clusters: d.Clusters, Inventory: d.Inventory, Agents: d.Statuses, Trends: d.Trends, Now: d.Now}
	predictions := &whatif.Service{Kube: d.Kube, Clusters: d.Clusters, Resizes: d.Resizes}
	relay := metricsRelay{agents: d.Agents, own: d.Registry}

	states := overview.Reader{
		Kube:      d.Kube,
		Agents:    d.Agents,
		Inventory: d.Inventory,
		Liveness:  d.Liveness,
		Gateways:  &diagnosis.GatewayComparer{Service: diagnoses},
	}
	advice := indexAdvice{diagnoses: diagnoses, states: states, auditor: auditor}

	t := NewTable(d.Namespace)

	Bind(t, query.KindTop, diagnoses.Top)
	Bind(t, query.KindSessions, diagnoses.Sessions)
	Bind(t, query.KindDiagnose, diagnoses.Diagnose)
	Bind(t, query.KindIncidents, diagnoses.Incidents)
	Bind(t, query.KindPeriod, advice.period)
	Bind(t, query.KindDatabase, diagnoses.Database)
	Bind(t, query.KindPlan, advice.plan)
	Bind(t, query.KindRecords, diagnoses.RecordsPage)
	Bind(t, query.KindCompare, periods.Compare)

	Bind(t, query.KindInspect, inspector.Inspect)
	Bind(t, query.KindAudit, auditor.Audit)
	Bind(t, query.KindIndexes, auditor.IndexPlans)
	Bind(t, query.KindLogin, logins.Check)
	Bind(t, query.KindTemplates, d.Experiments.CheckTemplates)

	Bind(t, query.KindCapacity, usage.Answer)
	Bind(t, query.KindFit, predictions.Fit)
	Bind(t, query.KindLoss, predictions.Loss)
	Bind(t, query.KindNUMA, placements.Answer)

	Bind(t, query.KindFleet, states.Fleet)
	Bind(t, query.KindNodes, states.Nodes)
	Bind(t, query.KindMetrics, relay.answer)

	return &Service{
		Table:     t,
		Overview:  states,
		Inspector: inspector,
		shards:    &diagnosis.Comparer{Inventory: d.Inventory, Agents: d.Agents, Log: d.Log, Trends: d.Trends},
	}
}

// Run does the leader's periodic work until ctx ends: it compares shards, and exports the scores of inspections.
func (s *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup

	wg.Go(func() { s.shards.Run(ctx) })
	wg.Go(func() { s.Inspector.Export(ctx) })
	wg.Wait()
}
