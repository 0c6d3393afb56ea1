package neighbor

import (
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

var resources = []state.SharedResource{state.SharedCPU, state.SharedDisk, state.SharedPageCache, state.SharedNetwork}

// Key identifies one resource of one pod.
type Key struct {
	Pod      string
	Resource state.SharedResource
}

// Detector names and caps noisy neighbors. It is not safe for concurrent use.
type Detector struct {
	node    Node
	now     time.Time
	pods    map[string]*Pod
	victims map[Key]*victim
	// named and caps are indexed by neighbor.
	named map[Key][]*finding
	caps  map[Key]*control

	readings   map[state.SharedResource]reading
	disks      map[string]*disk
	memory     Memory
	memoryRead time.Time
	inherited  Baselines
}

// NewDetector returns a Detector without findings.
func NewDetector(node Node, inherited Baselines) *Detector {
	return &Detector{
		node: node, readings: map[state.SharedResource]reading{}, victims: map[Key]*victim{}, caps: map[Key]*control{},
		inherited: maps.Clone(inherited),
	}
}

// Step takes the pods by UID, about once a second, and returns the caps that should be active.
func (d *Detector) Step(now time.Time, rules *state.IsolationRules, pods map[string]*Pod) map[Key]Cap {
	elapsed := now.Sub(d.now)
	uids := slices.Sorted(maps.Keys(pods))
	d.now = now
	d.pods = pods
	d.named = map[Key][]*finding{}
	maps.DeleteFunc(d.victims, func(k Key, _ *victim) bool { return pods[k.Pod] == nil || !pods[k.Pod].Database })
	maps.DeleteFunc(d.caps, func(k Key, _ *control) bool { return pods[k.Pod] == nil })
	d.readDisks(elapsed)
	for _, r := range resources {
		victims := d.undisturbed(r, uids)
		if r == state.SharedCPU {
			d.judgeCPU(victims, elapsed)
		}

		for _, v := range victims {
			switch r {
			case state.SharedDisk:
				d.judgeDisk(v)
			case state.SharedPageCache:
				d.judgeCache(v)
			case state.SharedNetwork:
				d.judgeNetwork(v)
			}

			v.endIf(now, d.outdated)
			for _, f := range v.active {
				d.named[f.neighbor()] = append(d.named[f.neighbor()], f)
			}
		}
	}
	return d.throttle(rules)
}

// undisturbed returns the databases that can be judged, and ends the findings of the others.
func (d *Detector) undisturbed(r state.SharedResource, uids []string) (victims []*victim) {
	for _, uid := range uids {
		p := d.pods[uid]
		key := Key{uid, r}
		if !p.Database {
			continue
		}
		if d.victims[key] == nil {
			d.victims[key] = &victim{Key: key}
		}
		if v := d.victims[key]; p.Disturbed || p.Interval.Restarted || d.caps[key].active() {
			v.evidence = evidence{}
			v.endIf(d.now, func(*finding) bool { return true })
		} else {
			d.inherit(v)
			victims = append(victims, v)
		}
	}
	return victims
}

// accuse starts or continues a finding. Its evidence stays the same, because every change is sent to the controller.
func (d *Detector) accuse(v *victim, uid, evidence string) {
	if i := slices.IndexFunc(v.active, func(f *finding) bool { return f.uid == uid }); i >= 0 {
		v.active[i].seen = d.now
		return
	}

	f := &finding{uid: uid, victim: v, seen: d.now, NoisyNeighbor: state.NoisyNeighbor{
		Resource: v.Resource, Pod: d.pods[uid].Namespace + "/" + d.pods[uid].Name, Since: d.now, Evidence: evidence,
		Suspected: v.Resource != state.SharedCPU,
	}}
	if len(v.active) == 0 {
		v.baseline = d.baselineOf(v)
	}
	if !d.outdated(f) {
		v.active = append(v.active, f)
	}
}

func (d *Detector) outdated(f *finding) bool {
	p := d.pods[f.uid]
	c := d.caps[f.neighbor()]
	cleared := f.Suspected && c != nil && c.blocked == notConfirmed && d.now.Before(c.blockedUntil)
	return p == nil || p.Disturbed || cleared || !f.Capped && d.now.Sub(f.seen) > endAfter
}

// Findings returns the active and the latest ended findings of a database, and the other causes of its waits.
func (d *Detector) Findings(podUID string) (all []state.NoisyNeighbor, causes []state.WaitCause) {
	for _, r := range resources {
		v := d.victims[Key{podUID, r}]
		if v == nil {
			continue
		}

		all = append(all, v.ended...)
		for _, f := range v.active {
			all = append(all, f.NoisyNeighbor)
		}

		for _, c := range v.causes {
			if d.now.Sub(c.seen) <= endAfter && c.seen.Sub(c.Since) >= minBadSamples*time.Second {
				causes = append(causes, c.WaitCause)
			}
		}
	}
	return all, causes
}
