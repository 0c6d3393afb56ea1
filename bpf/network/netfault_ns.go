package network

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// NamespaceFaults injects network faults inside an instance's network namespace, so that they do not depend on the
// network plugin.
//
// Every interface gets BPF classifiers on its clsact qdisc. They drop or change packets, or redirect them to the
// fault's own ifb device, whose netem qdisc returns them later. No root qdisc of an existing interface changes. The
// classifiers outlive the process, but pass all packets once the deadline or the lease has expired.
//
// Up to change.Places faults can act on one instance, in the order of change.NetRule.Turn. The methods are safe for
// concurrent use.
type NamespaceFaults struct {
	procRoot string

	mu     sync.Mutex
	active map[faultKey]*namespaceFault
}

// faultKey identifies a fault on the node.
type faultKey struct {
	namespace uint64
	slot      slot
}

func keyOf(r *change.NetRule) faultKey {
	if r.Namespace == nil {
		return faultKey{}
	}
	return faultKey{r.Namespace.Inode, slotOf(r)}
}

// namespaceFault is an active fault. It keeps its namespace open, so the inode number cannot pass to another pod.
type namespaceFault struct {
	*attachment
	ns *namespace
	// ended is why Refresh has ended the fault, or empty.
	ended string
}

func (f *namespaceFault) close() {
	_ = f.objs.Close() // closing a map or a program cannot fail
	f.ns.close()
}

// NewNamespaceFaults loads nothing. ProbeNetLoss and ProbeNetDelay report whether the kernel supports the faults.
func NewNamespaceFaults(procRoot string) *NamespaceFaults {
	return &NamespaceFaults{procRoot: procRoot, active: map[faultKey]*namespaceFault{}}
}

// Check returns why a rule would miss some of the instance's traffic or hit other traffic. It changes nothing.
func (n *NamespaceFaults) Check(r change.NetRule) error {
	ns, _, err := n.inspect(&r)
	if err == nil {
		ns.close()
	}
	return err
}

// inspect checks a rule and opens its namespace. On the host network, it also lists the instance's sockets.
func (n *NamespaceFaults) inspect(r *change.NetRule) (*namespace, instanceSockets, error) {
	var sockets instanceSockets
	if _, err := netemOptions(*r, netlink.TickInUsec()); err != nil {
		return nil, sockets, err
	}
	if err := checkClassifiers(r); err != nil {
		return nil, sockets, err
	}

	ns, err := enterInstance(n.procRoot, r)
	if err != nil {
		return nil, sockets, err
	}
	if err = ns.check(r); err == nil && r.Sockets != nil {
		sockets, err = listSockets(n.procRoot, ns, r)
	}
	if err != nil {
		ns.close()
		return nil, sockets, err
	}
	return ns, sockets, nil
}

// Set attaches the classifiers to all interfaces and then activates them with one map write. The fault lasts until
// r.Deadline, provided that Renew is called at least every Lease. Setting the same rule again renews its lease, and
// the error for another rule in the same place wraps ErrBusy.
func (n *NamespaceFaults) Set(r change.NetRule) error {
	if err := n.activate(r); err != nil || r.Sockets == nil || !isLegacy(&r) {
		return err
	}

	// These classifiers recognize a connection by its SYN, so they have missed those that opened meanwhile.
	ns, sockets, err := n.inspect(&r)
	if err == nil {
		ns.close()
		err = n.with(&r, func(f *namespaceFault) error { return sockets.store(&f.objs) })
	}
	if err != nil {
		return errors.Join(err, n.Remove(r))
	}
	return nil
}

func (n *NamespaceFaults) activate(r change.NetRule) error {
	// Listing the sockets of a large server is slow, and must not delay the renewal of leases.
	ns, sockets, err := n.inspect(&r)
	if err != nil {
		return err
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.active[keyOf(&r)]; f != nil {
		ns.close()
		if !reflect.DeepEqual(f.rule, r) {
			return fmt.Errorf("slot %d of %s has another network fault; stop it first: %w", r.Place, r.Where(), kernel.ErrBusy)
		}
		return f.renew(kernel.Lease)
	}

	if err := n.start(ns, r, sockets); err != nil {
		defer ns.close()
		return errors.Join(err, ns.remove(&r, time.Now()), n.releaseClass(&r))
	}
	return nil
}

func (n *NamespaceFaults) start(ns *namespace, r change.NetRule, sockets instanceSockets) error {
	if err := ns.remove(&r, time.Now()); err != nil {
		return fmt.Errorf("remove a leftover network fault: %w", err)
	}
	if err := setClassID(r.Sockets); err != nil {
		return err
	}

	a, err := ns.install(r)
	if err != nil {
		return err
	}
	if err = sockets.store(&a.objs); err == nil {
		err = a.arm(r.Deadline)
	}
	if err != nil {
		return errors.Join(err, a.objs.Close())
	}

	n.active[keyOf(&r)] = &namespaceFault{attachment: a, ns: ns}
	return nil
}

// releaseClass resets the class ID of a rule's cgroup unless an active fault needs it. The caller holds mu.
func (n *NamespaceFaults) releaseClass(r *change.NetRule) error {
	for _, f := range n.active {
		if f.rule.Where() == r.Where() {
			return nil
		}
	}
	return resetClassID(r.Sockets)
}

// Hits returns the number of packets that a fault has affected, or 0 if this process has not set it.
func (n *NamespaceFaults) Hits(r change.NetRule) (hits uint64, err error) {
	err = n.with(&r, func(f *namespaceFault) (err error) {
		hits, err = f.hits()
		return err
	})
	return hits, err
}

// SetExecutions replaces the prepared statements that an active fault matches.
func (n *NamespaceFaults) SetExecutions(r change.NetRule, all []probe.Execution) error {
	return n.with(&r, func(f *namespaceFault) error { return f.setExecutions(all) })
}

// Renew extends the lease of every active fault.
func (n *NamespaceFaults) Renew(lease time.Duration) error {
	return n.each(func(f *namespaceFault) error { return f.renew(lease) })
}

// Refresh extends the active faults to interfaces that have appeared since they started. If it cannot, it ends the
// fault, which must not apply in part.
func (n *NamespaceFaults) Refresh() error {
	return n.each(func(f *namespaceFault) error {
		if !f.shut.IsZero() {
			return nil
		}
		err := f.ns.attach(f.attachment)
		if err == nil {
			return nil
		}
		f.ended = err.Error()
		return shutFault(f)
	})
}

// Ended returns why a fault no longer covers all of the instance's traffic, or "".
func (n *NamespaceFaults) Ended(r change.NetRule) (reason string) {
	_ = n.with(&r, func(f *namespaceFault) error {
		reason = f.ended
		if r.Sockets != nil && cgroupGone(r.Sockets) {
			reason = fmt.Sprintf("the instance in cgroup %s has stopped, and its successor would not be affected", r.Sockets.Path)
		}

		return nil
	})
	return reason
}

// Shut ends the effect of a fault and leaves the cleanup to Remove.
func (n *NamespaceFaults) Shut(r change.NetRule) error { return n.with(&r, shutFault) }

func shutFault(f *namespaceFault) error {
	if !f.shut.IsZero() {
		return nil
	}
	if err := f.disarm(); err != nil {
		return err
	}
	f.shut = time.Now()
	return nil
}

// Drain waits for the delayed packets of a fault that is shut, as Remove would, but does not block other calls.
func (n *NamespaceFaults) Drain(r change.NetRule) {
	for waiting := true; waiting; {
		waiting = false
		_ = n.with(&r, func(f *namespaceFault) error {
			waiting = time.Since(f.shut) < drainLimit && f.ns.queued(f.queue)
			return nil
		})
		if waiting {
			time.Sleep(4 * drainTick)
		}
	}
}

// Remove ends a fault, waits up to two seconds for its delayed packets, and deletes its classifiers and queue. It is
// idempotent, works in any process, and succeeds if the namespace is gone.
func (n *NamespaceFaults) Remove(r change.NetRule) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.active[keyOf(&r)]; f != nil {
		if err := shutFault(f); err != nil {
			return err
		}
		delete(n.active, keyOf(&r))
		defer f.close()
		return errors.Join(f.ns.remove(&r, f.shut), n.releaseClass(&r))
	}

	// If the inode number now belongs to another namespace, there is nothing of this fault to delete.
	ns, err := findNamespace(n.procRoot, &r)
	if errors.Is(err, ErrNoNamespace) {
		return nil
	}
	if err != nil {
		return err
	}
	defer ns.close()
	return errors.Join(ns.remove(&r, time.Now()), n.releaseClass(&r))
}

// Describe lists, in sorted lines, the state that a rule can change, without that of the active faults. The error
// wraps ErrNoNamespace if the namespace is gone.
func (n *NamespaceFaults) Describe(r change.NetRule) ([]string, error) {
	ns, err := findNamespace(n.procRoot, &r)
	if err != nil {
		return nil, err
	}
	defer ns.close()
	n.mu.Lock()
	defer n.mu.Unlock()
	active := func(s slot) bool { return n.active[faultKey{ns.inode, s}] != nil }
	if r.Sockets == nil {
		return ns.describe(active, true)
	}
	// Other programs change the host's interfaces all the time, so only this fault's objects count.
	return ns.describe(func(s slot) bool { return s != slotOf(&r) || active(s) }, false)
}

// Close ends all faults immediately. Their inactive classifiers stay until Remove is called.
func (n *NamespaceFaults) Close() error {
	return n.each(func(f *namespaceFault) error {
		delete(n.active, keyOf(&f.rule))
		defer f.close()
		return f.disarm()
	})
}

// with calls do for the fault of a rule, if it is active.
func (n *NamespaceFaults) with(r *change.NetRule, do func(*namespaceFault) error) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.active[keyOf(r)]; f != nil {
		return do(f)
	}
	return nil
}

func (n *NamespaceFaults) each(do func(*namespaceFault) error) (err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range n.active {
		err = errors.Join(err, do(f))
	}
	return err
}
