package discovery

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// maxSubgroups limits how many cgroups are visited below an instance's cgroup.
const maxSubgroups = 256

// v1Controllers returns the cgroup v1 controllers that the agent uses.
func v1Controllers() []string {
	return []string{"cpu", "cpuset", "memory", "freezer", "blkio", "pids"}
}

// membership lists the cgroups of a process, from /proc/PID/cgroup.
type membership struct {
	// unified is the cgroup v2 path, or "".
	unified string
	// controllers holds the path in each version 1 hierarchy, by controller.
	controllers map[string]string
}

// parseMembership reads "hierarchy:controllers:path" lines, see cgroups(7).
// The path may hold colons.
func parseMembership(data []byte) (membership, error) {
	m := membership{controllers: make(map[string]string)}
	for line := range bytes.Lines(data) {
		text := strings.TrimSuffix(string(line), "\n")
		if text == "" {
			continue
		}

		parts := strings.SplitN(text, ":", 3)
		if len(parts) != 3 || !strings.HasPrefix(parts[2], "/") {
			return membership{}, fmt.Errorf("cgroup line %q is not hierarchy:controllers:path", text)
		}
		if parts[0] == "0" && parts[1] == "" {
			m.unified = parts[2]
			continue
		}

		for _, controller := range strings.Split(parts[1], ",") {
			m.controllers[controller] = parts[2]
		}
	}
	return m, nil
}

// hierarchy is the node's cgroup set-up.
type hierarchy struct {
	root string
	// version is 2 when the version 2 hierarchy has the memory controller.
	version int
	// unified is the mount point of version 2; set for version 2 only.
	unified string
}

// readHierarchy finds out which hierarchy has the memory controller. On a
// hybrid node version 2 is mounted without controllers, for systemd's own use.
func readHierarchy(root string) (hierarchy, error) {
	for _, dir := range []string{root, filepath.Join(root, "unified")} {
		data, err := safefile.ReadKernelFile(filepath.Join(dir, "cgroup.controllers"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return hierarchy{}, fmt.Errorf("read cgroup controllers: %w", err)
		}
		if slices.Contains(strings.Fields(string(data)), "memory") {
			return hierarchy{root: root, version: 2, unified: dir}, nil
		}
	}

	if _, err := os.Stat(filepath.Join(root, "memory")); err != nil {
		return hierarchy{}, fmt.Errorf("neither cgroup version at %q has the memory controller: mount the cgroup file systems there, or boot without cgroup_disable=memory: %w", root, err)
	}
	return hierarchy{root: root, version: 1}, nil
}

// dir returns the directory of a path in a controller's hierarchy. On version 2
// the controller does not matter.
func (h hierarchy) dir(controller, path string) string {
	if h.version == 2 {
		return h.unified + path
	}
	return h.root + "/" + controller + path
}

// main returns the path that identifies a process's cgroup, which is its path for the memory controller.
func (h hierarchy) main(m membership) (string, error) {
	path := m.unified
	if h.version == 1 {
		path = m.controllers["memory"]
	}
	if path == "" {
		return "", errors.New("the process is not in a cgroup with the memory controller")
	}
	if slices.Contains(strings.Split(path, "/"), "..") {
		return "", fmt.Errorf("cgroup %q is outside the agent's cgroup namespace: run the agent in the host's cgroup namespace", path)
	}
	return path, nil
}

// inode returns the inode number of a cgroup's directory in the memory hierarchy.
func (h hierarchy) inode(path string) (uint64, error) {
	fi, err := os.Stat(h.dir("memory", path))
	if err != nil {
		return 0, err
	}
	st, ok := fi.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, fmt.Errorf("stat %q gave no inode number", path)
	}
	return st.Ino, nil
}

func (h hierarchy) exists(path string) bool {
	_, err := h.inode(path)
	return err == nil
}

// members returns the sorted PIDs in a cgroup and its descendants. PID 0 is a process outside the
// agent's PID namespace. For the root cgroup, descendants are excluded because they cover the whole
// node.
func (h hierarchy) members(controller, path string) ([]int, error) {
	if path == "/" {
		return cgroup.ProcsIn(h.dir(controller, path))
	}
	return cgroup.ProcsBelow(h.dir(controller, path), maxSubgroups)
}

// resolve converts a membership to a state.Cgroup. It does not set Shared. Paths includes every cgroup
// v1 controller, and ownPaths filters them later.
func (h hierarchy) resolve(m membership) (state.Cgroup, error) {
	path, err := h.main(m)
	if err != nil {
		return state.Cgroup{}, err
	}

	id, err := h.inode(path)
	if err != nil {
		return state.Cgroup{}, fmt.Errorf("stat cgroup %q: %w", path, err)
	}

	cg := state.Cgroup{Version: h.version, Path: path, ID: id}
	if h.version == 1 {
		cg.Paths = make(map[string]string)
		for _, c := range v1Controllers() {
			if p, ok := m.controllers[c]; ok {
				cg.Paths[c] = p
			}
		}
	}
	return cg, nil
}

// ContainerID returns the container ID in a cgroup path, or "". Runtimes use 64 hexadecimal digits,
// either alone or as "docker-<id>.scope", "cri-containerd-<id>.scope", "crio-<id>.scope" or
// "libpod-<id>.scope".
func ContainerID(path string) string {
	elems := strings.Split(Requested(path), "/")
	for _, elem := range slices.Backward(elems) {
		name := strings.TrimSuffix(elem, ".scope")
		if i := strings.LastIndexByte(name, '-'); i >= 0 {
			name = name[i+1:]
		}
		if len(name) == 64 && strings.Trim(name, "0123456789abcdef") == "" {
			return name
		}
	}
	return ""
}

// displayName returns a short name for a cgroup: its container ID, systemd unit or last path element.
func displayName(path string) string {
	if id := ContainerID(path); id != "" {
		return id[:12]
	}
	elems := strings.Split(path, "/")
	for _, elem := range slices.Backward(elems) {
		if strings.HasSuffix(elem, ".service") || strings.HasSuffix(elem, ".scope") {
			return elem
		}
	}
	return filepath.Base(path)
}
