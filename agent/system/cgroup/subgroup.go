package cgroup

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// With the systemd driver, crun runs a container in the subgroup "container" of its scope, and can write
// the limits to both. A Group refers to the subgroup, which contains the processes. The scope's limits
// are kept in sync with it.

// ContainerPath returns the scope if cgroup is crun's subgroup, and cgroup otherwise. It accepts paths and directories.
func ContainerPath(cgroup string) string {
	if scope, ok := strings.CutSuffix(cgroup, "/container"); ok && strings.HasSuffix(scope, ".scope") {
		return scope
	}
	return cgroup
}

// PodPath returns the parent of a container's cgroup, skipping the scope of crun's subgroup.
func PodPath(cgroup string) string { return path.Dir(ContainerPath(cgroup)) }

// enclosing returns a cgroup's ancestors, nearest first, in two parts: the scope around crun's subgroup
// (if any), and the cgroups above the container.
func (g *Group) enclosing(controller string, at location) (scope, over []location, err error) {
	over, err = g.ancestors(g.controllerKey(controller), at)
	if err != nil || ContainerPath(at.path) == at.path {
		return nil, over, err
	}
	return over[:1], over[1:], nil
}

// containerCPULimit returns the CPU limit in dir, or that of its scope if that is lower.
func (f *FS) containerCPULimit(dir string) (cpuLimit, error) {
	own, err := f.readCPULimit(dir)
	if err != nil || ContainerPath(dir) == dir {
		return own, err
	}
	scope, err := f.readCPULimit(ContainerPath(dir))
	if above(own.millicores(), scope.millicores()) {
		return scope, err
	}
	return own, err
}

// containerMemoryLimit returns the memory limit in dir, or that of its scope if that is lower.
func (f *FS) containerMemoryLimit(dir string) (int64, error) {
	own, err := f.readMemoryLimit(dir)
	if err != nil || ContainerPath(dir) == dir {
		return own, err
	}
	scope, err := f.readMemoryLimit(ContainerPath(dir))
	if above(own, scope) {
		return scope, err
	}
	return own, err
}

// PlanScopeCpusets returns the writes that must precede files so that the scope of crun's subgroup allows the new
// cpuset. The scope is only widened, which migrates no memory and keeps every rollback valid.
func PlanScopeCpusets(files []change.FileChange) ([]change.FileChange, error) {
	var plan []change.FileChange
	for _, c := range files {
		dir := filepath.Dir(c.Path)
		file := filepath.Base(c.Path)
		scope := ContainerPath(dir)
		if scope == dir || file != "cpuset.cpus" && file != "cpuset.mems" {
			continue
		}

		has, err := readList(filepath.Join(scope, file))
		if err != nil {
			return nil, gone(err)
		}
		if len(has) == 0 {
			continue // the scope inherits the pod's cpuset
		}

		want, err := parseList(c.New)
		if c.New == "" {
			want, err = readList(filepath.Join(filepath.Dir(scope), file+".effective"))
		}
		if err != nil {
			return nil, err
		}
		if want.within(has) {
			continue
		}

		id, err := inode(scope)
		if err != nil {
			return nil, err
		}
		plan = append(plan, location{dir: scope, id: id}.file(file, slices.Concat(has, want).normalize().String()))
	}
	return plan, nil
}

func readList(name string) (list, error) {
	text, err := readValue(name)
	if err != nil {
		return nil, err
	}
	return parseList(text)
}
