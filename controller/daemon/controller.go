package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/cluster"

	"github.com/mooring-dev/mooring/controller/admission/celrules"
	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/answers/web/server"
	"github.com/mooring-dev/mooring/controller/api/crds"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/cluster/retention"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
	"github.com/mooring-dev/mooring/controller/drills/archive"
	"github.com/mooring-dev/mooring/controller/drills/experiment"
	"github.com/mooring-dev/mooring/controller/drills/reporting"
	"github.com/mooring-dev/mooring/controller/resources/nodepool"
)

// eventSource names the controller in events.
const eventSource = "mooring-controller"

// Options configures a Controller.
type Options struct {
	// Config specifies how to reach the API server. New copies it.
	Config *rest.Config
	// Namespace contains the controller, its Lease and the agents.
	Namespace string
	// Identity names this controller in the Lease.
	Identity string
	// LeaderElect enables leader election. Disable it only if no other controller can run.
	LeaderElect bool
	// AgentSelector finds the agents' pods by label.
	AgentSelector string
	// AgentPort is the port on which agents listen for the controller.
	AgentPort int
	// AgentName is the DNS name that an agent's certificate must carry.
	AgentName string
	// TLSDir holds tls.crt, tls.key and ca.crt.
	TLSDir string
	// NodeTopologies publishes the free resources of the nodes' NUMA zones for schedulers.
	NodeTopologies bool
	// RequireVerified rejects a harmful experiment without accept: Damage, unless its engine and operator are verified
	// to recover from it. Otherwise it only gets a warning.
	RequireVerified bool
	// Page is the listener of the web UI, or nil to disable it; see ListenPage.
	Page net.Listener
	// Webhook is the listener of the validating webhook, or nil to disable it; see ListenWebhook.
	Webhook net.Listener
	// Admission serves the webhook that replaces CEL rules and admission policies before Kubernetes 1.30. It is nil
	// if the API server enforces them; see ListenWebhook.
	Admission net.Listener
	// Users is the listener of the webhook that records users, or nil to disable it; see ListenWebhook.
	Users net.Listener
	// MetricsGuard, if set, restricts access to the metrics.
	MetricsGuard ServerGuard
	// Extender is the listener of the scheduler extender, or nil to disable it; see ListenExtender.
	Extender net.Listener
	// Prometheus is the optional server that evaluates the metric guards of experiments.
	Prometheus Prometheus
	// Reports is the location of the optional report archive; see archive.Open.
	Reports string
	Log     *slog.Logger
}

// Prometheus specifies the Prometheus server for experiments with metric guards.
type Prometheus struct {
	// URL is empty if there is no server.
	URL string
	// TokenFile is an optional file with a bearer token. It is read for each request.
	TokenFile string
	// CAFile contains the CA certificates that verify the server. It defaults to the system's CAs.
	CAFile string
}

// Controller watches and reconciles Mooring's resources.
type Controller struct {
	opts     Options
	log      *slog.Logger
	registry *prometheus.Registry
	fleet    *fleet.Fleet
	queues   wiring.Queues
	r        *wiring.Reconcilers
	answers  *answers.Service
	source   *wiring.Source
	// reconciling has the keys that a worker has, because a key can be in two queues.
	reconciling sync.Map
	// waits describes what the controller is waiting for. It is empty when the controller is ready.
	waits atomic.Pointer[string]
	// leader is the identity of the last known leader.
	leader atomic.Pointer[string]
	// reader reads from the cache. It is nil until the cache has synced.
	reader atomic.Pointer[client.Reader]
	// unreadable signals that a list could not be decoded.
	unreadable chan struct{}
}

// New checks o and returns a Controller that has not contacted anything yet.
func New(o Options) (*Controller, error) {
	selector, err := labels.Parse(o.AgentSelector)
	if err != nil {
		return nil, fmt.Errorf("agent selector %q: %w", o.AgentSelector, err)
	}
	var errs []error
	for _, f := range []struct{ name, value string }{
		{"namespace", o.Namespace}, {"identity", o.Identity}, {"agent selector", o.AgentSelector}, {"agent name", o.AgentName},
		{"TLS directory", o.TLSDir},
	} {
		if f.value == "" {
			errs = append(errs, fmt.Errorf("the %s is empty", f.name))
		}
	}
	if o.AgentPort < 1 || o.AgentPort > 65535 {
		errs = append(errs, fmt.Errorf("agent port %d is not a TCP port", o.AgentPort))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	o.Config = rest.CopyConfig(o.Config)
	o.Config.QPS = 50
	o.Config.Burst = 100
	c := &Controller{opts: o, log: o.Log, registry: prometheus.NewRegistry(), unreadable: make(chan struct{}, 1)}
	c.wait("the API server")
	c.queues = wiring.NewQueues()
	c.fleet = fleet.New(fleet.Options{
		TLSDir: o.TLSDir, ServerName: o.AgentName, Log: o.Log,
		OnChange: func(node string) { c.source.Agent(node) }, OnFaults: func(node string) { c.source.Faults(node) },
	})
	d := wiring.Dependencies{
		Pages: reporting.Pages{Experiment: document.WriteExperiment, Workflow: document.WriteWorkflow},
		Kube:  &kube.Client{}, Agents: c.fleet, Endpoints: c.fleet.Set, Registry: c.registry, Log: o.Log, Now: time.Now,
		Place:    inventory.AgentLocation{Namespace: o.Namespace, Selector: selector, Port: o.AgentPort},
		Identity: o.Identity, KeyFile: filepath.Join(o.TLSDir, "tls.key"), NodeTopologies: o.NodeTopologies,
		RequireVerified: o.RequireVerified,
	}

	d.Prometheus, err = experiment.NewQuerier(o.Prometheus.URL, o.Prometheus.TokenFile, o.Prometheus.CAFile)
	if err != nil {
		return nil, err
	}

	if o.Reports != "" {
		d.Archive, err = archive.Open(o.Reports)
		if err != nil {
			return nil, fmt.Errorf("report archive: %w", err)
		}
	}

	d.WebhookPort, err = tcpPort(o.Webhook)
	if err != nil {
		return nil, fmt.Errorf("webhook: %w", err)
	}

	d.AdmissionPort, err = tcpPort(o.Admission)
	if err != nil {
		return nil, fmt.Errorf("admission webhook: %w", err)
	}

	d.UsersPort, err = tcpPort(o.Users)
	if err != nil {
		return nil, fmt.Errorf("webhook that records users: %w", err)
	}

	d.ExtenderPort, err = tcpPort(o.Extender)
	if err != nil {
		return nil, fmt.Errorf("extender: %w", err)
	}

	c.r = wiring.New(d)
	c.answers = c.newAnswers()
	c.source = wiring.NewSource(c.r, c.queues)
	c.r.Liveness.Nodes = c.fleet
	c.r.Liveness.Changed = c.source.Verdict
	c.registry.MustRegister(wiring.NewGauges(c.cached, c.queues.Len, c.fleet.Count, c.fleet.Without, c.fleet.CertificateExpires))
	c.registry.MustRegister(wiring.StateDisks(c.fleet.FailingStateDisks))
	return c, nil
}

// tcpPort returns 0 for a nil listener.
func tcpPort(l net.Listener) (int32, error) {
	if l == nil {
		return 0, nil
	}
	address, ok := l.Addr().(*net.TCPAddr)
	if !ok {
		return 0, fmt.Errorf("%s is not a TCP address, so a Service cannot route to it", l.Addr())
	}
	return int32(address.Port), nil
}

func (c *Controller) wait(what string) { c.waits.Store(&what) }

// Waits describes what the controller is waiting for, or returns "" if it is ready.
func (c *Controller) Waits() string { return *c.waits.Load() }

func (c *Controller) cached() client.Reader {
	if r := c.reader.Load(); r != nil {
		return *r
	}
	return nil
}

// Run serves metrics and health checks on l, and reconciles until ctx ends. It waits for the API server
// and the CRDs, so an error means invalid settings or a port that is in use.
func (c *Controller) Run(ctx context.Context, l net.Listener) error {
	shutdown := ctx
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(shutdown))
	defer cancel(nil)
	detach := context.AfterFunc(shutdown, func() { cancel(context.Cause(shutdown)) })
	defer detach()
	defer c.queues.ShutDown()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		if err := c.serveHTTP(ctx, l); err != nil {
			cancel(fmt.Errorf("serve metrics: %w", err))
		}
	})
	defer cancel(nil) // must run before wg.Wait
	if c.opts.Page != nil {
		site, err := server.NewServer(c.opts.Config, c.answers, c.currentLeader, c.opts.Namespace, c.log)
		if err != nil {
			return err
		}
		wg.Go(func() {
			if err := site.Serve(ctx, c.opts.Page); err != nil {
				cancel(fmt.Errorf("serve the web UI: %w", err))
			}
		})
	}

	if c.opts.Webhook != nil {
		wg.Go(func() {
			if err := c.r.ServeWebhook(ctx, c.opts.Webhook); err != nil {
				cancel(fmt.Errorf("serve the webhook: %w", err))
			}
		})
	}
	if c.opts.Admission != nil {
		if err := celrules.Compile(); err != nil {
			return err
		}
		wg.Go(func() {
			if err := c.r.ServeAdmission(ctx, c.opts.Admission); err != nil {
				cancel(fmt.Errorf("serve the admission webhook: %w", err))
			}
		})
	}

	if c.opts.Users != nil {
		wg.Go(func() {
			if err := c.r.ServeUsers(ctx, c.opts.Users); err != nil {
				cancel(fmt.Errorf("serve the webhook that records users: %w", err))
			}
		})
	}
	if c.opts.Extender != nil {
		wg.Go(func() {
			h := c.r.Extender.Handler(func() bool { return c.cached() != nil })
			if err := wiring.ServeOn(ctx, c.opts.Extender, h); err != nil {
				cancel(fmt.Errorf("serve the extender: %w", err))
			}
		})
	}

	if !c.awaitKinds(ctx) {
		return exitError(ctx)
	}

	server := c.awaitVersion(ctx)
	if server == nil {
		return exitError(ctx)
	}

	cl, err := c.newCluster(ctx, server)
	if err != nil {
		return err
	}

	wg.Go(func() { c.repairLoop(ctx) })
	if !c.subscribe(ctx, cl) {
		return exitError(ctx)
	}

	wg.Go(func() {
		if err := cl.Start(ctx); err != nil {
			cancel(fmt.Errorf("watch the API server: %w", err))
		}
	})
	if !c.awaitCache(ctx, cl) {
		return exitError(ctx)
	}

	c.wait("")
	wg.Go(func() { crds.NewChecker(c.r.Kube.Live, c.registry, c.log).Run(ctx) })
	c.log.Info("controller ready", "component", "controller", "identity", c.opts.Identity, "namespace", c.opts.Namespace)
	detach() // a leader serves its webhooks until it has handed over
	if err := c.electUntil(ctx, shutdown); err != nil {
		return err
	}

	cancel(context.Cause(shutdown))
	return exitError(ctx)
}

// currentLeader returns the last known leader, and whether that is this controller.
func (c *Controller) currentLeader() (name string, self bool) {
	if known := c.leader.Load(); known != nil {
		name = *known
	}
	return name, c.source.Leading.Load()
}

// exitError returns the error that ended ctx, or nil after an ordinary cancellation.
func exitError(ctx context.Context) error {
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// newCluster creates the cache and the client.
func (c *Controller) newCluster(ctx context.Context, server *version.Version) (cluster.Cluster, error) {
	config := rest.CopyConfig(c.opts.Config)
	before119 := server.LessThan(version.MajorMinor(1, 19))
	if c.r.Enforcer != nil {
		config.Wrap(c.r.Enforcer.Transport)
	}
	cl, err := cluster.New(config, func(o *cluster.Options) {
		o.Scheme = wiring.NewScheme()
		o.Cache = wiring.CacheOptions()
		o.Cache.DefaultWatchErrorHandler = c.onWatchError
		o.Cache.NewInformer = wiring.Informers{NoStreaming: before119}.New
	})
	if err != nil {
		return nil, fmt.Errorf("create client: %w", err)
	}
	recorder := events.EventRecorder(cl.GetEventRecorder(eventSource))
	if before119 {
		recorder, err = c.coreEventRecorder(ctx, cl.GetScheme())
		if err != nil {
			return nil, err
		}
	}
	*c.r.Kube = kube.Client{
		Client: cl.GetClient(), Live: cl.GetAPIReader(), Events: recorder, UseEndpoints: c.r.Enforcer != nil,
		WebhooksNeedEndpoints: server.LessThan(version.MajorMinor(1, 34)), BeforeWrite: c.r.Kube.BeforeWrite,
	}

	config = rest.CopyConfig(config)
	config.QPS = -1
	unlimited, err := client.New(config, client.Options{Scheme: cl.GetScheme(), Mapper: cl.GetRESTMapper(), HTTPClient: cl.GetHTTPClient()})
	if err != nil {
		return nil, fmt.Errorf("create the client for faults: %w", err)
	}

	c.r.Kube.SetUnlimited(unlimited)
	return cl, nil
}

// subscribe sets up the cache's indexes and event handlers. It retries until it succeeds, because the
// setup needs API discovery.
func (c *Controller) subscribe(ctx context.Context, cl cluster.Cluster) bool {
	indexed := false
	indexes := lifecycle.Indexes() // those that are still missing
	return c.retry(ctx, "set up the cache", func() error {
		if !indexed {
			if err := cl.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, kube.PodsByNode, wiring.NodeOf); err != nil {
				return err
			}
			if err := cl.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, nodepool.PodsByDestination, nodepool.Destination); err != nil {
				return err
			}
			if err := cl.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, kube.PodsByAddress, kube.AddressBlocksOf); err != nil {
				return err
			}
			indexed = true
		}

		for ; len(indexes) > 0; indexes = indexes[1:] {
			err := cl.GetFieldIndexer().IndexField(ctx, indexes[0].Object, lifecycle.IndexName, indexes[0].Terms)
			if err != nil {
				return err
			}
		}

		pods, err := cl.GetCache().GetInformer(ctx, &corev1.Pod{}, cache.BlockUntilSynced(false))
		if err != nil {
			return err
		}
		c.r.Kube.PodStore = pods.(toolscache.SharedIndexInformer).GetStore()

		return c.source.Register(ctx, cl.GetCache())
	})
}

// awaitCache waits for the initial cache sync. Before that, a pod that is not cached yet would appear to
// be deleted. It also waits for the index, without which the report of each agent would copy whole namespaces.
func (c *Controller) awaitCache(ctx context.Context, cl cluster.Cluster) bool {
	c.wait("the initial cache sync with the API server")
	for ctx.Err() == nil {
		some, cancel := context.WithTimeout(ctx, waitLogInterval)
		synced := cl.GetCache().WaitForCacheSync(some) && toolscache.WaitForCacheSync(some.Done(), c.r.Inventory.Selection.Complete)
		cancel()
		if synced {
			reader := client.Reader(cl.GetClient())
			c.reader.Store(&reader)
			return true
		}
		if ctx.Err() == nil {
			c.log.Warn("still waiting for the initial cache sync; check for a slow API server, missing controller permissions or an object that cannot be decoded", "component", "controller")
		}
	}
	return false
}

// lead reconciles with the given fencing epoch until ctx ends. It returns after all workers have
// stopped.
func (c *Controller) lead(ctx context.Context, epoch uint64) {
	c.log.Info("leading", "component", "controller", "epoch", epoch)
	c.r.Metrics.Leader.Set(1)
	c.r.Metrics.Epoch.Set(float64(epoch))
	c.source.Leading.Store(true)
	c.r.StartTerm()
	reportMissed := c.r.Missed(ctx)

	var wg sync.WaitGroup
	c.takeOverFaults(ctx, &wg, epoch)
	reportMissed()
	c.startFirstPass(ctx, &wg)

	<-ctx.Done()
	c.source.Leading.Store(false)
	c.queues.Wake(workers)
	wg.Wait()
	c.r.Term.ObserveLeader(time.Now())
	c.fleet.SetEpoch(0)
	c.r.Metrics.Leader.Set(0)
	c.r.Metrics.Epoch.Set(0)
	c.r.Topology.ResetTerm()
	c.log.Info("leadership ended", "component", "controller")
}

// takeOverFaults starts the leases and guards of the running faults, and the kill switch. It sends no request to the API server.
func (c *Controller) takeOverFaults(ctx context.Context, wg *sync.WaitGroup, epoch uint64) {
	c.fleet.First(c.r.NodesUnderFault(ctx))
	c.fleet.SetEpoch(epoch)

	err := c.r.FindAgents(ctx)
	if err != nil {
		c.log.Error("failed to list agents", "component", "controller", "err", err)
	}

	err = c.source.EnqueueUrgent(ctx)
	if err != nil {
		c.log.Error("failed to list experiments", "component", "controller", "err", err)
	}

	c.startWorkers(ctx, wg, c.queues.Halt)
	wg.Go(func() { c.triage(ctx) })
}

// startFirstPass starts all other work.
func (c *Controller) startFirstPass(ctx context.Context, wg *sync.WaitGroup) {
	err := c.r.Term.FindResumed(ctx, c.r.Kube.Live)
	if err != nil {
		c.log.Error("failed to list the experiments and workflows that were resumed while no controller was running",
			"component", "controller", "err", err)
	}

	wg.Go(func() { c.answerQueries(ctx) })
	wg.Go(func() { c.answers.Run(ctx) })
	wg.Go(func() { wait.UntilWithContext(ctx, c.trackCache, kube.TrackInterval) })
	wg.Go(func() { wait.UntilWithContext(ctx, c.r.MarkOriginals, wiring.MarkInterval) })
	wg.Go(func() { wait.UntilWithContext(ctx, c.r.Retention.Run, retention.Interval) })
	wg.Go(func() { c.r.Trends.Run(ctx, c.log) })
	c.startWorkers(ctx, wg, c.queues.Drills)
	c.startWorkers(ctx, wg, c.queues.Rest)

	err = c.source.EnqueueAll(ctx)
	if err != nil {
		c.log.Error("failed to list resources", "component", "controller", "err", err)
	}
}

func (c *Controller) trackCache(ctx context.Context) {
	err := c.r.Kube.TrackCache(ctx)
	if err != nil && ctx.Err() == nil {
		c.log.Warn("cannot check the cache, will retry", "component", "controller", "err", err)
	}
}
