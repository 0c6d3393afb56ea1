package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/numa"
)

// planner proposes moves between NUMA nodes. It changes nothing.
type planner struct {
	host        *host.Host
	kubelet     *kubelet.Monitor
	policy      Policy
	capacity    *admission.Ledger
	profiles    *admission.Profiles
	estimator   *estimator
	scheduler   *scheduler
	assignments *assignments
	migrator    *migrator
}

// Plan returns the moves that the node's thresholds require, followed by those that improve placement.
func (pn *planner) Plan(snap *state.Snapshot) ([]*agentpb.PlannedMove, error) {
	t, err := numa.Read(pn.host.SysRoot(), pn.host.ProcRoot())
	if err != nil {
		return nil, fmt.Errorf("read topology: %w", err)
	}

	kubelet, err := pn.kubelet.Assignments()
	if err != nil {
		return nil, reject.Refused(err)
	}

	placed := pn.scheduler.placed(snap)
	updateThresholds := pn.thresholdUpdater(snap, t, placed)
	t = kubelet.Available(t, true)
	budget := numa.Cautious()
	budget.Moved = pn.immovable(snap, placed, t, kubelet)
	moves, err := pn.thresholdMoves(snap, placed, budget.Moved, updateThresholds)
	for err == nil {
		if err = updateThresholds(); err != nil {
			break
		}

		next := numa.Plan(t, placed, budget)
		if len(next) == 0 {
			return moves, nil
		}

		m := next[0]
		budget.Moved[m.ID] = 0
		w := &placed[slices.IndexFunc(placed, func(w numa.Workload) bool { return w.ID == m.ID })]
		if hasClusterMember(placed, w, m.To) {
			continue
		}

		moves = append(moves, pn.planned(snap, m.ID, m.From, m.To, m.Gain))
		w.Nodes = numa.NewCPUSet(m.To)
		if w.Cores != numa.SharedCores {
			w.CPUs = m.CPUs
		}
	}
	return nil, err
}

// thresholdUpdater returns a function that recomputes each workload's Blue field for the placements planned so
// far. Blue lists the NUMA nodes that the workload would push above the blue threshold. An instance that
// moves there might soon have to move again.
func (pn *planner) thresholdUpdater(snap *state.Snapshot, t *numa.Topology, placed []numa.Workload) func() error {
	if pn.policy.Rules().Class == "" {
		return func() error { return nil }
	}
	now := pn.capacity.Current(snap)
	at := map[string]*state.InstanceStatus{}
	for i := range now {
		at[now[i].ID] = &now[i]
	}
	return func() error {
		for i := range placed {
			w := &placed[i]
			r := &at[w.ID].Resources
			r.CPUs = host.CPUsOf(t, w.Nodes).String()
			r.MemoryNodes = w.Nodes.String()
		}
		p, err := pn.capacity.Pool(snap.Nodes, now)
		if err != nil {
			return fmt.Errorf("compute the node's pool usage: %w", err)
		}
		for i := range placed {
			w := &placed[i]

			w.Blue, err = p.AboveBlue(pn.capacity.Member(at[w.ID]))
			if err != nil {
				return fmt.Errorf("compute the node's pool usage: %w", err)
			}
		}
		return nil
	}
}

// immovable completes the workloads for planning, and returns the instances that must not move: those
// that cannot be pinned or are migrating. The result marks them as just moved, so numa.Plan skips them.
func (pn *planner) immovable(
	snap *state.Snapshot, placed []numa.Workload, t *numa.Topology, kubelet kubelet.Assignments,
) map[string]time.Duration {
	stay := map[string]time.Duration{}
	for i := range placed {
		w := &placed[i]
		in, err := snap.Find(w.ID)
		if err != nil {
			continue // not expected: the ID comes from this snapshot
		}

		w.Apart = host.Declared(in).NUMA == state.NUMASpread
		w.Near = t.Near(in.DataDevice.String())
		huge, errHuge := pn.migrator.hugePagesOf(&in.Instance)
		w.HugePages = huge
		own, err := pn.kubelet.HasExclusive(kubelet, &in.Instance)
		if own && kubelet.Static {
			w.CPUMillicores = 0 // its exclusive CPUs are not part of t
		}
		if _, unfinished := pn.assignments.unfinished(in.Cgroup.ID); own || errors.Join(err, errHuge) != nil || unfinished {
			stay[w.ID] = 0
		}
	}
	return stay
}

// hasClusterMember reports whether another member of w's database cluster is on the node. A problem on that
// node would affect both.
func hasClusterMember(placed []numa.Workload, w *numa.Workload, node int) bool {
	return w.Cluster != "" && slices.ContainsFunc(placed, func(o numa.Workload) bool {
		return o.Cluster == w.Cluster && o.ID != w.ID && o.Nodes.Contains(node)
	})
}

// thresholdMoves returns the moves that the capacity thresholds require. It applies them to placed, and marks
// the instances as moved.
func (pn *planner) thresholdMoves(
	snap *state.Snapshot, placed []numa.Workload, moved map[string]time.Duration, updateThresholds func() error,
) ([]*agentpb.PlannedMove, error) {
	var moves []*agentpb.PlannedMove
	if snap.Pool == nil {
		return nil, nil
	}

	for _, m := range snap.Pool.Moves {
		i := slices.IndexFunc(placed, func(w numa.Workload) bool { return w.ID == m.Instance })
		if i < 0 || !placed[i].Nodes.Equal(numa.NewCPUSet(m.From)) {
			continue // the instance has moved since the snapshot
		}

		w := &placed[i]
		if _, stays := moved[w.ID]; stays {
			continue
		}
		if err := updateThresholds(); err != nil {
			return nil, err
		}
		if w.Blue[m.To] > 1 {
			continue // an earlier move has used that capacity
		}

		pb := pn.planned(snap, w.ID, w.Nodes, m.To, m.Gain)
		if snap.Pool.Rebalance {
			pb.NodePool = snap.Pool.NodePool
			pb.NotNow = cmp.Or(pb.NotNow, m.NotNow)
			pb.Now = pb.NotNow == ""
		}

		moves = append(moves, pb)
		w.Nodes = numa.NewCPUSet(m.To)
		w.Cores = numa.SharedCores
		w.CPUs = numa.CPUSet{}
		moved[w.ID] = 0
	}
	return moves, nil
}

func (pn *planner) planned(snap *state.Snapshot, id string, from numa.CPUSet, to int, gain string) *agentpb.PlannedMove {
	m := &agentpb.PlannedMove{Instance: id, From: from.String(), To: int32(to), Gain: gain}
	if in, err := snap.Find(id); err == nil {
		e := pn.estimator.measure(context.Background(), snap.Nodes, &in.Instance).moveTo([]int{to})
		m.Bytes = e.bytes
		m.Takes = durationpb.New(e.takes)
		m.NotNow = units.OneLine(e.check())
	}
	if quiet, ok := pn.profiles.Book().QuietFrom(id, snap.Time); ok {
		m.QuietFrom = timestamppb.New(quiet)
	}
	return m
}
