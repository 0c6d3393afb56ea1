package isolation

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/bpf/network"
)

const (
	// enforceInterval is how often unchanged settings are compared with the kernel.
	enforceInterval = 5 * time.Second
	// volumeInterval is how often the mount tables are read to check that a volume is dedicated.
	volumeInterval = time.Minute
)

// enforcer keeps the settings applied. Only one goroutine uses it.
type enforcer struct {
	Config
	ledger *ledger
	node   *node
	capped func(instance string) bool
	// enforced is the time of the last pass, and digest identifies its policy.
	enforced time.Time
	digest   string
	tenants  map[string]*tenant
}

// tenant is what the enforcer remembers of one declared pod.
type tenant struct {
	in *state.InstanceStatus
	database
	// configured identifies the configuration that was last applied.
	configured    string
	volumeChecked time.Time
	sharesDisk    bool
	status        state.Isolation
	counters      map[state.Limit]float64
	atLimit       map[state.Limit]time.Duration
}

// settingsResult is the immutable result of one pass.
type settingsResult struct {
	pool  string
	byPod map[string]state.Isolation
	err   error
}

// enforce makes one pass if it is due. Without a policy, as after the loss of its file, it changes nothing.
func (e *enforcer) enforce(snap *state.Snapshot) *settingsResult {
	digest := e.Policy.Digest()
	elapsed := snap.Time.Sub(e.enforced)
	if digest == "" || digest == e.digest && elapsed < enforceInterval {
		return nil
	}

	e.enforced = snap.Time
	e.digest = digest
	rules, declared := e.Policy.Isolation()
	e.node.refresh(snap)
	all, paused := e.inspect(snap, rules, declared)
	p := planner{rules: rules, version: e.Host.Cgroups().Version(), hasGuaranteed: e.node.hasGuaranteed()}
	p.weightReported = e.Kubelet.MayReport(kubelet.PodWeight)
	p.kubeletUnknown = e.Kubelet.MinorVersion() == 0
	result := &settingsResult{pool: rules.NodePool, byPod: map[string]state.Isolation{}}
	result.err = errors.Join(e.applyGoals(p.plan(all), paused), e.applyEgress(paused))
	for uid, t := range e.tenants {
		if t.in != nil {
			e.measure(t, elapsed)
			result.byPod[uid] = t.status
		}
	}
	return result
}

// inspect updates the tenants. The settings of a paused pod stay as they are: its server is restarting, or another
// operation may be using the same controls.
func (e *enforcer) inspect(
	snap *state.Snapshot, rules *state.IsolationRules, declared []state.Declared,
) (all []database, paused map[string]bool) {
	paused = map[string]bool{}
	known := e.tenants
	users := sync.OnceValue(e.diskUsers)
	for uid, in := range e.node.instances {
		_, faulted := e.Faults.ActiveOn(in.ID)
		paused[uid] = in.Err != "" || faulted || e.Resizing(in.ID) || e.StaleUnit(in.ID) || e.capped(in.ID)
	}
	e.tenants = make(map[string]*tenant, len(declared))
	for _, d := range declared {
		t := known[d.PodUID]
		configured := fmt.Sprint(d.Limits, gradeOf(rules, d.PodUID), rules.Protect)
		if t == nil {
			t = &tenant{configured: configured, atLimit: map[state.Limit]time.Duration{}}
		}
		e.tenants[d.PodUID] = t

		t.in = e.node.instances[d.PodUID]
		if t.in == nil {
			// An outdated limit may be what keeps the server from starting.
			paused[d.PodUID] = configured == t.configured
			if !paused[d.PodUID] {
				t.database = database{}
				t.volumeChecked = time.Time{}
			}
		} else if !paused[d.PodUID] {
			t.uid = d.PodUID
			t.grade = gradeOf(rules, d.PodUID)
			t.limits = d.Limits
			t.configured = configured

			t.status = (state.Isolation{Limits: d.Limits.List()})
			if rules.NodePool != "" {
				t.status.Grade = t.grade
			}

			e.locate(t, snap)
			if rules.Throttle {
				_, err := e.node.sampler()
				t.report("throttling", false, e.blindSpot(t), units.OneLine(err))
			}

			if t.grade != state.GradeNormal && slices.Contains(rules.Protect, state.ProtectDisk) {
				t.noWeights = e.whyNoWeights(t, users)
			}
		}

		if t.uid != "" {
			all = append(all, t.database)
		}
	}
	return all, paused
}

// blindSpot describes the neighbors of a tenant that the agent cannot detect, or returns "".
func (e *enforcer) blindSpot(t *tenant) string {
	switch {
	case t.in.Statements == nil:
		return "it requires the statement probe; see mooringctl doctor"
	case len(t.disks) > 0 && len(e.node.disk(path.Dir(cgroup.PodPath(t.container)))) == 0:
		return "the kernel has counted no disk requests of pods, so only CPU is covered"
	case e.Host.Cgroups().Version() == 1:
		return "cgroup v1 does not attribute buffered writes to a neighbor, " +
			"and on Linux 6.1 and 6.12 it may count no requests without a disk limit"
	}
	return ""
}

// locate finds the cgroup and the devices of a tenant.
func (e *enforcer) locate(t *tenant, snap *state.Snapshot) {
	in := &t.in.Instance
	t.container = in.Cgroup.Path
	t.noCgroup = in.Cgroup.Shared
	t.memoryBytes = t.in.Resources.MemoryLimitBytes
	t.peakBytes = max(t.peakBytes, t.in.Resources.MemoryUsageBytes)
	if host.OutsidePodCgroup(in) {
		t.noCgroup = "the container is outside its pod's cgroup: give the kubelet and the runtime the same cgroup driver"
	}

	stack := e.node.Stack(in.DataDevice.String())
	t.disks = slices.DeleteFunc(slices.Clone(stack), func(device string) bool { return len(e.node.Stack(device)) > 1 })
	if len(stack) == 0 {
		t.noVolume = notOnDisk
		t.volumeChecked = time.Time{}
		return
	}
	if t.limits == (state.IOLimits{Egress: t.limits.Egress}) || snap.Time.Sub(t.volumeChecked) < volumeInterval {
		return
	}

	users := e.Volumes.VolumeUsers(in, in.DataDevice)
	if users == nil {
		if t.volumeChecked.IsZero() { // otherwise the server has probably just exited
			t.noVolume = "cannot verify that the data volume has its own file system; the agent needs the host PID namespace and CAP_SYS_PTRACE"
		}
		return
	}

	t.volume = stack[0]
	t.noVolume = ""
	t.volumeChecked = snap.Time
	shares := func(o state.InstanceStatus) bool { return o.PodUID != in.PodUID && o.DataDevice == in.DataDevice }
	if users[in.DataDevice] != "" || slices.ContainsFunc(snap.Instances, shares) {
		t.noVolume = "a limit on a shared file system can stall its other users: give the database its own volume"
	}

	for device := range users {
		if t.noVolume == "" && slices.Index(e.node.Stack(device.String()), t.volume) == 0 {
			t.noVolume = "a limit would also cover the node's partitions on the same disk: use a logical volume"
		}
	}
}

// applyGoals enforces the goals, and restores every other setting.
func (e *enforcer) applyGoals(goals []goal, paused map[string]bool) error {
	keep := map[string]bool{}
	for _, g := range goals {
		var err error
		switch {
		case paused[g.pod]:
		case g.undecided:
			e.tenants[g.pod].report(g.name, false, g.problem)
		default:
			err = e.ledger.enforce(g, e.enforced)
			e.tenants[g.pod].report(g.name, err == nil && len(g.settings) > 0, g.problem, units.OneLine(err))
		}

		for _, s := range g.settings {
			keep[s.key()] = keep[s.key()] || !errors.Is(err, errYield)
		}
	}

	maps.DeleteFunc(e.ledger.conflicts, func(key string, _ *writer.Conflict) bool {
		_, planned := keep[key]
		return !planned
	})
	return e.ledger.restoreExcept(func(x *entry) bool { return keep[x.key()] || paused[x.Pod] })
}

func (t *tenant) report(name string, applied bool, problems ...string) {
	for i := range t.status.Limits {
		if l := &t.status.Limits[i]; string(l.Name) == name {
			l.Applied = applied
		}
	}
	for _, problem := range problems {
		if problem != "" {
			t.status.Unenforced = append(t.status.Unenforced, name+": "+problem)
		}
	}
}

// applyEgress removes limits first, because a new pod's namespace can have the inode of a deleted one.
func (e *enforcer) applyEgress(paused map[string]bool) error {
	limited := func(uid string) bool { return e.tenants[uid] != nil && e.tenants[uid].limits.Egress > 0 }
	err := e.unlimitEgressExcept(func(uid string) bool { return paused[uid] || limited(uid) })
	for uid, t := range e.tenants {
		if limited(uid) && !paused[uid] {
			err := e.limitEgress(&t.in.Instance, t.limits.Egress)
			applied := err == nil
			if applied {
				err = network.QueueEgressFairly(e.Host.ProcRoot(), netnsOf(&t.in.Instance))
			}
			t.report(string(state.Egress), applied, units.OneLine(err))
		}
	}
	return err
}

func netnsOf(in *state.Instance) change.NetNamespace {
	return change.NetNamespace{Inode: in.NetNS, PID: in.MainPID, Started: in.MainStarted}
}

func (e *enforcer) limitEgress(in *state.Instance, rate int64) error {
	if in.HostNetwork {
		return errors.New("the pod uses hostNetwork, where a limit would apply to the whole node")
	}

	id := netnsOf(in)
	if e.ledger.Egress[in.PodUID].Inode != id.Inode {
		e.ledger.Egress[in.PodUID] = id
		if err := e.ledger.save(); err != nil {
			delete(e.ledger.Egress, in.PodUID)
			return err
		}
	}
	return network.LimitEgress(e.Host.ProcRoot(), id, rate)
}

func (e *enforcer) unlimitEgressExcept(keep func(uid string) bool) error {
	var errs []error
	for uid, id := range e.ledger.Egress {
		if keep(uid) {
			continue
		}
		if err := network.UnlimitEgress(e.Host.ProcRoot(), id); err != nil {
			errs = append(errs, fmt.Errorf("pod with UID %s: %w", uid, err))
			continue
		}
		delete(e.ledger.Egress, uid)
		errs = append(errs, e.ledger.save())
	}
	return errors.Join(errs...)
}

// measure adds up the time at each limit. The kernel has no such counter, so it compares average rates.
func (e *enforcer) measure(t *tenant, elapsed time.Duration) {
	before := t.counters
	t.counters = map[state.Limit]float64{}
	t.status.Limits = slices.Clone(t.status.Limits)
	if len(t.status.Limits) == 0 {
		return
	}

	disk := e.node.disk(cgroup.PodPath(t.container))
	for i := range t.status.Limits {
		l := &t.status.Limits[i]
		count := disk[neighbor.Meter{Device: t.volume, Limit: l.Name}]
		if l.Name == state.Egress {
			count = e.node.sent(fmt.Sprint(t.in.MainPID))[neighbor.Meter{}]
		}
		if was, ok := before[l.Name]; ok && l.Applied && count-was >= 0.9*float64(l.PerSecond)*elapsed.Seconds() {
			t.atLimit[l.Name] += elapsed
		}
		t.counters[l.Name] = count
		l.AtLimit = t.atLimit[l.Name]
	}
}
