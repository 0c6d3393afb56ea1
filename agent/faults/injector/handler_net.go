package injector

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/sql/sqlmatch"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/network"
)

// netHandler applies changes of class Net.
type netHandler struct {
	mu     sync.Mutex
	faults *network.NamespaceFaults
	// procRoot and cgroupRoot are the mount points of procfs and of the cgroup hierarchies.
	procRoot, cgroupRoot string
	// excluded returns the addresses and the address-port pairs that faults must not affect. It is nil if
	// nothing is excluded.
	excluded func(*change.NetRule) ([]netip.Addr, []netip.AddrPort, error)
	// statements finds the prepared statements that match a fault's pattern.
	statements Statements
	// patterns holds the statement patterns of active faults.
	patterns map[netSlot]statementPattern
}

func newNetHandler(h *host.Host, statements Statements) *netHandler {
	return &netHandler{
		faults: network.NewNamespaceFaults(h.ProcRoot()), procRoot: h.ProcRoot(), cgroupRoot: h.CgroupRoot(),
		statements: statements, patterns: map[netSlot]statementPattern{},
	}
}

// netSlot identifies a network fault by target and slot. An instance can have several faults.
type netSlot struct {
	where string
	place int
}

func slotOf(r *change.NetRule) netSlot { return netSlot{r.Where(), r.Place} }

// Prepare sets the rule's cgroup directory and excluded addresses, and checks that the rule can apply in
// full.
func (h *netHandler) Prepare(c *change.Change) error {
	if r := c.Net; r.Statement != "" && h.statements.Folds(r.Server, r.Statement) {
		return fmt.Errorf("instance %q folds numbered tables, so the fault would miss executions of %q: "+
			"turn off foldNumberedTables and name one table", r.Server, r.Statement)
	}
	if s := c.Net.Sockets; s != nil {
		s.Dir = socketCgroup(h.cgroupRoot, s)
	}

	h.mu.Lock()
	err := h.setExclusions(c.Net)
	h.mu.Unlock()
	if err != nil {
		return err
	}
	if err := checkHostDNS(h.procRoot, c.Net); err != nil {
		return err
	}
	return h.faults.Check(*c.Net)
}

// socketCgroup returns the directory of the cgroup that the kernel records in a socket.
func socketCgroup(root string, s *change.NetSockets) string {
	if s.Version == 1 {
		return filepath.Join(root, "net_cls", s.Path)
	}
	if _, err := os.Stat(filepath.Join(root, "cgroup.controllers")); err != nil {
		return filepath.Join(root, "unified", s.Path)
	}
	return filepath.Join(root, s.Path)
}

// setExclusions sets the rule's excluded addresses and ports. It rejects a rule whose peers are all excluded.
func (h *netHandler) setExclusions(r *change.NetRule) error {
	if h.excluded == nil {
		return nil
	}
	var err error

	r.Spared, r.SparedPorts, err = h.excluded(r)
	if err != nil {
		return fmt.Errorf("find the addresses of the node and the control plane: %w", err)
	}

	if len(r.Peers) > 0 && !slices.ContainsFunc(r.Peers, func(p netip.Prefix) bool { return affectsPeer(r, p) }) {
		return fmt.Errorf(
			"all peers are addresses of this node or the control plane, which faults never affect (%v): specify other peers", r.Peers)
	}
	return nil
}

// affectsPeer reports whether the rule affects any traffic with a peer after the exclusions.
func affectsPeer(r *change.NetRule, peer netip.Prefix) bool {
	switch {
	case !peer.IsSingleIP():
		return true
	case slices.Contains(r.Spared, peer.Addr()):
		return false
	}
	return len(r.Ports) == 0 || slices.ContainsFunc(r.Ports, func(port uint16) bool {
		return !slices.Contains(r.SparedPorts, netip.AddrPortFrom(peer.Addr(), port))
	})
}

func (h *netHandler) Apply(c change.Change) error {
	if err := h.faults.Set(*c.Net); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.addPattern(c.Net); err != nil {
		return err
	}
	return h.syncPrepared(slotOf(c.Net))
}

func (h *netHandler) Revert(c change.Change) error {
	if c.Net.Namespace == nil {
		return nil // it has expired with its lease; see observe
	}
	h.mu.Lock()
	delete(h.patterns, slotOf(c.Net))
	h.mu.Unlock()
	// Remove waits for packets in flight. Renew first, so that the leases of other rules do not expire
	// meanwhile.
	return errors.Join(h.faults.Renew(kernel.Lease), h.faults.Remove(*c.Net))
}

// deactivate stops a fault from affecting new packets, ahead of Revert. drain waits for the packets that
// are already delayed, without blocking other faults.
func (h *netHandler) deactivate(c change.Change) (drain func() error, err error) {
	rule := *c.Net
	return func() error { h.faults.Drain(rule); return nil }, h.faults.Shut(rule)
}

// observe lists what is on the rule's interfaces apart from the active network faults.
func (h *netHandler) observe(c change.Change) (subject string, lines []string, err error) {
	if c.Net.Namespace == nil {
		return "interface " + c.Net.Name, nil, errors.New("an inactive qdisc may remain: check it with tc qdisc show")
	}
	lines, err = h.faults.Describe(*c.Net)
	return c.Net.Where(), lines, markGone(err, network.ErrNoNamespace)
}

func (*netHandler) cleanupName() string { return "clear interface" }

func (h *netHandler) endedWith(c change.Change, target container) bool {
	if c.Net.Sockets != nil {
		return target.removed // the sockets of the next container are in another cgroup
	}
	return removedWith(h, c, target)
}

// Ended returns why a rule no longer covers all of its traffic, or "".
func (h *netHandler) Ended(c change.Change) string { return h.faults.Ended(*c.Net) }

// Hits returns the number of packets that the rule affected.
func (h *netHandler) Hits(c change.Change) (uint64, error) { return h.faults.Hits(*c.Net) }

// Renew extends the lease of all armed rules, and applies them to new interfaces and prepared statements.
func (h *netHandler) Renew(lease time.Duration) error {
	err := errors.Join(h.faults.Renew(lease), h.faults.Refresh())
	h.mu.Lock()
	defer h.mu.Unlock()
	return errors.Join(err, h.syncPrepared(slices.Collect(maps.Keys(h.patterns))...))
}

// Close ends all faults and unloads their programs.
func (h *netHandler) Close() error { return h.faults.Close() }

// statementPattern is the statement pattern of a network fault.
type statementPattern struct {
	rule      change.NetRule
	automaton *sqlmatch.Automaton
}

// addPattern compiles and stores the rule's statement pattern, if it has one. The caller holds mu.
func (h *netHandler) addPattern(r *change.NetRule) error {
	if r.Statement == "" {
		return nil
	}

	p := sqlmatch.Protocol(r.Protocol)
	expression, err := sqlmatch.Expression(p, r.Statement)
	if err != nil {
		return err
	}

	a, err := sqlmatch.Compile(expression)
	if err != nil {
		return err
	}

	h.patterns[slotOf(r)] = statementPattern{rule: *r, automaton: a}
	return nil
}

// syncPrepared sends the kernel the prepared statements that match the patterns of the given faults. Each new
// connection can prepare more. The caller holds mu.
func (h *netHandler) syncPrepared(places ...netSlot) error {
	var errs []error
	for _, at := range places {
		c, ok := h.patterns[at]
		if !ok {
			continue
		}

		protocol := sqlmatch.Protocol(c.rule.Protocol)
		all, err := h.statements.Executions(c.rule.Server, func(text string) bool { return c.automaton.Finds(protocol, text) })
		if err == nil {
			err = h.faults.SetExecutions(c.rule, all)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("match prepared statements of %s: %w", c.rule.Server, err))
		}
	}
	return errors.Join(errs...)
}
