package monitor

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// Monitor selects the instances that the probe observes and adds their statement metrics to snapshots.
// Only the tick goroutine may use it.
type Monitor struct {
	// Lanes may be nil.
	Lanes *snapshot.Lanes
	// Planned reports whether the statements of an instance may be planned. It may be nil.
	Planned func(id string) bool
	// Policies returns the settings of an instance without a declaration, and whether they are known. It may be nil.
	Policies func(*state.Instance) (state.PodPolicies, bool)
	// Relations finds the views and partitions that audit rules need. It may be nil.
	Relations RelationReader
	// Stopped is since when no agent has kept records. It is zero for the first agent on a node.
	Stopped time.Time

	host    *host.Host
	probe   *Probe
	records *Records
	log     *slog.Logger

	defaults  state.StatementsPolicy
	instances []state.Instance
	// undeclared is by instance ID.
	undeclared map[string]podPolicies
	counters   map[string]*counters
	health     probeHealth
	losses     map[string]lossTracker
	// created is about when the agent started, and started is the first tick with an instance.
	created, started time.Time
	classes          classBook

	activity sessionState

	// untimed holds the instances that conflict with others in the probe. untimedNote explains that.
	untimed     map[string]bool
	untimedNote []string
	tls         map[string]*tlsStatus
	// timesDiskWaits is set once the disk wait probes are attached, which happens for the first
	// instance.
	timesDiskWaits bool
	// unrecorded is set while auditing is enabled without a sink.
	unrecorded bool

	// These hold state from the previous agent, by instance ID, until the instance is
	// discovered.
	inherited map[string][]digest.Kept
	sessions  map[string][]record.Kept
	addresses map[string][]netip.AddrPort
	relations map[string]relationList
	tookOver  time.Time
}

// NewMonitor returns a Monitor. The defaults are the agent's flags.
func NewMonitor(h *host.Host, p *Probe, r *Records, defaults state.StatementsPolicy, log *slog.Logger) *Monitor {
	p.log = log
	return &Monitor{
		host: h, probe: p, records: r, defaults: defaults, log: log, created: time.Now(),
		counters: map[string]*counters{}, tls: map[string]*tlsStatus{},
	}
}

// Notes describes the instances whose statements cannot be timed.
func (mo *Monitor) Notes() []string { return mo.untimedNote }

// Watch sets the instances that the probe observes.
func (mo *Monitor) Watch(instances []state.Instance) error {
	mo.instances = instances
	mo.lookUpPolicies(instances)
	mo.forgetCounters(instances)
	if mo.probe.timer == nil {
		return nil
	}

	mo.forgetTLS(instances)
	mo.watchAccess(instances)
	var w []probe.Watched
	for _, in := range byPriority(instances) {
		if protocolOf(in.Engine) == 0 {
			continue
		}
		w = append(w, withoutGateways(watched(in, mo.probePolicyOf(in)), in, instances))
	}

	w = mo.dropConflicting(w)
	// Update the digest table before the kernel, so that no event arrives for an unknown server.
	if err := mo.watchDigests(instances); err != nil {
		return fmt.Errorf("set digests: %w", err)
	}
	if len(w) > 0 && !mo.timesDiskWaits {
		mo.timesDiskWaits = true
		if err := mo.probe.timer.TimeDiskWaits(); err != nil {
			mo.log.Warn("the time that statements sleep is unattributed", "component", "statements", "err", err)
		}
	}

	if err := mo.probe.timer.Set(w); err != nil {
		return fmt.Errorf("set watched servers: %w", err)
	}
	return mo.watchTags(instances)
}

// watchDigests passes the current instances to the digest table and the recorder.
func (mo *Monitor) watchDigests(instances []state.Instance) error {
	var servers []digest.Server
	origins := map[string]record.Origin{}
	recorded := map[string][]string{}
	for i := range instances {
		in := &instances[i]
		if protocolOf(in.Engine) == 0 || mo.untimed[in.ID] {
			continue
		}

		p := mo.probePolicyOf(in)
		servers = append(servers, digest.Server{
			ID: in.ID, Lexer: dialectOf(in.Engine), WholeLexer: dialectOf(in.Engine).complete(),
			Off: p.DigestsOff, Top: p.Top, NoText: p.NoText, Audit: p.Audit, TLSText: p.TLSText,
			Rules: rulesOf(p), Changes: mo.records.keeps,
			FoldTables: p.FoldNumberedTables && (in.Engine.Wire() == state.WirePostgreSQL || in.Engine.Wire() == state.WireMySQL),
		})
		origins[in.ID] = record.Origin{
			Namespace: in.Namespace, Pod: in.Pod, Engine: string(in.Engine), Sessions: p.Audit&state.AuditSession != 0,
			HistoryKey: trendbook.KeyOf(in),
		}
		recorded[in.ID] = recordedKinds(mo.policyOf(in), mo.sessionsPolicyOf(in))
	}

	mo.classes.watch(recorded, time.Now())
	mo.records.Recorder().Watch(origins)
	mo.records.exemplars.retain(instances)
	mo.watchSamples(servers)
	mo.records.rules.watch(servers)
	if err := mo.probe.digests.Watch(servers); err != nil {
		return err
	}

	mo.resumeDigests(servers)
	mo.resumeSessions(instances)
	return nil
}

// forgetCounters drops the counters of instances that are gone.
func (mo *Monitor) forgetCounters(instances []state.Instance) {
	kept := make(map[string]*counters, len(instances))
	for i := range instances {
		if c, ok := mo.counters[instances[i].ID]; ok {
			kept[instances[i].ID] = c
		}
	}
	mo.counters = kept
}

// byPriority sorts instances by priority: declared pods, then pods recognized by their metadata, then the
// rest, each oldest first. Process names rank last, because any pod can run a program named like a
// database server.
func byPriority(instances []state.Instance) []*state.Instance {
	claim := func(in *state.Instance) int {
		switch {
		case in.Declared != nil:
			return 0
		case in.Source == "kubernetes":
			return 1
		case in.Engine.Gateway():
			return 3
		}
		return 2
	}
	all := make([]*state.Instance, 0, len(instances))
	for i := range instances {
		all = append(all, &instances[i])
	}

	slices.SortStableFunc(all, func(x, y *state.Instance) int {
		return cmp.Or(cmp.Compare(claim(x), claim(y)), cmp.Compare(x.MainStarted, y.MainStarted))
	})
	return all
}

// dropConflicting drops the servers that the probe cannot time together with those earlier in the list.
func (mo *Monitor) dropConflicting(w []probe.Watched) []probe.Watched {
	timed, refused := probe.Together(w)
	mo.untimed = map[string]bool{}
	mo.untimedNote = nil
	if len(refused) == 0 {
		return timed
	}

	for _, server := range w {
		mo.untimed[server.ID] = true
	}

	for _, server := range timed {
		delete(mo.untimed, server.ID)
	}

	mo.untimedNote = []string{fmt.Sprintf("statements of %d instances are not timed; first error: %v", len(refused), refused[0])}
	return timed
}

// protocolOf returns the probe's protocol for an engine, or 0 if it is unsupported.
func protocolOf(e state.Engine) probe.Protocol {
	switch e.Wire() {
	case state.WirePostgreSQL:
		return probe.ProtocolPostgres
	case state.WireMySQL:
		return probe.ProtocolMySQL
	case state.WireRedis:
		return probe.ProtocolRedis
	case state.WireMongoDB:
		return probe.ProtocolMongo
	}
	return 0
}

// watched converts an instance and its policy to the probe's configuration.
func watched(in *state.Instance, p state.StatementsPolicy) probe.Watched {
	w := probe.Watched{
		ID: in.ID, PIDs: in.PIDs, Ports: in.ClientPorts(), Protocol: protocolOf(in.Engine),
		Slow: p.Slow, Audit: auditClass(p.Audit), NoText: p.DigestsOff, TLSText: p.TLSText, Polls: in.Engine.Description().Polls,
		Pooled: in.Engine.Pooled(), Reads: in.Engine.Gateway(), OtherSocket: otherSocket(in.Engine), LargeWrites: true,
	}
	if rulesOf(p) != "" {
		w.Audit |= probe.AuditMarked
	}

	w.Greets = w.Protocol == probe.ProtocolMySQL && len(w.Ports) > 1
	if in.Cgroup.Version == 2 && in.Cgroup.Shared == "" {
		w.CgroupID = in.Cgroup.ID
	}
	return w
}

// auditClass translates a policy's classes for package probe.
func auditClass(a state.Audit) probe.AuditClass {
	var c probe.AuditClass
	for from, to := range map[state.Audit]probe.AuditClass{
		state.AuditRead:       probe.AuditRead,
		state.AuditWrite:      probe.AuditWrite,
		state.AuditDDL:        probe.AuditDDL,
		state.AuditAll:        probe.AuditAll,
		state.AuditSession:    probe.AuditSession,
		digest.HoldsRuleTable: probe.AuditMarked,
	} {
		if a&from != 0 {
			c |= to
		}
	}
	return c
}

// checkAudit logs one warning when auditing is enabled but records are not stored.
func (mo *Monitor) checkAudit(instances []state.InstanceStatus) {
	wanted := slices.IndexFunc(instances, func(in state.InstanceStatus) bool { return mo.policyOf(&in.Instance).Audit != 0 })
	unkept := mo.records.sink == nil && wanted >= 0
	if unkept && !mo.unrecorded {
		mo.log.Warn("auditing is enabled but records are not stored; start the agent with --records", "component", "records", "instance",
			instances[wanted].ID)
	}
	mo.unrecorded = unkept
}
