package testbed

import (
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// BlockPort keeps the API server, the clients and the node of a one-node cluster from reaching a port of any pod,
// until the result is called.
func (b *Bed) BlockPort(port uint16) (unblock func()) {
	rule := netlink.NewRule()
	rule.Dport = netlink.NewRulePortRange(port, port)
	rule.Type = unix.FR_ACT_PROHIBIT
	b.check(netlink.RuleAdd(rule))
	return func() { b.check(netlink.RuleDel(rule)) }
}
