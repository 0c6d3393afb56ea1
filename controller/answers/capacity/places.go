package capacity

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// place sums what is on a pool, a node or a NUMA node.
type place struct {
	row    query.PlaceCapacity
	cpu    demand
	memory demand
	// week sums the instances that have a weekly profile, and peaks their individual peaks.
	week  week
	peaks float64
}

func newPlace(name string) *place {
	p := &place{}
	p.row.Name = name
	p.row.Storage.Outlook.State = query.OutlookNoLimit
	p.cpu.growth = forecast.Steady(0)
	p.memory.growth = forecast.Steady(0)

	return p
}

// poolPlaces is by the name of the pool.
type poolPlaces map[string]*place

func (pools poolPlaces) addHost(h *host) {
	name := h.node.PoolName()
	if pools[name] == nil {
		pools[name] = newPlace(name)
	}

	pools[name].addHost(h)
}

func (pools poolPlaces) finish(now time.Time) []query.PlaceCapacity {
	var rows []query.PlaceCapacity
	for _, name := range slices.Sorted(maps.Keys(pools)) {
		rows = append(rows, pools[name].finish(now))
	}

	return rows
}

// addNodePlaces adds the rows of a node and its NUMA nodes.
func addNodePlaces(reply *query.Capacity, h *host, now time.Time) {
	node := newPlace(h.node.Name)
	node.row.Pool = h.node.PoolName()
	node.addHost(h)
	reply.Nodes = append(reply.Nodes, node.finish(now))

	// A single NUMA node is the node itself.
	if len(h.status.GetNodes()) > 1 {
		for _, numa := range h.status.GetNodes() {
			reply.NUMANodes = append(reply.NUMANodes, numaPlace(h, numa).finish(now))
		}
	}
}

func (p *place) addHost(h *host) {
	p.row.CPU.Capacity += h.node.Allocatable.CPU
	p.row.Memory.Capacity += h.node.Allocatable.Memory

	// The limits that an agent has written are not in a pod's spec.
	written := map[*fit.Pod]fit.Amounts{}
	for _, in := range h.instances {
		p.addInstance(in, 1)

		limits := written[in.pod]
		limits.CPU += in.row.CPU.Limited
		limits.Memory += in.row.Memory.Limited
		written[in.pod] = limits
	}

	for _, pod := range h.node.Pods {
		limits, isDatabase := written[pod]

		p.row.CPU.Requested += pod.Requests.CPU
		p.row.CPU.Limited += max(pod.Limits.CPU, limits.CPU)
		p.row.Memory.Requested += pod.Requests.Memory
		p.row.Memory.Limited += max(pod.Limits.Memory, limits.Memory)

		if !isDatabase {
			p.row.CPU.Others += pod.Requests.CPU
			p.row.Memory.Others += pod.Requests.Memory
		}
	}

	for _, v := range h.volumes {
		p.addVolume(v.row.Storage)
	}

	if h.status == nil {
		p.cpu.partial = true
		p.memory.partial = true
	}
}

// addInstance adds a share of an instance's demand.
func (p *place) addInstance(in *instance, share float64) {
	p.cpu = p.cpu.plus(in.cpu.times(share))
	p.memory = p.memory.plus(in.memory.times(share))

	if in.week == nil {
		return
	}

	p.peaks += share * in.week.peak()
	for hour, millicores := range in.week {
		p.week[hour] += share * millicores
	}
}

func (p *place) addVolume(usage query.Usage) {
	sum := &p.row.Storage

	if usage.CompareUrgency(*sum) < 0 {
		sum.Outlook = usage.Outlook
	}

	sum.Capacity += usage.Capacity
	sum.Requested += usage.Requested
	sum.Limited += usage.Limited
	sum.Peak += usage.Peak
}

func (p *place) finish(now time.Time) query.PlaceCapacity {
	// Instances that are busy at different hours need less than the sum of their peaks.
	apart := p.peaks - p.week.peak()
	p.cpu.peak = max(0, p.cpu.peak-int64(apart))
	p.cpu.level = max(0, p.cpu.level-apart)

	p.row.CPU = withDemand(p.row.CPU, p.cpu, now)
	p.row.Memory = withDemand(p.row.Memory, p.memory, now)

	if p.row.Storage.Capacity == 0 {
		p.row.Storage = query.Usage{}
	}

	return p.row
}

// numaPlace covers the instances that are confined to a NUMA node. One that spans several counts evenly on each.
func numaPlace(h *host, numa *agentpb.NumaNode) *place {
	p := newPlace(fmt.Sprintf("%s/%d", h.node.Name, numa.GetId()))

	cpus, _ := inventory.ParseCPUSet(numa.GetCpus()) // an invalid list gives no capacity
	p.row.CPU.Capacity = 1000 * int64(cpus.Size())
	p.row.Memory.Capacity = numa.GetTotalBytes()

	for _, in := range h.instances {
		list := in.status.GetNumaNodes()
		if in.status.NumaNode != nil {
			list = strconv.Itoa(int(in.status.GetNumaNode()))
		}

		nodes, _ := inventory.ParseCPUSet(list)
		if !nodes.Contains(int(numa.GetId())) {
			continue
		}

		count := int64(nodes.Size())

		p.addInstance(in, 1/float64(count))
		p.row.CPU.Requested += in.row.CPU.Requested / count
		p.row.CPU.Limited += in.row.CPU.Limited / count
		p.row.Memory.Requested += in.row.Memory.Requested / count
		p.row.Memory.Limited += in.row.Memory.Limited / count
	}

	return p
}
