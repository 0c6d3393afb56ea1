package bpf

import (
	"errors"
	"fmt"
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/change"
)

// ErrNoLink is returned if an interface does not exist or its index has been reused.
var ErrNoLink = errors.New("no such interface")

// LinkDisciplines lists the qdiscs and filters of an interface in the calling thread's network
// namespace, as sorted lines. It omits counters and program IDs, so two lists are equal unless the
// configuration has changed. It changes nothing.
func LinkDisciplines(link int, name string) ([]string, error) {
	return listQdiscs(link, name, nil)
}

// listQdiscs is like LinkDisciplines, but omits the qdiscs and filters that the faults in the given
// slots use.
func listQdiscs(link int, name string, omitted []int) ([]string, error) {
	tc, err := openTrafficControl()
	if err != nil {
		return nil, err
	}
	defer tc.close()
	l, err := tc.handle.LinkByIndex(link)
	if errors.As(err, &netlink.LinkNotFoundError{}) {
		return nil, fmt.Errorf("find interface %d (%q): %w", link, name, ErrNoLink)
	}
	if err != nil {
		return nil, fmt.Errorf("find interface %d (%q): %w", link, name, err)
	}
	if got := l.Attrs().Name; got != name {
		return nil, fmt.Errorf("interface %d is %q, not %q: %w", link, got, name, ErrNoLink)
	}
	all, err := tc.qdiscs(link)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, q := range all {
		var filters []netlink.Filter
		for _, parent := range filterParents(q) {
			some, err := tc.filters(link, parent)
			if err != nil {
				return nil, err
			}
			filters = append(filters, some...)
		}
		out = append(out, describeQdisc(q, filters, omitted)...)
	}
	slices.Sort(out)
	return slices.Compact(out), nil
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

// describeQdisc returns one line for a qdisc and one for each filter. It omits those of the faults in
// the given slots, and then reports Mooring's root qdisc as noqueue.
func describeQdisc(q netlink.Qdisc, filters []netlink.Filter, omitted []int) (out []string) {
	at := q.Attrs()
	line := fmt.Sprintf("qdisc %s %s parent %s", q.Type(), netlink.HandleStr(at.Handle), netlink.HandleStr(at.Parent))
	switch {
	case len(omitted) == 0:
	case isOurs(q):
		line = "qdisc noqueue none parent root"
	case at.Handle == plainHandle || slices.ContainsFunc(omitted, func(place int) bool { return at.Handle == netemOf(place) }):
		line = ""
	}
	for _, f := range filters {
		b, ok := f.(*netlink.BpfFilter)
		ours := ok && slices.ContainsFunc(omitted, func(place int) bool {
			return isSent(b, place) || isOurs(q) && matchesSlot(b.Handle-gateHandle, place)
		})
		if !ours {
			out = append(out, describeFilter(f))
		} else if b.Name == ownSentName {
			line = ""
		}
	}
	if line != "" {
		out = append(out, line)
	}
	return out
}

func describeFilter(f netlink.Filter) string {
	at := f.Attrs()
	line := fmt.Sprintf("filter %s parent %s pref %d protocol %#x handle %#x", f.Type(), netlink.HandleStr(at.Parent), at.Priority, at.Protocol, at.Handle)
	if b, ok := f.(*netlink.BpfFilter); ok {
		line += fmt.Sprintf(" %q", b.Name)
	}
	return line
}

// Rules reads a cgroup's rules from the kernel, in no particular order.
func (f *IOFaults) Rules(cgroup uint64) ([]change.IORule, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []change.IORule
	var key iofaultIoKey
	var val iofaultIoRule
	entries := f.maps.IoRules.Iterate()
	for entries.Next(&key, &val) {
		if key.Cgroup == cgroup {
			out = append(out, decodeIORule(key, val))
		}
	}
	if err := entries.Err(); err != nil {
		return nil, fmt.Errorf("list file faults: %w", err)
	}
	return out, nil
}
