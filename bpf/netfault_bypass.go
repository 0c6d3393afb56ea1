package bpf

import (
	"fmt"

	"github.com/vishvananda/netlink"
)

const (
	// minSentPackets is how many packets an instance must have sent before a low receive count is significant.
	minSentPackets = 10_000
	// maxSentPerReceived is the highest plausible number of packets sent per packet received. A TCP peer
	// acknowledges at least every few packets.
	maxSentPerReceived = 100
)

// CheckReceived returns an error if the instance's incoming packets bypass the interface. This happens
// when a network plugin delivers them with bpf_redirect_peer, as Cilium does with eBPF host routing. The
// interface then counts the instance's outgoing packets but almost no incoming ones. An instance that
// has sent too few packets to decide passes the check.
func (n *NetFaults) CheckReceived(link int, name string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	l, err := n.tc.handle.LinkByIndex(link)
	if err != nil {
		return fmt.Errorf("find interface %d (%q): %w", link, name, err)
	}
	return checkBypass(name, l.Attrs().Statistics)
}

// checkBypass compares the counters of the host's interface, whose received packets are those that the
// instance sent.
func checkBypass(name string, s *netlink.LinkStatistics) error {
	if s == nil || s.RxPackets < minSentPackets || s.TxPackets > s.RxPackets/maxSentPerReceived {
		return nil
	}
	return fmt.Errorf("the instance has sent %d packets through interface %q but received only %d there: its network plugin delivers packets directly, so they would bypass the fault; "+
		"with Cilium, set bpf.hostLegacyRouting=true", s.RxPackets, name, s.TxPackets)
}
