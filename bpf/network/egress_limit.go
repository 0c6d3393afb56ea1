package network

import (
	"errors"
	"fmt"
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// egressLimitHandle identifies the qdisc of an egress limit. Network faults use only the clsact hooks of a pod's
// interfaces, so both can be active.
const egressLimitHandle = 0x6d6c << 16

// LimitEgress limits what each interface of a pod's network namespace sends. It is idempotent, and changes nothing if
// an interface has a root qdisc of other software. The limit lasts until UnlimitEgress.
func LimitEgress(procRoot string, id change.NetNamespace, bytesPerSecond int64) error {
	ns, err := enterInstance(procRoot, &change.NetRule{Namespace: &id})
	if err != nil {
		return err
	}
	defer ns.close()
	all, err := ns.links()
	if err != nil {
		return err
	}

	var pending []netlink.Link
	for _, l := range carriers(all) {
		root, err := ns.root(l.Attrs().Index)
		if err != nil {
			return err
		}
		if root != nil && root.Attrs().Handle != 0 && root.Attrs().Handle != egressLimitHandle {
			return fmt.Errorf("interface %q has a %s qdisc of other software: remove that, or the limit",
				l.Attrs().Name, root.Type())
		}
		if bucket, ok := root.(*netlink.Tbf); !ok || bucket.Rate != uint64(bytesPerSecond) {
			pending = append(pending, l)
		}
	}

	for _, l := range pending {
		if err := ns.handle.QdiscReplace(tokenBucket(l, uint64(bytesPerSecond))); err != nil {
			err = fmt.Errorf("limit interface %q (kernel module sch_tbf): %w", l.Attrs().Name, err)
			return errors.Join(err, ns.unlimitEgress())
		}
	}
	return nil
}

// tokenBucket allows bursts of 2 ms and queues 20 ms. A burst must fit a packet, which tbf would otherwise drop.
func tokenBucket(l netlink.Link, rate uint64) *netlink.Tbf {
	burst := uint32(min(max(rate/500, 2*uint64(l.Attrs().MTU)), 1<<28))
	return &netlink.Tbf{
		QdiscAttrs: netlink.QdiscAttrs{LinkIndex: l.Attrs().Index, Handle: egressLimitHandle, Parent: netlink.HANDLE_ROOT},
		Rate:       rate, Buffer: netlink.Xmittime(rate, burst), Limit: uint32(min(max(rate/50, 256<<10), 1<<30)),
	}
}

// QueueEgressFairly lets short replies pass the bulk flows that wait at the limit of LimitEgress. It is idempotent.
// If it fails, the limit stays.
func QueueEgressFairly(procRoot string, id change.NetNamespace) error {
	const class = egressLimitHandle | 1
	ns, err := enterInstance(procRoot, &change.NetRule{Namespace: &id})
	if err != nil {
		return err
	}
	defer ns.close()
	all, err := ns.qdiscs(0)
	for _, q := range all {
		link := q.Attrs().LinkIndex
		fair := func(o netlink.Qdisc) bool { return o.Attrs().LinkIndex == link && o.Type() == "fq_codel" }
		if q.Attrs().Handle != egressLimitHandle || slices.ContainsFunc(all, fair) {
			continue
		}
		if err := ns.handle.QdiscReplace(netlink.NewFqCodel(netlink.QdiscAttrs{LinkIndex: link, Parent: class})); err != nil {
			return fmt.Errorf("short replies wait behind large ones; load the kernel module sch_fq_codel: %w", err)
		}
	}
	return err
}

// UnlimitEgress removes the limit of LimitEgress. It succeeds if the namespace no longer exists.
func UnlimitEgress(procRoot string, id change.NetNamespace) error {
	ns, err := findNamespace(procRoot, &change.NetRule{Namespace: &id})
	if errors.Is(err, ErrNoNamespace) {
		return nil
	}
	if err != nil {
		return err
	}
	defer ns.close()
	return ns.unlimitEgress()
}

func (ns *namespace) unlimitEgress() error {
	all, err := ns.qdiscs(0)
	for _, q := range all {
		if q.Attrs().Handle == egressLimitHandle && q.Type() == "tbf" {
			err = errors.Join(err, ns.handle.QdiscDel(q))
		}
	}
	if err != nil {
		return fmt.Errorf("remove the egress limit: %w", err)
	}
	return nil
}
