package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/resources/recording"
)

// tick runs the collectors in order and publishes their results as one snapshot. It must not touch the state disk, or
// take a lock that is held during a write to it.
func (a *Agent) tick(ctx context.Context) {
	how, connected := a.runtime.How()
	next := &state.Snapshot{
		NodeName:     a.cfg.NodeName,
		Version:      a.cfg.Version,
		Capabilities: append(a.nodeCapabilities(), state.Capability{Name: "runtime", OK: connected, Detail: how}),
		Journal:      a.damage,
		Probe:        a.probe.Status(),
		PolicyDigest: a.policy.Digest(),
		Epoch:        a.fence.Highest(),
	}
	if certs := a.certificates.Load(); certs != nil {
		next.CertificateExpires = certs.Expires()
	}
	if a.policy.TakeChanged() {
		a.discovery.Invalidate()
	}
	timed := func(name string, collector func() error) {
		a.snapshots.Advance(name)
		collect.Timed(next, name, collector)
	}

	timed("instances", func() error { return a.discovery.Refresh(ctx) })
	if before := a.Snapshot(); before != nil && a.discovery.Outdated() {
		next.PolicyDigest = before.PolicyDigest // the instances do not have the new declarations yet
	}
	found := a.discovery.Result()
	next.UnknownListeners = found.UnknownListeners
	next.Missing = found.Missing
	next.Unresolved = a.pendingNotes()
	if d := a.fence.Damage(); d != "" {
		next.Unresolved = append(next.Unresolved, d)
	}
	next.Unresolved = slices.Concat(next.Unresolved, a.policy.Notes(), a.profiles.Notes(), a.statements.Notes(), found.Unresolved)

	a.planLanes(time.Now())
	timed("topology", func() error { return a.resources.ReportNodes(next) })
	timed("resources", func() error { return a.resources.ReportInstances(next, found.Instances) })
	a.specs.Report(next)
	a.usable.Report(next, time.Now())
	a.snapshots.Advance("usage")
	a.usage.Report(a.Snapshot(), next)
	timed("statements", func() error { return errors.Join(a.statements.Report(next), a.usage.ReportRunTime(next)) })
	a.statements.ReportListedSessions(next)
	a.records.Report(next)
	a.errorLogs.Report(next)
	timed("active", func() error { return a.probes.Report(next) })
	timed("faults", func() error { return a.faults.Report(next) })
	timed("peers", func() error { return a.usage.ReportPeers(next) })
	next.Resizes = a.resizes.Stats()
	a.resizes.ReportCaches(next)
	a.resizes.ReportBackups(next)
	a.postgresFiles.Report(next)
	a.isolation.Report(next)
	a.findings.Report(next)
	a.reportKubernetes(next)

	next.Time = time.Now()
	timed("trend", func() error {
		a.intervals.Report(next)
		a.plans.Report(next)
		a.inspections.Report(next)
		a.trends.Add(next)
		a.placement.ReportImpact(next)
		return nil
	})
	timed("history", func() error { a.archive.Observe(next.Missing); return a.archive.Err() })
	timed("profile", func() error {
		a.profiles.Report(next)
		err := a.capacity.Report(next)
		if next.Pool != nil {
			a.placement.ReportMoves(next)
		}
		return err
	})
	a.autoscale.Report(next)
	a.volumes.Add(next)
	timed("gap", func() error { return a.reportStateDisk(next) })
	a.snapshots.Publish(next)
	if recording.Enabled {
		a.captureTick(next)
	}
}

func (a *Agent) planLanes(now time.Time) {
	// Each interval omits the digests of the active probe.
	needsDetails := func(id string) bool { return a.probes.Enabled(id) || a.trends.StepEnds(id, now) }
	a.lanes.Update(a.Snapshot(), now, a.snapshots.Requested(), needsDetails)
}

// pendingNotes describes the changes that are not rolled back or not enforced.
func (a *Agent) pendingNotes() []string {
	notes := slices.Concat(a.faults.Notes(), a.writer.Notes(), a.resizes.Notes())
	slices.Sort(notes)
	return notes
}

// reportKubernetes adds the state of the API server, the pod informer and the kubelet to a snapshot. It does not block.
func (a *Agent) reportKubernetes(next *state.Snapshot) {
	if a.sources.api == nil {
		return
	}

	r := a.sources.api.Reachability()
	next.LimitsWriter = a.kubelet.LimitsWriter()
	next.Capabilities = append(next.Capabilities, a.kubelet.Capabilities(a.runtime.Way())...)
	if next.LimitsWriter == kubelet.WriterAgent {
		next.Capabilities = append(next.Capabilities, a.writer.Units().Capabilities()...)
	}

	next.Capabilities = append(next.Capabilities, injector.ControlPlaneCapability(r))
	next.Collectors = append(next.Collectors,
		state.Collector{Name: state.CollectorAPIServer, Duration: r.Took, Err: units.OneLine(r.Err)},
		state.Collector{Name: state.CollectorPods, Err: units.OneLine(a.sources.pods.Synced())})
}
