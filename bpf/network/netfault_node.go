package network

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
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
