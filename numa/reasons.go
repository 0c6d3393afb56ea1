package numa

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// NoRoomError reports that a workload fits on no node, with the reason for each node.
type NoRoomError struct {
	ID         string
	Rejections []Rejection // in the order of the nodes
	several    bool
}

// Rejection lists everything that one node lacks to fit a workload.
type Rejection struct {
	Node int
	// NoCPUs and NoMemory mark memory-only and CPU-only nodes, which never get a workload.
	NoCPUs, NoMemory bool
	// CPUMillicores is the CPU shortage. For dedicated cores, it includes what the other workloads on
	// the node would lack.
	CPUMillicores int64
	MemoryBytes   int64
	// HugeBytes is the size of the huge pages that the kernel would have to allocate from the node's
	// memory, because too few are free.
	HugeBytes int64
	// FreeHugeBytes is the shortage of free huge pages for mappings that are not touched yet.
	FreeHugeBytes int64
	// OwnCPUs is the number of missing CPUs in dedicated cores. Unlimited lists the IDs of instances
	// without a CPU reservation, whose cores cannot be dedicated.
	OwnCPUs   int64
	Unlimited []string
	// Leave lists the IDs of the instances on the node that conflict with the workload's anti-affinity.
	Leave []string
}

// Error implements error.
func (e *NoRoomError) Error() string {
	lacks := make([]string, len(e.Rejections))
	for i, r := range e.Rejections {
		lacks[i] = fmt.Sprintf("node %d %s", r.Node, r)
	}
	nor := ""
	if e.several {
		nor = ", alone or combined with others"
	}
	return fmt.Sprintf("no NUMA node fits %q%s: %s", e.ID, nor, strings.Join(lacks, ", "))
}

// String describes the shortage as a phrase that follows "node N".
func (r Rejection) String() string {
	switch {
	case r.NoCPUs:
		return "has no CPUs"
	case r.NoMemory:
		return "has no memory"
	}

	var lacks, all []string
	if r.MemoryBytes > 0 {
		memory := sizeText(r.MemoryBytes, math.Ceil) + " of memory"
		if r.HugeBytes > 0 {
			memory += fmt.Sprintf(" (%s of huge pages would have to be allocated there)", sizeText(r.HugeBytes, math.Ceil))
		}
		lacks = append(lacks, memory)
	}
	if r.FreeHugeBytes > 0 {
		lacks = append(lacks, sizeText(r.FreeHugeBytes, math.Ceil)+" of free huge pages")
	}

	if r.CPUMillicores > r.OwnCPUs*1000 { // otherwise both values describe the same shortage
		lacks = append(lacks, fmt.Sprintf("%dm CPU", r.CPUMillicores))
	}
	if r.OwnCPUs > 0 {
		own := fmt.Sprintf("%d CPUs in dedicated cores", r.OwnCPUs)
		if len(r.Unlimited) > 0 {
			own += fmt.Sprintf(" (%s can use all cores because no CPU limit is set)", strings.Join(r.Unlimited, " and "))
		}
		lacks = append(lacks, own)
	}

	if len(lacks) > 0 {
		all = append(all, "lacks "+strings.Join(lacks, " and "))
	}
	if len(r.Leave) > 0 {
		all = append(all, fmt.Sprintf("already hosts %s of the same cluster", strings.Join(r.Leave, " and ")))
	}
	return strings.Join(all, " and ")
}

// reject explains why node i cannot fit w, when w spans the given number of nodes.
func (l *Ledger) reject(i int, w *Workload, parts int64) Rejection {
	r := Rejection{Node: l.accounts[i].node.ID}
	short := l.lacks(i, w, parts)
	if short.apart {
		// Compute the remaining shortage without the conflicting instances.
		rest := &Ledger{accounts: slices.Clone(l.accounts)}
		for j := range l.placed {
			if p := &l.placed[j]; keptApart(p, w) && p.Nodes.Contains(r.Node) {
				r.Leave = append(r.Leave, p.ID)
			} else {
				rest.placed = append(rest.placed, *p)
			}
		}
		slices.Sort(r.Leave)
		rest.recompute()
		short = rest.lacks(i, w, parts)
	}

	r.NoCPUs = short.noCPUs
	r.NoMemory = short.noMemory
	r.CPUMillicores = short.cpu
	r.MemoryBytes = short.memory
	r.OwnCPUs = short.own
	r.FreeHugeBytes = short.huge
	r.Unlimited = l.unlimited(i, r.OwnCPUs)
	if r.MemoryBytes > 0 {
		r.HugeBytes = l.accounts[i].hugeToAllocate(w, parts)
	}
	return r
}

// Place is like Choose, but also selects the CPUs and explains the choice.
func (l *Ledger) Place(r *Request) (Placement, error) {
	w := &r.Workload
	policy := find(r.Policy)
	switch {
	case policy == nil:
		return Placement{}, fmt.Errorf("unknown placement policy %q: valid policies are %s", r.Policy, policyNames())
	case w.CPUMillicores < 0 || w.MemoryBytes < 0:
		return Placement{}, fmt.Errorf("place %q: negative size: %dm CPU, %d bytes of memory", w.ID, w.CPUMillicores, w.MemoryBytes)
	case w.Cores != SharedCores && w.Cores != OwnCores && w.Cores != OneThread:
		return Placement{}, fmt.Errorf("place %q: cores %q must be shared, %q or %q", w.ID, w.Cores, OwnCores, OneThread)
	}

	nodes, ok := l.Choose(r)
	if !ok {
		e := &NoRoomError{ID: w.ID, several: policy.several && len(l.accounts) > 1}
		for i := range l.accounts {
			e.Rejections = append(e.Rejections, l.reject(i, w, 1))
		}
		return Placement{}, e
	}

	why := policy.why
	switch {
	case nodes.Equal(w.Nodes):
		why = "because the instance is already there"
	case len(l.accounts) > 1:
		why += preferencesText(w)
	}

	p := Placement{Policy: policy.Name, Node: nodes.First(), Mems: nodes.List(), Own: w.Cores != SharedCores}
	parts := int64(nodes.Len())
	for i := range l.accounts {
		reason := l.reason(i, w, parts)
		if nodes.Contains(l.accounts[i].node.ID) {
			p.CPUs = p.CPUs.Union(l.cpusFor(i, w, parts))
			reason += ": selected " + why
		}
		p.Reasons = append(p.Reasons, reason)
	}
	return p, nil
}

// preferencesText describes the preferences of w that have priority over the best fit.
func preferencesText(w *Workload) string {
	var all []string
	if w.quartersToMigrate(0) > 0 {
		all = append(all, "the location of its memory")
	}
	if len(w.Blue) > 0 {
		all = append(all, "the blue thresholds")
	}
	if w.Near.Len() > 0 {
		all = append(all, "the distance to its devices")
	}

	if len(all) == 0 {
		return ""
	}
	return ", considering " + strings.Join(all, " and ")
}

// reason describes in one sentence why node i is rejected, or what capacity it would have left.
func (l *Ledger) reason(i int, w *Workload, parts int64) string {
	a := &l.accounts[i]
	if l.lacks(i, w, parts) != (lack{}) {
		return fmt.Sprintf("node %d is rejected: it %s", a.node.ID, l.reject(i, w, parts))
	}

	name := fmt.Sprintf("node %d", a.node.ID)
	if w.Near.Contains(a.node.ID) {
		name += " (local to its devices)"
	}

	memory := sizeText(a.memoryFor(w, parts)-part(w.MemoryBytes, parts), math.Floor)
	if w.Cores != SharedCores {
		taken := wholeCores(a.node, l.cpusFor(i, w, parts)).Len()
		return fmt.Sprintf("%s would have %s of memory and %dm CPU left outside the dedicated cores", name, memory, a.cpu-int64(taken)*1000)
	}

	left := fmt.Sprintf("%s would have %s of memory and %dm CPU left", name, memory, a.cpu-part(w.CPUMillicores, parts))
	if l.aboveBlue(i, w, parts) > 0 {
		left += ", and would exceed its blue threshold"
	}
	return left
}

// sizeText rounds a size to whole Mi with math.Floor or math.Ceil. Callers round a shortage up, so
// that it never appears as zero.
func sizeText(bytes int64, round func(float64) float64) string {
	mebibytes := int64(round(float64(bytes) / (1 << 20)))

	switch {
	case mebibytes == 0 || mebibytes%(1<<10) != 0:
		return fmt.Sprintf("%dMi", mebibytes)
	case mebibytes%(1<<20) != 0:
		return fmt.Sprintf("%dGi", mebibytes>>10)
	}
	return fmt.Sprintf("%dTi", mebibytes>>20)
}
