package snapshot

import (
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// This file decides how much of each instance a tick reads.
//
// Every tick reads the totals and limits that fast decisions need. Details, such as digests, wait for the end of a step
// or for a request, and are read only if a total has moved. The kernel's counters only grow, so waiting loses no count.

// Depth is how much of an instance a tick reads.
type Depth int

const (
	// Everything reads the details even if no total has moved.
	Everything Depth = iota
	// Changes reads the details if a total has moved.
	Changes
	// OnlyTotals leaves the details to a later tick, and sets state.InstanceStatus.Deferred if they may have changed.
	OnlyTotals
)

const (
	// MaxDetailAge is how long details are reused although no total has moved.
	MaxDetailAge = time.Minute
	// SmallNode is the number of instances up to which every tick reads everything. The additional ticks for requests
	// would cost about as much as deferring saves.
	SmallNode = 8
	// attention is how long everything is read after trouble, or after a call of Watch.
	attention = 15 * time.Second
	// fullMemoryPercent is the unreclaimable share of a memory limit from which an instance is in trouble.
	fullMemoryPercent = 90
)

// Lanes has the depths of the current tick. A nil or zero Plan reads everything. Only Watch is safe for concurrent use.
type Lanes struct {
	node   Depth
	depths map[string]Depth

	mu sync.Mutex
	// noticed is when each instance was last watched or in trouble.
	noticed map[string]time.Time
}

// Of returns the depth of an instance.
func (p *Lanes) Of(id string) Depth {
	if p == nil {
		return Everything
	}
	return p.depths[id]
}

// Node returns the depth of the measurements that belong to no instance.
func (p *Lanes) Node() Depth {
	if p == nil {
		return Everything
	}
	return p.node
}

// Watch has the next ticks read everything of an instance, because a guard or a change depends on it.
func (p *Lanes) Watch(id string, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.noticed == nil {
		p.noticed = map[string]time.Time{}
	}
	p.noticed[id] = now
}

// Update plans the tick that follows a snapshot, which is nil at first. requested is true if a client waits for the
// tick, and needsDetails reports whether another component uses the details of an instance in it.
func (p *Lanes) Update(before *state.Snapshot, now time.Time, requested bool, needsDetails func(id string) bool) {
	clear(p.depths)
	defer p.applyAttention(now)
	switch {
	case before == nil || len(before.Instances) <= SmallNode:
		p.node = Everything
		return
	case requested:
		p.node = Changes
	default:
		p.node = OnlyTotals
	}

	if p.depths == nil {
		p.depths = map[string]Depth{}
	}

	for i := range before.Instances {
		in := &before.Instances[i]
		if inTrouble(in) {
			p.Watch(in.ID, now)
		}
		p.depths[in.ID] = p.node
		if in.Autoscale != nil || needsDetails(in.ID) { // sizing omits the digests of maintenance and scans
			p.depths[in.ID] = Changes
		}
	}
}

func (p *Lanes) applyAttention(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, at := range p.noticed {
		if now.Sub(at) < attention {
			delete(p.depths, id)
		} else {
			delete(p.noticed, id)
		}
	}
}

func inTrouble(in *state.InstanceStatus) bool {
	v := &in.Interval
	r := &in.Resources
	if in.Err != "" || v.Disturbed() || v.Restarted || v.OOMKills > 0 {
		return true
	}
	if v.Throttled() || v.Saturated() || v.WaitsForCPU() || v.WaitsForDisk() {
		return true
	}
	if r.MemoryLimitBytes > 0 && r.MemoryInUseBytes >= r.MemoryLimitBytes/100*fullMemoryPercent {
		return true
	}

	if in.Statements != nil && len(in.Statements.Running) > 0 {
		return true
	}

	suffers := func(n state.NoisyNeighbor) bool { return n.Until.IsZero() }
	if in.Isolation != nil && (in.Isolation.Capped || slices.ContainsFunc(in.Isolation.Neighbors, suffers)) {
		return true
	}

	active := func(f state.Finding) bool { return f.Until.IsZero() }
	return in.Diagnosis != nil && slices.ContainsFunc(in.Diagnosis.Findings, active)
}
