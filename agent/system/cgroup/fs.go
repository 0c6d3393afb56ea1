package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/containerd/cgroups/v3"
)

// ErrGone means that a cgroup was removed, or was recreated under the same name.
var ErrGone = errors.New("cgroup is gone")

// FS is one mounted cgroup file system tree.
type FS struct {
	root string
	mode cgroups.CGMode
	// version is the cgroup version of the cpu and memory controllers. tree is the cgroup v2 root.
	version int
	tree    string
}

// New detects the cgroup layout at root, normally "/sys/fs/cgroup": v2 only (unified), v1 with one
// directory per controller (legacy), or v1 with v2 in the subdirectory "unified" (hybrid).
func New(root string) (*FS, error) {
	f := &FS{root: filepath.Clean(root)}
	if isFile(filepath.Join(f.root, "cgroup.controllers")) {
		f.mode = cgroups.Unified
		f.version = 2
		f.tree = f.root
		return f, nil
	}

	f.mode = cgroups.Legacy
	if unified := filepath.Join(f.root, "unified"); isFile(filepath.Join(unified, "cgroup.controllers")) {
		f.mode = cgroups.Hybrid
		f.tree = unified
	}

	cpu1 := f.mounted("cpu")
	mem1 := f.mounted("memory")
	if cpu1 && mem1 {
		f.version = 1
		return f, nil
	}
	if f.mode == cgroups.Legacy && !cpu1 && !mem1 {
		return nil, fmt.Errorf("no cgroup controllers at %q: mount the host's cgroup file system there", root)
	}

	// A controller belongs to only one hierarchy. If cpu and memory are not both in v1, they must both
	// be in v2.
	if f.mode == cgroups.Hybrid && !cpu1 && !mem1 {
		have, err := readWords(filepath.Join(f.tree, "cgroup.controllers"))
		if err != nil {
			return nil, err
		}
		if slices.Contains(have, "cpu") && slices.Contains(have, "memory") {
			f.version = 2
			return f, nil
		}
	}
	return nil, fmt.Errorf("the cpu and memory cgroup controllers at %q use different cgroup versions", root)
}

// Version returns the cgroup version of the cpu and memory controllers: 1 or 2.
func (f *FS) Version() int { return f.version }

// Mode returns "unified", "hybrid" or "legacy".
func (f *FS) Mode() string {
	switch f.mode {
	case cgroups.Unified:
		return "unified"
	case cgroups.Hybrid:
		return "hybrid"
	default:
		return "legacy"
	}
}

// mounted reports whether a cgroup v1 controller is mounted under its own name. All distributions do
// this, using symbolic links if controllers share a mount.
func (f *FS) mounted(controller string) bool {
	return isFile(filepath.Join(f.root, controller, "cgroup.procs"))
}

// hierarchy returns the root directory of the hierarchy of a controller.
func (f *FS) hierarchy(controller string) string {
	if f.version == 2 {
		return f.tree
	}
	return filepath.Join(f.root, controller)
}

// Open returns the existing cgroup at the given paths from /proc/PID/cgroup. The keys are controller
// names on cgroup v1 (cpu and memory are required) and "" on v2. The root cgroup is rejected, because it
// covers the whole node. On v1, other controllers such as cpuset may be at the root, and are then
// read-only.
func (f *FS) Open(paths map[string]string) (*Group, error) {
	required := []string{"memory", "cpu"}
	if f.version == 2 {
		required = []string{""}
	}

	g := &Group{fs: f, locations: make(map[string]location, len(paths))}
	for _, controller := range required {
		p, ok := paths[controller]
		if !ok {
			return nil, fmt.Errorf("open cgroup: no path %sgiven", forController(controller))
		}
		if p == "/" {
			return nil, fmt.Errorf("open cgroup: the path %sis %q, the node's root cgroup, which Mooring never changes",
				forController(controller), p)
		}
	}

	for controller, p := range paths {
		if !f.uses(controller) {
			continue
		}
		at, err := f.locate(controller, p)
		if err != nil {
			return nil, fmt.Errorf("open cgroup %s%q: %w", forController(controller), p, err)
		}
		g.locations[controller] = at
	}

	f.findCPUAcct(g)
	return g, nil
}

// uses reports whether Open needs the path of this controller. It excludes unused controllers and, on a
// hybrid system, the other cgroup version.
func (f *FS) uses(controller string) bool {
	if f.version == 2 {
		return controller == ""
	}
	switch controller {
	case "cpu", "cpuacct", "cpuset", "memory", "freezer", "pids", "blkio":
		return true
	}
	return false
}

// findCPUAcct locates the cpuacct cgroup if no path was given for it. It normally has the same path as the
// cpu cgroup. Without it, Stat omits only the CPU time.
func (f *FS) findCPUAcct(g *Group) {
	if _, ok := g.locations["cpuacct"]; ok || f.version == 2 {
		return
	}
	if at, err := f.locate("cpuacct", g.locations["cpu"].path); err == nil {
		g.locations["cpuacct"] = at
	}
}

func forController(controller string) string {
	if controller == "" {
		return ""
	}
	return "for " + controller + " "
}

// Dirs converts cgroup paths, as passed to Open, to directories with the same keys. It does not check
// whether the cgroups still exist.
func (f *FS) Dirs(paths map[string]string) map[string]string {
	dirs := make(map[string]string, len(paths))
	for controller, p := range paths {
		if path.IsAbs(p) && path.Clean(p) == p && (f.version == 1 || controller == "") {
			dirs[controller] = filepath.Join(f.hierarchy(controller), p)
		}
	}
	return dirs
}

// location is one directory of a cgroup file system.
type location struct {
	dir  string // absolute
	path string // below the hierarchy's root, beginning with "/"
	id   uint64 // inode number
}

func (f *FS) locate(controller, p string) (location, error) {
	if slices.Contains(strings.Split(p, "/"), "..") {
		return location{}, errors.New(
			`path contains "..", so it is outside the agent's cgroup namespace; run the agent in the host's cgroup namespace`)
	}
	if !path.IsAbs(p) || path.Clean(p) != p {
		return location{}, errors.New("path is not absolute and clean")
	}

	at := location{dir: filepath.Join(f.hierarchy(controller), p), path: p}
	dir := at.dir
	if p == "/" {
		dir += "/" // follows a link: systemd mounts cpu as "cpu,cpuacct"
	}

	id, err := inode(dir)
	if err != nil {
		return location{}, err
	}

	at.id = id
	return at, nil
}

// inode returns the inode number of a directory, which is its cgroup id.
func inode(dir string) (uint64, error) {
	info, err := os.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("%w: %s", ErrGone, dir)
	}
	if err != nil {
		return 0, err
	}

	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok || !info.IsDir() {
		return 0, fmt.Errorf("%s is not a directory", dir)
	}
	return st.Ino, nil
}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}
