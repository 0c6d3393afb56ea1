package network

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// queuePrefix and the slot in eight hexadecimal digits form the name of a fault's ifb device.
	queuePrefix = "mooring"
	// queueLength replaces ifb's default of 32 packets.
	queueLength = 1000
	// addrGenModeNone is IN6_ADDR_GEN_MODE_NONE.
	addrGenModeNone = 1
)

func (s slot) queueName() string { return fmt.Sprintf("%s%08x", queuePrefix, uint32(s)) }

// queueSlot returns the slot of an interface, and whether it is the queue of a fault at all.
func queueSlot(l netlink.Link) (slot, bool) {
	digits, ok := strings.CutPrefix(l.Attrs().Name, queuePrefix)
	s, err := strconv.ParseUint(digits, 16, 32)
	return slot(s), ok && err == nil && l.Type() == "ifb"
}

// addQueue creates the ifb device of a rule with its netem qdisc, and returns the device's index.
func (ns *namespace) addQueue(r *change.NetRule) (int, error) {
	band, err := netemOptions(*r, netlink.TickInUsec())
	if err != nil {
		return 0, err
	}

	queue := &netlink.Ifb{LinkAttrs: netlink.NewLinkAttrs()}
	queue.Name = slotOf(r).queueName()
	queue.TxQLen = queueLength
	if err := withoutDefaultIFBs(func() error { return ns.handle.LinkAdd(queue) }); err != nil {
		return 0, fmt.Errorf("add ifb device (kernel module ifb): %w", err)
	}

	// Without an address, the device sends no packets of its own. The call fails if the kernel has no IPv6.
	_ = ns.handle.LinkSetIP6AddrGenMode(queue, addrGenModeNone)
	if err := ns.handle.QdiscAdd(band.qdisc(queue.Index)); err != nil {
		return 0, netemError(err)
	}
	if err := ns.handle.LinkSetUp(queue); err != nil {
		return 0, fmt.Errorf("bring up %s: %w", queue.Name, err)
	}

	root, err := ns.root(queue.Index)
	if err != nil {
		return 0, err
	}

	got, ok := root.(*netlink.Netem)
	if !ok {
		return 0, fmt.Errorf("read back qdiscs of %s: netem is gone", queue.Name)
	}
	return queue.Index, band.compare(got)
}

// withoutDefaultIFBs calls add. If that loads the ifb module, it deletes the devices ifb0 and ifb1, which the module
// creates on the host by default.
func withoutDefaultIFBs(add func() error) error {
	if _, err := os.Stat("/sys/module/ifb"); err == nil {
		return add()
	}

	host, err := openNamespace(ownNamespace)
	if err != nil {
		return err
	}
	defer host.close()
	before, err := host.links()
	if err != nil {
		return err
	}

	if err := add(); err != nil {
		return err
	}

	for _, name := range []string{"ifb0", "ifb1"} {
		l, err := host.handle.LinkByName(name)
		if err != nil || l.Type() != "ifb" || l.Attrs().Flags&net.FlagUp != 0 || linkByIndex(before, l.Attrs().Index) != nil {
			continue
		}
		if err := host.deleteQueue(l.Attrs().Index); err != nil {
			return err
		}
	}
	return nil
}

// findQueue returns the index of a slot's ifb device, or 0.
func (ns *namespace) findQueue(s slot) (int, error) {
	l, err := ns.handle.LinkByName(s.queueName())
	switch {
	case errors.As(err, &netlink.LinkNotFoundError{}):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("find %s: %w", s.queueName(), err)
	case l.Type() != "ifb":
		return 0, nil
	}
	return l.Attrs().Index, nil
}

// queued reports whether a queue holds packets, in netem or in the device behind it.
func (ns *namespace) queued(queue int) bool {
	if queue == 0 {
		return false
	}

	root, err := ns.root(queue)
	if err != nil || root == nil {
		return false
	}
	if s := root.Attrs().Statistics; s != nil && s.Queue != nil && s.Queue.Qlen > 0 {
		return true
	}

	// The device counts a packet as received when netem releases it, and as sent when its tasklet passes it on.
	// Deleting the device drops the packets in between (drivers/net/ifb.c).
	device, err := ns.handle.LinkByIndex(queue)
	if err != nil {
		return false
	}

	s := device.Attrs().Statistics
	return s != nil && s.RxPackets > s.TxPackets+s.RxDropped
}

// drain waits until a queue is empty, or until drainLimit after the time shut.
func (ns *namespace) drain(queue int, shut time.Time) {
	for time.Since(shut) < drainLimit && ns.queued(queue) {
		time.Sleep(drainTick)
	}
}

func (ns *namespace) deleteQueue(queue int) error {
	if queue == 0 {
		return nil
	}
	if err := ns.handle.LinkDel(&netlink.Ifb{LinkAttrs: netlink.LinkAttrs{Index: queue}}); err != nil && !ns.deleted(queue) {
		return fmt.Errorf("delete ifb device %d: %w", queue, err)
	}
	return nil
}
