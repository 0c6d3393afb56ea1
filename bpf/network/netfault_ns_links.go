package network

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// links lists the interfaces of the namespace.
func (ns *namespace) links() ([]netlink.Link, error) {
	all, err := retryDump(ns.handle.LinkList)
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	return all, nil
}

// retryDump repeats a netlink dump that a concurrent change has interrupted.
func retryDump[T any](dump func() ([]T, error)) ([]T, error) {
	all, err := dump()
	for try := 1; try < dumpTries && errors.Is(err, netlink.ErrDumpInterrupted); try++ {
		all, err = dump()
	}
	return all, err
}

// carriers returns the interfaces to attach to, chosen so that each packet is hit once. A bond stands for its members.
// A bridge is represented by its ports, because br_netfilter has already translated the packets that reach the bridge
// itself, and a queue would discard their connection tracking state.
func carriers(all []netlink.Link) []netlink.Link {
	return slices.DeleteFunc(slices.Clone(all), func(l netlink.Link) bool {
		a := l.Attrs()
		if a.Flags&net.FlagUp == 0 || a.Flags&net.FlagLoopback != 0 {
			return true
		}
		if master := linkByIndex(all, a.MasterIndex); master != nil && master.Type() != "bridge" && master.Type() != "vrf" {
			return true
		}
		return slices.Contains([]string{"bridge", "vrf", "dummy", "ifb"}, l.Type())
	})
}

func linkByIndex(all []netlink.Link, index int) netlink.Link {
	if i := slices.IndexFunc(all, func(l netlink.Link) bool { return l.Attrs().Index == index }); i >= 0 {
		return all[i]
	}
	return nil
}

// hasLocalParent reports whether an interface is stacked on another one in the same namespace.
func hasLocalParent(l netlink.Link) bool { return l.Attrs().ParentIndex != 0 && l.Attrs().NetNsID < 0 }

// hasLocalIPVlanParent is hasLocalParent for ipvlan, whose parent's namespace Linux 4.19 does not report. The index can
// then belong to an unrelated interface, but only the parent and its other ipvlan interfaces have the same MAC address.
func (ns *namespace) hasLocalIPVlanParent(l netlink.Link) bool {
	if !hasLocalParent(l) {
		return false
	}
	parent, err := ns.handle.LinkByIndex(l.Attrs().ParentIndex)
	if err != nil {
		return !errors.As(err, &netlink.LinkNotFoundError{})
	}
	return parent.Type() != "ipvlan" && slices.Equal(parent.Attrs().HardwareAddr, l.Attrs().HardwareAddr)
}

// check returns why a rule cannot apply on every interface of the namespace.
func (ns *namespace) check(r *change.NetRule) error {
	all, err := ns.links()
	if err != nil {
		return err
	}
	if err := checkBridges(all); err != nil {
		return err
	}

	links := carriers(all)
	if len(links) == 0 {
		return errors.New("the instance has no network interface that is up, apart from loopback: choose another kind of fault")
	}

	hooks, err := ns.hooks()
	if err != nil {
		return err
	}

	for _, l := range links {
		if err := ns.checkLink(l, hooks[l.Attrs().Index], r); err != nil {
			return err
		}
	}
	return nil
}

// checkBridges rejects bridges that filter VLANs. The classifiers leave tagged packets to a VLAN interface, which such
// a bridge does not need.
func checkBridges(all []netlink.Link) error {
	for _, l := range all {
		if b, ok := l.(*netlink.Bridge); ok && b.VlanFiltering != nil && *b.VlanFiltering {
			return fmt.Errorf("bridge %q filters VLANs, so tagged packets would bypass the fault: "+
				"choose another kind of fault or another instance", b.Name)
		}
	}
	return nil
}

// checkLink returns why a rule cannot apply on an interface. hook is its ingress or clsact qdisc, if any.
func (ns *namespace) checkLink(l netlink.Link, hook netlink.Qdisc, r *change.NetRule) error {
	reason := ns.unsupportedLink(l, r)
	err := error(nil)
	if reason == "" {
		reason, err = ns.foreignPrograms(l.Attrs().Index, hook, r)
	}
	if reason != "" {
		return fmt.Errorf("interface %q %s, so the fault cannot apply to all of its packets: "+
			"choose another kind of fault or another instance", l.Attrs().Name, reason)
	}
	return err
}

func (ns *namespace) unsupportedLink(l netlink.Link, r *change.NetRule) (reason string) {
	if v, ok := l.(*netlink.IPVlan); ok {
		switch {
		case ns.hasLocalIPVlanParent(l):
			return "is an ipvlan interface in the same namespace as its parent"
		case v.Mode == netlink.IPVLAN_MODE_L3S && r.Received():
			return "uses ipvlan mode l3s, which has no ingress hook"
		}
	}

	// The classifiers can find the payload only behind an Ethernet header or without a link header.
	readsPayload := r.Statement != "" || r.DNSCode != 0 || r.DNSAddress.IsValid() || r.Sent != "" && r.Sent != change.Drop
	encap := l.Attrs().EncapType
	if readsPayload && !slices.Contains([]string{"ether", "none", "ipip", "sit", "tunnel6", "ppp"}, encap) {
		return fmt.Sprintf("has link type %q", encap)
	}
	return ""
}

// foreignPrograms describes a program of other software that would conflict with a rule's classifiers.
func (ns *namespace) foreignPrograms(index int, hook netlink.Qdisc, r *change.NetRule) (reason string, err error) {
	if hook != nil && hook.Type() != "clsact" {
		return fmt.Sprintf("has a qdisc of type %q in place of clsact", hook.Type()), nil
	}

	for _, c := range classifiersOf(r) {
		if n, err := ns.tcxPrograms(index, c.parent); err != nil || n > 0 {
			if err != nil {
				return "", err
			}
			return "has a tcx program of other software, which runs first", nil
		}
		if hook == nil {
			continue
		}

		filters, err := ns.filters(index, c.parent)
		if err != nil {
			return "", err
		}

		for _, f := range filters {
			// A packet that returns from a queue skips all later filters.
			if _, ours := filterSlot(f); !ours && (c.queues || f.Attrs().Priority <= lastPriority) {
				return fmt.Sprintf("has a %s filter of other software at priority %d", f.Type(), f.Attrs().Priority), nil
			}
		}
	}
	return "", nil
}

// tcxPrograms counts the tcx programs on the ingress or egress hook of an interface.
func (ns *namespace) tcxPrograms(index int, parent uint32) (count int, err error) {
	attach := ebpf.AttachTCXIngress
	if parent == netlink.HANDLE_MIN_EGRESS {
		attach = ebpf.AttachTCXEgress
	}

	err = ns.run(func() error {
		// The query fails before Linux 6.6, which has no tcx, and for an interface that has just been deleted.
		if result, err := link.QueryPrograms(link.QueryOptions{Target: index, Attach: attach}); err == nil {
			count = len(result.Programs)
		}
		return nil
	})
	return count, err
}

// hooks returns the ingress and clsact qdiscs by interface index.
func (ns *namespace) hooks() (map[int]netlink.Qdisc, error) {
	all, err := ns.qdiscs(0)
	hooks := map[int]netlink.Qdisc{}
	for _, q := range all {
		if q.Attrs().Parent == netlink.HANDLE_CLSACT {
			hooks[q.Attrs().LinkIndex] = q
		}
	}
	return hooks, err
}
