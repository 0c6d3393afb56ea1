package diagnosis

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxPeers limits the shards that are asked for a plan to compare.
const maxPeers = 2

func (s Service) plan(ctx context.Context, x inventory.Server, p period, digest string, refresh bool) (*agentpb.QueryPlanReply, error) {
	return s.Agents.QueryPlan(ctx, x.Pod.Spec.NodeName, &agentpb.QueryPlanRequest{
		Namespace: x.Pod.Namespace, Pod: x.Pod.Name, Instance: x.Instance.GetId(), NotBefore: timestamppb.New(p.created),
		NoText: p.hidesTexts(x), Digest: digest, Refresh: refresh,
	})
}

// planForPage turns an error into the reason, because the rest of a statement's page does not depend on its plan.
func (s Service) planForPage(ctx context.Context, x inventory.Server, p period, digest string) *agentpb.QueryPlanReply {
	reply, err := s.plan(ctx, x, p, digest, false)
	if err != nil {
		return &agentpb.QueryPlanReply{Unavailable: errorText(err)}
	}
	return reply
}

// comparePlans adds the plan of another shard to those in a reply, and to the findings of slow shards.
func (s Service) comparePlans(ctx context.Context, all []inventory.Server, p period, reply *query.Reply) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	kube.ParallelizeUpTo(maxFetches, len(reply.Instances), func(i int) {
		in := &reply.Instances[i]
		isSlow := func(f *agentpb.Finding) bool {
			return f.GetKind() == explain.KindShard && f.GetUntil() == nil && agentpb.IsStatement(f.GetDigest())
		}
		findings := in.Diagnosis.Value.GetExplain().GetFindings()
		slow := slices.IndexFunc(findings, isSlow)
		own := in.Plan.Value
		if len(own.GetPlans()) == 0 && (slow < 0 || own != nil) {
			return
		}
		at := slices.IndexFunc(all, func(x inventory.Server) bool { return x.Name == in.Name })
		if at < 0 {
			return
		}
		if len(own.GetPlans()) > 0 {
			in.PeerPlan = s.peerPlan(ctx, all, all[at], p, own.GetDigest())
			return
		}
		f := findings[slow]

		own, _ = s.plan(ctx, all[at], p, f.GetDigest(), false)
		if len(own.GetPlans()) > 0 {
			if peer := s.peerPlan(ctx, all, all[at], p, f.GetDigest()); peer != nil {
				f.Evidence = slices.Insert(f.Evidence, min(1, len(f.Evidence)), peer.Comparison(own.GetPlans()[0]))
			}
		}
	})
}

// peerPlan returns the current plan of a statement on another shard of the database, or nil. It prefers the same role.
func (s Service) peerPlan(ctx context.Context, all []inventory.Server, x inventory.Server, p period, digest string) *query.PeerPlan {
	peers := slices.DeleteFunc(slices.Clone(all), func(other inventory.Server) bool {
		return !isShardCopy(x) || !isShardCopy(other) || other.Database != x.Database || other.Shard == x.Shard || other.Instance == nil
	})
	otherRole := func(other inventory.Server) int {
		if roleOf(other.Instance) == roleOf(x.Instance) {
			return 0
		}
		return 1
	}
	slices.SortFunc(peers, func(a, b inventory.Server) int {
		return cmp.Or(cmp.Compare(otherRole(a), otherRole(b)), cmp.Compare(a.Name, b.Name))
	})
	for _, peer := range peers[:min(len(peers), maxPeers)] {
		if r, _ := s.plan(ctx, peer, p, digest, false); len(r.GetPlans()) > 0 && r.GetUnavailable() == "" {
			return &query.PeerPlan{Name: peer.Name, Shard: peer.Shard, Plan: query.Message[*agentpb.ExecutionPlan]{Value: r.GetPlans()[0]}}
		}
	}
	return nil
}
