package bpf

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const (
	// sentName names the egress classifier. ownSentName is used instead if Mooring created the clsact
	// qdisc and must delete it with the classifier.
	sentName    = "mooring-sent"
	ownSentName = "mooring-sent-alone"
	// sentPriority makes the classifier run before other filters.
	sentPriority = 1
	// sentHandle is the filter handle of slot 0. Other software is unlikely to use this value.
	sentHandle = 0x6d6f
)

// addSent attaches the egress classifier ahead of other filters.
func (c *trafficControl) addSent(link, place int, program *ebpf.Program) error {
	hook, err := c.qdisc(link, netlink.HANDLE_CLSACT)
	if err != nil {
		return err
	}
	if hook != nil && hook.Type() != "clsact" {
		return fmt.Errorf("interface %d has a qdisc of type %q where a clsact qdisc is required: check which program added it", link, hook.Type())
	}
	name := sentName
	if hook == nil {
		name = ownSentName
		if err := c.handle.QdiscAdd(clsact(link)); err != nil {
			return fmt.Errorf("add clsact qdisc (kernel module sch_ingress): %w", err)
		}
	} else if ours, _, err := c.sent(link, hook, allPlaces); err != nil {
		return err
	} else if len(ours) > 0 {
		name = ours[0].Name // the name records who owns the qdisc
	}
	if err := c.handle.FilterAdd(sentFilter(link, place, program.FD(), name)); err != nil {
		err = fmt.Errorf("add bpf classifier for egress packets (another filter may have the first priority; see tc filter show ingress): %w", err)
		if hook == nil {
			err = errors.Join(err, c.handle.QdiscDel(clsact(link)))
		}
		return err
	}
	return nil
}

// removeSent deletes a slot's egress classifiers. It also deletes their qdisc if Mooring created it and
// it has no other filters.
func (c *trafficControl) removeSent(link, place int) error {
	hook, err := c.qdisc(link, netlink.HANDLE_CLSACT)
	if err != nil || hook == nil {
		return err
	}
	ours, others, err := c.sent(link, hook, place)
	if err != nil || len(ours) == 0 {
		return err
	}
	if ours[0].Name == ownSentName && others == 0 {
		// Delete the qdisc and its classifiers in one step, because only their name marks the qdisc as
		// Mooring's.
		if err := c.handle.QdiscDel(clsact(link)); err != nil {
			return fmt.Errorf("delete clsact qdisc: %w", err)
		}
		return nil
	}
	for _, f := range ours {
		if err := c.handle.FilterDel(f); err != nil {
			return fmt.Errorf("delete classifier for egress packets: %w", err)
		}
	}
	return nil
}

// sent returns a slot's egress classifiers and the number of other filters on their qdisc.
func (c *trafficControl) sent(link int, hook netlink.Qdisc, place int) (ours []*netlink.BpfFilter, others int, err error) {
	for _, parent := range filterParents(hook) {
		filters, err := c.filters(link, parent)
		if err != nil {
			return nil, 0, err
		}
		for _, f := range filters {
			if b, ok := f.(*netlink.BpfFilter); ok && isSent(b, place) {
				ours = append(ours, b)
			} else {
				others++
			}
		}
	}
	return ours, others, nil
}

func isSent(f *netlink.BpfFilter, place int) bool {
	return (f.Name == sentName || f.Name == ownSentName) && matchesSlot(f.Handle-sentHandle, place)
}

// clsact returns the qdisc that provides an interface's ingress and egress hooks.
func clsact(link int) *netlink.Clsact {
	return &netlink.Clsact{QdiscAttrs: netlink.QdiscAttrs{
		LinkIndex: link, Handle: netlink.MakeHandle(0xffff, 0), Parent: netlink.HANDLE_CLSACT,
	}}
}

func sentFilter(link, place, fd int, name string) *netlink.BpfFilter {
	return &netlink.BpfFilter{
		FilterAttrs: netlink.FilterAttrs{
			LinkIndex: link, Parent: netlink.HANDLE_MIN_INGRESS, Handle: sentHandle + uint32(place),
			Priority: sentPriority, Protocol: unix.ETH_P_ALL,
		},
		Fd: fd, Name: name, DirectAction: true,
	}
}
