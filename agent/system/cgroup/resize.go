package cgroup

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// defaultPeriod is the kernel's CFS period in microseconds.
	defaultPeriod = 100_000
	// minQuota is the smallest CFS quota in microseconds the kernel accepts
	// (min_cfs_quota_period in kernel/sched/core.c).
	minQuota = 1000
)

// Size specifies new limits. A nil field leaves the limit unchanged. 0 removes the limit, so that only
// the parent's limit applies.
type Size struct {
	CPUMillicores *int64 `json:"cpuMillicores,omitempty"`
	MemoryBytes   *int64 `json:"memoryBytes,omitempty"`
	// Parents allows changes to the parent (pod) cgroup, which is raised first and lowered last. It is
	// raised only if it is below the new limit, and keeps the share of the other containers. It is
	// lowered only if it equals the instance's old limit. Higher ancestors are never changed.
	Parents bool `json:"parents,omitempty"`
	// KeepWeight leaves the CPU weights unchanged, and KeepHigh memory.high.
	KeepWeight bool `json:"-"`
	KeepHigh   bool `json:"-"`
}

// PlanResize returns the writes that change the limits from cur to want, with increases before
// decreases. The list is empty if nothing changes. If an ancestor's limit is too low, the error names
// that ancestor.
//
// On cgroup v2, the CFS period and swap limits stay unchanged. On v1, a memory+swap limit changes by the
// same amount as the memory limit, because it must never be lower. Use CheckMemory to check that a lower
// memory limit is safe.
//
// memory.high keeps its share of the memory limit. With want.Parents, the CPU weight tracks the CPU limit if the pod's
// requests equal its limits.
func (g *Group) PlanResize(cur Stat, want Size) ([]change.FileChange, error) {
	var ups, downs []change.FileChange
	requests := []struct {
		limit limit
		from  int64
		to    *int64
	}{
		{g.fs.cpuResource(), cur.CPUMillicores, want.CPUMillicores},
		{g.fs.memoryResource(), cur.MemoryLimitBytes, want.MemoryBytes},
	}
	for _, w := range requests {
		if w.to == nil || *w.to == w.from {
			continue
		}
		grow, shrink, err := g.planLimit(w.limit, w.from, *w.to, want.Parents)
		if err != nil {
			return nil, fmt.Errorf("resize cgroup %q: %w", g.Path(), err)
		}
		ups = append(ups, grow...)
		downs = append(downs, shrink...)
	}

	if m := want.MemoryBytes; m != nil && *m != cur.MemoryLimitBytes && !want.KeepHigh {
		high, err := g.planHigh(cur.MemoryLimitBytes, *m)
		if err != nil {
			return nil, fmt.Errorf("resize cgroup %q: %w", g.Path(), err)
		}
		ups = append(ups, high...) // after a higher limit, and before a lower one
	}

	all := append(ups, downs...)
	if c := want.CPUMillicores; c != nil && *c != cur.CPUMillicores && want.Parents && !want.KeepWeight {
		weights, err := g.planWeight(cur.CPUMillicores, *c)
		if err != nil {
			return nil, fmt.Errorf("resize cgroup %q: %w", g.Path(), err)
		}
		all = append(all, weights...)
	}
	return all, nil
}

// limit describes how to read and set the limit of one resource. Values are millicores or bytes. 0 means
// unlimited.
type limit struct {
	controller string
	name       string
	read       func(dir string) (int64, error)
	set        func(at location, from, to int64) ([]change.FileChange, error)
	text       func(int64) string
}

func (f *FS) cpuResource() limit { return limit{"cpu", "CPU", f.cpuOf, f.setCPU, millicoresText} }

func (f *FS) memoryResource() limit {
	return limit{"memory", "memory", f.readMemoryLimit, f.setMemory, sizeText}
}

// round rounds a limit to the precision that systemd keeps, if it manages the parent cgroup.
func (l limit) round(parent location, value int64) int64 {
	if l.controller == "cpu" && parent.isSlice() {
		return RoundCPU(value)
	}
	return value
}

// above reports whether limit a is higher than b, where 0 means unlimited.
func above(a, b int64) bool {
	if a == 0 || b == 0 {
		return a == 0 && b != 0
	}
	return a > b
}

// planLimit returns the increases and decreases for one resource of the cgroup and, if parents is true,
// of its parent.
func (g *Group) planLimit(l limit, from, to int64, parents bool) (grow, shrink []change.FileChange, err error) {
	if to < 0 {
		return nil, nil, fmt.Errorf("%s limit %d is negative", l.name, to)
	}

	at, err := g.changeable(l.controller)
	if err != nil {
		return nil, nil, err
	}

	scope, ancestors, err := g.enclosing(l.controller, at)
	if err != nil {
		return nil, nil, err
	}

	own, err := planContainer(l, at, scope, from, to)
	if err != nil {
		return nil, nil, err
	}
	if above(to, from) {
		raise, err := planParents(l, ancestors, from, to, parents)
		return append(raise, own...), nil, err
	}
	if from == 0 { // previously unlimited: an ancestor's limit may be below the new limit
		raise, err := planParents(l, ancestors, from, to, parents)
		return raise, own, err
	}

	if parent := ancestors[0]; parents && parent.path != "/" {
		have, err := l.read(parent.dir)
		if err != nil {
			return nil, nil, err
		}
		if l.round(parent, have) == l.round(parent, from) {
			lower, err := l.set(parent, have, l.round(parent, to))
			return nil, append(own, lower...), err
		}
	}
	return nil, own, nil
}

// planContainer plans the limit of a cgroup, and of its enclosing systemd scope if the scope has a
// limit. The scope is raised first and lowered last.
func planContainer(l limit, at location, scope []location, from, to int64) ([]change.FileChange, error) {
	if len(scope) == 0 {
		return l.set(at, from, to)
	}

	inner, errInner := l.read(at.dir)
	outer, errOuter := l.read(scope[0].dir)
	own, err := l.set(at, inner, to)
	if err := errors.Join(errInner, errOuter, err); err != nil || outer == 0 || outer == to {
		return own, err
	}

	follow, err := l.set(scope[0], outer, to)
	if above(to, outer) {
		return append(follow, own...), err
	}
	return append(own, follow...), err
}

// planParents returns the writes that raise the parent's limit to allow the cgroup's new limit. Removing
// a limit needs no such writes.
func planParents(l limit, ancestors []location, from, to int64, parents bool) ([]change.FileChange, error) {
	if to == 0 {
		return nil, nil
	}
	var raise []change.FileChange
	need := to
	for i, p := range ancestors {
		have, err := l.read(p.dir)
		if err != nil {
			return nil, err
		}
		if !above(need, have) {
			continue
		}
		if i > 0 || !parents || p.path == "/" {
			return nil, fmt.Errorf("%s limit %s exceeds the %s that the parent cgroup %q allows: raise that limit first or request less",
				l.name, l.text(need), l.text(have), p.path)
		}
		if sidecars := have - from; from > 0 && sidecars > 0 {
			if need > math.MaxInt64-sidecars {
				return nil, fmt.Errorf("%s limit %d is out of range", l.name, to)
			}
			need += sidecars
		}

		raise, err = l.set(p, have, l.round(p, need))
		if err != nil {
			return nil, err
		}
	}
	return raise, nil
}

func (f *FS) cpuOf(dir string) (int64, error) {
	l, err := f.readCPULimit(dir)
	return l.millicores(), err
}

// setCPU returns the write that sets a CPU limit and keeps the period.
func (f *FS) setCPU(at location, _, to int64) ([]change.FileChange, error) {
	now, err := f.readCPULimit(at.dir)
	if err != nil {
		return nil, err
	}
	quota := int64(-1)
	if to > 0 {
		if to > maxQuota*1000/now.period {
			return nil, fmt.Errorf("CPU limit %s is out of range", millicoresText(to))
		}

		quota = to * now.period / 1000
		if quota < minQuota {
			least := (minQuota*1000 + now.period - 1) / now.period
			return nil, fmt.Errorf("CPU limit %s is below %s, the kernel's minimum for a period of %d µs",
				millicoresText(to), millicoresText(least), now.period)
		}
	}
	if f.version == 1 {
		return []change.FileChange{at.file("cpu.cfs_quota_us", strconv.FormatInt(quota, 10))}, nil
	}
	text := "max"
	if quota > 0 {
		text = strconv.FormatInt(quota, 10)
	}
	return []change.FileChange{at.file("cpu.max", text+" "+strconv.FormatInt(now.period, 10))}, nil
}

// setMemory returns the writes that set a memory limit. On cgroup v1, memory.memsw.limit_in_bytes is
// raised first and lowered last.
func (f *FS) setMemory(at location, from, to int64) ([]change.FileChange, error) {
	if f.version == 2 {
		return []change.FileChange{at.file("memory.max", bytesOr(to, "max"))}, nil
	}

	memory := at.file("memory.limit_in_bytes", bytesOr(to, "-1"))
	both, err := readBytes(filepath.Join(at.dir, "memory.memsw.limit_in_bytes"))
	if errors.Is(err, os.ErrNotExist) || err == nil && both == 0 {
		return []change.FileChange{memory}, nil // no swap accounting, or no limit
	}
	if err != nil {
		return nil, err
	}

	// Both limits are set here: the kernel does not allow a memory+swap limit without a memory limit.
	var swap int64
	if from > 0 {
		swap = max(0, both-from)
	}

	target := int64(0)
	if to > 0 {
		if to > math.MaxInt64-swap {
			return nil, fmt.Errorf("memory limit %d is out of range", to)
		}
		target = to + swap
	}

	withSwap := at.file("memory.memsw.limit_in_bytes", bytesOr(target, "-1"))
	if above(to, from) {
		return []change.FileChange{withSwap, memory}, nil
	}
	return []change.FileChange{memory, withSwap}, nil
}

func bytesOr(n int64, none string) string {
	if n == 0 {
		return none
	}
	return strconv.FormatInt(n, 10)
}

func millicoresText(n int64) string {
	if n == 0 {
		return "none"
	}
	return strconv.FormatInt(n, 10) + "m"
}
