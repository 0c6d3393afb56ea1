package network

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/rlimit"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// The filter names and the slot numbers let a later agent recognize a fault, so they must not change.
const (
	filterName = "mooring-fault"
	// ownerFilterName marks a filter whose clsact qdisc is deleted with the last filter.
	ownerFilterName = "mooring-fault-owner"
	// lastPriority is the highest result of change.NetRule.Turn.
	lastPriority = 6
)

// slot identifies a fault within a namespace. It is the handle of the fault's filters and names its queue.
type slot uint32

func slotOf(r *change.NetRule) slot {
	instance := uint64(1)
	if r.Sockets != nil {
		instance += r.Sockets.CgroupID
	}
	return slot(instance*change.Places + uint64(r.Place))
}

// filterSlot returns the slot of a filter, and whether it belongs to a fault at all.
func filterSlot(f netlink.Filter) (slot, bool) {
	b, ok := f.(*netlink.BpfFilter)
	return slot(f.Attrs().Handle), ok && (b.Name == filterName || b.Name == ownerFilterName)
}

func ownsHook(f netlink.Filter) bool {
	b, ok := f.(*netlink.BpfFilter)
	return ok && b.Name == ownerFilterName
}

// classifier is one filter that a rule needs on every interface.
type classifier struct {
	parent   uint32
	priority int
	// queues is true if the filter redirects the packets that it matches to the fault's queue.
	queues  bool
	program func(*netfaultObjects) *ebpf.Program
}

func classifiersOf(r *change.NetRule) (all []classifier) {
	if r.Received() {
		all = append(all, classifier{netlink.HANDLE_MIN_INGRESS, r.Turn(), r.Holds(),
			func(o *netfaultObjects) *ebpf.Program { return o.OnClsEgress }})
	}
	// On the host network, this program also learns the instance's flows. If it does nothing else, it runs first.
	if r.Sent != "" || r.Sockets != nil {
		priority := 1
		if r.Sent != "" {
			priority = 2
		}
		all = append(all, classifier{netlink.HANDLE_MIN_EGRESS, priority, false,
			func(o *netfaultObjects) *ebpf.Program { return o.OnClsIngress }})
	}

	if r.HoldsSent() {
		all = append(all, classifier{netlink.HANDLE_MIN_EGRESS, r.Turn(), true,
			func(o *netfaultObjects) *ebpf.Program { return o.OnDelaySent }})
	}
	return all
}

// attachment is a fault's loaded classifiers and the interfaces that they are attached to.
type attachment struct {
	*netGate
	queue int          // the index of the ifb device, or 0
	links map[int]bool // by index
	// appeared is when tooNew first saw an interface.
	appeared map[int]time.Time
}

// pluginGrace is how long a network plugin has to configure a new pod's interface on the host.
const pluginGrace = 10 * time.Second

// tooNew reports whether an interface that appeared during a fault on the host network must wait. A clsact qdisc would
// make a plugin fail that is about to add its own.
func (a *attachment) tooNew(l netlink.Link, now time.Time) bool {
	if a.rule.Sockets == nil || len(a.links) == 0 || l.Type() != "veth" && l.Type() != "netkit" {
		return false
	}
	index := l.Attrs().Index
	if a.appeared[index].IsZero() {
		a.appeared[index] = now
	}
	return now.Sub(a.appeared[index]) < pluginGrace
}

// install creates the queue and the filters of a rule without activating it. After an error, the caller
// must call remove.
func (ns *namespace) install(r change.NetRule) (a *attachment, err error) {
	if err := rlimit.RemoveMemlock(); err != nil {
		return nil, fmt.Errorf("raise memlock limit: %w", err)
	}
	a = &attachment{links: map[int]bool{}, appeared: map[int]time.Time{}}
	if r.Holds() {
		a.queue, err = ns.addQueue(&r)
		if err != nil {
			return nil, err
		}
	}

	a.netGate, err = loadGate(r, a.queue)
	if err != nil {
		return nil, err
	}

	if err := ns.attach(a); err != nil {
		return nil, errors.Join(err, a.objs.Close())
	}
	return a, nil
}

// attach adds a fault's filters to the interfaces that it has not seen yet.
func (ns *namespace) attach(a *attachment) error {
	all, err := ns.links()
	if err != nil {
		return err
	}

	links := slices.DeleteFunc(carriers(all), func(l netlink.Link) bool {
		return a.links[l.Attrs().Index] || a.tooNew(l, time.Now())
	})
	if len(links) == 0 {
		return nil
	}

	hooks, err := ns.hooks()
	if err != nil {
		return err
	}

	for _, l := range links {
		index := l.Attrs().Index
		a.links[index] = true
		if err := ns.attachLink(a, l, hooks[index]); err != nil && !ns.deleted(index) {
			return fmt.Errorf("network fault on %q: %w", l.Attrs().Name, err)
		}
	}
	return nil
}

// deleted reports whether an interface is gone. On the host, the interfaces of other pods come and go.
func (ns *namespace) deleted(index int) bool {
	_, err := ns.handle.LinkByIndex(index)
	return errors.As(err, &netlink.LinkNotFoundError{})
}

func (ns *namespace) attachLink(a *attachment, l netlink.Link, hook netlink.Qdisc) error {
	index := l.Attrs().Index
	if err := ns.checkLink(l, hook, &a.rule); err != nil {
		return err
	}
	if l.Type() == "macvlan" && hasLocalParent(l) {
		if err := a.objs.NetStacked.Put([]byte(l.Attrs().HardwareAddr), uint32(index)); err != nil {
			return fmt.Errorf("record the MAC address: %w", err)
		}
	}

	name, err := ns.ensureHook(index, hook, &a.rule)
	if err != nil {
		return err
	}

	for i, c := range classifiersOf(&a.rule) {
		if err := ns.addFilter(index, name, c, a); err != nil {
			if i == 0 && hook == nil && name == ownerFilterName {
				err = errors.Join(err, ns.handle.QdiscDel(clsact(index))) // no filter marks it as ours
			}
			return err
		}
	}
	return nil
}

// ensureHook adds a clsact qdisc if there is none, and returns the name for new filters on it.
func (ns *namespace) ensureHook(index int, hook netlink.Qdisc, r *change.NetRule) (name string, err error) {
	owner := hook == nil
	if hook == nil {
		if err := ns.handle.QdiscAdd(clsact(index)); err != nil {
			return "", fmt.Errorf("add clsact qdisc (kernel module sch_ingress): %w", err)
		}
	} else {
		filters, err := ns.qdiscFilters(hook)
		if err != nil {
			return "", err
		}
		owner = slices.ContainsFunc(filters, ownsHook)
	}

	// The kernel stops an interface's transmit queues while it adds or deletes a qdisc. On the host that can drop the
	// packets of other processes, so the qdisc is added once and stays.
	if owner && r.Sockets == nil {
		return ownerFilterName, nil
	}
	return filterName, nil
}

// addFilter builds the request itself, because the netlink library cannot give a BPF filter an action. bpf_redirect
// cannot replace the action: ifb drops the packets that it redirects at egress, and before Linux 6.4 at ingress too.
func (ns *namespace) addFilter(index int, name string, c classifier, a *attachment) error {
	options := nl.NewRtAttr(nl.TCA_OPTIONS, nil)
	options.AddRtAttr(nl.TCA_BPF_FD, nl.Uint32Attr(uint32(c.program(&a.objs).FD())))
	options.AddRtAttr(nl.TCA_BPF_NAME, nl.ZeroTerminated(name))
	modules := "module cls_bpf"
	if c.queues {
		modules = "modules cls_bpf and act_mirred"
		redirect := []netlink.Action{netlink.NewMirredAction(a.queue)}
		if err := netlink.EncodeActions(options.AddRtAttr(nl.TCA_BPF_ACT, nil), redirect); err != nil {
			return fmt.Errorf("encode mirred action: %w", err)
		}
	} else {
		options.AddRtAttr(nl.TCA_BPF_FLAGS, nl.Uint32Attr(nl.TCA_BPF_FLAG_ACT_DIRECT))
	}

	req := nl.NewNetlinkRequest(unix.RTM_NEWTFILTER, unix.NLM_F_CREATE|unix.NLM_F_EXCL|unix.NLM_F_ACK)
	req.Sockets = ns.sockets
	req.AddData(&nl.TcMsg{
		Family: nl.FAMILY_ALL, Ifindex: int32(index), Handle: uint32(slotOf(&a.rule)), Parent: c.parent,
		Info: netlink.MakeHandle(uint16(c.priority), nl.Swap16(unix.ETH_P_ALL)),
	})
	req.AddData(nl.NewRtAttr(nl.TCA_KIND, nl.ZeroTerminated("bpf")))
	req.AddData(options)
	if _, err := req.Execute(unix.NETLINK_ROUTE, 0); err != nil {
		return fmt.Errorf("add BPF filter (kernel %s): %w", modules, err)
	}
	return nil
}

// qdiscFilters returns the filters of a qdisc, on both hooks if it is clsact.
func (ns *namespace) qdiscFilters(q netlink.Qdisc) (all []netlink.Filter, err error) {
	for _, parent := range filterParents(q) {
		filters, err := ns.filters(q.Attrs().LinkIndex, parent)
		if err != nil {
			return nil, err
		}
		all = append(all, filters...)
	}
	return all, nil
}

// remove deletes any filters and queue of a rule. shut is when the fault was deactivated.
func (ns *namespace) remove(r *change.NetRule, shut time.Time) error {
	s := slotOf(r)
	queue, err := ns.findQueue(s)
	if err != nil {
		return err
	}

	// Delayed packets need the egress filter when they return, and would be lost with the queue.
	ns.drain(queue, shut)
	hooks, err := ns.hooks()
	if err != nil {
		return err
	}

	for index, hook := range hooks {
		if err := ns.detach(hook, s); err != nil && !ns.deleted(index) {
			return fmt.Errorf("remove network fault from interface %d: %w", index, err)
		}
	}
	return ns.deleteQueue(queue)
}

func (ns *namespace) detach(hook netlink.Qdisc, s slot) error {
	filters, err := ns.qdiscFilters(hook)
	if err != nil {
		return err
	}

	ours := slices.DeleteFunc(slices.Clone(filters), func(f netlink.Filter) bool {
		at, ok := filterSlot(f)
		return !ok || at != s
	})
	if len(ours) == len(filters) && slices.ContainsFunc(ours, ownsHook) {
		return ns.handle.QdiscDel(clsact(hook.Attrs().LinkIndex))
	}

	for _, f := range ours {
		if err := ns.handle.FilterDel(f); err != nil {
			return err
		}
	}
	return nil
}

// describe lists the filters and queues of all faults that are not omitted. With foreign, it also lists the qdiscs and
// filters of other software, except the kernel's default qdiscs.
func (ns *namespace) describe(omit func(slot) bool, foreign bool) (lines []string, err error) {
	links, err := ns.links()
	if err != nil {
		return nil, err
	}

	qdiscs, err := ns.qdiscs(0)
	if err != nil {
		return nil, err
	}

	for _, l := range links {
		name := l.Attrs().Name
		if s, ok := queueSlot(l); ok {
			if !omit(s) {
				lines = append(lines, name+": ifb device")
			}
			continue
		}

		for _, q := range qdiscs {
			if q.Attrs().LinkIndex != l.Attrs().Index || q.Attrs().Handle == 0 {
				continue
			}

			filters, err := ns.qdiscFilters(q)
			if err != nil {
				return nil, err
			}
			if foreign && !slices.ContainsFunc(filters, ownsHook) {
				lines = append(lines, name+": "+describeQdisc(q))
			}

			for _, f := range filters {
				if s, ours := filterSlot(f); ours && !omit(s) || !ours && foreign {
					lines = append(lines, name+": "+describeFilter(f))
				}
			}
		}
	}

	slices.Sort(lines)
	return lines, nil
}
