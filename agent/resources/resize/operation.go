package resize

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Spec is the target of a stepwise resize.
type Spec struct {
	Size cgroup.Size `json:"size"`
	// Cache resizes the server's cache in proportion to the memory limit.
	Cache bool `json:"cache,omitempty"`
	// AtOnce lowers CPU and memory in a single step.
	AtOnce bool `json:"atOnce,omitempty"`
	// Soak specifies how long the new size is monitored, and with which guards.
	Soak *crdtypes.Soak `json:"soak,omitempty"`
	// Timeout bounds the resize apart from its soak. 0 means defaultTimeout.
	Timeout time.Duration `json:"timeout,omitempty"`
}

// Operation is a stepwise resize. Each step is saved before it is applied, so the next agent can resume it. A stored
// Operation is never modified, only replaced.
type Operation struct {
	UID     string  `json:"uid"`
	Asked   Spec    `json:"asked"`
	Options Options `json:"options"`
	// These fields identify the instance. CgroupID detects a restarted container, which has different
	// limits.
	Instance  string `json:"instance"`
	PodUID    string `json:"podUid,omitempty"`
	Container string `json:"container,omitempty"`
	CgroupID  uint64 `json:"cgroupId"`
	BootID    string `json:"bootId"`
	// Was is the original size (see effectiveSize), Has is the last applied size, and Next is the size being
	// applied. NoCPU and NoMemory are set if the resource was originally unlimited.
	Was      cgroup.Size `json:"was"`
	Has      cgroup.Size `json:"has"`
	Next     cgroup.Size `json:"next"`
	NoCPU    bool        `json:"noCpu,omitempty"`
	NoMemory bool        `json:"noMemory,omitempty"`
	// NoUpstream is soak.Plan.NoUpstream.
	NoUpstream bool `json:"noUpstream,omitempty"`
	// MemoryStep is by how many percent each step lowers memory, or 0 for a single step.
	MemoryStep int32 `json:"memoryStep,omitempty"`
	// CacheWas is the original size of the server's cache, or 0 if the cache is not resized.
	CacheWas int64                  `json:"cacheWas,omitempty"`
	Limits   []crdtypes.GuardStatus `json:"limits,omitempty"`
	// State uses the same values as the target of an InstanceResize. Since is when it was entered.
	State crdtypes.ResizeState `json:"state"`
	Since time.Time            `json:"since"`
	Began time.Time            `json:"began"`
	Ended time.Time            `json:"ended,omitzero"`
	// Why is the reason for the rollback.
	Why     string `json:"why,omitempty"`
	Percent int    `json:"percent,omitempty"`
	// Step describes the current activity or the result. Done lists the completed steps.
	Step string   `json:"step,omitempty"`
	Done []string `json:"done,omitempty"`

	// When this agent started to track the resize, when the instance was last discovered, and when to
	// retry a failed rollback.
	trackedSince, seen, retryAt time.Time
	// The initial memory usage, and the fraction of the excess memory that has been reclaimed.
	initialUsage   int64
	reclaimedShare float64
}

// Original returns the limits that a rollback restores. A limit of 0 means unlimited.
func (r *Operation) Original() cgroup.Size {
	s := r.Was
	if r.NoCPU {
		s.CPUMillicores = new(int64(0))
	}
	if r.NoMemory {
		s.MemoryBytes = new(int64(0))
	}
	return s
}

// open reports whether the resize is in progress. r can be nil.
func (r *Operation) open() bool { return r != nil && r.Ended.IsZero() }

// copy returns a copy that is safe to modify.
func (r *Operation) copy() *Operation {
	c := *r
	c.Limits = slices.Clone(r.Limits)
	c.Done = slices.Clip(r.Done)
	return &c
}

// lowersCPU reports whether the CPU limit is lowered in steps.
func (r *Operation) lowersCPU() bool {
	want := r.Asked.Size.CPUMillicores
	return !r.Asked.AtOnce && want != nil && *want < value(r.Was.CPUMillicores)
}

// lowersMemory reports whether the memory limit is lowered, with page cache reclaimed first.
func (r *Operation) lowersMemory() bool {
	return !r.Asked.AtOnce && less(r.Asked.Size.MemoryBytes, r.Was.MemoryBytes)
}

// plan describes how the resize is monitored.
func (r *Operation) plan() guard.Plan {
	return guard.Plan{Soak: r.Asked.Soak, LowersCPU: r.lowersCPU(), LowersMemory: r.lowersMemory(), NoUpstream: r.NoUpstream}
}

// nextSize returns the size of the step that follows the given size.
func (r *Operation) nextSize(has cgroup.Size) cgroup.Size {
	next := r.Asked.Size
	if r.lowersCPU() {
		next.CPUMillicores = new(guard.NextCPU(value(has.CPUMillicores), *next.CPUMillicores))
	}
	if r.lowersMemory() {
		next.MemoryBytes = new(guard.NextMemory(value(has.MemoryBytes), *next.MemoryBytes, r.MemoryStep))
	}
	return next
}

// steps returns the number of steps.
func (r *Operation) steps() int {
	n := 1
	for size := r.nextSize(r.Was); !equalSize(size, r.Asked.Size); size = r.nextSize(size) {
		n++
	}
	return n
}

// timeout bounds the resize apart from its soak.
func (r *Operation) timeout() time.Duration {
	if r.MemoryStep == 0 {
		return cmp.Or(r.Asked.Timeout, defaultTimeout)
	}
	return cmp.Or(r.Asked.Timeout, defaultTimeout+time.Duration(r.steps())*guard.MemoryStepEstimate)
}

// cacheFor returns the cache size for a memory limit, keeping the original ratio.
func (r *Operation) cacheFor(limit int64) int64 {
	return int64(float64(r.CacheWas) * (float64(limit) / float64(max(1, value(r.Was.MemoryBytes)))))
}

// expectsSize reports whether the instance's current size is one that this resize has applied or was about to
// apply. The original size is compared by its limits, because the effective size of an unlimited
// instance changes when it is pinned.
func (r *Operation) expectsSize(has, limits cgroup.Size) bool {
	cpu := false
	memory := false // a rollback restores CPU and memory separately
	known := func(has, s cgroup.Size) {
		cpu = cpu || hasSize(has, cgroup.Size{CPUMillicores: s.CPUMillicores})
		memory = memory || hasSize(has, cgroup.Size{MemoryBytes: s.MemoryBytes})
	}
	known(has, r.Has)
	known(has, r.Next)
	if r.State == crdtypes.TargetRollingBack || hasSize(r.Has, r.Was) {
		known(limits, r.Original())
	}
	return cpu && memory
}

// soak returns the minimum time for which the instance is monitored at its new size.
func (r *Operation) soak() time.Duration {
	length, _ := r.plan().Duration() // validated when the request arrived
	return length
}

// worst describes the worst measurement of each guard so far.
func (r *Operation) worst() string {
	var all []string
	for _, l := range r.Limits {
		if l.Worst != "" {
			all = append(all, fmt.Sprintf("%s %s, limit %s", l.Figure, l.Worst, l.Limit))
		}
	}
	if len(all) == 0 {
		return ""
	}
	return ": " + strings.Join(all, ", ")
}

// updateReclaimProgress updates the reclaim progress from the current memory usage.
func (r *Operation) updateReclaimProgress(charged int64) {
	if r.initialUsage == 0 {
		r.initialUsage = charged
	}
	if over := r.initialUsage - value(r.Asked.Size.MemoryBytes); over > 0 {
		r.reclaimedShare = min(1, max(0, float64(r.initialUsage-charged)/float64(over)))
	}
}

// percent estimates the progress from the expected duration of each step. During a rollback the value
// stays unchanged, and afterwards it is 0.
func (r *Operation) percent(now time.Time) int {
	switch r.State {
	case crdtypes.TargetVerified:
		return 100
	case crdtypes.TargetRolledBack:
		return 0
	case crdtypes.TargetRollingBack, crdtypes.TargetFailed:
		return r.Percent
	}

	var behind, all time.Duration
	for has, last := r.Was, false; !last; {
		to := r.nextSize(has)
		last = equalSize(to, r.Asked.Size)
		fit := time.Duration(0)
		watch := time.Duration(0)
		if (r.CacheWas > 0 || r.lowersMemory()) && all == 0 {
			fit = cacheResizeEstimate
		}
		if r.lowersCPU() {
			watch = guard.StepEstimate
		}

		if r.MemoryStep > 0 {
			watch = guard.MemoryStepEstimate
		}
		if last {
			watch = max(watch, r.soak())
		}
		if equalSize(to, r.Next) {
			behind = all + time.Duration(r.reclaimedShare*float64(fit))
			if r.State == crdtypes.TargetSoaking {
				behind = all + fit + min(watch, now.Sub(r.Since))
			}
		}

		all = all + fit + watch
		has = to
	}
	return max(r.Percent, min(99, int(100*behind/max(all, 1))))
}
