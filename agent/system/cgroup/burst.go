package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// CPU burst lets a cgroup save unused quota and spend it above its limit in later periods
// (Documentation/scheduler/sched-bwc.rst). The kernel rejects any write that would leave the burst above
// the limit. Before Linux 6.10, each write to cpu.max also divides the burst by 1000 (commit
// 49217ea147df). The burst is therefore cleared before a resize and set again afterwards.

// Burst is a planned write to a cgroup's CPU burst.
type Burst struct {
	change.FileChange
	// Lost is true if a burst is wanted, but the current value is 0 or was reduced by a write to
	// cpu.max.
	Lost bool
}

// PlanBurst returns the writes that set the CPU burst to a percentage (0 to 100) of the CPU limit. It
// skips values that are already correct. If parents is true, it also sets the burst of the pod's cgroup,
// which would otherwise throttle the container. A burst requires a CPU limit and kernel support.
func (g *Group) PlanBurst(percent int64, parents bool) ([]Burst, error) {
	at, err := g.changeable("cpu")
	if err != nil {
		return nil, err
	}

	own, err := g.fs.readCPULimit(at.dir)
	if err != nil {
		return nil, err
	}
	if percent > 0 && own.quota <= 0 {
		return nil, errors.New("the instance has no CPU limit to burst above: set one first")
	}

	scope, over, err := g.enclosing("cpu", at)
	if err != nil {
		return nil, err
	}

	all := append([]location{at}, scope...)
	if parents && over[0].path != "/" {
		all = append(all, over[0])
	}

	var plan []Burst
	for _, p := range all {
		limit, err := g.fs.readCPULimit(p.dir)
		if err != nil {
			return nil, err
		}

		has, err := readInt(filepath.Join(p.dir, g.fs.burstFile()))
		if errors.Is(err, fs.ErrNotExist) && percent > 0 {
			return nil, fmt.Errorf("this kernel does not support CPU burst (%s requires Linux 5.14)", g.fs.burstFile())
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if want := max(0, min(own.quota, limit.quota)) * percent / 100; want != has {
			plan = append(plan, Burst{p.file(g.fs.burstFile(), strconv.FormatInt(want, 10)), has <= want/100})
		}
	}
	return plan, nil
}

func (f *FS) burstFile() string {
	if f.version == 1 {
		return "cpu.cfs_burst_us"
	}
	return "cpu.max.burst"
}

// readBurst returns the CPU burst in millicores, or 0 without a limit or kernel support.
func (f *FS) readBurst(dir string, limit cpuLimit) (int64, error) {
	if limit.quota <= 0 {
		return 0, nil
	}
	micros, err := readInt(filepath.Join(dir, f.burstFile()))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	return micros * 1000 / limit.period, err
}
