package isolation

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// A pod stays a client for clientFor, because it may connect only now and then. Others are checked after strangerFor.
const (
	clientFor   = 10 * time.Minute
	strangerFor = 5 * time.Second
)

type relation struct{ pod, database string }

type verdict struct {
	client  bool
	expires time.Time
}

type connection struct {
	local, remote netip.AddrPort
	inode         string
}

// IsClient implements neighbor.Node.
func (n *node) IsClient(podUID, databaseUID string) bool {
	key := relation{podUID, databaseUID}
	v, known := n.clients[key]
	if !known {
		v = verdict{false, n.snap.Time.Add(strangerFor)}
		if n.reaches(podUID, databaseUID, map[string]bool{}) || n.mayUseRemoteGateway(podUID, databaseUID) {
			v = verdict{true, n.snap.Time.Add(clientFor)}
		}
		n.clients[key] = v
	}
	return v.client
}

// reaches reports whether a pod is connected to a server in another, directly or through the node's gateways.
func (n *node) reaches(from, to string, visited map[string]bool) bool {
	visited[from] = true
	for i := range n.snap.Instances {
		in := &n.snap.Instances[i].Instance
		if in.PodUID != to && (!in.Engine.Gateway() || visited[in.PodUID]) {
			continue
		}
		if n.connected(from, in) && (in.PodUID == to || n.reaches(in.PodUID, to, visited)) {
			return true
		}
	}
	return false
}

// mayUseRemoteGateway reports whether an application has a connection that leaves the node, to a port on which a
// gateway of the database would listen. Where it ends is unknown, because a Service hides the address.
func (n *node) mayUseRemoteGateway(podUID, databaseUID string) bool {
	db := n.instances[databaseUID]
	if db == nil || n.instances[podUID] != nil { // a replica connects to such a port too
		return false
	}

	ports := append(slices.Clone(db.Ports), db.Engine.Traits().Port)
	for _, e := range state.Engines() {
		if e.Engine.Gateway() && e.Wire == db.Engine.Wire() {
			ports = append(ports, e.Engine.Traits().Port)
		}
	}

	return n.hasConnection(n.processes(n.cgroups[podUID]), func(c connection) bool {
		return slices.Contains(ports, c.remote.Port()) && !c.remote.Addr().IsLoopback() && !n.endsOnNode(c)
	})
}

// endsOnNode reports whether one of the node's servers has the other end of a connection.
func (n *node) endsOnNode(c connection) bool {
	for i := range n.snap.Instances {
		for _, other := range n.connections(strconv.Itoa(n.snap.Instances[i].MainPID)) {
			if other.remote == c.local || other.local == c.remote {
				return true
			}
		}
	}
	return false
}

// connected compares both ends, because a Service rewrites the destination and masquerading rewrites the source.
func (n *node) connected(podUID string, server *state.Instance) bool {
	pids := n.processes(n.cgroups[podUID])
	serverPID := strconv.Itoa(server.MainPID)
	if len(pids) == 0 {
		return false
	}

	together := n.netns(pids[0]) == n.netns(serverPID)
	private := n.hasOwnNetwork(pids)
	ends := map[netip.AddrPort]bool{}
	addresses := map[netip.Addr]bool{}
	for _, c := range n.connections(serverPID) {
		if slices.Contains(server.Ports, c.local.Port()) && (together || !c.remote.Addr().IsLoopback()) {
			ends[c.local] = true
			ends[c.remote] = true
			addresses[c.remote.Addr()] = true
		}
	}

	return n.hasConnection(pids, func(c connection) bool {
		return ends[c.local] || ends[c.remote] || private && addresses[c.local.Addr()]
	})
}

// hasOwnNetwork reports whether a pod's processes share their network namespace with neither the host nor the agent.
func (n *node) hasOwnNetwork(pids []string) bool {
	return !slices.Contains([]string{n.netns("1"), n.netns("self")}, n.netns(pids[0]))
}

// hasConnection reports whether a matching connection belongs to the processes of a pod.
func (n *node) hasConnection(pids []string, match func(connection) bool) bool {
	if len(pids) == 0 {
		return false
	}
	sockets := map[string]bool{}
	for _, c := range n.connections(pids[0]) {
		if match(c) {
			sockets["socket:["+c.inode+"]"] = true
		}
	}
	holds := func(pid string) bool { return n.holds(pid, sockets) }
	return len(sockets) > 0 && (n.hasOwnNetwork(pids) || slices.ContainsFunc(pids, holds))
}

// holds reports whether a process has one of the files open.
func (n *node) holds(pid string, files map[string]bool) bool {
	links, _ := filepath.Glob(filepath.Join(n.host.ProcRoot(), pid, "fd/*")) // the pattern is valid
	return slices.ContainsFunc(links, func(link string) bool {
		target, err := os.Readlink(link)
		return err == nil && files[target]
	})
}

func (n *node) netns(pid string) string {
	name, _ := os.Readlink(filepath.Join(n.host.ProcRoot(), pid, "ns/net")) // empty after its exit
	return name
}

// connections lists the TCP connections in the namespace of a process, including recently closed ones.
func (n *node) connections(pid string) []connection {
	namespace := n.netns(pid)
	all, read := n.tcp[namespace]
	if read {
		return all
	}

	number, _ := strconv.Atoi(pid)
	sockets, _ := proc.Sockets(n.host.ProcRoot(), number, proc.AnyState&^proc.Listening) // none after its exit
	for _, s := range sockets {
		all = append(all, connection{s.Local, s.Remote, strconv.FormatUint(s.Inode, 10)})
	}

	n.tcp[namespace] = all
	return all
}
