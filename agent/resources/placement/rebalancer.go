package placement

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/profile"
	"github.com/mooring-dev/mooring/agent/resources/writer"
)

// rebalancer decides when an instance can move to balance the node, and records the result.
type rebalancer struct {
	host        *host.Host
	writer      *writer.Writer
	policy      Policy
	capacity    *admission.Ledger
	profiles    *admission.Profiles
	faults      Faults
	moves       *moveLog
	assignments *assignments
	migrations  *migrations
	resizes     Resizes
}

// ConcludeMove records the result of the last move if its migration has ended.
func (rb *rebalancer) ConcludeMove() { rb.conclude(nil, nil) }

// checkMove verifies with current limits that a move is still allowed and useful, and returns its
// record. The caller holds the node lock.
func (rb *rebalancer) checkMove(snap *state.Snapshot, in *state.InstanceStatus, node int) (*moveRecord, error) {
	now := time.Now()
	if why := rb.whyNotNow(snap.Instances, in, now, rb.faults.ActiveOn); why != "" {
		return nil, reject.Refused(fmt.Errorf("cannot move %q to node %d now: %s", in.ID, node, why))
	}

	p, err := rb.capacity.Pool(snap.Nodes, rb.capacity.Current(snap))
	if err != nil {
		return nil, fmt.Errorf("move %q: compute the node's pool usage: %w", in.ID, err)
	}

	moves := p.State().Moves
	i := slices.IndexFunc(moves, func(m state.PoolMove) bool { return m.Instance == in.ID && m.To == node })
	if i < 0 {
		return nil, reject.Refused(fmt.Errorf("move %q to node %d: the move would no longer improve the balance of this machine",
			in.ID, node))
	}

	last := rb.moves.last.Load()
	return &moveRecord{
		Instance: in.ID, Cgroup: in.Cgroup, From: moves[i].From, To: node, Began: now, Moving: true,
		Failed: last.Failed, Pace: last.Pace, Slowdown: last.Slowdown,
	}, nil
}

// conclude records the result of the last move after it ends. It derives the result from the cpuset,
// because the agent may have restarted meanwhile. The goroutine that ran the migration passes the
// migration and its error. Other callers pass nil, and have no effect while it runs.
func (rb *rebalancer) conclude(by *migration, why error) {
	if !rb.moves.last.Load().Moving {
		return
	}

	tx := rb.writer.Lock()
	defer tx.Unlock()
	m := rb.moves.last.Load()
	if !m.Moving || rb.migrations.of(m.Cgroup.ID) != by {
		return
	}

	now, err := rb.host.Stat(&state.Instance{ID: m.Instance, Cgroup: m.Cgroup})
	_, unfinished := rb.assignments.unfinished(m.Cgroup.ID)
	switch {
	case err != nil:
		why = fmt.Errorf("the instance stopped during the move: %w", err)
	case unfinished:
		return
	case host.SameList(now.MemoryNodes, strconv.Itoa(m.To)):
		why = nil
	case why == nil:
		why = fmt.Errorf("its memory is on NUMA nodes %s", now.MemoryNodes)
	}
	rb.moves.end(m.Instance, why)
}

// whyNotNow returns why an instance cannot be rebalanced now, or "" if it can.
func (rb *rebalancer) whyNotNow(all []state.InstanceStatus, in *state.InstanceStatus, now time.Time, faultOn faultLookup) string {
	if !rb.policy.Rules().Rebalance {
		return "no NodePool enables rebalancing on this node"
	}
	if why := rb.assignments.whyImmovable(in); why != "" {
		return why
	}
	if in.PlacementErr != "" {
		return in.PlacementErr
	}

	last := rb.moves.last.Load()
	if why := last.cooldown(in.ID, now); why != "" {
		return why
	}

	for i := range all {
		o := &all[i]
		if _, unfinished := rb.assignments.unfinished(o.Cgroup.ID); unfinished || rb.migrations.of(o.Cgroup.ID) != nil {
			return fmt.Sprintf("the memory of %q is being migrated", o.ID)
		}
		if uid, ok := faultOn(o.ID); ok {
			return fmt.Sprintf("fault %q is active on %q", uid, o.ID)
		}
		if rb.resizes.Resizing(o.ID) {
			return fmt.Sprintf("%q is being resized", o.ID)
		}
	}

	if last.Moving || now.Sub(last.Began).Abs() < minMoveInterval {
		return fmt.Sprintf("the last move on this node started at %s, and moves are at least one hour apart",
			last.Began.UTC().Format("15:04 UTC"))
	}

	from, ok := rb.profiles.Book().QuietFrom(in.ID, now)
	known := rb.profiles.Book().Known(in.ID)
	switch {
	case !ok && known < profile.WholeWeek:
		return fmt.Sprintf("its quiet hours are unknown until a week of data is collected (%d of %d hours so far)", known, profile.Hours)
	case !ok:
		return "it has no quiet hours, or became a primary less than a week ago"
	case from.After(now):
		return "its next quiet hour starts on " + from.Format("Monday at 15:04 UTC")
	}
	return ""
}

// ReportMoves adds the size and the earliest time of each proposed move to a snapshot that has a pool.
func (rb *rebalancer) ReportMoves(next *state.Snapshot) {
	p := next.Pool
	p.Rebalance = rb.policy.Rules().Rebalance
	for i := range p.Moves {
		m := &p.Moves[i]
		in, err := next.Find(m.Instance)
		if err != nil {
			continue // not expected: the ID comes from this snapshot
		}
		m.Bytes = bytesOutside([]int{m.To}, in.Resources)
		m.QuietFrom, _ = rb.profiles.Book().QuietFrom(in.ID, next.Time)
		m.NotNow = rb.whyNotNow(next.Instances, in, next.Time, faultsIn(next))
	}

	if last := rb.moves.last.Load(); !last.Began.IsZero() {
		p.Last = &state.PoolMoved{
			Instance: last.Instance,
			From:     last.From,
			To:       last.To,
			Began:    last.Began,
			Moving:   last.Moving,
			Err:      last.Err,
		}
		if in, err := next.Find(last.Instance); err == nil && in.LastMove != nil && in.LastMove.To == strconv.Itoa(last.To) &&
			!in.LastMove.Began.Before(last.Began) {
			p.Last.Clients = in.LastMove
		}
	}
}

// faultLookup is like Faults.ActiveOn.
type faultLookup func(instance string) (uid string, ok bool)

// faultsIn is for the tick, because Faults.ActiveOn waits for a fault that is being journaled.
func faultsIn(snap *state.Snapshot) faultLookup {
	return func(instance string) (string, bool) {
		for i := range snap.Faults {
			f := &snap.Faults[i]
			if f.Instance == instance && f.Phase != state.FaultEnded {
				return f.UID, true
			}
		}

		in, err := snap.Find(instance)
		return agentpb.CapsUID, err == nil && in.Isolation != nil && in.Isolation.Capped
	}
}
