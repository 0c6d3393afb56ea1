package capacity

import (
	"context"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/pace"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

// maxRows limits the instances and the volumes, so that the reply fits in one object.
const maxRows = 5000

// overview has the inputs of one reply.
type overview struct {
	cluster *clusters.Snapshot
	trends  *trends.Store
	now     time.Time
	// namespace and pool select all if they are empty.
	namespace string
	pool      string
	// Each node with an agent is in statuses or in silent.
	statuses map[string]*agentpb.StatusReply
	silent   map[string]string
}

func (o *overview) selects(node *fit.Node) bool {
	return o.pool == "" || node != nil && node.Matches(o.pool)
}

func (o *overview) hasNodes() bool {
	return o.pool == "" || slices.ContainsFunc(o.cluster.Nodes, o.selects)
}

func (o *overview) visible(namespace string) bool {
	return o.namespace == "" || o.namespace == namespace
}

// build reduces one node after another, so that its memory follows the reply instead of the fleet.
func (o *overview) build(ctx context.Context) (*query.Capacity, error) {
	reply := &query.Capacity{
		Time:   o.now.UTC().Truncate(time.Second),
		Silent: map[string]string{},
	}

	instances := leaders[query.InstanceCapacity]{limit: maxRows, compare: compareInstances}
	volumes := leaders[query.VolumeCapacity]{limit: maxRows, compare: compareVolumes}
	pools := poolPlaces{}
	pairs := newPairSearch()

	var charts histories

	for h := range o.hosts {
		err := pace.Question.Yield(ctx)
		if err != nil {
			return nil, err
		}

		for _, in := range h.instances {
			instances.add(in.row)
		}

		for _, v := range h.volumes {
			volumes.add(v.row)
		}

		if o.namespace == "" {
			pools.addHost(h)
			addNodePlaces(reply, h, o.now)
		}

		pairs.addHost(h)
		charts.addHost(h)
		o.addSilent(reply, h)
	}

	reply.Instances = instances.sorted()
	reply.Volumes = volumes.sorted()
	reply.Omitted = instances.omitted + volumes.omitted
	reply.Pools = pools.finish(o.now)
	reply.Colliding = pairRows(pairs.colliding)
	reply.Complementary = pairRows(pairs.complementary())
	reply.Histories = charts.rows()
	reply.Unmeasured = o.unmeasured()

	sortPlaces(reply)

	return reply, nil
}

// hosts yields the selected nodes that have an agent or a pool.
func (o *overview) hosts(yield func(*host) bool) {
	for _, node := range o.cluster.Nodes {
		_, silent := o.silent[node.Name]
		hasAgent := silent || o.statuses[node.Name] != nil

		if o.selects(node) && (hasAgent || node.Pool != nil) && !yield(o.newHost(node)) {
			return
		}
	}
}

// host is a node, with the instances and volumes that the user may see.
type host struct {
	node *fit.Node
	// status is nil if no agent responds.
	status    *agentpb.StatusReply
	instances []*instance
	volumes   []*volume
}

func (o *overview) newHost(node *fit.Node) *host {
	h := &host{
		node:   node,
		status: o.statuses[node.Name],
	}

	for _, in := range inventory.ManagedInstances(h.status) {
		if o.visible(in.GetNamespace()) {
			h.instances = append(h.instances, o.newInstance(h, in))
		}
	}

	for _, fileSystem := range trends.FileSystems(h.status) {
		v := o.newVolume(node.Name, fileSystem)
		if v != nil {
			h.volumes = append(h.volumes, v)
		}
	}

	return h
}

// addSilent lists a node without data. A namespace's user learns only of the nodes of its own pods.
func (o *overview) addSilent(reply *query.Capacity, h *host) {
	_, silent := o.silent[h.node.Name]
	ownPod := func(pod *fit.Pod) bool { return pod.Namespace == o.namespace }

	if silent && (o.namespace == "" || slices.ContainsFunc(h.node.Pods, ownPod)) {
		reply.Silent[h.node.Name] = o.silent[h.node.Name]
	}

	if slices.ContainsFunc(h.instances, func(in *instance) bool { return in.status.GetProfile() == nil }) {
		reply.Silent[h.node.Name] = "the agent is older than the controller, and reports no peaks"
	}
}

// unmeasured lists the members that no agent reports.
func (o *overview) unmeasured() []string {
	var pods []string

	for _, database := range o.cluster.Databases {
		if !o.visible(database.Policy.Namespace) {
			continue
		}

		for _, member := range database.Members {
			pod := member.Pod
			if database.Instances[pod.Name] == nil && o.selects(o.cluster.Node(pod.Spec.NodeName)) {
				pods = append(pods, pod.Namespace+"/"+pod.Name)
			}
		}
	}

	slices.Sort(pods)

	return pods
}

// firstToFill returns the more urgent of CPU and memory.
func firstToFill(cpu, memory query.Usage) query.Usage {
	if memory.CompareUrgency(cpu) < 0 {
		return memory
	}

	return cpu
}

func sortPlaces(reply *query.Capacity) {
	for _, places := range [][]query.PlaceCapacity{reply.Pools, reply.Nodes, reply.NUMANodes} {
		slices.SortStableFunc(places, func(a, b query.PlaceCapacity) int {
			return firstToFill(a.CPU, a.Memory).CompareUrgency(firstToFill(b.CPU, b.Memory))
		})
	}
}

func compareInstances(a, b *query.InstanceCapacity) int {
	return firstToFill(a.CPU, a.Memory).CompareUrgency(firstToFill(b.CPU, b.Memory))
}

func compareVolumes(a, b *query.VolumeCapacity) int {
	return a.Storage.CompareUrgency(b.Storage)
}
