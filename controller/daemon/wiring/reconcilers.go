package wiring

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/admission/celrules"
	"github.com/mooring-dev/mooring/controller/admission/webhook"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
	"github.com/mooring-dev/mooring/controller/cluster/retention"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
	"github.com/mooring-dev/mooring/controller/drills/archive"
	"github.com/mooring-dev/mooring/controller/drills/experiment"
	"github.com/mooring-dev/mooring/controller/drills/reporting"
	"github.com/mooring-dev/mooring/controller/drills/schedule"
	"github.com/mooring-dev/mooring/controller/drills/workflow"
	"github.com/mooring-dev/mooring/controller/policy"
	"github.com/mooring-dev/mooring/controller/resources/autoscale"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
	"github.com/mooring-dev/mooring/controller/resources/nodepool"
	"github.com/mooring-dev/mooring/controller/resources/resize"
	"github.com/mooring-dev/mooring/controller/resources/topology"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
	"github.com/mooring-dev/mooring/controller/safety/killswitch"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

// Agents combines the interfaces through which the components use the agents; see fleet.Fleet.
type Agents interface {
	inventory.Agents
	policy.Agents
}

// Dependencies are the clients and settings from which the components are built.
type Dependencies struct {
	Kube   *kube.Client
	Agents Agents
	// Endpoints receives the addresses of all agents whenever they change.
	Endpoints func([]fleet.Endpoint)
	Place     inventory.AgentLocation
	// Identity is the name of this controller's pod.
	Identity string
	// KeyFile is the private key that all controllers share.
	KeyFile  string
	Pages    reporting.Pages
	Registry prometheus.Registerer
	Log      *slog.Logger
	Now      func() time.Time

	// The zero value turns each of these features off.
	Prometheus                experiment.Querier
	Archive                   *archive.Archive
	NodeTopologies            bool
	RequireVerified           bool
	WebhookPort, ExtenderPort int32
	AdmissionPort             int32
	UsersPort                 int32
}

// reconcileFunc reconciles one object and returns when to do so again, or 0 to wait for an event. Calls for different
// keys may run concurrently.
type reconcileFunc func(ctx context.Context, name types.NamespacedName) (requeueAfter time.Duration, err error)

// Reconcilers has the reconciler of each kind of key, and the components that event handlers and HTTP
// servers call directly.
type Reconcilers struct {
	Dependencies
	byKind map[Kind]reconcileFunc

	Metrics     *Metrics
	Term        *leader.Term
	Inventory   *inventory.Inventory
	Clusters    *clusters.Reader
	Trends      *trends.Store
	Retention   *retention.Collector
	Syncer      *policy.Syncer
	Liveness    *policy.Liveness
	Planner     *experiment.Planner
	Experiments *experiment.Reconciler
	Resizes     *resize.Reconciler
	Topology    *topology.Publisher
	Extender    *nodepool.Extender
	Admission   *webhook.Handler
	registrar   *webhook.Registrar
	// Enforcer and its registrar are nil unless the controller enforces the admission rules.
	Enforcer          *celrules.Enforcer
	enforcerRegistrar *webhook.Registrar

	trail    *requester.Trail
	Users    *webhook.Users
	Handover Handover
}

// New builds the components in dependency order. Each receives only components that precede it.
func New(d Dependencies) *Reconcilers {
	r := &Reconcilers{Dependencies: d, Metrics: newMetrics(d.Registry)}
	self := types.NamespacedName{Namespace: d.Place.Namespace, Name: d.Identity}

	r.Term = leader.NewTerm(d.Now)
	r.Inventory = inventory.New(d.Kube, d.Agents, d.Place)
	r.Clusters = clusters.NewReader(d.Kube, r.Inventory, d.Now)
	r.Trends = &trends.Store{
		Kube:      d.Kube,
		Agents:    d.Agents,
		Inventory: r.Inventory,
		Namespace: d.Place.Namespace,
		Now:       d.Now,
	}
	r.Retention = &retention.Collector{Kube: d.Kube, Log: d.Log, Now: d.Now}
	requesters := requester.NewRegistry(d.Kube, d.Place.Namespace)
	d.Kube.BeforeWrite = requesters.RecordOwn
	r.trail = requester.NewTrail(requesters, d.Log)
	gate := disruption.NewGate(d.Kube, d.Agents, r.Inventory, r.Term, requesters, d.Now)
	gate.RequireVerified = d.RequireVerified
	reporter := reporting.New(d.Kube, d.Agents, r.Inventory, d.Pages, d.Archive, d.Registry, d.Log, d.Now)

	experimentPlanner := experiment.NewPlanner(d.Kube, d.Agents, r.Inventory, gate, d.Prometheus, d.Now)
	r.Planner = experimentPlanner
	r.Experiments = experiment.NewReconciler(experimentPlanner, gate, reporter, r.Term, requesters, d.Registry, d.Log)
	workflowPlanner := workflow.NewPlanner(d.Kube, r.Inventory, experimentPlanner, gate)
	workflows := workflow.NewReconciler(workflowPlanner, reporter, r.Term, requesters, d.Log, d.Now)
	schedules := schedule.NewReconciler(d.Kube, experimentPlanner, workflowPlanner, reporter, requesters, d.Now)
	resizes := resize.NewReconciler(d.Kube, d.Agents, r.Inventory, r.Clusters, gate, r.Term, requesters, d.Log, d.Now)
	r.Resizes = resizes

	orphans := experiment.NewOrphanCollector(d.Kube, d.Agents, d.Log)
	r.Syncer = policy.NewSyncer(d.Kube, d.Agents, r.Inventory, orphans, r.Term, d.Log, d.Now)
	r.Liveness = policy.NewLiveness(d.Agents, r.Inventory, d.Now)
	r.Topology = topology.NewPublisher(d.Kube, d.Agents, r.Inventory, r.Metrics.errors, d.Registry, d.Log, d.Now)

	r.Extender = nodepool.NewExtender(nodepool.NewFilter(d.Kube, d.Agents, r.Inventory), d.Registry, d.Log)
	r.registrar = webhook.NewRegistrar(d.Kube, webhook.Name, self, d.WebhookPort, d.KeyFile, d.Log, d.Now)
	r.Admission = webhook.NewHandler(d.Kube, r.Inventory, requesters, webhook.Validators{
		Experiments: experimentPlanner, Workflows: workflowPlanner, Schedules: schedules, Resizes: resizes, Nodes: r.Syncer,
	}, d.Registry)
	r.Users = webhook.NewUsers(
		webhook.NewRegistrar(d.Kube, webhook.UsersName, self, d.UsersPort, d.KeyFile, d.Log, d.Now), requesters, d.Registry)

	r.byKind = map[Kind]reconcileFunc{
		KindAgents:   func(ctx context.Context, _ types.NamespacedName) (time.Duration, error) { return 0, r.FindAgents(ctx) },
		KindNode:     r.Syncer.Reconcile,
		KindPolicy:   policy.NewReconciler(d.Kube, r.Inventory, r.Syncer, r.Liveness, d.Now).Reconcile,
		KindPool:     nodepool.NewReconciler(d.Kube, d.Agents, r.Clusters, r.Syncer, gate, r.Term, d.Registry, d.Log, d.Now).Reconcile,
		KindResize:   resizes.Reconcile,
		KindChaos:    r.Experiments.Reconcile,
		KindWorkflow: workflows.Reconcile,
		KindSchedule: schedules.Reconcile,
		KindConfig:   killswitch.NewReconciler(d.Kube, d.Agents, r.Inventory, requesters, d.Log).Reconcile,
	}
	r.byKind[KindAutoscale] = autoscale.NewReconciler(d.Kube, r.Inventory, r.Clusters, r.Trends, resizes, gate, r.trail, d.Now).Reconcile
	if d.NodeTopologies {
		r.byKind[KindTopology] = r.Topology.Reconcile
	}
	if d.WebhookPort != 0 {
		r.byKind[KindWebhook] = r.registrar.Reconcile
	}
	if d.UsersPort != 0 {
		r.byKind[KindUsers] = r.Users.Reconcile
	}
	if d.AdmissionPort != 0 {
		r.enforceAdmission(self)
	}
	if d.ExtenderPort != 0 {
		// Only the leader knows how full the nodes are.
		r.byKind[KindExtender] = func(ctx context.Context, _ types.NamespacedName) (time.Duration, error) {
			_, err := d.Kube.RouteService(ctx, self, nodepool.ExtenderService, d.ExtenderPort)
			return kube.RouteInterval, err
		}
	}
	return r
}

// enforceAdmission puts package admission in front of the reconciler of each resource.
func (r *Reconcilers) enforceAdmission(self types.NamespacedName) {
	r.Enforcer = celrules.New(r.Kube)
	r.Admission.Valid = r.Enforcer.Valid
	r.enforcerRegistrar = webhook.NewRegistrar(r.Kube, webhook.AdmissionName, self, r.AdmissionPort, r.KeyFile, r.Log, r.Now)
	r.byKind[KindAdmission] = r.enforcerRegistrar.Reconcile
	for k, resource := range map[Kind]string{
		KindPolicy: "DatabasePolicy", KindPool: "NodePool", KindResize: "InstanceResize", KindChaos: "ChaosExperiment",
		KindWorkflow: "ChaosWorkflow", KindSchedule: "ChaosSchedule", KindConfig: "MooringConfig",
	} {
		next := r.byKind[k]
		r.byKind[k] = func(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
			return r.Enforcer.Reconcile(ctx, resource, name, next)
		}
	}
}

// StartTerm resets the state that is valid for one leadership term.
func (r *Reconcilers) StartTerm() {
	r.Term.Start()
	r.Kube.StartTerm()
	r.Syncer.ResetTerm()
	r.Liveness.ResetTerm()
}

// Reconcile reconciles one key and returns when to do so again, or 0 to wait for an event.
func (r *Reconcilers) Reconcile(ctx context.Context, k Key) (time.Duration, error) {
	reconcile := r.byKind[k.Kind]
	if reconcile == nil {
		return 0, fmt.Errorf("unknown kind of key %q", k.Kind)
	}
	return reconcile(ctx, k.Object())
}

// Attempt is Reconcile with a panic converted to an error, so that one object cannot stop all others.
func (r *Reconcilers) Attempt(ctx context.Context, k Key) (after time.Duration, err error) {
	defer func() {
		if bug := recover(); bug != nil {
			after = 0
			err = fmt.Errorf("bug: %v\n%s", bug, debug.Stack())
		}
	}()
	return r.Reconcile(ctx, k)
}
