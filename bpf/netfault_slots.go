package bpf

import (
	"fmt"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/change"
)

// allPlaces matches every fault slot of an interface.
const allPlaces = -1

// netPlace identifies a fault by its interface and slot.
type netPlace struct{ link, place int }

// matchesSlot reports whether a slot number matches place, which can be allPlaces.
func matchesSlot(number uint32, place int) bool {
	return int64(number) == int64(place) || place == allPlaces && number < change.Places
}

// bandOf returns the prio class of a slot, and netemOf returns the handle of its netem qdisc.
func bandOf(place int) uint32  { return netemParent + uint32(place) }
func netemOf(place int) uint32 { return netemHandle + uint32(place)<<16 }

// Shut deactivates a fault of this process and leaves the cleanup to Remove. Shutting several faults
// first lets their queues drain concurrently.
func (n *NetFaults) Shut(r change.NetRule) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	g := n.gates[netPlace{r.Link, r.Place}]
	if g == nil || !g.shut.IsZero() {
		return nil
	}
	if err := g.disarm(); err != nil {
		return err
	}
	g.shut = time.Now()
	return nil
}

// Drain waits for the delayed packets of a deactivated fault, as Remove would, but does not block other
// calls.
func (n *NetFaults) Drain(r change.NetRule) {
	for {
		n.mu.Lock()
		g := n.gates[netPlace{r.Link, r.Place}]
		wait := g != nil && !g.shut.IsZero() && time.Since(g.shut) < drainLimit && n.tc.hasQueuedPackets(r.Link, r.Place)
		var since time.Duration
		if wait {
			since = time.Since(g.shut)
		}
		n.mu.Unlock()
		if !wait {
			return
		}
		// Back off: each poll lists all qdiscs of the node, and many faults can be draining.
		time.Sleep(min(max(since/4, drainTick), 20*drainTick))
	}
}

// Remove is like Clear for one fault. This process's other faults on the interface continue.
func (n *NetFaults) Remove(r change.NetRule) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	at := netPlace{r.Link, r.Place}
	shut, err := n.shut(at)
	if err != nil {
		return err
	}
	if len(n.places(r.Link)) == 0 {
		return n.tc.clear(r.Link, r.Name, shut)
	}
	return n.uninstall(at, shut)
}

// Disciplines is like LinkDisciplines, but omits the qdiscs and filters of this process's faults.
func (n *NetFaults) Disciplines(link int, name string) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return listQdiscs(link, name, n.places(link))
}

// places returns the slots of an interface in which this process has a fault.
func (n *NetFaults) places(link int) []int {
	var out []int
	for at := range n.gates {
		if at.link == link {
			out = append(out, at.place)
		}
	}
	slices.Sort(out)
	return out
}

// shut deactivates and forgets the fault in a slot, if any. It returns when the fault stopped queuing
// packets.
func (n *NetFaults) shut(at netPlace) (since time.Time, err error) {
	since = time.Now()
	if g := n.gates[at]; g != nil {
		if err := g.disarm(); err != nil {
			return since, err
		}
		if !g.shut.IsZero() {
			since = g.shut
		}
		n.forget(at)
	}
	return since, nil
}

// uninstall deletes the qdisc and filters of a slot, or the whole tree if no other slot is in use. shut is
// when the fault was deactivated.
func (n *NetFaults) uninstall(at netPlace, shut time.Time) error {
	if len(n.places(at.link)) == 0 {
		return n.tc.remove(at.link, shut)
	}
	return n.tc.removePlace(at.link, at.place, shut)
}

// addTree ensures that Mooring's qdisc tree exists and has a band for the slot.
func (c *trafficControl) addTree(link, place int) error {
	root, err := c.root(link)
	if err != nil {
		return err
	}
	want := prioRoot(link, place)
	if !isOurs(root) {
		// The exclusive create fails if another program has added a root qdisc since the check.
		if err := c.handle.QdiscAdd(want); err != nil {
			return fmt.Errorf("add prio qdisc (kernel module sch_prio): %w", err)
		}
		if err := c.addPlain(link); err != nil {
			return fmt.Errorf("add pfifo qdisc: %w", err)
		}
		return nil
	}
	if has := root.(*netlink.Prio).Bands; has < want.Bands {
		// The existing bands keep their queued packets.
		if err := c.handle.QdiscChange(want); err != nil {
			return fmt.Errorf("add a band to the prio qdisc: %w", err)
		}
	}
	return nil
}

// removePlace deletes one fault from a tree that other faults still use, and verifies the result.
func (c *trafficControl) removePlace(link, place int, shut time.Time) error {
	if err := c.removeSent(link, place); err != nil {
		return err
	}
	root, err := c.root(link)
	if err != nil || !isOurs(root) {
		return err
	}
	if err := c.removeGates(link, place); err != nil {
		return err
	}
	c.drain(link, place, shut)
	band, err := c.qdisc(link, bandOf(place))
	if err != nil || band == nil {
		return err
	}
	if err := c.handle.QdiscDel(band); err != nil {
		return fmt.Errorf("delete netem qdisc: %w", err)
	}
	if band, err = c.qdisc(link, bandOf(place)); err == nil && band != nil {
		err = fmt.Errorf("read back qdiscs of interface %d: %s is still there", link, netlink.HandleStr(band.Attrs().Handle))
	}
	return err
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

// removeGates deletes a slot's classifiers from the root qdisc, so that its packets use the default
// band.
func (c *trafficControl) removeGates(link, place int) error {
	filters, err := c.filters(link, rootHandle)
	if err != nil {
		return err
	}
	for _, f := range filters {
		if !matchesSlot(f.Attrs().Handle-gateHandle, place) {
			continue
		}
		if err := c.handle.FilterDel(f); err != nil {
			return fmt.Errorf("delete bpf classifier: %w", err)
		}
	}
	return nil
}

// hasQueuedPackets reports whether a slot's queue contains delayed packets.
func (c *trafficControl) hasQueuedPackets(link, place int) bool {
	all, err := c.qdiscs(link)
	return err == nil && slices.ContainsFunc(all, func(q netlink.Qdisc) bool {
		s := q.Attrs().Statistics
		return matchesSlot((q.Attrs().Handle-netemHandle)>>16, place) && s != nil && s.Queue != nil && s.Queue.Qlen > 0
	})
}
