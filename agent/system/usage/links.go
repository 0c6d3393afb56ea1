package usage

import (
	"fmt"
	"hash/fnv"
	"maps"
	"net/netip"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// A gateway is linked to an instance if they have an end of a connection in common. Either end is enough: a Service
// translates the server's address, and masquerading translates the client's.

const (
	// postgresSocket precedes the port in the name of a PostgreSQL socket.
	postgresSocket = ".s.PGSQL."
	// maxGatewayDescriptors limits the search for a gateway's sockets, and maxBackends the addresses reported.
	maxGatewayDescriptors = 1 << 17
	maxBackends           = 256
)

// scope identifies a network namespace in the cluster.
type scope struct {
	node  string
	netns uint64
}

func (s scope) hash(name string) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, s.node, s.netns, name)
	return h.Sum64()
}

// endpoint identifies one end of a connection. Only a loopback address depends on the namespace.
func (s scope) endpoint(a netip.AddrPort) uint64 {
	if !a.Addr().IsLoopback() {
		s = scope{}
	}
	return s.hash(a.String())
}

func (s socket) localEnd() netip.AddrPort { return netip.AddrPortFrom(s.local, s.port) }

// Endpoints identifies the ends of the connections that an instance has accepted. See state.Backend.
func Endpoints(procRoot, node string, in *state.Instance) ([]uint64, error) {
	sockets, err := established(procRoot, in)
	return scope{node, in.NetNS}.accepted(in.Ports, sockets), err
}

func (s scope) accepted(ports []uint16, sockets []socket) (ends []uint64) {
	for _, port := range ports {
		ends = append(ends, s.hash(fmt.Sprint(postgresSocket, port)))
	}
	for _, c := range sockets {
		ends = append(ends, s.endpoint(c.localEnd()), s.endpoint(c.client))
	}
	slices.Sort(ends)
	return slices.Compact(ends)
}

// gatewaySockets contains the connections of a gateway's network namespace.
type gatewaySockets struct {
	tcp  []socket
	unix []*netlink.UnixDiagInfoResp
	// own contains the inode numbers of the gateway's sockets.
	own map[uint32]bool
}

func listGatewaySockets(procRoot string, in *state.Instance) (g gatewaySockets, err error) {
	// Without CONFIG_UNIX_DIAG, only TCP backends are found.
	_ = proc.InNetwork(procRoot, in.MainPID, func() (err error) {
		g.unix, err = netlink.UnixSocketDiagInfo()
		return err
	})
	g.tcp, err = dumpPorts(procRoot, in, nil)
	if err == nil {
		g.own, err = socketInodes(procRoot, in)
	}
	return g, err
}

// socketInodes omits the sockets of other programs in the instance, such as a supervisor or a health check.
func socketInodes(procRoot string, in *state.Instance) (map[uint32]bool, error) {
	own := map[uint32]bool{}
	left := maxGatewayDescriptors
	executable := func(pid int) string {
		link, _ := os.Readlink(procRoot + "/" + strconv.Itoa(pid) + "/exe") // empty after an exit
		return link
	}
	gateway := executable(in.MainPID)
	for _, pid := range in.PIDs {
		if executable(pid) != gateway {
			continue
		}
		n, _, err := proc.Descriptors(procRoot, pid, left, func(_ int, link string) bool {
			if inode := proc.SocketInode(link); inode != 0 {
				own[uint32(inode)] = true
			}
			return true
		})
		if err != nil && !ended(err) {
			return nil, fmt.Errorf("list descriptors of process %d: %w", pid, err)
		}

		left -= n
		if left == 0 {
			return nil, fmt.Errorf("the gateway has more than %d open files", maxGatewayDescriptors)
		}
	}
	return own, nil
}

// isBackend reports whether the gateway has opened a connection. ports are those that it listens on.
func (g gatewaySockets) isBackend(c socket, ports []uint16) bool {
	return g.own[c.inode] && !slices.Contains(ports, c.port)
}

// backends groups the connections that the gateway has opened by their address. ports are those that it listens on.
func (g gatewaySockets) backends(s scope, ports []uint16) (all []state.Backend) {
	found := map[string]*state.Backend{}
	add := func(address string, remote uint64) *state.Backend {
		if found[address] == nil && len(found) >= maxBackends {
			address = "other"
		}
		if found[address] == nil {
			found[address] = &state.Backend{Address: address, Endpoints: []uint64{remote}}
		}
		found[address].Connections++
		return found[address]
	}
	uses := map[netip.AddrPort]int{}
	for _, c := range g.tcp {
		uses[c.localEnd()]++
	}

	for _, c := range g.tcp {
		if !g.isBackend(c, ports) {
			continue
		}
		// Connections to different servers can have the same source port.
		if b := add(c.client.String(), s.endpoint(c.client)); uses[c.localEnd()] == 1 {
			b.Endpoints = append(b.Endpoints, s.endpoint(c.localEnd()))
		}
	}

	for _, c := range g.unix {
		if c.Name == nil || c.Peer == nil || !g.own[*c.Peer] {
			continue
		}
		// Other sockets, such as the journal's, are not backends.
		name, _, _ := strings.Cut(strings.ToValidUTF8(*c.Name, "?"), "\x00")
		if base := path.Base(name); strings.HasPrefix(base, postgresSocket) || strings.HasSuffix(base, ".sock") {
			add(name, s.hash(base))
		}
	}

	for _, address := range slices.Sorted(maps.Keys(found)) {
		all = append(all, *found[address])
	}
	return all
}
