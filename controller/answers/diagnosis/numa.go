package diagnosis

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// An estimate scans the server's page tables, so a page that refreshes itself reuses it.
	estimateLifetime = time.Minute
	maxEstimates     = 1024
)

// PlacementAgents reads the agents' status, and sends them dry runs.
type PlacementAgents interface {
	Status(node string) (fleet.Status, error)
	Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error)
}

// Placements answers queries of type NUMA.
type Placements struct {
	inventory *inventory.Inventory
	agents    PlacementAgents
	estimates *cache.LRUExpireCache
}

// NewPlacements returns a Placements.
func NewPlacements(inv *inventory.Inventory, agents PlacementAgents) *Placements {
	return &Placements{inventory: inv, agents: agents, estimates: cache.NewLRUExpireCache(maxEstimates)}
}

// Answer describes the selected machines.
func (p *Placements) Answer(ctx context.Context, namespace string, spec query.NUMARequest) (*query.NUMA, error) {
	nodes, err := p.nodesOf(ctx, namespace, spec)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()
	reply := &query.NUMA{}
	for _, node := range nodes {
		reply.Machines = append(reply.Machines, p.machine(ctx, node, namespace, spec.Pod))
	}
	return reply, nil
}

// nodesOf returns the nodes that a query selects. A namespace's user sees only those that run its servers.
func (p *Placements) nodesOf(ctx context.Context, namespace string, spec query.NUMARequest) ([]string, error) {
	if namespace == "" {
		all, err := p.inventory.AgentNodes(ctx, nil)
		if err == nil && (spec.Pod != "" || !slices.Contains(all, spec.Node)) {
			err = fmt.Errorf("%w on node %q: for all namespaces, name a node that has an agent, and no pod", ErrNoInstance, spec.Node)
		}
		return []string{spec.Node}, err
	}

	servers, _, err := p.inventory.Servers(ctx, namespace)
	if err != nil {
		return nil, err
	}
	nodes := map[string]bool{}
	for _, x := range selectServers(servers, spec.Selection) {
		if node := x.Pod.Spec.NodeName; node != "" && (spec.Node == "" || node == spec.Node) {
			nodes[node] = true
		}
	}
	if len(nodes) == 0 && spec.Node != "" {
		return nil, fmt.Errorf("%w on node %q: list the instances with `kubectl mooring instances -n %s`", ErrNoInstance, spec.Node,
			namespace)
	}
	return slices.Sorted(maps.Keys(nodes)), checkSelection(len(nodes), len(nodes), namespace, question{Selection: spec.Selection})
}

// machine describes a node. An empty namespace selects the instances of all, and pod the one to estimate.
func (p *Placements) machine(ctx context.Context, node, namespace, pod string) query.Machine {
	m := query.Machine{Name: node}
	s, err := p.agents.Status(node)
	if err != nil {
		m.Error = fleet.Text(err)
		return m
	}

	for _, n := range s.Reply.GetNodes() {
		m.Nodes = append(m.Nodes, query.NUMANode{
			ID:             n.GetId(),
			CPUs:           n.GetCpus(),
			TotalBytes:     n.GetTotalBytes(),
			RoomMillicores: n.GetRoomMillicores(),
			RoomBytes:      n.GetRoomBytes(),
		})
	}

	for _, in := range inventory.ManagedInstances(s.Reply) {
		if namespace != "" && in.GetNamespace() != namespace {
			continue
		}

		placed := placementOf(in)
		if pod != "" && in.GetPod() == pod && !in.GetMoving() {
			placed.Migrations = p.migrations(ctx, m, in)
		}
		m.Instances = append(m.Instances, placed)
	}
	return m
}

func placementOf(in *agentpb.Instance) query.PlacedInstance {
	_, policy, _ := strings.Cut(in.GetPolicy(), "/")
	placed := query.PlacedInstance{
		Namespace: in.GetNamespace(),
		Pod:       cmp.Or(in.GetPod(), in.GetName()),
		Policy:    policy,
		Role:      roleOf(in),
		PinnedTo:  in.GetNumaNodes(),
		Bytes:     in.GetResources().GetNodeBytes(),
		Message:   in.GetPlacementError(),
	}
	if in.NumaNode != nil {
		placed.PinnedTo = strconv.Itoa(int(in.GetNumaNode()))
	}

	pinned, err := inventory.ParseCPUSet(placed.PinnedTo)
	if err != nil || pinned.IsEmpty() || len(placed.Bytes) == 0 {
		return placed
	}
	placed.RemoteBytes = new(int64)
	for node, bytes := range placed.Bytes {
		if !pinned.Contains(int(node)) {
			*placed.RemoteBytes += bytes
		}
	}
	return placed
}

// migrations estimates a pin to each NUMA node that has CPUs.
func (p *Placements) migrations(ctx context.Context, m query.Machine, in *agentpb.Instance) (all []query.Migration) {
	key := in.GetPodUid() + "/" + in.GetContainerId() + "/" + in.GetResources().GetMemoryNodes()
	if cached, ok := p.estimates.Get(key); ok {
		return cached.([]query.Migration)
	}

	answered := true
	for _, n := range m.Nodes {
		if n.CPUs == "" {
			continue
		}

		migration, err := p.estimate(ctx, m.Name, in, n.ID)
		if err != nil {
			migration.Error = inventory.AgentCause(err)
			answered = answered && !inventory.Unanswered(err)
		}
		all = append(all, migration)
	}

	if answered {
		p.estimates.Add(key, all, estimateLifetime)
	}
	return all
}

func (p *Placements) estimate(ctx context.Context, node string, in *agentpb.Instance, to int32) (query.Migration, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	migration := query.Migration{To: to}
	reply, err := p.agents.Apply(ctx, node, 0, &agentpb.ApplyRequest{
		Uid:      "estimate",
		Instance: in.GetId(),
		PodUid:   in.GetPodUid(),
		DryRun:   true,
		Desired:  &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{Node: &to}},
	})
	if err != nil {
		return migration, err
	}

	migration.NeedsForce = lifecycle.PinPostponed(reply, &to)
	migration.Cost = "the agent has no estimate"
	for _, reason := range reply.GetReasons() {
		if strings.HasPrefix(reason, "migrating ") {
			migration.Cost = reason
		}
	}
	return migration, nil
}
