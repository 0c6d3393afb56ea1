package neighbor

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/state"
)

const (
	// The usage of all pods is read at calmInterval, at namedInterval while a neighbor is named, and at every step
	// for the first urgentSamples of a slowdown.
	calmInterval  = 15 * time.Second
	namedInterval = 3 * time.Second
	urgentSamples = 10
	// idleAfter ends a finding whose victim has no samples.
	idleAfter = 45 * time.Second
	// keepEnded is how many ended findings a database keeps per resource.
	keepEnded = 4
)

var resources = []state.SharedResource{state.SharedCPU, state.SharedDisk, state.SharedPageCache, state.SharedNetwork}

// Key identifies one resource of one pod.
type Key struct {
	Pod      string
	Resource state.SharedResource
}

// victim is the state of one resource of one database.
type victim struct {
	signal
	pod string
	// finding is nil unless a neighbor is named. cause is that neighbor's load.
	finding *state.NoisyNeighbor
	cause   load
	ended   []state.NoisyNeighbor
}

// Detector names and caps noisy neighbors. It is not safe for concurrent use.
type Detector struct {
	node    Node
	now     time.Time
	pods    map[string]*Pod
	rates   map[state.SharedResource]*rates
	victims map[Key]*victim
	// named lists the victims of each neighbor.
	named map[Key][]*victim
	caps  map[Key]*control
}

// NewDetector returns a Detector without baselines.
func NewDetector(node Node) *Detector {
	d := &Detector{
		node: node, rates: map[state.SharedResource]*rates{}, victims: map[Key]*victim{}, caps: map[Key]*control{},
	}
	for _, r := range resources {
		d.rates[r] = &rates{}
	}
	return d
}

// Step takes the pods by UID, about once a second, and returns the caps that should be active.
func (d *Detector) Step(now time.Time, rules *state.IsolationRules, pods map[string]*Pod) map[Key]Cap {
	d.now, d.pods = now, pods
	maps.DeleteFunc(d.victims, func(k Key, _ *victim) bool { return pods[k.Pod] == nil })
	named, uids := map[Key][]*victim{}, slices.Sorted(maps.Keys(pods))
	for _, r := range resources {
		victims := d.observe(r, uids)
		if d.readingDue(r, victims) {
			isNamed := func(uid string) bool { return d.named[Key{uid, r}] != nil }
			d.rates[r].update(now, d.node.Usage(r), r == state.SharedPageCache, isNamed)
		}
		for _, v := range victims {
			if d.judge(v); v.finding != nil {
				named[Key{v.cause.pod, r}] = append(named[Key{v.cause.pod, r}], v)
			}
		}
	}
	d.named = named
	return d.throttle(rules)
}

// observe samples the wait of each database.
func (d *Detector) observe(r state.SharedResource, uids []string) (victims []*victim) {
	for _, uid := range uids {
		p, v := d.pods[uid], d.victims[Key{uid, r}]
		if v == nil {
			if !p.Database {
				continue
			}
			v = &victim{pod: uid, signal: signal{resource: r}}
			d.victims[Key{uid, r}] = v
		}
		if p.Disturbed || d.caps[Key{uid, r}].active() {
			v.pending, v.bad = state.Interval{}, 0
			d.end(v)
		} else {
			v.observe(d.now, p, v.finding != nil)
		}
		victims = append(victims, v)
	}
	return victims
}

func (d *Detector) readingDue(r state.SharedResource, victims []*victim) bool {
	age := d.now.Sub(d.rates[r].read)
	return slices.ContainsFunc(victims, func(v *victim) bool {
		switch {
		case d.now.Sub(v.sampled) > idleAfter:
			return false
		case v.finding != nil || len(d.rates[r].current) == 0:
			return age >= namedInterval
		}
		return age >= calmInterval || v.sampled.Equal(d.now) && v.bad >= 2 && v.bad <= urgentSamples
	})
}

// judge starts or ends the finding of a victim.
func (d *Detector) judge(v *victim) {
	rates, idle := d.rates[v.resource], d.now.Sub(v.sampled) > idleAfter
	if v.finding != nil {
		neighbor := d.pods[v.cause.pod]
		subsided := rates.load(v.cause.pod, v.cause.meter).rise() < v.cause.rise()/10
		capped := d.caps[Key{v.cause.pod, v.resource}].active()
		ownLimit := atOwnLimit(d.pods[v.pod], v.resource, rates.current[v.pod])
		if neighbor == nil || neighbor.Disturbed || idle || ownLimit || !capped && (subsided || v.recovered()) {
			d.end(v)
		}
		return
	}
	if idle || !v.suffers() || !rates.read.Equal(d.now) {
		return
	}
	if cause, ok := d.suspect(d.pods[v.pod], v.resource); ok {
		neighbor := d.pods[cause.pod]
		v.cause = cause
		v.finding = &state.NoisyNeighbor{
			Resource: v.resource, Pod: neighbor.Namespace + "/" + neighbor.Name, Since: d.now, Evidence: d.evidence(v),
		}
	}
}

func (d *Detector) end(v *victim) {
	if v.finding == nil {
		return
	}
	v.finding.Until, v.finding.Capped = d.now, false
	v.ended = append(v.ended[max(0, len(v.ended)+1-keepEnded):], *v.finding)
	v.finding, v.bad = nil, 0
}

func (d *Detector) evidence(v *victim) string {
	change := func(l load) string {
		return "from " + formatRate(v.resource, l.meter, l.usual) + " to " + formatRate(v.resource, l.meter, l.rate)
	}
	what := v.resource.Label() + " wait per request"
	switch v.resource {
	case state.SharedNetwork:
		what = "round-trip time"
	case state.SharedPageCache:
		what = "the database went " + change(d.rates[v.resource].load(v.pod, Meter{})) + " and disk wait per request"
	}
	if v.estimated {
		what += " (" + state.EstimatedNote + ")"
	}
	return fmt.Sprintf("%s rose from %.2f ms to %.2f ms while the neighbor went %s",
		what, v.baseline.Seconds()*1e3, v.wait.Seconds()*1e3, change(v.cause))
}

// Findings returns the active and the latest ended findings of a database.
func (d *Detector) Findings(podUID string) (all []state.NoisyNeighbor) {
	for _, r := range resources {
		if v := d.victims[Key{podUID, r}]; v != nil {
			if all = append(all, v.ended...); v.finding != nil {
				all = append(all, *v.finding)
			}
		}
	}
	return all
}
