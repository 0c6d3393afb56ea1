package rpc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// shardsServer receives the leader's comparisons of shards.
type shardsServer struct {
	agentpb.UnimplementedShardsServer
	agent *Components
}

// SetComparisons implements agentpb.ShardsServer.
func (s shardsServer) SetComparisons(
	ctx context.Context, r *agentpb.SetComparisonsRequest,
) (*agentpb.SetComparisonsReply, error) {
	leave, err := s.agent.Fence.enter(ctx, r.GetEpoch(), safeRequest)
	if err != nil {
		return nil, StatusOf(err)
	}
	defer leave()
	s.agent.Findings.Peers.Set(r.GetByInstance(), time.Now())
	for id, c := range r.GetByInstance() {
		if err := s.agent.inherit(id, c.GetFormerPrimary()); err != nil {
			return nil, StatusOf(reject.Invalid(err))
		}
	}
	return &agentpb.SetComparisonsReply{}, nil
}

// Baseline implements agentpb.AgentServer.
func (s *Server) Baseline(ctx context.Context, r *agentpb.BaselineRequest) (*agentpb.BaselineReply, error) {
	if r.GetUntil() == nil {
		return nil, StatusOf(reject.Invalid(errors.New("the request for a baseline has no time")))
	}

	id := s.Agent.Snapshots.ResolveID(r.GetInstance())
	x, found := s.Agent.Archive.Find(func(x trendbook.Identity) bool { return x.ID == id || x.Key == id })
	if !found {
		return nil, StatusOf(reject.Refused(fmt.Errorf("%w of %q", trendbook.ErrUnknown, id)))
	}

	h, err := s.Agent.Archive.Latest(ctx, x)
	if err != nil {
		return nil, StatusOf(reject.Refused(err))
	}

	data, err := h.Bequest(r.GetUntil().AsTime()).Encode()
	if err != nil {
		return nil, StatusOf(err)
	}
	return &agentpb.BaselineReply{Baseline: data}, nil
}

// inherit gives a new primary or a moved server the result of Baseline, which may be empty.
func (a *Components) inherit(id string, bequest []byte) error {
	if len(bequest) == 0 {
		return nil
	}

	baseline, err := trend.DecodeBaseline(bequest)
	if err != nil {
		return err
	}

	x, found := a.Archive.Find(func(x trendbook.Identity) bool { return x.ID == id })
	if !found {
		return fmt.Errorf("%w of %q", trendbook.ErrUnknown, id)
	}

	a.Findings.Baselines.Set(x.Key, baseline, x.Last)
	return nil
}
