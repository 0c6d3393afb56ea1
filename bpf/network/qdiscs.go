package network

import (
	"errors"
	"fmt"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

const dumpTries = 10

// trafficControl manages the qdiscs and filters of one network namespace through netlink.
type trafficControl struct {
	handle *netlink.Handle
	// sockets is for requests that the netlink library cannot express.
	sockets map[int]*nl.SocketHandle
}

func openTrafficControl() (*trafficControl, error) {
	handle, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open netlink: %w", err)
	}

	sock, err := nl.GetNetlinkSocketAt(netns.None(), netns.None(), unix.NETLINK_ROUTE)
	if err != nil {
		handle.Close()
		return nil, fmt.Errorf("open netlink: %w", err)
	}

	return &trafficControl{
		handle:  handle,
		sockets: map[int]*nl.SocketHandle{unix.NETLINK_ROUTE: {Socket: sock}},
	}, nil
}

func (c *trafficControl) close() {
	c.handle.Close()
	for _, s := range c.sockets {
		s.Close()
	}
}

// root returns the root qdisc, or nil if the kernel shows none.
func (c *trafficControl) root(link int) (netlink.Qdisc, error) {
	all, err := c.qdiscs(link)
	if err != nil {
		return nil, err
	}
	for _, q := range all {
		if q.Attrs().Parent == netlink.HANDLE_ROOT {
			return q, nil
		}
	}
	return nil, nil
}

// qdiscs returns the qdiscs of one interface, or of all if link is 0.
func (c *trafficControl) qdiscs(link int) ([]netlink.Qdisc, error) {
	var on netlink.Link
	if link != 0 {
		on = &netlink.GenericLink{LinkAttrs: netlink.LinkAttrs{Index: link}}
	}

	all, err := c.handle.QdiscList(on)
	// The kernel dumps the qdiscs of all interfaces, so adding or deleting any interface interrupts the
	// dump.
	for try := 1; try < dumpTries && errors.Is(err, netlink.ErrDumpInterrupted); try++ {
		all, err = c.handle.QdiscList(on)
	}
	if err != nil {
		return nil, fmt.Errorf("list qdiscs: %w", err)
	}
	return all, nil
}

// filters returns the filters that are attached to one parent handle.
func (c *trafficControl) filters(link int, parent uint32) ([]netlink.Filter, error) {
	all, err := c.handle.FilterList(&netlink.GenericLink{LinkAttrs: netlink.LinkAttrs{Index: link}}, parent)
	if err != nil {
		return nil, fmt.Errorf("list filters of interface %d: %w", link, err)
	}
	for _, f := range all {
		f.Attrs().Parent = parent // normalize to the requested handle
	}
	return all, nil
}

// clsact returns the qdisc that provides an interface's ingress and egress hooks.
func clsact(link int) *netlink.Clsact {
	return &netlink.Clsact{QdiscAttrs: netlink.QdiscAttrs{
		LinkIndex: link, Handle: netlink.MakeHandle(0xffff, 0), Parent: netlink.HANDLE_CLSACT,
	}}
}

// filterParents returns the parent handles under which a qdisc can have filters.
func filterParents(q netlink.Qdisc) []uint32 {
	switch {
	case q.Type() == "clsact":
		return []uint32{netlink.HANDLE_MIN_INGRESS, netlink.HANDLE_MIN_EGRESS}
	case q.Attrs().Handle == 0:
		// A default qdisc, such as noqueue, has no handle and therefore no filters.
		return nil
	}
	return []uint32{q.Attrs().Handle}
}

func describeQdisc(q netlink.Qdisc) string {
	at := q.Attrs()
	return fmt.Sprintf("qdisc %s %s parent %s", q.Type(), netlink.HandleStr(at.Handle), netlink.HandleStr(at.Parent))
}

func describeFilter(f netlink.Filter) string {
	at := f.Attrs()
	line := fmt.Sprintf("filter %s parent %s pref %d protocol %#x handle %#x", f.Type(), netlink.HandleStr(at.Parent), at.Priority,
		at.Protocol, at.Handle)
	if b, ok := f.(*netlink.BpfFilter); ok {
		line += fmt.Sprintf(" %q", b.Name)
	}
	return line
}
