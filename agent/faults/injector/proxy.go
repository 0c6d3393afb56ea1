package injector

import (
	"errors"
	"io/fs"
	"maps"
	"net/netip"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

var (
	// meshPorts receive a pod's traffic under Linkerd, Istio's sidecar and Istio's ambient mode.
	meshPorts = []uint16{4143, 15006, 15008}
	// sidecarSources are the addresses from which Istio's sidecar connects to the server.
	sidecarSources = []netip.Addr{netip.MustParseAddr("127.0.0.6"), netip.MustParseAddr("::6")}
	// poolerPorts are the defaults of ProxySQL, PgBouncer and MySQL Router.
	poolerPorts = []uint16{6033, 6432, 6446, 6447}
	// monitorPorts belong to local clients that relay nothing: CloudNativePG, Patroni, the Prometheus exporters for
	// MySQL, Redis, PostgreSQL and MongoDB, and Redis Sentinel.
	monitorPorts = []uint16{8000, 8008, 9104, 9121, 9187, 9216, 26379}
)

// proxyPorts implements chaos.Target.ProxyPorts.
func (ins *Inspector) proxyPorts(in *state.Instance, peers []netip.Prefix) ([]uint16, error) {
	table, err := readSockets(ins.host.ProcRoot(), in)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the server has exited, which the fault's handler reports
	}
	return table.proxyPorts(in, peers), err
}

// tally counts connections. recent includes the open ones.
type tally struct{ open, recent int }

func (t *tally) add(open bool) {
	t.recent++
	if open {
		t.open++
	}
}

// clientPaths describes how clients reach a server.
type clientPaths struct {
	// direct clients cross a network interface, and local ones do not.
	direct, local tally
	// meshed is set if a local client is certainly the proxy of a service mesh.
	meshed bool
	// inbound counts the connections from other hosts, by local port.
	inbound map[uint16]tally
	// replica is set if the pod connects to the same port of another host.
	replica bool
}

// paths ignores remote hosts outside peers, unless that is empty.
func (t socketTable) paths(ports []uint16, peers []netip.Prefix) clientPaths {
	p := clientPaths{local: tally{t.unixClients, t.unixClients}, inbound: map[uint16]tally{}}
	for c, open := range t.open {
		_, bothEnds := t.open[connection{c.remote, c.local}]
		outgoing := !bothEnds && slices.Contains(ports, c.remote.Port())
		server := c.local
		client := c.remote.Addr()
		if outgoing {
			server = c.remote
			client = c.local.Addr()
		}

		toServer := slices.Contains(ports, server.Port())
		sidecar := slices.Contains(sidecarSources, client)
		ownAddress := client.IsLoopback() || client == server.Addr()
		switch {
		case bothEnds || sidecar || ownAddress:
			if toServer {
				p.local.add(open)
				// In ambient mode, the proxy connects from inside the pod with the address of the client.
				p.meshed = p.meshed || sidecar || !ownAddress
			}
		case outgoing:
			p.replica = true
		case len(peers) > 0 && !slices.ContainsFunc(peers, func(n netip.Prefix) bool { return n.Contains(client) }):
		case toServer:
			p.direct.add(open)
		default:
			inbound := p.inbound[server.Port()]
			inbound.add(open)
			p.inbound[server.Port()] = inbound
		}
	}
	return p
}

// proxyPorts returns the ports of a proxy that relays the server's clients, or nil. Health checks and exporters are
// local clients too. An unknown program therefore counts only if it can account for most connections.
func (t socketTable) proxyPorts(in *state.Instance, peers []netip.Prefix) []uint16 {
	p := t.paths(in.ClientPorts(), peers)
	var others, mesh, busy []uint16
	for _, port := range slices.Sorted(maps.Keys(t.listening)) {
		if slices.Contains(in.Ports, port) || slices.Contains(monitorPorts, port) {
			continue
		}

		others = append(others, port)
		if slices.Contains(meshPorts, port) {
			mesh = append(mesh, port)
		}

		pooler := slices.Contains(poolerPorts, port) && min(p.local.recent, p.inbound[port].recent) > 0
		// Unix sockets show no user. On a host, root runs unrelated services such as sshd and the kubelet.
		user := t.listening[port]
		isClient := t.clientUsers[user] || t.unixClients > 0
		if in.HostNetwork {
			isClient = t.clientUsers[user] && user != "0"
		}
		if pooler || isClient && min(p.local.open, p.inbound[port].open) > p.direct.open {
			busy = append(busy, port)
		}
	}

	switch {
	case in.HostNetwork: // a host always has other listeners
		return busy
	case mesh != nil && (p.meshed || p.direct.open == 0):
		return mesh
	case busy != nil:
		return busy
	case p.meshed, len(peers) == 0 && !p.replica && p.direct.open == 0 && p.local.recent > p.direct.recent:
		return others
	}
	return nil
}
