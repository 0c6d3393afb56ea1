package placement

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/numa"
)

// reporter adds placement status to snapshots.
type reporter struct {
	snapshots   *snapshot.Store
	assignments *assignments
	migrations  *migrations
	tracker     *tracker
	trends      *trendbook.Book
}

// Describe sets the placement fields of an instance whose cgroup has just been read.
func (rp *reporter) Describe(nodes []state.Node, in *state.InstanceStatus) {
	if in.Cgroup.Shared == "" && in.Err == "" {
		in.Placement = rp.assignments.placement(nodes, in)
		rp.assignments.describeCores(in)
	}
	in.PlacementErr = rp.placementErr(nodes, in)
	in.Moving = rp.migrations.of(in.Cgroup.ID) != nil
}

// placementErr returns why an instance is not placed as its policy or pin requires, or "".
func (rp *reporter) placementErr(nodes []state.Node, in *state.InstanceStatus) string {
	if len(nodes) == 1 {
		return cmp.Or(rp.tracker.why(in), rp.assignments.whyLost(in.Cgroup.ID))
	}

	_, unfinished := rp.assignments.unfinished(in.Cgroup.ID)
	if w := rp.assignments.wideningOf(in.Cgroup.ID); w != nil && !unfinished {
		return w.describe(rp.tracker.repinTooLong(in))
	}
	if next := rp.assignments.postponedOf(in.Cgroup.ID); next != nil && !unfinished {
		return next.String()
	}
	if !rp.assignments.needsPlacement(nodes, in) {
		return rp.assignments.whyLost(in.Cgroup.ID)
	}

	if _, ok := rp.assignments.inPlace(nodes, in, in.Resources); ok && in.Err == "" {
		return ""
	}
	if m := rp.migrations.of(in.Cgroup.ID); m != nil {
		return m.String()
	}

	why := rp.tracker.why(in)
	switch {
	case in.Err != "":
		return "cannot read its placement: " + in.Err
	case why == "":
		return "it is not placed yet"
	}
	return why
}

// ReportHeadroom adds the capacity that each NUMA node has for new instances to a snapshot.
func (rp *reporter) ReportHeadroom(next *state.Snapshot, t *numa.Topology) {
	if len(next.Nodes) == 0 {
		return
	}
	next.Nodes = slices.Clone(next.Nodes) // the previous snapshot shares this slice
	l := numa.NewLedger(t, rp.assignments.confined(next.Instances)...)
	for i := range next.Nodes {
		cpu, memory := l.Free(i)
		next.Nodes[i].RoomMillicores = max(0, cpu)
		next.Nodes[i].RoomBytes = max(0, memory)
	}
}

// ReportImpact adds the latency impact of each instance's last migration to a snapshot.
func (rp *reporter) ReportImpact(next *state.Snapshot) {
	rp.migrations.mu.Lock()
	defer rp.migrations.mu.Unlock()
	there := map[uint64]*impact{}
	for i := range next.Instances {
		in := &next.Instances[i]
		f := rp.migrations.impacts[in.Cgroup.ID]
		if f == nil {
			continue
		}
		there[in.Cgroup.ID] = f
		for _, s := range rp.trends.Since(in.ID, f.lastStep) {
			f.add(&s)
		}
		in.LastMove = new(f.LastMove)
	}
	rp.migrations.impacts = there
}

// LastMove returns the last migration of an instance, which can be newer than the latest snapshot, or nil.
func (rp *reporter) LastMove(id string) *state.LastMove {
	in, err := rp.snapshots.Latest().Find(id)
	if err != nil {
		return nil // the instance was removed
	}
	rp.migrations.mu.Lock()
	defer rp.migrations.mu.Unlock()
	if f := rp.migrations.impacts[in.Cgroup.ID]; f != nil {
		return new(f.LastMove)
	}
	return nil
}

// Balancing reports whether automatic NUMA balancing slows down pinned instances. It is not cached, because an
// administrator can switch it off at any time.
func Balancing(h *host.Host) state.Capability {
	read := func(name string) string {
		b, _ := os.ReadFile(filepath.Join(h.ProcRoot(), "sys/kernel", name)) // a kernel without balancing has no such file
		return strings.TrimSpace(string(b))
	}
	c := state.Capability{Name: "numa-balancing", Detail: balancingCosts(read("numa_balancing"), read("osrelease"))}
	if c.Detail == "" {
		c.OK = true
		c.Detail = "no overhead for pinned instances"
	}
	return c
}

// balancingCosts returns a warning if the given value of kernel.numa_balancing slows down pinned
// instances, or "".
//
// Automatic NUMA balancing samples accesses by making pages inaccessible, so the next access takes a
// page fault. Since Linux 6.16 it skips tasks that are restricted to one memory node (task_numa_work in
// kernel/sched/fair.c). In 6.1 to 6.5, move_pages misses the sampled pages; see package pages.
func balancingCosts(mode, release string) string {
	bits, err := strconv.Atoi(mode)
	if err != nil || bits&1 == 0 { // the other bit enables memory tiering
		return ""
	}

	var major, minor int
	_, _ = fmt.Sscanf(release, "%d.%d", &major, &minor) // an unparsable version counts as old
	moves := ""
	switch {
	case major > 6, major == 6 && minor >= 16:
		return ""
	case major == 6 && minor >= 1 && minor <= 5:
		moves = " and their memory migrations"
	}

	return "kernel.numa_balancing is on, which needlessly slows down pinned instances" + moves +
		". Set it to 0 unless other pods on this node need it"
}
