package simulate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
)

// Config describes a fleet of identical machines and its load.
type Config struct {
	Machines int `json:"machines"`
	// Nodes is the number of NUMA nodes per machine. CPUs and MemoryBytes are the capacity of each node.
	Nodes       int   `json:"nodes"`
	CPUs        int   `json:"cpus"`
	MemoryBytes int64 `json:"memoryBytes"`
	Days        int   `json:"days"`
	// Fill is the target reservation, as a percentage of CPU or memory, whichever is higher. Only
	// Generate uses it.
	Fill int    `json:"fill,omitempty"`
	Seed uint64 `json:"seed"`
}

// Validate returns an error if a value is out of range.
func (c Config) Validate() error {
	for _, f := range []struct {
		what              string
		is, least, atMost int64
	}{
		{"machines", int64(c.Machines), 1, 100_000},
		{"NUMA nodes per machine", int64(c.Nodes), 1, 64},
		{"CPUs per NUMA node", int64(c.CPUs), 1, 1024},
		{"GiB of memory per NUMA node", c.MemoryBytes >> 30, 1, 65536},
		{"days", int64(c.Days), 1, 3660},
		{"percent committed", int64(c.Fill), 1, 100},
	} {
		if f.is < f.least || f.is > f.atMost {
			return fmt.Errorf("%d %s: must be %d to %d", f.is, f.what, f.least, f.atMost)
		}
	}
	return nil
}

// Kind is the type of an event.
type Kind string

// The kinds of events.
const (
	Arrive Kind = "arrive"
	Leave  Kind = "leave"
	Resize Kind = "resize"
	Role   Kind = "role"
)

// Event is one change to one instance. Arrive uses all fields, Resize uses the sizes, and Role uses the
// role.
type Event struct {
	Hour          int    `json:"hour"`
	Kind          Kind   `json:"kind"`
	ID            string `json:"id"`
	CPUMillicores int64  `json:"cpuMillicores,omitempty"`
	MemoryBytes   int64  `json:"memoryBytes,omitempty"`
	Cluster       string `json:"cluster,omitempty"`
	Role          string `json:"role,omitempty"`
}

// Read parses a trace, which is a sequence of JSON events sorted by hour.
func Read(r io.Reader) ([]Event, error) {
	var trace []Event
	decoder := json.NewDecoder(r)
	decoder.DisallowUnknownFields()
	for {
		var e Event
		err := decoder.Decode(&e)
		if errors.Is(err, io.EOF) {
			return trace, nil
		}
		if err != nil {
			return nil, fmt.Errorf("event %d: %w", len(trace)+1, err)
		}
		if e.CPUMillicores < 0 || e.MemoryBytes < 0 {
			return nil, fmt.Errorf("event %d: %q has a negative size", len(trace)+1, e.ID)
		}

		if e.Hour < 0 || len(trace) > 0 && e.Hour < trace[len(trace)-1].Hour {
			return nil, fmt.Errorf("event %d: hour %d is earlier than the previous event", len(trace)+1, e.Hour)
		}
		trace = append(trace, e)
	}
}

// On average, a cluster exists for 15 days, and has one failover and one resize per 30 days. Each
// cluster has a primary and two replicas.
const (
	lifetimeHours = 15 * 24
	changeHours   = 30 * 24
	members       = 3
)

// cluster is a database cluster in a generated trace.
type cluster struct {
	name        string
	cpu, memory int64 // of each member
	primary     int
}

func (c *cluster) event(hour int, kind Kind, member int) Event {
	e := Event{Hour: hour, Kind: kind, ID: fmt.Sprintf("%s-%d", c.name, member), Role: "replica"}
	if member == c.primary {
		e.Role = "primary"
	}
	return e
}

// generator creates events that keep the total reservation close to Config.Fill.
type generator struct {
	Config
	random      *rand.Rand
	events      []Event
	clusters    []*cluster
	cpu, memory int64 // total reserved
	made        int
}

// Generate returns a trace for a configuration. The first hour fills the machines. After that, new
// clusters replace those that leave.
func Generate(c Config) []Event {
	g := &generator{Config: c, random: rand.New(rand.NewPCG(c.Seed, 0))}
	for hour := range c.Days * 24 {
		for i := 0; hour > 0 && i < len(g.clusters); i++ {
			switch c := g.clusters[i]; {
			case g.random.IntN(lifetimeHours) == 0:
				g.leave(hour, i)
				i--
			case g.random.IntN(changeHours) == 0:
				g.failOver(hour, c)
			case g.random.IntN(changeHours) == 0:
				g.resize(hour, c)
			}
		}

		for next := g.draw(); g.fits(next.cpu, next.memory); next = g.draw() {
			g.arrive(hour, next)
		}
	}
	return g.events
}

// draw returns a cluster of random size, usually small. Its memory per CPU is 0.5, 1 or 2 times that of
// the machines.
func (g *generator) draw() *cluster {
	cpus := []int64{1, 1, 2, 2, 2, 4, 4, 4, 8, 16}[g.random.IntN(10)]
	halves := []int64{1, 1, 2, 2, 4}[g.random.IntN(5)]
	cpus = max(1, min(cpus, int64(g.CPUs)/2))
	return &cluster{cpu: cpus * 1000, memory: g.memoryFor(cpus * halves), primary: g.random.IntN(members)}
}

// memoryFor returns half of a node's memory per CPU, multiplied by cpus and rounded down to whole MiB.
func (g *generator) memoryFor(cpus int64) int64 {
	return min(g.MemoryBytes/2, g.MemoryBytes/int64(2*g.CPUs)*cpus) >> 20 << 20
}

// fits reports whether the fleet stays within Fill if each member of one cluster reserves this much
// more.
func (g *generator) fits(cpu, memory int64) bool {
	nodes := int64(g.Machines * g.Nodes)
	return (g.cpu+members*cpu)*100 <= nodes*int64(g.CPUs)*1000*int64(g.Fill) &&
		(g.memory+members*memory)/int64(g.Fill) <= nodes*g.MemoryBytes/100
}

func (g *generator) take(cpu, memory int64) {
	g.cpu += members * cpu
	g.memory += members * memory
}

func (g *generator) arrive(hour int, c *cluster) {
	c.name = fmt.Sprintf("c%d", g.made)
	g.made++
	g.take(c.cpu, c.memory)
	g.clusters = append(g.clusters, c)
	for m := range members {
		e := c.event(hour, Arrive, m)
		e.CPUMillicores = c.cpu
		e.MemoryBytes = c.memory
		e.Cluster = c.name
		g.events = append(g.events, e)
	}
}

func (g *generator) leave(hour, i int) {
	c := g.clusters[i]
	g.clusters = append(g.clusters[:i], g.clusters[i+1:]...)
	g.take(-c.cpu, -c.memory)
	for m := range members {
		g.events = append(g.events, Event{Hour: hour, Kind: Leave, ID: c.event(hour, Leave, m).ID})
	}
}

func (g *generator) failOver(hour int, c *cluster) {
	old := c.primary
	c.primary = (old + 1) % members
	g.events = append(g.events, c.event(hour, Role, old), c.event(hour, Role, c.primary))
}

// resize doubles or halves the size of a cluster's members if possible, replicas first.
func (g *generator) resize(hour int, c *cluster) {
	cpu := c.cpu * 2
	memory := c.memory * 2
	if g.random.IntN(2) == 0 {
		cpu = c.cpu / 2
		memory = c.memory / 2
	}
	if cpu < 500 || cpu > int64(g.CPUs)*500 || memory > g.MemoryBytes/2 || !g.fits(cpu-c.cpu, memory-c.memory) {
		return
	}

	g.take(cpu-c.cpu, memory-c.memory)
	c.cpu = cpu
	c.memory = memory
	for m := range members {
		e := c.event(hour, Resize, (c.primary+1+m)%members)
		e.Role = ""
		e.CPUMillicores = cpu
		e.MemoryBytes = memory
		g.events = append(g.events, e)
	}
}
