package isolation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
	"github.com/mooring-dev/mooring/agent/resources/recording"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/bpf/runqueue"
)

const (
	// minStep leaves the extra snapshots of requests to the next step.
	minStep = 700 * time.Millisecond
	// suspension is how long Suspend turns throttling off.
	suspension = time.Hour
)

// Policy provides the node's configuration. policy.Store implements it.
type Policy interface {
	Digest() string
	Isolation() (*state.IsolationRules, []state.Declared)
}

// Volumes reports what else is on a file system. fault.Inspector implements it.
type Volumes interface {
	VolumeUsers(in *state.Instance, volume state.Device) map[state.Device]string
}

// Systemd records a property of a unit. service.Units implements it.
type Systemd interface {
	Set(unit, property string, value uint64) error
}

// Config holds the dependencies of a Manager.
type Config struct {
	Host    *host.Host
	Log     *slog.Logger
	Files   cgroup.Files
	Journal executor.Journal
	// Executor is any executor of the node. Its operations and the Manager's exclude each other per file.
	Executor *executor.Executor
	Policy   Policy
	Faults   writer.Faults
	Volumes  Volumes
	Systemd  Systemd
	Kubelet  *kubelet.Monitor
	Resizing func(instance string) bool
	// StaleUnit reports that systemd has yet to record a resize, which Systemd.Set would therefore revert.
	StaleUnit func(instance string) bool
	// Pods is nil outside Kubernetes.
	Pods func() []discovery.Running
}

// Manager enforces limits and protection, and responds to noisy neighbors.
type Manager struct {
	cfg      Config
	enforcer *enforcer
	loadErr  error

	settings  atomic.Pointer[settingsResult]
	neighbors atomic.Pointer[neighborsResult]

	// mu guards the following fields.
	mu                      sync.Mutex
	detector                *neighbor.Detector
	capper                  *capper
	stepped, suspendedUntil time.Time
	// skipped has the intervals of the snapshots since the last step, by instance.
	skipped map[string]state.Interval
	// tap is nil unless recording.Enabled.
	tap *recording.Tap
}

// neighborsResult is the immutable result of one step.
type neighborsResult struct {
	byPod     map[string][]state.NoisyNeighbor
	causes    map[string][]state.WaitCause
	baselines neighbor.Baselines
	err       error
}

// New loads the state file. Journal recovery, which ends the previous agent's caps, must have run.
func New(c Config) *Manager {
	c.Files.Yield = true
	executor := func() *executor.Executor {
		return executor.New(map[change.Class]change.Handler{change.File: c.Files}, c.Journal, c.Executor)
	}
	l := &ledger{
		host: c.Host, executor: executor(), systemd: c.Systemd, kubelet: c.Kubelet,
		conflicts: map[string]*writer.Conflict{}, failures: map[string]failure{},
	}
	m := &Manager{cfg: c, loadErr: l.load(), skipped: map[string]state.Interval{}}
	sampler := sync.OnceValues(runqueue.Open)
	newNode := func() *node {
		return &node{host: c.Host, list: c.Pods, sampler: sampler, clients: map[relation]verdict{}}
	}
	m.enforcer = &enforcer{Config: c, ledger: l, node: newNode(), capped: m.capped}
	m.capper = &capper{
		node: newNode(), files: c.Files, executor: executor(),
		log: c.Log.With("component", "isolation"), active: map[neighbor.Key]*activeCap{},
	}
	var measured neighbor.Node = m.capper.node
	if recording.Enabled {
		m.tap = recording.NewTap(c.Host.StateDir(), measured)
		measured = m.tap
	}

	m.detector = neighbor.NewDetector(measured, l.Baselines)
	m.settings.Store(&settingsResult{})
	m.neighbors.Store(&neighborsResult{})
	return m
}

// Run handles each snapshot that watch delivers until ctx ends. It then releases all caps. Settings stay.
func (m *Manager) Run(ctx context.Context, watch func(context.Context, func(context.Context, *state.Snapshot))) {
	if m.cfg.Pods == nil {
		return
	}

	var wg sync.WaitGroup
	wg.Go(func() { watch(ctx, m.enforce) })
	watch(ctx, m.step)
	if err := m.Suspend(); err != nil {
		m.capper.log.Error("a cap is left to its watchdog", "err", err)
	}
	if _, err := m.capper.node.CPUWaits(nil); err != nil {
		m.capper.log.Warn("cannot stop the CPU sampler", "err", err)
	}
	wg.Wait()
}

func (m *Manager) enforce(_ context.Context, snap *state.Snapshot) {
	if result := m.enforcer.enforce(snap); result != nil {
		m.settings.Store(result)
	}
	// The write can be slow on an overloaded disk, so it must not delay step, which renews the caps.
	if err := m.enforcer.ledger.saveBaselines(m.neighbors.Load().baselines); err != nil {
		m.capper.log.Warn("the next agent may miss the current neighbors", "err", err)
	}
}

func (m *Manager) step(_ context.Context, snap *state.Snapshot) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if snap.Time.Sub(m.stepped) < minStep {
		for i := range snap.Instances {
			in := &snap.Instances[i]
			m.skipped[in.ID] = m.skipped[in.ID].Plus(in.Interval)
		}
		return
	}

	m.stepped = snap.Time
	configured, declared := m.cfg.Policy.Isolation()
	rules := *configured
	rules.Throttle = rules.Throttle && snap.Time.After(m.suspendedUntil)
	observed := m.observe(snap, &rules, declared)
	clear(m.skipped)
	if recording.Enabled {
		m.tap.Begin()
	}

	failed, err := m.capper.sync(m.detector.Step(snap.Time, &rules, observed))
	if recording.Enabled {
		m.tap.End(recording.Step{Time: snap.Time, Rules: rules, Pods: observed, Failed: failed})
	}

	for _, key := range failed {
		m.detector.Failed(key)
	}

	result := &neighborsResult{byPod: map[string][]state.NoisyNeighbor{}, causes: map[string][]state.WaitCause{}, err: err}
	for uid := range m.capper.node.instances {
		result.byPod[uid], result.causes[uid] = m.detector.Findings(uid)
	}

	result.baselines = m.detector.Baselines()
	m.neighbors.Store(result)
}

// Suspend releases all caps, and starts no new one for an hour.
func (m *Manager) Suspend() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspendedUntil = time.Now().Add(suspension)
	_, err := m.capper.sync(nil)
	return err
}

// CPUCapped reports whether a cap may have lowered the CPU limit of an instance. It does not block.
func (m *Manager) CPUCapped(instance string) bool { return m.hasCap(instance, state.SharedCPU) }

func (m *Manager) capped(instance string) bool {
	return m.CPUCapped(instance) || m.hasCap(instance, state.SharedDisk)
}

func (m *Manager) hasCap(instance string, r state.SharedResource) bool {
	for key, id := range m.capper.instances.Range {
		if id == instance && key.(neighbor.Key).Resource == r {
			return true
		}
	}
	return false
}

// Report adds the latest results to a snapshot. It does not block.
func (m *Manager) Report(next *state.Snapshot) {
	settings := m.settings.Load()
	neighbors := m.neighbors.Load()
	next.IsolationPool = settings.pool
	if err := errors.Join(m.loadErr, settings.err, neighbors.err); err != nil {
		next.Unresolved = append(next.Unresolved, "isolation: "+units.OneLine(err))
	}

	for i := range next.Instances {
		in := &next.Instances[i]
		s := settings.byPod[in.PodUID]
		s.Neighbors = neighbors.byPod[in.PodUID]
		s.Causes = neighbors.causes[in.PodUID]
		s.Capped = m.capped(in.ID)
		if s.Grade != "" || s.Capped || len(s.Limits)+len(s.Neighbors)+len(s.Causes) > 0 {
			in.Isolation = &s
		}
	}
}

// RestoreAll restores every setting and prints the result to w. It must not be called during Run.
func (m *Manager) RestoreAll(w io.Writer) error {
	l := m.enforcer.ledger
	count := len(l.Entries) + len(l.Egress)
	err := errors.Join(m.loadErr,
		l.restoreExcept(func(*entry) bool { return false }),
		m.enforcer.unlimitEgressExcept(func(string) bool { return false }))
	if err == nil && count > 0 {
		fmt.Fprintf(w, "restored %d limits and weights\n", count)
	}
	return err
}
