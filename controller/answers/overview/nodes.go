package overview

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

// Machines returns the nodes that have an agent, without their instances. An empty name selects all.
func (r Reader) Machines(ctx context.Context, only string) ([]query.NodeState, error) {
	names, err := r.Inventory.AgentNodes(ctx, func(pod *corev1.Pod) bool { return only == "" || pod.Spec.NodeName == only })
	if err != nil {
		return nil, err
	}

	var all []query.NodeState
	for _, name := range names {
		s, err := r.Agents.Status(name)
		n := machine(name, s.Reply)
		if err != nil {
			n.Trouble = fleet.Text(err)
		}

		n.ConflictingPools, err = r.conflictingPools(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

func (r Reader) conflictingPools(ctx context.Context, node string) ([]string, error) {
	pools, err := r.Inventory.PoolsOf(ctx, node)
	if len(pools) < 2 {
		return nil, err
	}

	var names []string
	for _, pool := range pools {
		names = append(names, pool.Name)
	}
	slices.Sort(names)
	return names, nil
}

// Nodes is Machines with their instances. The instances are those of the fleet, so that they include the ones that are down.
func (r Reader) Nodes(ctx context.Context, _ string, request query.NodesRequest) ([]query.NodeState, error) {
	only := request.Node

	all, err := r.Machines(ctx, only)
	if err != nil {
		return nil, err
	}

	instances, err := r.instances(ctx, "", "")
	if err != nil {
		return nil, err
	}

	positions := map[string]int{}
	for i := range all {
		positions[all[i].Name] = i
	}

	for _, x := range instances {
		if x.Node == "" || only != "" && x.Node != only {
			continue
		}
		if _, known := positions[x.Node]; !known {
			positions[x.Node] = len(all)
			all = append(all, query.NodeState{Name: x.Node, Trouble: "no agent runs on this node"})
		}
		r.place(&all[positions[x.Node]], x)
	}

	slices.SortFunc(all, func(a, b query.NodeState) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// place adds an instance to its node, without its metrics.
func (r Reader) place(n *query.NodeState, x query.InstanceState) {
	listed := query.InstanceState{
		Namespace: x.Namespace,
		Pod:       x.Pod,
		Server:    x.Server,
		Role:      x.Role,
		Health:    x.Health,
		Trouble:   x.Trouble,
		Faults:    x.Faults,
	}

	zone := slices.IndexFunc(n.Zones, func(z query.NUMANodeState) bool { return strconv.Itoa(z.ID) == x.Zone })
	if len(n.Zones) == 1 {
		zone = 0
	}

	switch {
	case n.Trouble != "" || !r.isReported(x):
		n.Unseen = append(n.Unseen, listed)
	case zone < 0:
		n.Loose = append(n.Loose, listed)
	default:
		n.Zones[zone].Instances = append(n.Zones[zone].Instances, listed)
	}
}

func (r Reader) isReported(x query.InstanceState) bool {
	s, _ := r.Agents.Status(x.Node) // the node has the error
	return slices.ContainsFunc(s.Reply.GetInstances(), func(in *agentpb.Instance) bool {
		return in.GetNamespace() == x.Namespace && in.GetPod() == x.Pod
	})
}

// machine takes a nil status for an agent that has never answered.
func machine(name string, s *agentpb.StatusReply) query.NodeState {
	n := query.NodeState{
		Name:    name,
		Version: s.GetVersion(),
		Pool:    s.GetPool().GetNodePool(),
		Lines:   thresholdsAt(s, nil),
	}
	for _, z := range s.GetNodes() {
		n.Zones = append(n.Zones, query.NUMANodeState{
			ID:    int(z.GetId()),
			CPUs:  z.GetCpus(),
			Total: float64(z.GetTotalBytes()),
			Free:  float64(z.GetFreeBytes()),
			Lines: thresholdsAt(s, &z.Id),
		})
	}
	return n
}

// thresholdsAt returns the pool thresholds of one NUMA node, or of the whole machine if zone is nil.
func thresholdsAt(s *agentpb.StatusReply, zone *int32) []query.Commitment {
	var all []query.Commitment
	for _, p := range s.GetPool().GetPlaces() {
		if (p.NumaNode == nil) != (zone == nil) || zone != nil && *zone != p.GetNumaNode() || p.GetCapacity() <= 0 {
			continue
		}

		what := p.GetResource()
		if what == "cpu" {
			what = "CPU"
		}

		all = append(all, query.Commitment{
			What:   what,
			Share:  float64(p.GetCommitted()) / float64(p.GetCapacity()),
			Blue:   p.GetBlue(),
			Yellow: p.GetYellow(),
			Red:    p.GetRed(),
			Level:  p.GetLevel(),
		})
	}
	return all
}
