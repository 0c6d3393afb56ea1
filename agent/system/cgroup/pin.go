package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// PlanPin returns the writes that pin the cgroup to CPUs and memory nodes, each given as a list such as
// "0-3,8". An empty list restores the parent's full set. On cgroup v2 the empty list is written if the
// kernel accepts it (see Files). Otherwise, and always on v1, the parent's list is written. Values that
// are already correct are skipped, so the result may be empty.
//
// The kernel migrates memory when cpuset.mems changes. On v1 this needs cpuset.memory_migrate, which
// PlanPin sets first unless mems is empty. The migration runs in the background, takes seconds for a
// large database and blocks changes to other cgroups. Therefore use PlanPin to unpin, and PlanMove if
// memory must migrate.
func (g *Group) PlanPin(cpus, mems string) ([]change.FileChange, error) {
	changes, err := g.planPin(cpus, mems)
	if err != nil {
		return nil, fmt.Errorf("pin cgroup %q: %w", g.Path(), err)
	}
	return changes, nil
}

func (g *Group) planPin(cpus, mems string) ([]change.FileChange, error) {
	at, err := g.changeable("cpuset")
	if err != nil {
		return nil, err
	}

	_, over, err := g.enclosing("cpuset", at)
	if err != nil {
		return nil, err
	}

	allCPUs, allMems, err := g.fs.allowed(over)
	if err != nil {
		return nil, err
	}

	var changes []change.FileChange
	for _, w := range []struct{ file, what, want, allowed string }{
		{"cpuset.cpus", "CPUs", cpus, allCPUs},
		{"cpuset.mems", "memory nodes", mems, allMems},
	} {
		now, err := readValue(filepath.Join(at.dir, w.file))
		if err != nil {
			return nil, cpusetMissing(err)
		}

		value, err := g.pinValue(w.what, w.want, w.allowed, over[0].path)
		if err != nil {
			return nil, err
		}

		// A running instance that was unpinned has the parent's list instead of an empty one. Treat the
		// two as equal.
		inPlace := sameList(now, value) || value == "" && sameList(now, w.allowed)
		restricted, err := PlanScopeCpusets([]change.FileChange{at.file(w.file, value)})
		if err != nil {
			return nil, err
		}
		if !inPlace || len(restricted) > 0 {
			changes = append(changes, at.file(w.file, value))
		}
	}

	if g.fs.version == 1 && len(changes) > 0 && mems != "" {
		changes = append([]change.FileChange{at.file("cpuset.memory_migrate", "1")}, changes...)
	}
	return changes, nil
}

// PlanMove splits the writes of PlanPin into two steps, between which the caller migrates the memory.
// The first step sets the CPUs and adds the new memory nodes. The second removes the old nodes. On
// cgroup v2 the kernel then migrates any remaining pages. On v1 it does not.
func (g *Group) PlanMove(cpus, mems string) (widen, narrow []change.FileChange, err error) {
	at, err := g.changeable("cpuset")
	if err != nil {
		return nil, nil, fmt.Errorf("pin cgroup %q: %w", g.Path(), err)
	}

	all, err := g.PlanPin(cpus, mems)
	if err != nil {
		return nil, nil, err
	}

	for _, c := range all {
		switch filepath.Base(c.Path) {
		case "cpuset.cpus":
			widen = append(widen, c)
		case "cpuset.mems":
			narrow = append(narrow, c)
		}
	}
	if len(narrow) > 0 {
		wide, err := g.planAddMemoryNodes(at, mems)
		if err != nil {
			return nil, nil, fmt.Errorf("pin cgroup %q: %w", g.Path(), err)
		}
		// Add the memory nodes before changing the CPUs, so that new allocations are local to the new
		// CPUs.
		widen = append(wide, widen...)
	}
	return widen, narrow, nil
}

// planAddMemoryNodes returns the writes that add mems to the cgroup's memory nodes, if any are needed.
func (g *Group) planAddMemoryNodes(at location, mems string) ([]change.FileChange, error) {
	_, now, err := g.fs.effective(at.dir)
	if err != nil {
		return nil, err
	}

	has, err := parseList(now)
	if err != nil {
		return nil, err
	}

	more, err := parseList(mems)
	if err != nil {
		return nil, err
	}

	var changes []change.FileChange
	if g.fs.version == 1 {
		migrates, err := readValue(filepath.Join(at.dir, "cpuset.memory_migrate"))
		if err != nil {
			return nil, err
		}
		if migrates != "0" {
			changes = append(changes, at.file("cpuset.memory_migrate", "0"))
		}
	}

	if !more.within(has) {
		changes = append(changes, at.file("cpuset.mems", slices.Concat(has, more).normalize().String()))
	}
	return changes, nil
}

// Allowed returns the parent's CPUs and memory nodes, which limit this cgroup's cpuset. cgroup v1
// removes offline CPUs from every cpuset, but adds CPUs that come online only to the root
// (kernel/cgroup/cpuset.c).
func (g *Group) Allowed() (cpus, mems string, err error) {
	_, over, err := g.enclosing("cpuset", g.locations[g.controllerKey("cpuset")])
	if err == nil {
		cpus, mems, err = g.fs.allowed(over)
	}
	if err != nil {
		return "", "", fmt.Errorf("read the cpuset of the parent of cgroup %q: %w", g.Path(), g.goneOr(err))
	}
	return cpus, mems, nil
}

// allowed returns the effective cpuset of the nearest ancestor that has one.
func (f *FS) allowed(over []location) (cpus, mems string, err error) {
	for _, p := range over {
		cpus, mems, err = f.effective(p.dir)
		if !errors.Is(err, os.ErrNotExist) {
			return cpus, mems, err
		}
	}
	return "", "", cpusetMissing(err)
}

// pinValue returns the list to write. It rejects a list that the parent does not allow, which cgroup v2
// would silently override. An empty list inherits from the parent on v2. On v1 it is replaced by the
// parent's list.
func (g *Group) pinValue(what, want, allowed, parent string) (string, error) {
	l, err := parseList(want)
	if err != nil {
		return "", fmt.Errorf("%s: %w", what, err)
	}

	all, err := parseList(allowed)
	if err != nil {
		return "", fmt.Errorf("%s allowed by %q: %w", what, parent, err)
	}
	if len(l) == 0 {
		if g.fs.version == 1 {
			return all.String(), nil
		}
		return "", nil
	}

	if !l.within(all) {
		return "", fmt.Errorf("%s %q are not all allowed by the parent cgroup %q, which has %q", what, l, parent, all)
	}
	return l.String(), nil
}

func cpusetMissing(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("the cpuset controller is not enabled for this cgroup, and Mooring does not enable controllers: %w", err)
	}
	return err
}
