package rpc

import (
	"cmp"
	"context"
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/storage/excerpt"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// This file has the requests about a window of one pod's instance, apart from its diagnosis.

// PodCounters implements agentpb.AgentServer.
func (s *Server) PodCounters(ctx context.Context, r *agentpb.PodCountersRequest) (*agentpb.PodCountersReply, error) {
	if r.GetWindow().GetUntil() == nil {
		return answer(ctx, s, r, false, s.Agent.liveCounters)
	}
	return answer(ctx, s, r, true, s.Agent.storedCounters)
}

// ListIncidents implements agentpb.AgentServer.
func (s *Server) ListIncidents(ctx context.Context, r *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	return answer(ctx, s, r, true, s.Agent.incidents)
}

// ReadTimeline implements agentpb.AgentServer.
func (s *Server) ReadTimeline(ctx context.Context, r *agentpb.TimelineRequest) (*agentpb.Timeline, error) {
	return answer(ctx, s, r, r.GetWindow().GetUntil() != nil, s.Agent.timeline)
}

func (a *Components) liveCounters(
	ctx context.Context, snap *state.Snapshot, r *agentpb.PodCountersRequest,
) (*agentpb.PodCountersReply, error) {
	x, found := a.Archive.Find(selectedBy(ctx, r.GetWindow()))
	in, _ := snap.Find(x.ID) // its error lists the instances of all namespaces
	if !found || in == nil {
		return nil, reject.Refused(fmt.Errorf("the agent finds no database server in pod %q", r.GetWindow().GetPod()))
	}
	return a.liveCountersReply(snap, in, r.GetEarlier()), nil
}

func (a *Components) storedCounters(
	ctx context.Context, snap *state.Snapshot, r *agentpb.PodCountersRequest,
) (*agentpb.PodCountersReply, error) {
	q, err := a.queryOf(ctx, snap, r.GetWindow())
	if err != nil {
		return nil, err
	}

	q.StepsOnly = true
	return a.storedCountersReply(ctx, q)
}

func (a *Components) incidents(ctx context.Context, snap *state.Snapshot, r *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	q, err := a.queryOf(ctx, snap, r.GetWindow())
	if err != nil {
		return nil, err
	}

	q.NoText = q.NoText || r.GetWithoutTexts()
	return a.incidentsReply(ctx, q), nil
}

func (a *Components) timeline(ctx context.Context, snap *state.Snapshot, r *agentpb.TimelineRequest) (*agentpb.Timeline, error) {
	q, err := a.queryOf(ctx, snap, r.GetWindow())
	if err != nil {
		return nil, err
	}

	q.StepsOnly = true
	p, err := a.Archive.Read(ctx, q)

	t := excerpt.Timeline(p.History, q.From, q.To, r, stepToPB)
	t.Incomplete = err != nil
	return t, nil
}

// queryOf resolves a window to a period of one instance's history.
func (a *Components) queryOf(ctx context.Context, snap *state.Snapshot, w *agentpb.PodWindow) (history.Query, error) {
	x, found := a.Archive.Find(selectedBy(ctx, w))
	if !found {
		return history.Query{}, reject.Refused(fmt.Errorf(
			"the agent has no history of pod %q; it starts %v after a database server is found there", w.GetPod(), trend.Step))
	}

	in, _ := snap.Find(x.ID) // its error lists the instances of all namespaces
	if w.GetNoText() && in == nil {
		a.Archive.HideTexts(x)
		x.NoText = true
	}
	x.Owner.Kubelet = x.Owner.Kubelet || x.Owner.Policy != "" // advise a resize with kubectl, not on the node

	since := cmp.Or(w.GetSince().AsDuration(), explain.DefaultSince)
	err := checkSince(since)
	if err != nil {
		return history.Query{}, err
	}

	q := history.Query{Identity: x, To: snap.Time, NotBefore: TimeOf(w.GetNotBefore())}
	if w.GetUntil() != nil && w.GetUntil().AsTime().Before(q.To) {
		q.To = w.GetUntil().AsTime()
		q.Past = true
	}
	q.From = q.To.Add(-since)
	return q, nil
}
