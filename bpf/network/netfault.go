package network

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// netGate is a fault's rule and its loaded classifiers. The classifiers affect packets only while the
// gate is open, which is until the deadline or the lease expires.
type netGate struct {
	rule change.NetRule
	objs netfaultObjects
	// shut is when Shut deactivated the fault, or zero.
	shut time.Time
	// clock is what the classifiers read, and deadline is on the boot clock.
	clock    kernel.FaultClock
	deadline time.Duration
}

// The egress actions and the peer states below must match netfault.bpf.c.
var sentCodes = map[change.Sent]uint32{"": 0, change.Drop: 1, change.Refuse: 2, change.Reset: 3}

const (
	peerChosen uint32 = iota + 1
	peerSpared
)

// Indices of the map net_gate, as in netfault.bpf.c.
const (
	gateDeadline uint32 = iota
	gateLease
)

// storeSelectors writes the selected and the excluded peers and ports to the classifiers' maps.
func (g *netGate) storeSelectors() error {
	for _, p := range g.rule.Peers {
		if err := g.objs.NetPeers.Put(addressKey(p), peerChosen); err != nil {
			return fmt.Errorf("choose peer %v: %w", p, err)
		}
	}

	for _, a := range g.rule.Spared {
		if err := g.objs.NetPeers.Put(addressKey(netip.PrefixFrom(a, a.BitLen())), peerSpared); err != nil {
			return fmt.Errorf("spare peer %v: %w", a, err)
		}
	}

	for _, p := range g.rule.SparedPorts {
		if err := g.objs.NetSpared.Put(netfaultNetEndpoint{Address: p.Addr().As16(), Port: uint32(p.Port())}, uint32(1)); err != nil {
			return fmt.Errorf("spare port %v: %w", p, err)
		}
	}

	for _, port := range g.rule.Ports {
		if err := g.objs.NetPorts.Put(uint32(port), uint32(1)); err != nil {
			return fmt.Errorf("choose port %d: %w", port, err)
		}
	}
	return nil
}

// addressKey converts a prefix to a key of the net_peers map.
func addressKey(p netip.Prefix) netfaultNetAddress {
	bits := p.Bits()
	if p.Addr().Is4() {
		bits += 128 - 32
	}
	return netfaultNetAddress{Prefix: uint32(bits), Bytes: p.Masked().Addr().As16()}
}

func boolean(is bool) uint32 {
	if is {
		return 1
	}
	return 0
}

func (g *netGate) hits() (sum uint64, err error) {
	var perCPU []uint64
	if err := g.objs.NetHits.Lookup(uint32(0), &perCPU); err != nil {
		return 0, fmt.Errorf("read packet counter: %w", err)
	}
	for _, v := range perCPU {
		sum += v
	}
	return sum, nil
}

func (g *netGate) arm(deadline time.Duration) error {
	if now := kernel.BootTime(); deadline <= now {
		return fmt.Errorf("network fault on %s: the deadline has passed (%v ago)", g.rule.Where(), (now - deadline).Round(time.Millisecond))
	}
	if err := g.renew(kernel.Lease); err != nil {
		return err
	}
	return g.setDeadline(deadline)
}

// setDeadline sets the fault's deadline. A deadline in the past deactivates the fault.
func (g *netGate) setDeadline(deadline time.Duration) error {
	g.deadline = deadline
	if err := kernel.PutUint64(g.objs.NetGate, gateDeadline, g.clock.Convert(deadline)); err != nil {
		return fmt.Errorf("write deadline of network fault on %s: %w", g.rule.Where(), err)
	}
	return nil
}

func (g *netGate) renew(lease time.Duration) error {
	// A suspension changes the conversion, so the deadline is written again before the lease can reopen the gate.
	if err := g.setDeadline(g.deadline); err != nil {
		return err
	}
	if err := kernel.PutUint64(g.objs.NetGate, gateLease, g.clock.Convert(kernel.BootTime()+lease)); err != nil {
		return fmt.Errorf("renew lease of network fault on %s: %w", g.rule.Where(), err)
	}
	return nil
}

func (g *netGate) disarm() error {
	return g.setDeadline(0)
}
