package simulate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/mooring-dev/mooring/numa"
)

// Result is the outcome of one strategy. Values other than event counts are averages of daily samples.
type Result struct {
	Way string `json:"way"`
	// Instances is the average number of running instances.
	Instances float64 `json:"instances"`
	// Placed counts placements. Refused counts instances that fit on no machine. TurnedAway counts
	// attempts in which a machine had enough total capacity, but no suitable node.
	Placed     int `json:"placed"`
	Refused    int `json:"refused"`
	TurnedAway int `json:"turnedAway"`
	// Moved counts moves between the nodes of a machine. Remade counts instances that had to be
	// recreated for a resize.
	Moved  int `json:"moved"`
	Remade int `json:"remade"`
	// MovesPerMonth is the average number of moves per instance in 30 days.
	MovesPerMonth float64 `json:"movesPerInstanceAndMonth"`
	// StrandedCPU and StrandedMemory are the shares of total capacity that are free but unusable for
	// typical instance sizes (numa.Stranded).
	StrandedCPU    float64 `json:"strandedCPU"`
	StrandedMemory float64 `json:"strandedMemory"`
	// Remote is the share of instance memory that is on a remote NUMA node.
	Remote float64 `json:"remote"`
}

// resident is a simulated instance and its location.
type resident struct {
	w       numa.Workload
	machine *machine
	node    int
	memory  []int64 // bytes on each node
	moved   int     // hour of the last move
}

// fleet is the state of one simulation run.
type fleet struct {
	Config
	way       Way
	machines  []machine
	totals    []total // by machine
	residents map[string]*resident
	hour      int
	arrivals  int
	result    Result
}

// Run replays a trace, which takes seconds for a thousand machines. It returns an error if the trace
// refers to an unknown instance or creates one twice, or if ctx is canceled.
func Run(ctx context.Context, c Config, trace []Event, way Way) (Result, error) {
	f := newFleet(c, way)
	next := 0
	for f.hour = range c.Days * 24 {
		if err := ctx.Err(); err != nil {
			return Result{}, err
		}

		for ; next < len(trace) && trace[next].Hour <= f.hour; next++ {
			if err := f.apply(&trace[next]); err != nil {
				return Result{}, fmt.Errorf("event %d: %w", next+1, err)
			}
		}
		if f.hour%24 == 23 {
			f.measure()
			if way.planned {
				f.plan()
			}
		}
	}

	r := &f.result
	days := float64(c.Days)
	r.Instances /= days
	r.StrandedCPU /= days
	r.StrandedMemory /= days
	r.Remote /= days
	if r.Instances > 0 {
		r.MovesPerMonth = float64(r.Moved) / r.Instances / days * 30
	}
	return *r, nil
}

func newFleet(c Config, way Way) *fleet {
	f := &fleet{
		Config: c, way: way, machines: make([]machine, c.Machines), totals: make([]total, c.Machines),
		residents: map[string]*resident{}, result: Result{Way: way.Name},
	}
	t := Topology(c)
	sets := make([]numa.CPUSet, c.Nodes)
	for i := range sets {
		sets[i] = numa.NewCPUSet(i)
	}

	random := rand.New(rand.NewPCG(c.Seed, 1))
	for i := range f.machines {
		m := &f.machines[i]
		*m = machine{ledger: numa.NewLedger(t), sets: sets, random: random, lastMove: -24, total: &f.totals[i]}
		for range c.Nodes {
			m.cpu = append(m.cpu, int64(c.CPUs)*1000)
			m.memory = append(m.memory, c.MemoryBytes)
		}
		*m.total = total{cpu: int64(c.Nodes*c.CPUs) * 1000, memory: int64(c.Nodes) * c.MemoryBytes}
	}
	return f
}

// Topology returns the topology of an empty machine in the configuration.
func Topology(c Config) *numa.Topology {
	t := &numa.Topology{}
	for id := range c.Nodes {
		n := numa.Node{ID: id, MemTotalBytes: c.MemoryBytes, MemFreeBytes: c.MemoryBytes}
		var cpus []int
		for cpu := id * c.CPUs; cpu < (id+1)*c.CPUs; cpu++ {
			cpus = append(cpus, cpu)
			n.Cores = append(n.Cores, []int{cpu})
		}

		n.CPUs = numa.NewCPUSet(cpus...)
		n.Caches = []numa.CPUSet{n.CPUs}
		for other := range c.Nodes {
			n.Distances = append(n.Distances, map[bool]int{true: 10, false: 20}[other == id])
		}
		t.Nodes = append(t.Nodes, n)
	}
	return t
}

func (f *fleet) apply(e *Event) error {
	r, there := f.residents[e.ID]
	if there == (e.Kind == Arrive) {
		return fmt.Errorf("%s of %q: %s", e.Kind, e.ID,
			map[bool]string{true: "the instance already exists", false: "no such instance"}[there])
	}

	switch e.Kind {
	case Arrive:
		r = &resident{node: -1, moved: -1000, memory: make([]int64, f.Nodes)}
		r.w = numa.Workload{ID: e.ID, CPUMillicores: e.CPUMillicores, MemoryBytes: e.MemoryBytes, Cluster: e.Cluster, Role: e.Role}
		f.residents[e.ID] = r
		f.arrive(r)
	case Leave:
		f.release(r)
		delete(f.residents, e.ID)
	case Resize:
		f.resize(r, e)
	case Role:
		r.w.Role = e.Role
		if r.machine != nil {
			r.machine.ledger.Remove(r.w.ID)
			r.machine.ledger.Add(r.w)
		}
	default:
		return fmt.Errorf("unknown kind %q", e.Kind)
	}
	return nil
}

// arrive tries to place an instance, starting with the least allocated machine.
func (f *fleet) arrive(r *resident) {
	f.arrivals++
	for {
		m := f.emptiest(&r.w)
		if m == nil {
			f.result.Refused++
			return
		}
		if node := f.way.choose(m, &r.w, -1); node >= 0 {
			f.assign(r, m, node)
			f.result.Placed++
			return
		}

		m.total.tried = f.arrivals
		f.result.TurnedAway++
	}
}

// emptiest returns the least allocated machine that fits w and has not been tried yet.
func (f *fleet) emptiest(w *numa.Workload) *machine {
	best := -1
	most := 0.0
	forCPU := 1 / float64(f.CPUs*1000)
	forMemory := 1 / float64(f.MemoryBytes)
	for i := range f.totals {
		t := &f.totals[i]
		if t.tried == f.arrivals || t.cpu < w.CPUMillicores || t.memory < w.MemoryBytes {
			continue
		}
		if free := float64(t.cpu)*forCPU + float64(t.memory)*forMemory; best < 0 || free > most {
			best = i
			most = free
		}
	}

	if best < 0 {
		return nil
	}
	return &f.machines[best]
}

// assign assigns an instance to a node. Memory that does not fit there comes from the following nodes.
func (f *fleet) assign(r *resident, m *machine, node int) {
	r.machine = m
	r.node = node
	r.w.Nodes = m.sets[node]
	m.cpu[node] -= r.w.CPUMillicores
	m.total.cpu -= r.w.CPUMillicores
	m.total.memory -= r.w.MemoryBytes
	left := r.w.MemoryBytes
	for i := range m.memory {
		from := (node + i) % len(m.memory)
		r.memory[from] = min(left, m.memory[from])
		m.memory[from] -= r.memory[from]
		left -= r.memory[from]
	}
	m.ledger.Add(r.w)
}

func (f *fleet) release(r *resident) {
	m := r.machine
	if m == nil {
		return
	}

	m.ledger.Remove(r.w.ID)
	m.cpu[r.node] += r.w.CPUMillicores
	m.total.cpu += r.w.CPUMillicores
	m.total.memory += r.w.MemoryBytes
	for i := range r.memory {
		m.memory[i] += r.memory[i]
	}

	r.machine = nil
	r.w.Nodes = numa.CPUSet{}
}

// resize resizes an instance on its current node, moves it to another node of the machine, or recreates
// it.
func (f *fleet) resize(r *resident, e *Event) {
	m := r.machine
	home := r.node
	f.release(r)
	r.w.CPUMillicores = e.CPUMillicores
	r.w.MemoryBytes = e.MemoryBytes
	if m != nil && m.total.cpu >= r.w.CPUMillicores && m.total.memory >= r.w.MemoryBytes {
		if node := f.way.choose(m, &r.w, home); node >= 0 {
			f.assign(r, m, node)
			if node != home {
				f.moved(r)
			}
			return
		}
	}

	if m != nil {
		f.result.Remade++
	}
	f.arrive(r)
}

func (f *fleet) moved(r *resident) {
	f.result.Moved++
	r.moved = f.hour
	r.machine.lastMove = f.hour
}

// plan executes the daily rebalancing move on each machine.
func (f *fleet) plan() {
	recent := make(map[*machine]map[string]time.Duration)
	for _, r := range f.residents {
		if ago := time.Duration(f.hour-r.moved) * time.Hour; r.machine != nil && ago <= 24*time.Hour {
			if recent[r.machine] == nil {
				recent[r.machine] = map[string]time.Duration{}
			}
			recent[r.machine][r.w.ID] = ago
		}
	}

	for i := range f.machines {
		m := &f.machines[i]
		b := numa.Cautious()
		b.Since = time.Duration(f.hour-m.lastMove) * time.Hour
		b.Moved = recent[m]
		for _, move := range m.ledger.Plan(b) {
			r := f.residents[move.ID]
			f.release(r)
			f.assign(r, m, move.To)
			f.moved(r)
		}
	}
}

func (f *fleet) measure() {
	var cpu, memory, remote, used int64
	for i := range f.machines {
		m := &f.machines[i]
		for node := range m.cpu {
			c, b := numa.Stranded(m.cpu[node], m.memory[node])
			cpu += c
			memory += b
		}
	}

	for _, r := range f.residents {
		if r.machine != nil {
			f.result.Instances++
			used += r.w.MemoryBytes
			remote += r.w.MemoryBytes - r.memory[r.node]
		}
	}

	nodes := float64(f.Machines * f.Nodes)
	f.result.StrandedCPU += float64(cpu) / nodes / float64(f.CPUs*1000)
	f.result.StrandedMemory += float64(memory) / nodes / float64(f.MemoryBytes)
	if used > 0 {
		f.result.Remote += float64(remote) / float64(used)
	}
}
