package usage

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// socket contains the identity and TCP statistics of one connection.
type socket struct {
	cookie        uint64
	client        netip.AddrPort
	port          uint16
	roundTrip     time.Duration
	silent        time.Duration
	unacked       uint32
	retransmitted uint32
	// delivered counts acknowledged segments. It is 0 before Linux 4.18.
	delivered uint32
	local     netip.Addr
	// inode is 0 until the connection is accepted.
	inode uint32
}

func socketOf(s proc.Socket) socket {
	return socket{
		cookie: s.Cookie, client: s.Remote, local: s.Local.Addr(), port: s.Local.Port(), inode: uint32(s.Inode),
		roundTrip: s.RoundTrip, unacked: s.Unacknowledged, retransmitted: s.Retransmitted, delivered: s.Delivered,
		silent: s.Silent,
	}
}

// maxLocalEnds limits the lookups for one client.
const maxLocalEnds = 3

// SocketsOf returns the socket cookies of the established connections to an instance's ports, by client address and
// port. The value is 0 if several connections share the key. The kernel never reuses a cookie.
//
// It may omit all but the given clients. It also returns the addresses to which they are connected, unless there are
// many. With those as local, a later call does not walk all connections of the node.
func SocketsOf(procRoot string, in *state.Instance, clients, local []netip.AddrPort) (
	map[netip.AddrPort]uint64, []netip.AddrPort, error) {
	var ends []proc.Ends
	for _, server := range local {
		for _, client := range clients {
			ends = append(ends, proc.EndsOf(server, client))
		}
	}
	// Many misses can mean that the sockets are bound to a device.
	if found, err := lookUp(procRoot, in, ends); err == nil && 2*len(found) > len(clients) {
		return cookies(found), local, nil
	}

	all, err := established(procRoot, in)
	distinct := map[netip.AddrPort]bool{}
	for _, s := range all {
		distinct[s.localEnd()] = true
	}
	if len(distinct) > maxLocalEnds {
		clear(distinct)
	}
	return cookies(all), slices.Collect(maps.Keys(distinct)), err
}

func cookies(all []socket) map[netip.AddrPort]uint64 {
	found := make(map[netip.AddrPort]uint64, len(all))
	for _, s := range all {
		if _, twice := found[s.client]; twice {
			s.cookie = 0
		}
		found[s.client] = s.cookie
	}
	return found
}

// established lists the established connections to an instance's ports, in its network namespace. It
// returns nil if the instance has no ports or has exited.
func established(procRoot string, in *state.Instance) ([]socket, error) {
	if in.MainPID == 0 || len(in.Ports) == 0 {
		return nil, nil
	}
	return dumpPorts(procRoot, in, in.Ports)
}

// maxDumps is the maximum number of per-port dumps. With more ports, one unfiltered dump is used.
const maxDumps = 4

// dumpPorts lists the connections to the given ports in an instance's network namespace. Without ports, it lists all.
func dumpPorts(procRoot string, in *state.Instance, ports []uint16) ([]socket, error) {
	n, err := openNetwork(procRoot, in)
	if n == nil {
		return nil, err
	}
	defer n.Close()
	out := []socket{}
	wanted := make(map[uint16]bool, len(ports))
	for _, port := range ports {
		wanted[port] = true
	}

	if len(ports) > maxDumps || len(ports) == 0 {
		ports = []uint16{0} // all ports
	}

	for _, port := range ports {
		err := n.Dump(proc.Established, port, func(s proc.Socket) {
			if wanted[s.Local.Port()] || len(wanted) == 0 {
				out = append(out, socketOf(s))
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// lookUp returns those of an instance's connections that are still established.
func lookUp(procRoot string, in *state.Instance, ends []proc.Ends) ([]socket, error) {
	n, err := openNetwork(procRoot, in)
	if n == nil {
		return nil, err
	}
	defer n.Close()
	out := make([]socket, 0, len(ends))
	err = n.Lookup(ends, func(s proc.Socket) { out = append(out, socketOf(s)) })
	return out, err
}

// openNetwork returns nil if the instance has exited.
func openNetwork(procRoot string, in *state.Instance) (*proc.Network, error) {
	n, err := proc.OpenNetwork(procRoot, in.MainPID)
	if ended(err) {
		return nil, nil
	}
	if err == nil {
		n.Statistics = true
	}
	return n, err
}
