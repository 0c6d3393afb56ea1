package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/inspection"
	"github.com/mooring-dev/mooring/agent/advisor/plans"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/errorlog"
	"github.com/mooring-dev/mooring/agent/database/pgfiles"
	"github.com/mooring-dev/mooring/agent/database/servercache"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/faults/exhaust"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/journal"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/autoscale"
	"github.com/mooring-dev/mooring/agent/resources/isolation"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/recording"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/storage/history"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/agent/system/systemd"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// Agent is one node's agent. Use New, then Run.
type Agent struct {
	cfg Config
	log *slog.Logger

	// Shared by the features.
	host        *host.Host
	journal     *journal.Journal
	snapshots   *snapshot.Store
	intervals   trendbook.Intervals
	trends      *trendbook.Book
	sources     sources
	runtime     *cri.Runtime
	kubelet     *kubelet.Monitor
	policy      *policy.Store
	writer      *writer.Writer
	watcher     *writer.Watcher
	runtimeSync *writer.RuntimeSync
	profiles    *admission.Profiles
	capacity    *admission.Ledger

	// Features.
	placement *placement.Manager
	resizes   *resize.Manager
	autoscale autoscale.Monitor
	volumes   autoscale.Volumes
	idle      *autoscale.IdleVolumes
	usable    *servercache.Monitor
	findings  *incidents.Monitor
	plans     *plans.Tracker

	inspections *inspection.Tracker
	archive     *history.Archive
	faults      *injector.Manager
	isolation   *isolation.Manager
	handlers    *injector.Handlers
	commands    *injector.Commands
	load        *exhaust.Handler
	probe       *monitor.Probe
	records     *monitor.Records
	statements  *monitor.Monitor

	// Collectors.
	lanes     snapshot.Lanes
	discovery *collect.Discovery
	resources *collect.Resources
	usage     *collect.Usage
	probes    *collect.Probes
	gap       *collect.Gap
	specs     *collect.Specs
	errorLogs *errorlog.Monitor

	postgresFiles *pgfiles.Monitor

	fence *rpc.Fence
	// certificates is nil unless controllers are served.
	certificates atomic.Pointer[rpc.Certificates]
	// capabilities is the result of probeNode.
	capabilities []state.Capability
	// damage describes a corrupted journal, and recoverErr what New could not roll back.
	damage     string
	recoverErr error
	// capture is nil unless recording.Enabled.
	capture *recording.Capture[recording.Tick]
}

// environment holds the parts of the node that tests replace.
type environment struct {
	files cgroup.Files
	clock func() time.Duration
	// disk may be nil.
	disk    *statedisk.Disk
	sources func(cfg *Config, disk *statedisk.Disk, guest func(pid int) bool) (sources, error)
	history func(*Agent) resize.History
}

// New opens the agent's resources and rolls back the operations that the previous agent left unfinished.
// It does not probe the node or start background work; Run does that.
func New(cfg Config, log *slog.Logger) (*Agent, error) {
	return newWith(cfg, log, environment{
		clock: kernel.BootTime, sources: openSources,
		history: func(a *Agent) resize.History { return measurements{a} },
	})
}

// newWith is New in the given environment.
func newWith(cfg Config, log *slog.Logger, env environment) (*Agent, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	fs, err := cgroup.New(cfg.CgroupRoot)
	if err != nil {
		return nil, fmt.Errorf("open cgroup file system: %w", err)
	}
	boot, err := os.ReadFile(filepath.Join(cfg.ProcRoot, "sys/kernel/random/boot_id"))
	if err != nil {
		return nil, fmt.Errorf("read boot id: %w", err)
	}

	h := newHost(&cfg, fs, strings.TrimSpace(string(boot)), env)
	h.Disk().Check(context.Background())

	j, err := journal.OpenOn(cfg.StateDir, h.Disk())
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	a := &Agent{
		cfg: cfg, log: log, host: h, journal: j, damage: j.Damage(),
		snapshots: snapshot.NewStore(),
		writer:    writer.New(h, j, env.files, log),
		probe:     monitor.NewProbe(),
		load:      injector.NewLoads(h),
		profiles:  admission.OpenProfiles(cfg.StateDir, log),
		fence:     rpc.OpenFence(h.Disk(), kernel.BootTime),
	}
	systemd := systemd.New()
	a.handlers = injector.NewHandlers(h, env.files, a.load, systemd, a.probe, log)
	a.faults = injector.NewManager(h, a.snapshots, a.handlers, j, a.writer.Executor(), log)
	a.faults.RequireVerified = cfg.RequireVerified

	if a.damage != "" {
		log.Error("journal is corrupted", "component", "journal", "err", a.damage)
	}
	if d := a.fence.Damage(); d != "" {
		log.Error("controller epoch file is corrupted", "component", "agent", "err", d)
	}

	a.recoverErr = a.recover()
	if a.recoverErr != nil {
		log.Error("recovery is incomplete", "component", "agent", "err", a.recoverErr)
	}

	// Steps that can fail come after recovery. Otherwise a failed start could leave the previous agent's
	// faults active.
	limit, _ := cgroup.OwnMemoryLimit(cfg.CgroupRoot) // an unknown limit counts as none
	if err := a.probe.SetSize(cfg.NodeSize, limit); err != nil {
		return nil, errors.Join(err, j.Close())
	}
	sink, err := record.Open(cfg.Records, os.Stdout)
	if err != nil {
		return nil, errors.Join(err, j.Close())
	}
	a.records = monitor.NewRecords(a.probe, cfg.NodeName, sink, cfg.Records, log)

	a.sources, err = env.sources(&cfg, h.Disk(), a.load.Owns)
	if err != nil {
		return nil, errors.Join(err, j.Close())
	}

	a.trends = trendbook.NewBook()
	a.wire(systemd, env.history(a))
	return a, nil
}

func newHost(cfg *Config, cgroups *cgroup.FS, bootID string, env environment) *host.Host {
	return host.New(host.Config{
		ProcRoot: cfg.ProcRoot, SysRoot: cfg.SysRoot, CgroupRoot: cfg.CgroupRoot, StateDir: cfg.StateDir,
		BootID: bootID, Cgroups: cgroups, Clock: env.clock, Disk: env.disk,
	})
}

// recover rolls back the operations that the previous agent left open: first faults, then placements and sizes.
func (a *Agent) recover() error {
	records, err := a.journal.Records()
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	settings, err := a.faults.Recover(records)
	return errors.Join(err, a.writer.Recover(settings))
}

// wire creates the components that recovery does not need. Each depends only on those before it.
func (a *Agent) wire(systemd resize.Systemd, history resize.History) {
	cfg := &a.cfg
	h := a.host
	log := a.log
	a.runtime = cri.New(cfg.Runtime, cfg.RuntimeSocket, filepath.Join(cfg.ProcRoot, "1/root"), log)
	a.kubelet = kubelet.NewMonitor(h, a.sources.api, log)
	a.probes = collect.NewProbes(h, a.sources.secrets, cfg.ProbeLogins, log)
	a.policy = policy.Open(h, a.sources.pods, &cfg.Pool, log)
	a.watcher = &writer.Watcher{}

	prober := a.probes.Prober()
	a.load.Logins = prober
	a.commands = injector.NewCommands(cfg.Commands)
	inspector := injector.NewInspector(h, a.load, a.commands, prober, a.trends)
	a.faults.Attach(inspector, prober)
	a.faults.Pods = a.sources.running
	a.isolation = a.newIsolation(inspector)
	restrictions := faultsAndCaps{a.faults, a.isolation}
	a.runtimeSync = writer.NewRuntimeSync(a.writer, a.runtime, restrictions, a.kubelet)
	if a.sources.apiAddress != nil {
		a.handlers.ExcludeControlPlane(a.sources.api, a.sources.apiAddress, a.sources.hostIPs)
	}

	placements := placement.OpenStore(h, a.kubelet, a.writer, a.runtime, a.profiles, log)
	a.capacity = admission.NewLedger(admission.Config{
		Host: h, Snapshots: a.snapshots, Writer: a.writer, Policy: a.policy, Profiles: a.profiles, Log: log,
		Placements: placements, DeclaredOnly: cfg.Kubernetes && cfg.Listen != "",
	})
	a.usable = servercache.NewMonitor(h.ProcRoot())
	a.resizes = resize.New(resize.Config{
		Host: h, Snapshots: a.snapshots, Kubelet: a.kubelet, Writer: a.writer, Watcher: a.watcher, Log: log,
		Runtime: a.runtime, RuntimeSync: a.runtimeSync, Capacity: a.capacity, Profiles: a.profiles,
		Faults: restrictions, Logins: prober, Statements: a.probe, History: history, Systemd: systemd,
		MemoryLowered: a.usable.MemoryLowered,
		Pods:          a.sources.running,
	})
	a.autoscale.Cgroups = h.Cgroups()
	a.autoscale.Pods = a.sources.running
	a.idle = autoscale.NewIdleVolumes(h)
	a.loadTrends()
	a.placement = placement.New(placement.Config{
		Host: h, Snapshots: a.snapshots, Kubelet: a.kubelet, Writer: a.writer, Watcher: a.watcher, Log: log,
		Runtime: a.runtime, RuntimeSync: a.runtimeSync, Capacity: a.capacity, Profiles: a.profiles,
		Store: placements, Policy: a.policy, Trends: a.trends, Faults: restrictions, Resizes: a.resizes,
	})

	defaults := cfg.Statements
	audit, _ := policy.ParseAudit(cfg.Audit) // Validate has checked the names
	defaults.Audit |= audit
	a.statements = monitor.NewMonitor(h, a.probe, a.records, defaults, log)
	if cfg.Kubernetes && cfg.Listen != "" { // without a controller, no pod has a policy
		a.statements.Policies = a.policy.PoliciesOf
	}
	sessions, _ := cfg.Sessions.parse() // Validate has checked them
	a.statements.ConfigureSessions(sessions, prober)
	a.statements.Relations = a.dialer().Relations

	a.discovery = collect.NewDiscovery(a.sources.instances, cfg.Discover, log, a.probes, a.statements)
	a.resources = collect.NewResources(h, a.kubelet, a.placement, cfg.Discover)
	a.usage = collect.NewUsage(h, cfg.Discover)
	a.resources.Lanes = &a.lanes
	a.usage.Lanes = &a.lanes
	a.statements.Lanes = &a.lanes
	a.gap = collect.NewGap(cfg.StateDir)
	a.errorLogs = errorlog.NewMonitor(h.ProcRoot())
	a.postgresFiles = pgfiles.NewMonitor(h.ProcRoot())
	a.intervals = trendbook.Intervals{Resizing: a.resizes.Resizing, CPUCapped: a.isolation.CPUCapped}
	a.wireHistory()
	a.specs = collect.NewSpecs(h, a.runtime, restrictions)
	if a.sources.useSpecs != nil {
		a.sources.useSpecs(a.specs.Lookup)
	}
}

// Run probes the node, then ticks until ctx ends. Before it returns it ends
// every active fault, so that a stopped agent leaves nothing behind.
func (a *Agent) Run(ctx context.Context) error {
	defer a.Close()
	var prefetch sync.WaitGroup
	prefetch.Go(func() { a.sources.prefetch(ctx) })
	a.probeNode(ctx)
	prefetch.Wait()
	// Loading BPF programs caches all of the kernel's type information (BTF). Release that memory.
	kernel.ForgetTypes()
	debug.FreeOSMemory()
	if err := a.host.Disk().Try(a.statements.TakeOver); err != nil {
		a.log.Warn("users and prepared statements of open connections are unknown until the clients reconnect", "component", "agent",
			"err", err)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	for _, s := range append([]Service{{Name: "active", Run: a.probes.Prober().Run}}, a.sources.services...) {
		wg.Go(func() {
			if err := s.Run(ctx); err != nil && ctx.Err() == nil {
				a.log.Error("data source stopped", "component", s.Name, "err", err)
			}
		})
	}
	wg.Go(func() { a.handlers.Run(ctx) })
	wg.Go(func() {
		if err := a.runtime.Run(ctx); err != nil {
			a.log.Error("updates to the container runtime have stopped", "component", "cri", "err", err)
		}
	})
	wg.Go(func() {
		if err := a.watcher.Open(a.cfg.ProcRoot); err != nil {
			a.log.Warn("cannot identify processes that overwrite placements", "component", "agent", "err", err)
		} else {
			defer a.watcher.Close()
		}
		a.reconcile(ctx)
	})
	wg.Go(func() { a.placement.Guard(ctx) })
	wg.Go(func() { a.resizes.Run(ctx) })
	wg.Go(func() { a.snapshots.Watch(ctx, a.gap.Keep) })
	wg.Go(func() { a.watchStateDisk(ctx) })
	wg.Go(func() { a.snapshots.Watch(ctx, a.idle.Measure) })
	wg.Go(func() { a.snapshots.Watch(ctx, a.usable.Refresh) })
	wg.Go(func() { a.isolation.Run(ctx, a.snapshots.Watch) })
	wg.Go(func() { a.followRuntime(ctx) })
	wg.Go(func() { a.snapshots.Watch(ctx, a.findings.Update) })
	wg.Go(func() {
		a.snapshots.Watch(ctx, a.plans.Update)
		a.plans.Wait()
	})
	wg.Go(func() { a.runArchive(ctx) })
	wg.Go(func() { a.snapshots.Watch(ctx, a.errorLogs.Update) })
	wg.Go(func() { a.snapshots.Watch(ctx, a.postgresFiles.Update) })
	wg.Go(func() {
		a.snapshots.Watch(ctx, a.inspections.Update)
		a.inspections.Close()
	})
	wg.Go(func() { a.profiles.Run(ctx, a.log, a.trendFile().Save) })
	wg.Go(func() { a.records.Run(ctx) })

	a.discovery.Detach()
	a.snapshots.Run(ctx, a.cfg.Tick, a.tick)

	// Stop faults before waiting for goroutines: a memory migration can outlast the termination grace
	// period.
	a.faults.Close()
	a.placement.Interrupt()
	<-a.records.Drained() // the latest logins can still be in the kernel
	if err := errors.Join(a.statements.HandOver(), a.gap.Save(a.Snapshot().Time)); err != nil {
		a.log.Warn("cannot save all state for the next agent start", "component", "agent", "err", err)
	}
	a.discovery.Close()
	wg.Wait()
	return nil
}

// reconcile enforces placements, sizes and bursts after each tick, until ctx ends. It has its own goroutine, because
// migrating the memory of a large database takes long.
func (a *Agent) reconcile(ctx context.Context) {
	refreshed := time.Now()
	a.snapshots.Watch(ctx, func(ctx context.Context, snap *state.Snapshot) {
		if time.Since(refreshed) >= kubelet.RefreshInterval {
			a.kubelet.Refresh()
			refreshed = time.Now()
			snap = a.Snapshot()
		}
		a.policy.SaveLocations()
		a.placement.ConcludeMove()
		a.placement.Reconcile(ctx, snap)
		a.resizes.EnforceSizes(ctx, snap)
		a.resizes.EnforcePodLimits(ctx, snap)
		a.resizes.EnforceBursts(ctx, snap)
	})
}

// followRuntime updates the container runtime and systemd, and reads OCI specs, after each tick until ctx ends. Each
// has its own goroutine, because each can wait for a process that does not respond.
func (a *Agent) followRuntime(ctx context.Context) {
	var wg sync.WaitGroup
	for _, step := range []func(context.Context, *state.Snapshot){
		func(ctx context.Context, _ *state.Snapshot) { a.runtimeSync.Retry(ctx, time.Now()) },
		func(ctx context.Context, snap *state.Snapshot) { a.specs.Refresh(ctx, snap, time.Now()) },
		func(ctx context.Context, snap *state.Snapshot) {
			a.runtimeSync.RetryUnits(ctx, snap)
			if a.kubelet.UsesSystemd() && snap.LimitsWriter == kubelet.WriterAgent {
				a.writer.Units().Probe()
			}
		},
	} {
		wg.Go(func() { a.snapshots.Watch(ctx, step) })
	}
	wg.Wait()
}

// Close stops active faults, waits for changes in progress, rejects new ones and releases all resources.
// Run calls Close, so call it directly only if Run was never called.
func (a *Agent) Close() {
	a.faults.Close()
	a.writer.Close()
	a.resizes.Close()
	a.capacity.Close()
	a.placement.Close()
	if err := a.probe.Close(); err != nil {
		a.log.Warn("cannot close the statement probe", "component", "agent", "err", err)
	}
	if err := a.records.Close(); err != nil {
		a.log.Warn("cannot close the statement records", "component", "agent", "err", err)
	}

	a.host.Disk().Flush()
	for _, c := range []io.Closer{a.resources, a.usage, a.handlers, a.journal} {
		if err := c.Close(); err != nil {
			a.log.Warn("cannot close a resource at shutdown", "component", "agent", "err", err)
		}
	}
}

// Snapshot returns the newest snapshot, nil before the first tick. It never
// blocks; the result is read only.
func (a *Agent) Snapshot() *state.Snapshot { return a.snapshots.Latest() }

// CompleteSnapshot is like Snapshot, but can wait for a tick, so that no instance has deferred details.
func (a *Agent) CompleteSnapshot() *state.Snapshot { return a.snapshots.Complete() }

// Protocol returns the version of the agent's gRPC protocol.
func (a *Agent) Protocol() int { return agentpb.Version }

// ClassicBounds returns the upper bounds of the histogram buckets in state.Operation.Classic.
func (a *Agent) ClassicBounds() []time.Duration { return probe.ClassicBounds() }

// Service is a named background task that runs until its context ends.
type Service struct {
	Name string
	Run  func(context.Context) error
}

// Group runs services until one returns or ctx ends. It then stops the others and returns the first
// error.
func Group(ctx context.Context, services ...Service) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make(chan error, len(services))
	for _, s := range services {
		go func() {
			err := s.Run(ctx)
			if err != nil {
				err = fmt.Errorf("%s: %w", s.Name, err)
			}
			errs <- err
		}()
	}

	var first error
	for range services {
		err := <-errs
		cancel()
		if first == nil {
			first = err
		}
	}
	return first
}

// Stale returns an error if the latest snapshot is too old to describe the present.
func (a *Agent) Stale() error { return a.snapshots.Stale() }

// Stuck returns an error if the tick makes no progress. A slow tick is not stuck.
func (a *Agent) Stuck() error { return a.snapshots.Stuck() }
