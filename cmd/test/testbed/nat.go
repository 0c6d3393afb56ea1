package testbed

import (
	"encoding/binary"
	"net/netip"
	"os/exec"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// These are offsets in the IPv4 and TCP headers.
const (
	protocolOffset        = 9
	sourceOffset          = 12
	destinationOffset     = 16
	destinationPortOffset = 2
)

// A pod's reply crosses only bridges, which must translate it back.
const forwardingScript = `[ -d /proc/sys/net/bridge ] || modprobe br_netfilter
echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
echo 1 >/proc/sys/net/ipv4/ip_forward`

func (n *network) enableForwarding() error {
	_, err := rig.Run(exec.Command("nsenter", "--net="+n.path(), "sh", "-ec", forwardingScript))
	return err
}

// translate replaces the namespace's rules for Service addresses. Open connections keep their endpoints.
func (n *network) translate(services endpoints) error {
	var outgoing, hairpin [][]expr.Any
	for service, pods := range services {
		for i, pod := range pods {
			outgoing = append(outgoing, slices.Concat(matchService(service), matchOneIn(len(pods)-i), redirect(pod)))
			ip := pod.Addr().AsSlice()
			hairpin = append(hairpin,
				slices.Concat(matchIP(sourceOffset, ip), matchIP(destinationOffset, ip), []expr.Any{&expr.Masq{}}))
		}
	}

	// A Service without endpoints rejects connections.
	bits, _ := serviceRange.Mask.Size()
	reject := [][]expr.Any{
		append(matchIP(destinationOffset, serviceRange.IP.To4()[:bits/8]), &expr.Reject{Type: unix.NFT_REJECT_TCP_RST}),
	}
	return n.enter(func(_ *netlink.Handle, fd int) error {
		c, err := nftables.New(nftables.WithNetNSFd(fd))
		if err != nil {
			return err
		}

		table := c.AddTable(&nftables.Table{Family: nftables.TableFamilyIPv4, Name: "services"})
		c.FlushTable(table)
		chain := func(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority *nftables.ChainPriority,
			rules [][]expr.Any) {
			added := c.AddChain(&nftables.Chain{Table: table, Name: name, Type: kind, Hooknum: hook, Priority: priority})
			for _, rule := range rules {
				c.AddRule(&nftables.Rule{Table: table, Chain: added, Exprs: rule})
			}
		}
		chain("pods", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, nftables.ChainPriorityNATDest, outgoing)
		chain("host", nftables.ChainTypeNAT, nftables.ChainHookOutput, nftables.ChainPriorityNATDest, outgoing)
		chain("hairpin", nftables.ChainTypeNAT, nftables.ChainHookPostrouting, nftables.ChainPriorityNATSource, hairpin)
		chain("reject-pods", nftables.ChainTypeFilter, nftables.ChainHookForward, nftables.ChainPriorityFilter, reject)
		chain("reject-host", nftables.ChainTypeFilter, nftables.ChainHookOutput, nftables.ChainPriorityFilter, reject)
		return c.Flush()
	})
}

func match(header expr.PayloadBase, offset uint32, value []byte) []expr.Any {
	return []expr.Any{
		&expr.Payload{DestRegister: unix.NFT_REG_1, Base: header, Offset: offset, Len: uint32(len(value))},
		&expr.Cmp{Register: unix.NFT_REG_1, Op: expr.CmpOpEq, Data: value},
	}
}

func matchIP(offset uint32, value []byte) []expr.Any {
	return match(expr.PayloadBaseNetworkHeader, offset, value)
}

func matchService(service netip.AddrPort) []expr.Any {
	return slices.Concat(
		matchIP(destinationOffset, service.Addr().AsSlice()),
		matchIP(protocolOffset, []byte{unix.IPPROTO_TCP}),
		match(expr.PayloadBaseTransportHeader, destinationPortOffset, binary.BigEndian.AppendUint16(nil, service.Port())))
}

// matchOneIn matches every nth connection, so that endpoints take turns.
func matchOneIn(n int) []expr.Any {
	return []expr.Any{
		&expr.Numgen{Register: unix.NFT_REG_1, Type: unix.NFT_NG_INCREMENTAL, Modulus: uint32(n)},
		&expr.Cmp{Register: unix.NFT_REG_1, Op: expr.CmpOpEq, Data: binary.NativeEndian.AppendUint32(nil, 0)},
	}
}

func redirect(pod netip.AddrPort) []expr.Any {
	return []expr.Any{
		&expr.Immediate{Register: unix.NFT_REG_1, Data: pod.Addr().AsSlice()},
		&expr.Immediate{Register: unix.NFT_REG_2, Data: binary.BigEndian.AppendUint16(nil, pod.Port())},
		&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: unix.NFT_REG_1, RegProtoMin: unix.NFT_REG_2},
	}
}
