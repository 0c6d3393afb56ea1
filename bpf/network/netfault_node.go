package network

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// NodeAddresses returns the sorted addresses of the interfaces in the calling thread's network
// namespace. It omits loopback and dummy interfaces, where kube-proxy puts the addresses of all
// Services.
func NodeAddresses() ([]netip.Addr, error) {
	all, err := nodeAddresses()
	// Adding or deleting an interface interrupts the netlink dump.
	for try := 1; try < dumpTries && errors.Is(err, netlink.ErrDumpInterrupted); try++ {
		all, err = nodeAddresses()
	}
	return all, err
}

func nodeAddresses() ([]netip.Addr, error) {
	links, err := netlink.LinkList()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}

	var out []netip.Addr
	for _, l := range links {
		if l.Attrs().Flags&net.FlagLoopback != 0 || l.Type() == "dummy" {
			continue
		}

		all, err := netlink.AddrList(l, netlink.FAMILY_ALL)
		if err != nil {
			return nil, fmt.Errorf("list addresses of %q: %w", l.Attrs().Name, err)
		}

		for _, a := range all {
			if ip, ok := netip.AddrFromSlice(a.IP); ok {
				out = append(out, ip.Unmap())
			}
		}
	}

	slices.SortFunc(out, netip.Addr.Compare)
	return slices.Compact(out), nil
}

// noRoute has the errors of a lookup that finds no route, or one of the types unreachable, prohibit and blackhole
// (fib_props in net/ipv4/fib_semantics.c).
var noRoute = []error{unix.ENETUNREACH, unix.EHOSTUNREACH, unix.EACCES, unix.EINVAL}

// RouteSources returns the addresses from which the calling thread's network namespace reaches the pod of a rule, as
// the kubelet's probes do. If the pod's link has no address, the kernel prefers one that NodeAddresses omits
// (inet_select_addr in net/ipv4/devinet.c).
func RouteSources(procRoot string, r *change.NetRule) ([]netip.Addr, error) {
	if r.Sockets != nil { // the node reaches its own addresses over loopback
		return nil, nil
	}

	pod, err := enterInstance(procRoot, r)
	if err != nil {
		return nil, err
	}
	defer pod.close()

	addresses, err := pod.addresses()
	if err != nil {
		return nil, err
	}

	var sources []netip.Addr
	for _, address := range addresses {
		if !address.IsGlobalUnicast() {
			continue
		}

		routes, err := netlink.RouteGet(address.AsSlice())
		if slices.ContainsFunc(noRoute, func(target error) bool { return errors.Is(err, target) }) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find the route to %s: %w", address, err)
		}

		for _, route := range routes {
			if route.Src != nil {
				sources = append(sources, toAddr(route.Src))
			}
		}
	}
	return sources, nil
}
