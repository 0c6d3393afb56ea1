package cluster

import (
	"errors"
	"fmt"
	"net"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/vishvananda/netlink"
)

// serviceIP is the first address of the service network, which the API server
// takes for itself. It is given to the bridge, so that pods reach the API server
// by it without anybody who would translate service addresses.
const serviceIP = "10.96.0.1"

// makeNetwork builds the network in the namespace this process is in: a bridge
// with the host's address, the guests' tap interfaces on it, and the way to pods.
func makeNetwork(members []node.Member) error {
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return fmt.Errorf("find lo: %w", err)
	}
	if err := netlink.LinkSetUp(lo); err != nil {
		return fmt.Errorf("bring lo up: %w", err)
	}

	bridge := &netlink.Bridge{LinkAttrs: netlink.LinkAttrs{Name: "br0"}}
	if err := netlink.LinkAdd(bridge); err != nil {
		return fmt.Errorf("make bridge: %w", err)
	}

	for _, a := range []string{node.Gateway + "/24", node.MacvlanGateway + "/24", serviceIP + "/32"} {
		address, err := netlink.ParseAddr(a)
		if err != nil {
			return fmt.Errorf("parse address %s: %w", a, err)
		}
		if err := netlink.AddrAdd(bridge, address); err != nil {
			return fmt.Errorf("add address %s: %w", a, err)
		}
	}

	if err := netlink.LinkSetUp(bridge); err != nil {
		return fmt.Errorf("bring the bridge up: %w", err)
	}

	for _, m := range members {
		if err := connect(m, bridge); err != nil {
			return fmt.Errorf("connect %s: %w", m.Name(), err)
		}
	}
	return nil
}

func connect(m node.Member, bridge *netlink.Bridge) error {
	tap := &netlink.Tuntap{LinkAttrs: netlink.LinkAttrs{Name: m.Tap()}, Mode: netlink.TUNTAP_MODE_TAP}
	if err := netlink.LinkAdd(tap); err != nil {
		return fmt.Errorf("make tap interface: %w", err)
	}
	if err := errors.Join(netlink.LinkSetMaster(tap, bridge), netlink.LinkSetUp(tap)); err != nil {
		return fmt.Errorf("join tap interface to bridge: %w", err)
	}

	_, pods, err := net.ParseCIDR(m.PodCIDR())
	if err != nil {
		return fmt.Errorf("parse pod network: %w", err)
	}
	if err := netlink.RouteAdd(&netlink.Route{Dst: pods, Gw: net.ParseIP(m.IP()), LinkIndex: bridge.Index}); err != nil {
		return fmt.Errorf("add route to pods: %w", err)
	}
	return nil
}

// SetLink connects or disconnects a node, like a network cable.
func SetLink(m node.Member, up bool) error {
	tap, err := netlink.LinkByName(m.Tap())
	if err != nil {
		return fmt.Errorf("find the link of %s: %w", m.Name(), err)
	}
	if up {
		return netlink.LinkSetUp(tap)
	}
	return netlink.LinkSetDown(tap)
}
