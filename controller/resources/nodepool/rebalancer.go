package nodepool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
)

const (
	// startupDelay gives a new leader time to learn of moves in progress.
	startupDelay = time.Minute
	// startTimeout limits the request that starts a move, because the admission lock is held during the
	// request.
	startTimeout = 3 * time.Second
	// moveTimeout is how long a move on an unreachable node blocks other moves.
	moveTimeout = time.Hour
	// Rebalancing pauses after maxFailures failed moves within failureWindow, because the cause may
	// affect every node.
	maxFailures   = 3
	failureWindow = 24 * time.Hour
	// maxAttempts limits the agents that one reconciliation asks to start a move.
	maxAttempts = 3
	// maxMoves limits the moves in a pool's status.
	maxMoves = 16
)

// rebalancer starts the moves between NUMA nodes that agents propose.
type rebalancer struct {
	kube   *kube.Client
	agents Agents
	gate   Gate
	term   *leader.Term
	moves  *prometheus.CounterVec
	log    *slog.Logger
	now    func() time.Time
}

// proposal is a move that an agent proposes.
type proposal struct {
	*agentpb.PoolMove
	node    string
	session uint64
	in      *agentpb.Instance
}

// addLastMove records a node's last move. If the node is unreachable, the previous record is kept.
func (t *statusBuilder) addLastMove(node string, s *agentpb.StatusReply) {
	st := &t.p.Status
	if s == nil {
		if i := slices.IndexFunc(t.before, func(m v1alpha1.PoolMove) bool { return m.Node == node }); i >= 0 {
			st.Moves = append(st.Moves, t.before[i])
		}
		return
	}

	last := s.GetPool().GetLast()
	if !last.GetBegan().IsValid() || last.GetBegan().GetSeconds() <= 0 {
		return // there was no move, or the API server would reject its time
	}

	m := v1alpha1.PoolMove{
		Node:      node,
		Instance:  kube.Clip(last.GetInstance()),
		From:      last.GetFrom(),
		To:        last.GetTo(),
		StartedAt: metav1.NewTime(last.GetBegan().AsTime().Truncate(time.Second)),
		State:     v1alpha1.MoveMoved,
		Message:   kube.Clip(last.GetError()),
	}
	if last.GetMoving() {
		m.State = v1alpha1.MoveMoving
	} else if m.Message != "" {
		m.State = v1alpha1.MoveFailed
	} else { // the latencies are stable only after the move
		impact := last.GetClients()
		m.P99Before = p99Of(impact.GetBefore())
		m.P99During = p99Of(impact.GetDuring())
		m.P99After = p99Of(impact.GetAfter())
	}
	st.Moves = append(st.Moves, m)
}

func p99Of(t *agentpb.StatementTimes) crdtypes.Duration {
	if t.GetP99().AsDuration() <= 0 {
		return ""
	}
	return crdtypes.DurationOf(t.GetP99().AsDuration().Round(time.Microsecond))
}

func (t *statusBuilder) addProposals(node string, s fleet.Status) {
	for _, m := range s.Reply.GetPool().GetMoves() {
		t.p.Status.Proposed++
		for _, in := range s.Reply.GetInstances() {
			if in.GetId() == m.GetInstance() {
				t.proposals = append(t.proposals, proposal{m, node, s.Session, in})
			}
		}
	}
}

// rebalance starts a proposed move if the pool allows it, and sets the Balanced condition.
func (rb *rebalancer) rebalance(ctx context.Context, t *statusBuilder) error {
	st := &t.p.Status
	slices.SortStableFunc(st.Moves, func(a, b v1alpha1.PoolMove) int {
		if under := a.State == v1alpha1.MoveMoving; under != (b.State == v1alpha1.MoveMoving) {
			if under {
				return -1
			}
			return 1
		}
		return b.StartedAt.Compare(a.StartedAt.Time)
	})
	st.Moves = st.Moves[:min(len(st.Moves), maxMoves)]
	if t.p.Spec.Rebalance != v1alpha1.RebalanceQuietHours {
		meta.RemoveStatusCondition(&st.Conditions, v1alpha1.PoolBalanced)
		return nil
	}

	is := metav1.ConditionFalse
	reason := "Waiting"
	message := ""
	i := slices.IndexFunc(st.Moves, func(m v1alpha1.PoolMove) bool {
		_, err := inventory.Connected(rb.agents.Status(m.Node))
		return m.State == v1alpha1.MoveMoving && (err == nil || rb.now().Sub(m.StartedAt.Time) < moveTimeout)
	})
	var failed []time.Time // the newest first
	for _, m := range st.Moves {
		if m.State == v1alpha1.MoveFailed && rb.now().Sub(m.StartedAt.Time) < failureWindow {
			failed = append(failed, m.StartedAt.Time)
		}
	}

	switch {
	case i >= 0:
		reason = "Moving"
		message = moveText(&st.Moves[i])
	case len(t.proposals) == 0:
		is = metav1.ConditionTrue
		reason = "Balanced"
		message = "no agent proposes to move an instance to another NUMA node"
	case rb.term.Waited(time.Time{}) < startupDelay:
		message = "this controller has just become the leader and is checking for moves in progress"
	case len(failed) >= maxFailures:
		message = fmt.Sprintf("%d moves failed in the last 24 hours (see status.moves): rebalancing is paused until %s", len(failed),
			utc(failed[maxFailures-1].Add(failureWindow)))
	default:
		began, waits, err := rb.startOne(ctx, t)
		if err != nil {
			return err
		}
		if began != nil {
			older := slices.DeleteFunc(st.Moves, func(m v1alpha1.PoolMove) bool { return m.Node == began.Node })
			st.Moves = append([]v1alpha1.PoolMove{*began}, older[:min(len(older), maxMoves-1)]...)
			reason = "Moving"
			message = moveText(began)
			break
		}

		message = fmt.Sprintf("%d moves are proposed, but none can start now: %s", len(t.proposals),
			strings.Join(kube.ClipList(waits, 8), "; "))
	}

	meta.SetStatusCondition(&st.Conditions, kube.Condition(v1alpha1.PoolBalanced, is, t.p.Generation, reason, kube.Clip(message)))
	return nil
}

func moveText(m *v1alpha1.PoolMove) string {
	return fmt.Sprintf("%s on node %q has been moving from NUMA node %d to %d since %s; to cancel, run `mooringctl pin %s --node all` on that node",
		m.Instance, m.Node, m.From, m.To, utc(m.StartedAt.Time), m.Instance)
}

func utc(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// startOne starts at most one proposed move, preferring replicas and small instances. If no move can
// start, it returns the reason for each.
func (rb *rebalancer) startOne(ctx context.Context, t *statusBuilder) (began *v1alpha1.PoolMove, waits []string, err error) {
	slices.SortStableFunc(t.proposals, func(a, b proposal) int {
		return cmp.Or(cmp.Compare(inventory.RoleOrder(v1alpha1.Role(a.in.GetRole())), inventory.RoleOrder(v1alpha1.Role(b.in.GetRole()))),
			cmp.Compare(a.GetBytes(), b.GetBytes()))
	})
	asked := 0
	for i := range t.proposals {
		m := &t.proposals[i]
		why := "other moves were tried first"
		switch {
		case !m.GetNow():
			why = cmp.Or(m.GetNotNow(), "the agent does not propose it now")
		case asked < maxAttempts:
			// Check against the cache first, which is cheap. AdmitMove repeats the check against the API
			// server.
			why, err = rb.gate.MoveBlocker(ctx, rb.kube, m.in)
			if err != nil {
				return nil, nil, err
			}

			if why == "" {
				asked++
				start := func(ctx context.Context) string { return rb.start(ctx, t, m) }

				why, err = rb.gate.AdmitMove(ctx, t.p.Name, m.in, start)
				if err != nil {
					return nil, nil, err
				}
			}
			if why == "" {
				return &v1alpha1.PoolMove{
					Node: m.node, Instance: m.GetInstance(), From: m.GetFrom(), To: m.GetTo(),
					StartedAt: metav1.NewTime(rb.now().Truncate(time.Second)), State: v1alpha1.MoveMoving,
				}, nil, nil
			}
		}
		waits = append(waits, fmt.Sprintf("%s on %q: %s", m.GetInstance(), m.node, why))
	}
	return nil, waits, nil
}

// start requests a move from its agent. It returns why the move did not start, or "" if it did.
func (rb *rebalancer) start(ctx context.Context, t *statusBuilder, m *proposal) string {
	log := rb.log.With("component", "pool", "node", m.node, "instance", m.GetInstance(), "from", m.GetFrom(), "to", m.GetTo())
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	_, err := rb.agents.Apply(ctx, m.node, m.session, &agentpb.ApplyRequest{
		Uid: "rebalance", Instance: m.GetInstance(), PodUid: m.in.GetPodUid(),
		Desired: &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{Node: new(m.GetTo()), Rebalance: true}},
	})
	var unsent *fleet.Error
	switch {
	case errors.As(err, &unsent):
		return fleet.Text(err)
	case err != nil && !fleet.Uncertain(err):
		rb.moves.WithLabelValues("refused").Inc()
		log.Info("the agent rejected the move", "err", fleet.Text(err))
		return fleet.Text(err)
	case err != nil:
		// The move may have started, so it counts as started until the agent reports otherwise.
		log.Warn("could not determine whether the move started", "err", fleet.Text(err))
	}

	rb.moves.WithLabelValues("begun").Inc()
	log.Info("moving an instance to another NUMA node")
	rb.kube.Events.Eventf(t.p, nil, corev1.EventTypeNormal, "Moving", "Rebalance", "%s",
		kube.Clip(fmt.Sprintf("%s on node %q is moving from NUMA node %d to %d with %d MiB of memory",
			m.GetInstance(), m.node, m.GetFrom(), m.GetTo(), m.GetBytes()>>20)))
	return ""
}

// announceResults emits an event for each move that has finished.
func (rb *rebalancer) announceResults(t *statusBuilder) {
	for _, was := range t.before {
		i := slices.IndexFunc(t.p.Status.Moves, func(m v1alpha1.PoolMove) bool { return m.Node == was.Node && m.Instance == was.Instance })
		if was.State != v1alpha1.MoveMoving || i < 0 || t.p.Status.Moves[i].State == v1alpha1.MoveMoving {
			continue
		}

		m := &t.p.Status.Moves[i]
		kind := corev1.EventTypeNormal
		message := fmt.Sprintf("%s on node %q moved to NUMA node %d", m.Instance, m.Node, m.To)
		if m.State == v1alpha1.MoveFailed {
			kind = corev1.EventTypeWarning
			message = fmt.Sprintf("%s on node %q failed to move to NUMA node %d: %s", m.Instance, m.Node, m.To, m.Message)
		}

		rb.moves.WithLabelValues(strings.ToLower(string(m.State))).Inc()
		rb.kube.Events.Eventf(t.p, nil, kind, string(m.State), "Rebalance", "%s", kube.Clip(message))
	}
}
