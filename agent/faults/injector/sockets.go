package injector

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// connection is one end of a TCP connection.
type connection struct{ local, remote netip.AddrPort }

// socketTable holds the sockets of an instance's network namespace.
type socketTable struct {
	// open is false for a connection that has closed. The kernel lists one of its ends for another minute.
	open map[connection]bool
	// listening has the user ID of each port that other hosts can connect to.
	listening map[uint16]string
	// clientUsers has the user IDs with an open connection to one of the server's port numbers.
	clientUsers map[string]bool
	// unixClients counts the connections to the server's Unix socket.
	unixClients int
}

// readSockets omits the connections of the agent's own probe.
func readSockets(procRoot string, in *state.Instance) (socketTable, error) {
	t := socketTable{open: map[connection]bool{}, listening: map[uint16]string{}, clientUsers: map[string]bool{}}
	sockets, err := proc.Sockets(procRoot, in.MainPID, proc.AnyState)
	if err != nil {
		return t, err
	}
	own := ownFiles(procRoot)
	var probes []connection
	for _, s := range sockets {
		c := connection{s.Local, s.Remote}
		user := fmt.Sprint(s.UID)
		switch {
		case own[fmt.Sprintf("socket:[%d]", s.Inode)]:
			probes = append(probes, connection{c.remote, c.local})
		case s.State != proc.Listening:
			t.open[c] = s.State == proc.Established
			if t.open[c] && slices.Contains(in.Ports, c.remote.Port()) {
				t.clientUsers[user] = true
			}
		case !c.local.Addr().IsLoopback():
			t.listening[c.local.Port()] = user
		}
	}
	for _, c := range probes {
		delete(t.open, c)
	}

	local, _ := proc.UnixSockets(procRoot, in.MainPID) // they can be disabled
	for _, s := range local {
		if s.Connected && s.Path != "" && isServerSocket(in, filepath.Base(s.Path)) {
			t.unixClients++
		}
	}
	return t, nil
}

// ownFiles returns the names of the agent's open files.
func ownFiles(procRoot string) map[string]bool {
	own := map[string]bool{}
	links, _ := filepath.Glob(filepath.Join(procRoot, "self/fd/*")) // the pattern is valid
	for _, link := range links {
		if name, err := os.Readlink(link); err == nil {
			own[name] = true
		}
	}
	return own
}

// isServerSocket recognizes names such as .s.PGSQL.5432, and in a pod also mysqld.sock and redis.sock.
func isServerSocket(in *state.Instance, name string) bool {
	wire := string(in.Engine.Wire())
	return !in.HostNetwork && wire != "" && strings.HasPrefix(name, wire) ||
		slices.ContainsFunc(in.Ports, func(port uint16) bool { return name == fmt.Sprint(".s.PGSQL.", port) })
}
