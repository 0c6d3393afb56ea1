package discovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxAncestors limits the walk up the process tree. Processes can start and exit during the walk, so the
// chain of parents may be inconsistent.
const maxAncestors = 64

// instance builds the instance for a server. If whole is set, all processes in the cgroup belong to the
// instance. An error may only mean that the server has exited.
func (v *view) instance(srv server, whole bool) (state.Instance, error) {
	in := state.Instance{
		Engine: srv.engine, Cgroup: srv.cgroup, MainPID: srv.pid,
		Ports: append([]uint16{}, srv.ports...),
		NetNS: srv.netns, HostNetwork: srv.netns == v.hostNetNS, HostLink: v.link(srv),
	}
	var err error

	in.ClientPort, err = v.clientPort(srv)
	if err != nil {
		return state.Instance{}, err
	}

	if !srv.engine.Gateway() {
		in.DataDir, in.DataDevice, err = v.dataDir(srv)
		if err != nil {
			return state.Instance{}, err
		}
	}
	st, err := v.stat(srv.pid)
	if err != nil {
		return state.Instance{}, err
	}
	in.MainStarted = st.start
	f, err := v.family(srv, whole)
	if err != nil {
		return state.Instance{}, err
	}
	in.PIDs, in.Cgroup.Shared = f.partition()
	in.Cgroup.Paths = f.ownPaths(in.Cgroup.Shared == "")
	return in, nil
}

// clientPort returns the client port of an engine that has only one, or 0 if it is unknown.
func (v *view) clientPort(srv server) (uint16, error) {
	if !srv.engine.HasPortFlag() {
		return 0, nil
	}
	args, err := v.proc.args(srv.pid)
	if port := cmp.Or(srv.engine.PortInArgs(args), srv.engine.Traits().Port); slices.Contains(srv.ports, port) {
		return port, err
	}
	return 0, err
}

// family separates an instance's processes from other processes in its cgroup.
type family struct {
	*view
	srv server
	// whole is true if all processes in the cgroup belong to the instance.
	whole bool
	// servers is the number of known servers in the cgroup or below it.
	servers int
	// pids are the processes in the cgroup and below it, ascending.
	pids    []int
	members map[int]bool
	// ancestors contains the server's ancestors within the cgroup. top is the highest of them, or the
	// server itself.
	ancestors map[int]bool
	top       int
	// unreadable is the error from listing pids.
	unreadable error
}

func (v *view) family(srv server, whole bool) (*family, error) {
	f := &family{
		view: v, srv: srv, whole: whole,
		ancestors: make(map[int]bool), top: srv.pid,
	}
	path := srv.cgroup.Path
	for _, other := range v.servers {
		// To a database, a gateway is a process like any other.
		if isAtOrBelow(other.cgroup.Path, path) && (srv.engine.Gateway() || !other.engine.Gateway()) {
			f.servers++
		}
	}

	pids, err := v.membersWithoutHelpers("memory", path)
	if vanished(err) {
		return nil, err
	}

	f.pids = pids
	f.unreadable = err
	f.members = make(map[int]bool, len(pids))
	for _, pid := range pids {
		f.members[pid] = true
	}

	for range maxAncestors {
		st, err := v.stat(f.top)
		if err != nil || st.parent == 0 || !f.members[st.parent] {
			break
		}
		f.top = st.parent
		f.ancestors[f.top] = true
	}
	return f, nil
}

// membersWithoutHelpers returns the processes in a cgroup and its descendants, except the agent's helper
// processes.
func (v *view) membersWithoutHelpers(controller, path string) ([]int, error) {
	dir := v.groups.dir(controller, path)
	if pids, ok := v.groupPIDs[dir]; ok {
		return pids, nil
	}
	pids, err := v.groups.members(controller, path)
	if err == nil {
		v.groupPIDs[dir] = slices.DeleteFunc(pids, v.opts.Guest)
	}
	return v.groupPIDs[dir], err
}

// isAtOrBelow reports whether a cgroup path is dir or in the tree below it.
func isAtOrBelow(path, dir string) bool {
	rest, ok := strings.CutPrefix(path, strings.TrimSuffix(dir, "/"))
	return path == dir || ok && strings.HasPrefix(rest, "/")
}

// partition returns the instance's processes and why the cgroup is shared, "" if
// it is not.
func (f *family) partition() (own []int, shared string) {
	var others []int
	path := f.srv.cgroup.Path
	if f.unreadable != nil {
		return []int{f.srv.pid}, fmt.Sprintf("cannot list the processes in cgroup %q: %v", path, f.unreadable)
	}

	for _, pid := range f.pids {
		if pid == 0 {
			others = append(others, 0)
			continue
		}
		if _, err := f.stat(pid); err != nil {
			continue // the process has exited
		}
		if f.owns(pid) {
			own = append(own, pid)
		} else {
			others = append(others, pid)
		}
	}

	if !f.members[f.srv.pid] {
		own = []int{f.srv.pid} // the server exited or changed its cgroup during the scan
	}

	switch {
	case path == "/":
		shared = "the server runs in the node's root cgroup: run it as a service or in a container"
	case f.servers > 1:
		shared = fmt.Sprintf("%d database servers run in cgroup %q: give each server its own cgroup", f.servers, path)
	case len(others) > 0:
		shared = fmt.Sprintf("cgroup %q also contains %s: run the server as a service or in its own container", path, f.describe(others))
	case !f.members[f.srv.pid]:
		shared = fmt.Sprintf("process %d is no longer in cgroup %q", f.srv.pid, path)
	}
	return own, shared
}

// owns reports whether a process in the cgroup belongs to the instance.
func (f *family) owns(pid int) bool {
	if f.descends(pid) {
		return true
	}
	if f.servers > 1 || f.srv.cgroup.Path == "/" {
		return false
	}
	if f.whole || f.ancestors[pid] {
		return f.members[pid]
	}
	// An exec session, such as a health check, descends from the container runtime instead of the
	// container's first process.
	return ContainerID(f.srv.cgroup.Path) != "" && f.members[pid] && f.topOf(pid) != f.top
}

// descends reports whether a process is the server or one of its descendants. Nested servers and their
// descendants are excluded.
func (f *family) descends(pid int) bool {
	for range maxAncestors {
		if f.mains[pid] || pid == f.srv.pid {
			return pid == f.srv.pid
		}
		st, err := f.stat(pid)
		if err != nil || st.parent == 0 {
			return false
		}
		pid = st.parent
	}
	return false
}

// topOf returns the furthest ancestor of a process within the cgroup.
func (f *family) topOf(pid int) int {
	for range maxAncestors {
		st, err := f.stat(pid)
		if err != nil || !f.members[st.parent] {
			break
		}
		pid = st.parent
	}
	return pid
}

// describe names processes for a message.
func (f *family) describe(pids []int) string {
	if pids[0] == 0 {
		return "processes the agent cannot see (run it in the host's pid namespace)"
	}
	name := "process " + fmt.Sprint(pids[0])
	if st, err := f.stat(pids[0]); err == nil {
		name = fmt.Sprintf("%s (%q)", name, st.comm)
	}
	if len(pids) > 1 {
		return fmt.Sprintf("%s and %d more processes that do not belong to the server", name, len(pids)-1)
	}
	return name + ", which does not belong to the server"
}

// ownPaths returns the cgroup v1 paths that the instance does not share, by controller. systemd creates
// a cgroup only for the controllers that a unit uses. For other controllers, the process stays in a
// parent or the root cgroup. If check is false, only root cgroups are omitted. The result is nil on
// cgroup v2.
func (f *family) ownPaths(check bool) map[string]string {
	if f.srv.cgroup.Paths == nil {
		return nil
	}
	out := make(map[string]string)
	for controller, path := range f.srv.cgroup.Paths {
		if path != "/" && (controller == "memory" || !check || f.isExclusive(controller, path)) {
			out[controller] = path
		}
	}
	return out
}

// serverGroup is a server's cgroup for one cgroup v1 controller. whole is as in family.
type serverGroup struct {
	server           *knownProcess
	controller, path string
	whole            bool
}

// isExclusive is ownsAll for a server that has its memory cgroup to itself. Runtimes and systemd move a process into
// all cgroups of the same path together, so only a full scan lists the others again.
func (f *family) isExclusive(controller, path string) bool {
	key := serverGroup{f.table[f.srv.pid], controller, path, f.whole}
	if !f.exclusive[key] || path != f.srv.cgroup.Path {
		f.exclusive[key] = f.ownsAll(controller, path)
	}
	return f.exclusive[key]
}

// ownsAll reports whether all processes in a controller's cgroup belong to the instance.
func (f *family) ownsAll(controller, path string) bool {
	pids, err := f.membersWithoutHelpers(controller, path)
	if err != nil {
		return false
	}

	found := false
	for _, pid := range pids {
		if pid == 0 {
			return false
		}
		if _, err := f.stat(pid); err == nil && !f.owns(pid) {
			return false
		}
		found = found || pid == f.srv.pid
	}
	return found
}
