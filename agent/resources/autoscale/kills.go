package autoscale

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// killFollows is how long after a limit has invoked the OOM killer a kill is attributed to it.
const killFollows = 10 * time.Second

// podMemory records when a pod's own limits invoke the OOM killer. A full node causes the same kill count and exit
// reason. The container's counters do not suffice: they end with it, and the pod's equal limit can be reached first.
type podMemory struct {
	// dir is the pod's memory cgroup.
	dir             string
	seen, exhausted time.Time
	// ooms is from cgroup v2, and the other fields are from v1. watches has the previous and the current container.
	ooms, peak int64
	watches    []*oomWatch
	cgroupID   uint64
}

// PodMemory returns the evidence on each autoscaled pod, by UID. It is safe for concurrent use.
func (m *Monitor) PodMemory() map[string]*agentpb.PodMemory {
	return *cmp.Or(m.published.Load(), new(map[string]*agentpb.PodMemory))
}

func (m *Monitor) readPods(next *state.Snapshot) {
	m.trackPods(next)
	all := make(map[string]*agentpb.PodMemory, len(m.pods))
	for uid, p := range m.pods {
		if next.Time.Sub(p.seen) > maxAge || p.read(m.Cgroups.Version(), next.Time) != nil {
			p.keepWatches(0)
			delete(m.pods, uid)
		} else {
			all[uid] = p.report()
		}
	}
	m.published.Store(&all)
}

// trackPods finds the cgroups of the autoscaled pods, also of those without a server.
func (m *Monitor) trackPods(next *state.Snapshot) {
	if m.pods == nil {
		m.pods = map[string]*podMemory{}
	}

	for i := range next.Instances {
		in := &next.Instances[i]
		if !autoscaled(in.Declared) || in.PodUID == "" {
			continue
		}

		dir := m.Cgroups.Dir("memory", cmp.Or(in.Cgroup.Paths["memory"], in.Cgroup.Path))
		p := cmp.Or(m.pods[in.PodUID], &podMemory{dir: cgroup.PodPath(dir)})
		if m.Cgroups.Version() == 1 && p.cgroupID != in.Cgroup.ID {
			p.keepWatches(1)
			if w, err := watchOOMs(in.ContainerID, dir); err == nil { // otherwise the peak decides
				p.watches = append(p.watches, w)
			}
		}

		m.pods[in.PodUID] = p
		p.seen = next.Time
		p.cgroupID = in.Cgroup.ID
	}

	for _, d := range next.Missing {
		if p := m.pods[d.PodUID]; p != nil {
			p.seen = next.Time
		} else if autoscaled(&d) && m.Pods != nil {
			m.findPod(d.PodUID, next.Time)
		}
	}
}

func (m *Monitor) findPod(uid string, now time.Time) {
	for _, pod := range m.Pods() {
		if pod.UID != uid {
			continue
		}
		for _, path := range pod.Cgroups() {
			if dir := m.Cgroups.Dir("memory", path); exists(dir) {
				m.pods[uid] = &podMemory{dir: dir, seen: now}
			}
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func (p *podMemory) keepWatches(n int) {
	for ; len(p.watches) > n; p.watches = p.watches[1:] {
		p.watches[0].close()
	}
}

func (p *podMemory) read(version int, now time.Time) (err error) {
	if version == 1 {
		for _, w := range p.watches {
			if w.fired() {
				p.exhausted = now
			}
		}
		return readNumber(p.dir+"/memory.max_usage_in_bytes", "", &p.peak)
	}

	// "oom" counts in the cgroup whose limit was reached, and in its ancestors (mem_cgroup_oom in mm/memcontrol.c).
	before := p.ooms
	if err = readNumber(p.dir+"/memory.events", "oom ", &p.ooms); p.ooms > before {
		p.exhausted = now
	}
	return err
}

// readNumber reads the number after a key.
func readNumber(file, key string, n *int64) error {
	text, err := os.ReadFile(file)
	if err == nil {
		_, rest, _ := strings.Cut(string(text), key)
		_, err = fmt.Sscan(rest, n)
	}
	return err
}

func (p *podMemory) report() *agentpb.PodMemory {
	r := &agentpb.PodMemory{PeakBytes: p.peak}
	if !p.exhausted.IsZero() {
		r.Exhausted = timestamppb.New(p.exhausted)
	}
	for _, w := range p.watches {
		r.Watched = append(r.Watched, w.container)
	}
	return r
}

// killedAt returns the limit that has killed a process between two statuses of a container, or 0. The controller
// learns of the kills that end a container from the pod's status. p may be nil.
func (p *podMemory) killedAt(before, in *state.InstanceStatus) int64 {
	if p == nil || in.Resources.OOMKills <= before.Resources.OOMKills {
		return 0
	}
	limit := before.Resources.MemoryLimitBytes
	watched := slices.ContainsFunc(p.watches, func(w *oomWatch) bool { return w.container == in.ContainerID })
	if p.seen.Sub(p.exhausted) < killFollows || !watched && p.peak >= limit-limit/20 {
		return limit
	}
	return 0
}
