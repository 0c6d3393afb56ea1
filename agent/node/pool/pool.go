package pool

import (
	"fmt"
	"math"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/numa"
)

// resource indexes the per-resource arrays: CPU or memory.
type resource int

const (
	cpu resource = iota
	memory
	resourceCount
)

var (
	names        = [resourceCount]string{state.PoolCPU, state.PoolMemory}
	displayNames = [resourceCount]string{"CPU", "memory"}
)

// amounts are millicores and bytes.
type amounts [resourceCount]float64

// Member is an instance's committed resources and cpuset.
type Member struct {
	ID                         string
	CPUMillicores, MemoryBytes int64
	// ReservedCPU and ReservedMemory are the parts of those amounts that the instance does not have now,
	// but that are reserved for it.
	ReservedCPU, ReservedMemory int64
	// CPUs and MemoryNodes are the effective cpuset, in the kernel's list format. Empty means
	// unrestricted.
	CPUs, MemoryNodes string
	// Cluster is the database cluster, empty where that is not known.
	Cluster string
	// Order is the priority for moves. Lower values move first, regardless of size.
	Order int
}

func (m *Member) amounts() amounts { return amounts{float64(m.CPUMillicores), float64(m.MemoryBytes)} }
func (m *Member) reserved() amounts {
	return amounts{float64(m.ReservedCPU), float64(m.ReservedMemory)}
}

// domain is the machine or one of its NUMA nodes.
type domain struct {
	node      int
	cpus      numa.CPUSet
	installed amounts // installed CPU and memory
	capacity  amounts // includes CPU overcommit
	committed amounts
	reserved  amounts // included in committed
}

// Pool is the capacity accounting of one machine. It is not safe for concurrent use.
type Pool struct {
	class      string
	from       string
	thresholds [resourceCount][]float64
	// domains contains the whole machine first, then each NUMA node.
	domains []domain
	members []Member
	// parts caches the results of shares by cpuset. There are few distinct cpusets.
	parts map[[2]string][]amounts
}

// New returns the Pool of a machine with these members. The rules must name a class.
func New(r Rules, nodes []state.Node, members []Member) (*Pool, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}

	class, err := r.class()
	if err != nil {
		return nil, err
	}

	p := &Pool{
		class: class.Name, from: r.From, thresholds: [resourceCount][]float64{r.CPU, r.Memory},
		domains: []domain{{node: state.AllNodes}}, parts: map[[2]string][]amounts{},
	}
	for _, n := range nodes {
		cpus, err := numa.ParseCPUSet(n.CPUs)
		if err != nil {
			return nil, fmt.Errorf("read CPUs of node %d: %w", n.ID, err)
		}
		p.domains = append(p.domains, domain{node: n.ID, cpus: cpus, installed: amounts{1000 * float64(cpus.Len()), float64(n.TotalBytes)}})
	}

	machine := &p.domains[0]
	for i := range p.domains {
		q := &p.domains[i]
		if i > 0 {
			machine.cpus = machine.cpus.Union(q.cpus)
			machine.installed[cpu] += q.installed[cpu]
			machine.installed[memory] += q.installed[memory]
		}
		q.capacity = amounts{q.installed[cpu] * class.CPU, q.installed[memory]}
	}

	machine.capacity = amounts{machine.installed[cpu] * class.CPU, machine.installed[memory]}
	for _, m := range members {
		if err := p.count(&m, 1); err != nil {
			return nil, err
		}
		p.members = append(p.members, m)
	}
	return p, nil
}

// count adds a member's amounts to the machine and its NUMA nodes, or subtracts them if sign is -1.
func (p *Pool) count(m *Member, sign float64) error {
	shares, err := p.shares(m)
	if err != nil {
		return err
	}

	has := m.amounts()
	reserved := m.reserved()
	for i := range p.domains {
		for r := range has {
			p.domains[i].committed[r] += sign * shares[i][r] * has[r]
			p.domains[i].reserved[r] += sign * shares[i][r] * reserved[r]
		}
	}
	return nil
}

// shares returns the fraction of a member that counts on the machine and on each NUMA node.
func (p *Pool) shares(m *Member) ([]amounts, error) {
	key := [2]string{m.CPUs, m.MemoryNodes}
	if known := p.parts[key]; known != nil {
		return known, nil
	}

	cpus, err := numa.ParseCPUSet(m.CPUs)
	if err != nil {
		return nil, fmt.Errorf("read CPUs of %q: %w", m.ID, err)
	}

	nodes, err := numa.ParseCPUSet(m.MemoryNodes)
	if err != nil {
		return nil, fmt.Errorf("read memory nodes of %q: %w", m.ID, err)
	}

	out := make([]amounts, len(p.domains))
	var sum amounts
	for i := 1; i < len(p.domains); i++ {
		q := &p.domains[i]
		out[i] = amounts{float64(q.cpus.Len()), 0}
		if cpus.Len() > 0 {
			out[i][cpu] = float64(q.cpus.Intersect(cpus).Len())
		}
		if nodes.Len() == 0 || nodes.Contains(q.node) {
			out[i][memory] = q.installed[memory]
		}
		sum[cpu] += out[i][cpu]
		sum[memory] += out[i][memory]
	}

	for i := 1; i < len(out); i++ {
		for r := range sum {
			out[i][r] /= max(1, sum[r])
		}
	}

	out[0] = amounts{1, 1}
	p.parts[key] = out
	return out, nil
}

// level returns the highest threshold that resource r of q exceeds.
func (p *Pool) level(q *domain, r resource) state.PoolLevel {
	const rounding = 1e-9
	l := p.thresholds[r]
	share := q.committed[r]/q.capacity[r] - rounding
	switch {
	case share > l[2]:
		return state.PoolRed
	case share > l[1]:
		return state.PoolYellow
	case share > l[0]:
		return state.PoolBlue
	}
	return state.PoolFree
}

// State returns the pool's part of the snapshot. It lists NUMA nodes only if there are several, and
// omits resources that a node does not have.
func (p *Pool) State() *state.Pool {
	out := &state.Pool{Class: p.class, NodePool: p.from, Moves: p.moves()}
	places := p.domains
	if len(places) == 2 {
		places = places[:1]
	}

	for i := range places {
		q := &places[i]
		for r := range resourceCount {
			if q.capacity[r] <= 0 {
				continue
			}
			l := p.thresholds[r]
			out.Places = append(out.Places, state.PoolPlace{
				Node: q.node, Resource: names[r], Committed: int64(math.Round(q.committed[r])), Capacity: int64(q.capacity[r]),
				Reserved: int64(math.Round(q.reserved[r])),
				Blue:     l[0], Yellow: l[1], Red: l[2], Level: p.level(q, r),
			})
		}
	}
	return out
}

// without returns a copy of the pool with the amounts of one member subtracted.
func (p *Pool) without(id string) (*Pool, error) {
	others := *p
	others.domains = slices.Clone(p.domains)
	for i := range p.members {
		if p.members[i].ID == id {
			if err := others.count(&p.members[i], -1); err != nil {
				return nil, err
			}
		}
	}
	return &others, nil
}

// Room is the maximum size of an instance that exceeds no red threshold.
type Room struct {
	// Most is that maximum in millicores or bytes, or 0 if no capacity is left.
	Most int64
	// Node is the limiting NUMA node (or state.AllNodes for the machine), and Red is its threshold.
	Node int
	Red  float64
	// Reserved is the capacity on Node that is reserved for other instances.
	Reserved int64
}

// Room returns the maximum CPU and memory for the instance with m's ID and cpuset. It ignores m's
// amounts.
func (p *Pool) Room(m Member) (processors, bytes Room, err error) {
	shares, err := p.shares(&m)
	if err != nil {
		return Room{}, Room{}, err
	}

	others, err := p.without(m.ID)
	if err != nil {
		return Room{}, Room{}, err
	}

	var rooms [resourceCount]Room
	for r := range resourceCount {
		most := math.Inf(1)
		for i := range others.domains {
			q := &others.domains[i]
			if shares[i][r] == 0 {
				continue
			}
			if here := (p.thresholds[r][2]*q.capacity[r] - q.committed[r]) / shares[i][r]; here < most {
				most = here
				rooms[r] = Room{
					Most:     int64(max(0, here+1e-6)),
					Node:     q.node,
					Red:      p.thresholds[r][2],
					Reserved: int64(math.Round(q.reserved[r])),
				}
			}
		}
	}
	return rooms[cpu], rooms[memory], nil
}
