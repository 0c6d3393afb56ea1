package bpf

import (
	"errors"
	"fmt"
	"math"
	"net"
	"time"

	"github.com/cilium/ebpf"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/change"
)

// The handles of Mooring's qdisc tree, starting at "mo" in ASCII, and the classes of the root's first
// two bands. The root handle identifies the tree as Mooring's, so it must never change. Releases that
// support only one fault per interface can still remove a tree with one fault.
const (
	rootHandle  uint32 = 0x6d6f << 16
	plainHandle uint32 = 0x6d70 << 16
	netemHandle uint32 = 0x6d71 << 16
	plainParent        = rootHandle | 1
	netemParent        = rootHandle | 2
	bands              = 2 // for one fault; each further slot adds a band
)

const (
	gateName   = "mooring"
	gateHandle = 1 // the filter handle of slot 0

	// plainLimit is the queue length of the default band. The kernel would use the interface's
	// txqueuelen, which can be short enough to drop packets.
	plainLimit = 10_000
	// netemLimit is the maximum number of delayed packets: 100 ms at a million packets per second.
	netemLimit = 100_000
	// maxRateBacklog is how much traffic a bandwidth limit queues, as transmission time.
	maxRateBacklog  = 100 * time.Millisecond
	packetBytes     = 1500
	minQueuePackets = 50

	dumpTries = 10

	// drainLimit bounds how long a removal waits for delayed packets, and drainTick is the polling
	// interval.
	drainLimit = 2 * time.Second
	drainTick  = 5 * time.Millisecond
)

// netemBand contains the options of a netem qdisc in the kernel's units.
type netemBand struct {
	latency uint32 // packet scheduler ticks
	jitter  uint32 // packet scheduler ticks
	// Probabilities, scaled to 2^32-1.
	loss, duplicate, reorder, corrupt uint32
	rate                              uint64 // bytes per second
	limit                             uint32 // maximum number of queued packets
}

// netemOptions validates a rule and converts it to netem options. perMicrosecond is the tick rate of the
// packet scheduler's clock.
func netemOptions(r change.NetRule, perMicrosecond float64) (netemBand, error) {
	switch {
	case r.Place < 0 || r.Place >= change.Places:
		return netemBand{}, fmt.Errorf("network fault: an interface has %d slots, so slot %d is invalid", change.Places, r.Place)
	case r.Delay < 0 || r.Jitter < 0:
		return netemBand{}, errors.New("network fault: delay and jitter cannot be negative")
	case r.Jitter > r.Delay:
		return netemBand{}, fmt.Errorf("network fault: jitter %v is more than delay %v", r.Jitter, r.Delay)
	case max(r.LossPPM, r.DuplicatePPM, r.ReorderPPM, r.CorruptPPM, r.SentPPM, r.SpoiltPPM) > 1_000_000:
		return netemBand{}, errors.New("network fault: a packet ratio is not in 0..1000000 ppm")
	case r.ReorderPPM > 0 && r.Delay == 0:
		return netemBand{}, errors.New("network fault: reordering requires a delay")
	case r.BytesPerSecond < 0:
		return netemBand{}, errors.New("network fault: the rate is negative")
	case (r.Sent == "") != (r.SentPPM == 0):
		return netemBand{}, errors.New("network fault: the egress action and its ratio must be set together")
	case r.SpoiltPPM != 0 && r.Statement == "":
		return netemBand{}, errors.New("network fault: error injection requires a statement")
	case !r.Holds() && r.LossPPM == 0 && r.Sent == "" && r.DNSCode == 0 && r.SpoiltPPM == 0 && !r.DNSAddress.IsValid():
		return netemBand{}, errors.New("network fault: no effect is specified")
	}
	if _, known := sentCodes[r.Sent]; !known {
		return netemBand{}, fmt.Errorf("network fault: unknown egress action %q", r.Sent)
	}
	if perMicrosecond <= 0 {
		return netemBand{}, errors.New("network fault: /proc/net/psched does not report the packet scheduler's clock")
	}
	ticks := func(d time.Duration) float64 {
		return math.Round(float64(d) / float64(time.Microsecond) * perMicrosecond)
	}
	if ticks(r.Delay) > math.MaxUint32 {
		return netemBand{}, fmt.Errorf("network fault: delay %v is too long for netem", r.Delay)
	}
	share := func(ppm uint32) uint32 { return uint32(uint64(ppm) * math.MaxUint32 / 1_000_000) }
	b := netemBand{
		latency: uint32(ticks(r.Delay)), jitter: uint32(ticks(r.Jitter)), limit: netemLimit, rate: uint64(r.BytesPerSecond),
		loss: share(r.LossPPM), duplicate: share(r.DuplicatePPM), reorder: share(r.ReorderPPM), corrupt: share(r.CorruptPPM),
	}
	if b.rate > 0 {
		// Delayed packets occupy the same queue.
		held := b.rate * uint64((maxRateBacklog+r.Delay+r.Jitter)/time.Millisecond) / 1000 / packetBytes
		b.limit = uint32(min(max(held, minQueuePackets), netemLimit))
	}
	return b, nil
}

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

// check implements NetFaults.Check. ours is true if Mooring's qdisc tree is installed.
func (c *trafficControl) check(link int, name string) (ours bool, err error) {
	l, err := c.handle.LinkByIndex(link)
	if err != nil {
		return false, fmt.Errorf("find interface %d (%q): %w", link, name, err)
	}
	if got := l.Attrs().Name; got != name {
		return false, fmt.Errorf("interface %d is %q, not %q", link, got, name)
	}
	// noqueue is also the root of bridges and overlays, which carry the
	// packets of many instances.
	if kind := l.Type(); kind != "veth" && kind != "netkit" {
		return false, fmt.Errorf("interface %q has type %q; only the host end of a veth or netkit pair belongs to a single instance", name, kind)
	}
	if l.Attrs().Flags&net.FlagUp == 0 {
		return false, fmt.Errorf("interface %q is down", name)
	}
	root, err := c.root(link)
	if err != nil {
		return false, err
	}
	switch {
	case isOurs(root):
		return true, nil
	case root == nil || root.Type() != "noqueue":
		return false, foreignRoot(name, root)
	}
	return false, nil
}

func foreignRoot(name string, root netlink.Qdisc) error {
	if root == nil {
		return fmt.Errorf("interface %q has no root qdisc, expected noqueue", name)
	}
	return fmt.Errorf("interface %q has root qdisc %s %s, which Mooring did not create; see tc qdisc show dev %s",
		name, root.Type(), netlink.HandleStr(root.Attrs().Handle), name)
}

// root returns the root qdisc, or nil if the kernel shows none.
func (c *trafficControl) root(link int) (netlink.Qdisc, error) {
	return c.qdisc(link, netlink.HANDLE_ROOT)
}

// qdisc returns the qdisc with the given parent, or nil.
func (c *trafficControl) qdisc(link int, parent uint32) (netlink.Qdisc, error) {
	all, err := c.qdiscs(link)
	if err != nil {
		return nil, err
	}
	for _, q := range all {
		if q.Attrs().Parent == parent {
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

// netem returns the netem qdisc of a slot.
func (c *trafficControl) netem(link, place int) (*netlink.Netem, error) {
	q, err := c.qdisc(link, bandOf(place))
	if err != nil {
		return nil, err
	}
	netem, ok := q.(*netlink.Netem)
	if !ok || netem.Handle != netemOf(place) {
		return nil, fmt.Errorf("interface %d: the netem qdisc %s is gone", link, netlink.HandleStr(netemOf(place)))
	}
	return netem, nil
}

// isOurs reports whether Mooring created a root qdisc. It checks only the root's handle and options, so
// it also recognizes a partly built tree.
func isOurs(root netlink.Qdisc) bool {
	prio, ok := root.(*netlink.Prio)
	return ok && prio.Handle == rootHandle && prio.Bands >= bands && prio.Bands < bands+change.Places &&
		prio.PriorityMap == [netlink.PRIORITY_MAP_LEN]uint8{}
}

// build adds a fault's qdiscs and filters to the interface. They have no effect until the fault is
// activated.
func (c *trafficControl) build(link int, band netemBand, g *netGate) error {
	place := g.rule.Place
	if err := c.addTree(link, place); err != nil {
		return err
	}
	if g.rule.Holds() {
		if err := c.handle.QdiscAdd(band.qdisc(link, place)); err != nil {
			return netemError(err)
		}
	}
	if err := c.handle.FilterAdd(gateFilter(&g.rule, g.objs.OnClsEgress.FD())); err != nil {
		return fmt.Errorf("add bpf classifier (kernel module cls_bpf): %w", err)
	}
	if g.rule.Sent != "" {
		if err := c.addSent(link, place, g.objs.OnClsIngress); err != nil {
			return err
		}
	}
	return c.verify(link, band, g)
}

func netemError(err error) error {
	return fmt.Errorf("add netem qdisc (kernel module sch_netem; on RHEL-based systems it is in kernel-modules-extra "+
		"and may be blacklisted in modprobe): %w", err)
}

// verify checks that the kernel has the fault's qdiscs and filters.
func (c *trafficControl) verify(link int, band netemBand, g *netGate) error {
	root, err := c.root(link)
	if err != nil {
		return err
	}
	if !isOurs(root) {
		return fmt.Errorf("read back qdiscs of interface %d: Mooring's root qdisc is gone", link)
	}
	plain, err := c.qdisc(link, plainParent)
	if err != nil {
		return err
	}
	if plain == nil || plain.Type() != "pfifo" || plain.Attrs().Handle != plainHandle {
		return fmt.Errorf("read back qdiscs of interface %d: Mooring did not create the default band", link)
	}
	if g.rule.Holds() {
		if err := c.verifyNetem(link, g.rule.Place, band); err != nil {
			return err
		}
	}
	if err := c.verifyFilter(link, gateFilter(&g.rule, -1), g.objs.OnClsEgress); err != nil || g.rule.Sent == "" {
		return err
	}
	return c.verifyFilter(link, sentFilter(link, g.rule.Place, -1, ""), g.objs.OnClsIngress)
}

func (c *trafficControl) verifyNetem(link, place int, band netemBand) error {
	netem, err := c.netem(link, place)
	if err != nil {
		return err
	}
	return band.compare(netem)
}

// compare returns an error if a qdisc does not have these options.
func (b netemBand) compare(netem *netlink.Netem) error {
	got := netemBand{
		latency: netem.Latency, jitter: netem.Jitter, loss: netem.Loss, duplicate: netem.Duplicate,
		reorder: netem.ReorderProb, corrupt: netem.CorruptProb, rate: netem.Rate64, limit: netem.Limit,
	}
	if got != b {
		return fmt.Errorf("read back netem of interface %d: wrote %+v, found %+v", netem.LinkIndex, b, got)
	}
	return nil
}

// verifyFilter checks that a program is attached as the wanted filter.
func (c *trafficControl) verifyFilter(link int, want *netlink.BpfFilter, program *ebpf.Program) error {
	info, err := program.Info()
	if err != nil {
		return fmt.Errorf("read classifier info: %w", err)
	}
	id, _ := info.ID()
	filters, err := c.filters(link, want.Parent)
	if err != nil {
		return err
	}
	for _, f := range filters {
		if b, ok := f.(*netlink.BpfFilter); ok && b.Id == int(id) && b.ClassId == want.ClassId && b.DirectAction == want.DirectAction {
			return nil
		}
	}
	return fmt.Errorf("read back filters of interface %d: classifier %d is not among %d", link, id, len(filters))
}

// clear implements the netlink part of NetFaults.Clear.
func (c *trafficControl) clear(link int, name string, shut time.Time) error {
	l, err := c.handle.LinkByIndex(link)
	if errors.As(err, &netlink.LinkNotFoundError{}) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find interface %d (%q): %w", link, name, err)
	}
	root, err := c.root(link)
	if err != nil {
		return err
	}
	got := l.Attrs().Name
	switch {
	case got != name && !isOurs(root):
		// The interface was deleted and its index reused.
		return nil
	case got != name:
		return fmt.Errorf("interface %d is %q, not %q, and has a network fault; if it was renamed, run: tc qdisc del dev %s root", link, got, name, got)
	case root != nil && root.Type() != "noqueue" && !isOurs(root):
		return errors.Join(foreignRoot(name, root), c.removeSent(link, allPlaces))
	}
	return c.remove(link, shut)
}

// remove deletes Mooring's classifiers and qdisc tree, if present, and verifies the result.
func (c *trafficControl) remove(link int, shut time.Time) error {
	if err := c.removeSent(link, allPlaces); err != nil {
		return err
	}
	root, err := c.root(link)
	if err != nil {
		return err
	}
	if !isOurs(root) {
		return nil
	}
	// Deleting the classifiers ends the faults even if this process has no access to their maps. The
	// error is ignored because a partly built tree has no classifiers; the result is verified below.
	_ = c.removeGates(link, allPlaces)
	c.drain(link, allPlaces, shut)
	// The request includes the handle, so it fails if another program has replaced the root.
	if err := c.handle.QdiscDel(prioRoot(link, 0)); err != nil {
		return fmt.Errorf("delete prio qdisc: %w", err)
	}
	root, err = c.root(link)
	if err != nil {
		return err
	}
	if root != nil && root.Type() != "noqueue" {
		return fmt.Errorf("read back qdiscs of interface %d: root is %s, expected noqueue", link, root.Type())
	}
	return nil
}

// drain waits until a slot's queue is empty, or until drainLimit after the time shut. Deleting the queue
// earlier would drop the delayed packets.
func (c *trafficControl) drain(link, place int, shut time.Time) {
	for time.Since(shut) < drainLimit && c.hasQueuedPackets(link, place) {
		time.Sleep(drainTick)
	}
}

// prioRoot returns a root qdisc with a band for each slot up to place.
func prioRoot(link, place int) *netlink.Prio {
	return &netlink.Prio{
		QdiscAttrs: netlink.QdiscAttrs{LinkIndex: link, Handle: rootHandle, Parent: netlink.HANDLE_ROOT},
		Bands:      uint8(bands + place),
		// The all-zero priority map sends every unclassified packet to band 0, regardless of its type of
		// service.
	}
}

func (b netemBand) qdisc(link, place int) *netlink.Netem {
	return &netlink.Netem{
		QdiscAttrs: netlink.QdiscAttrs{LinkIndex: link, Handle: netemOf(place), Parent: bandOf(place)},
		Latency:    b.latency, Jitter: b.jitter, Loss: b.loss, Duplicate: b.duplicate, CorruptProb: b.corrupt, Rate64: b.rate, Limit: b.limit,
		// With a gap of 1, any packet can skip the delay.
		ReorderProb: b.reorder, Gap: min(b.reorder, 1),
	}
}

func gateFilter(r *change.NetRule, fd int) *netlink.BpfFilter {
	return &netlink.BpfFilter{
		FilterAttrs: netlink.FilterAttrs{
			LinkIndex: r.Link, Parent: rootHandle, Handle: gateHandle + uint32(r.Place),
			Priority: uint16(r.Turn()), Protocol: unix.ETH_P_ALL,
		},
		ClassId: bandOf(r.Place), Fd: fd, Name: gateName, DirectAction: true,
	}
}

// addPlain adds a pfifo qdisc of length plainLimit to the default band. It builds the request itself,
// because the netlink library does not support pfifo's options (struct tc_fifo_qopt, which contains only
// the limit).
func (c *trafficControl) addPlain(link int) error {
	req := nl.NewNetlinkRequest(unix.RTM_NEWQDISC, unix.NLM_F_CREATE|unix.NLM_F_EXCL|unix.NLM_F_ACK)
	req.Sockets = c.sockets
	req.AddData(&nl.TcMsg{Family: nl.FAMILY_ALL, Ifindex: int32(link), Handle: plainHandle, Parent: plainParent})
	req.AddData(nl.NewRtAttr(nl.TCA_KIND, nl.ZeroTerminated("pfifo")))
	req.AddData(nl.NewRtAttr(nl.TCA_OPTIONS, nl.Uint32Attr(plainLimit)))
	_, err := req.Execute(unix.NETLINK_ROUTE, 0)
	return err
}
