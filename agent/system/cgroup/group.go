package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path"
	"path/filepath"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Group is one existing cgroup. It is immutable; when the cgroup disappears,
// its methods return ErrGone.
type Group struct {
	fs        *FS
	locations map[string]location // by controller; "" on cgroup v2
}

// ID returns the inode number of the cgroup's directory. On cgroup v1, that is the memory controller's
// directory. On v2, the ID equals the result of bpf_get_current_cgroup_id.
func (g *Group) ID() uint64 { return g.main().id }

// Path returns the path below the hierarchy's root.
func (g *Group) Path() string { return g.main().path }

func (g *Group) main() location {
	if g.fs.version == 2 {
		return g.locations[""]
	}
	return g.locations["memory"]
}

// Procs returns the sorted PIDs of the cgroup and its descendants.
func (g *Group) Procs() ([]int, error) {
	if err := g.check(); err != nil {
		return nil, err
	}
	controller := ""
	if g.fs.version == 1 {
		controller = "memory"
	}
	return g.procs(controller)
}

// check returns ErrGone if the cgroup was removed or recreated since Open.
func (g *Group) check() error {
	at := g.main()
	id, err := inode(at.dir)
	if err != nil {
		return err
	}
	if id != at.id {
		return fmt.Errorf("%w: it was recreated at %s", ErrGone, at.dir)
	}
	return nil
}

func (g *Group) procs(controller string) ([]int, error) {
	pids, err := ProcsBelow(g.locations[controller].dir, math.MaxInt)
	if err != nil {
		return nil, fmt.Errorf("list the processes of cgroup %q: %w", g.Path(), gone(err))
	}
	return pids, nil
}

// changeable returns a controller's directory if it is safe to change: it is not the root cgroup and
// contains only the instance's processes.
func (g *Group) changeable(controller string) (location, error) {
	if err := g.check(); err != nil {
		return location{}, err
	}
	if g.fs.version == 2 {
		return g.main(), nil
	}

	at, ok := g.locations[controller]
	if !ok {
		return location{}, fmt.Errorf("cgroup %q has no %s controller", g.Path(), controller)
	}
	if at.path == "/" {
		return location{}, fmt.Errorf("the %s cgroup of %q is the node's root cgroup, which Mooring never changes",
			controller, g.Path())
	}
	return at, g.checkExclusive(controller, at)
}

// checkExclusive returns an error if a v1 controller's cgroup contains processes outside the instance's memory
// cgroup. The v1 hierarchies are independent, and systemd lets services share a cgroup in hierarchies
// that it does not need. The check is retried because processes may start or exit during it.
func (g *Group) checkExclusive(controller string, at location) error {
	if controller == "memory" {
		return nil
	}

	var foreignPID int
	for range 3 {
		theirs, err := g.procs(controller)
		if err != nil {
			return err
		}

		ours, err := g.procs("memory")
		if err != nil {
			return err
		}

		i := slices.IndexFunc(theirs, func(pid int) bool { return !slices.Contains(ours, pid) })
		if i < 0 {
			return nil
		}
		foreignPID = theirs[i]
	}

	return fmt.Errorf("cannot change the %s cgroup %q: it also contains processes outside the memory cgroup %q (pid %d)",
		controller, at.path, g.Path(), foreignPID)
}

// controllerKey returns the map key for a controller: its name on cgroup v1, "" on v2.
func (g *Group) controllerKey(controller string) string {
	if g.fs.version == 2 {
		return ""
	}
	return controller
}

// ancestors returns the ancestor cgroups with their inode numbers, from the parent up to the root.
func (g *Group) ancestors(controller string, at location) ([]location, error) {
	var above []location
	for p := at.path; p != "/"; {
		p = path.Dir(p)
		a, err := g.fs.locate(controller, p)
		if err != nil {
			return nil, err
		}
		above = append(above, a)
	}
	return above, nil
}

// file returns a change that writes value to the named control file.
func (p location) file(name, value string) change.FileChange {
	return change.FileChange{Path: filepath.Join(p.dir, name), CgroupID: p.id, New: value}
}

// gone wraps ENOENT and ENODEV, which both indicate a removed cgroup, in ErrGone. It returns other
// errors unchanged.
func gone(err error) error {
	if err != nil && (errors.Is(err, fs.ErrNotExist) || isNoDevice(err)) {
		return fmt.Errorf("%w: %w", ErrGone, err)
	}
	return err
}
