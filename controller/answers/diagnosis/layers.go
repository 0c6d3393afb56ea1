package diagnosis

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxComparedWindow is the limit of a HistoryRequest.
const maxComparedWindow = 6 * time.Hour

// clusterOf identifies a server's database if it is a shard or a gateway, or else its cluster or its pod.
func clusterOf(x inventory.Server) string {
	if x.Shard != "" || x.Gateway() && x.Database != "" {
		return "database/" + x.Database
	}
	return cmp.Or(x.Cluster, "pod/"+x.Pod.Name)
}

// layers compares the gateways and data nodes of each selected cluster. Clusters behind one gateway share a result.
func (s Service) layers(
	ctx context.Context, all, selected []inventory.Server, p period,
) (out []query.Message[*agentpb.Layers]) {
	servers := candidates(all, selected)
	members := s.members(ctx, servers, p)
	declared := declaredLinks(servers, all)
	compared := map[string]bool{}
	shown := map[string]bool{}
	for _, x := range selected {
		if compared[clusterOf(x)] || shown[x.Name] {
			continue
		}

		compared[clusterOf(x)] = true
		for i := range members {
			members[i].Selected = clusterOf(servers[i]) == clusterOf(x)
		}
		if l := explain.CompareLinkedLayers(members, declared); l != nil {
			for _, m := range slices.Concat(l.GetGateways(), l.GetDataNodes()) {
				shown[m.GetName()] = true
			}
			out = append(out, query.Message[*agentpb.Layers]{Value: l})
		}
	}
	return out
}

// candidates returns the selected clusters. If the namespace has gateways with their protocol, it adds those and, up
// to a limit, the other servers with that protocol, because shards can be separate clusters.
func candidates(all, selected []inventory.Server) []inventory.Server {
	wireOf := func(x inventory.Server) state.Wire { return state.Engine(x.Instance.GetEngine()).Wire() }
	wanted := map[string]bool{}
	wires := map[state.Wire]bool{}
	for _, x := range selected {
		wires[wireOf(x)] = true
		wanted[clusterOf(x)] = true
	}
	var own, gateways, others []inventory.Server
	for _, x := range all {
		switch {
		case wanted[clusterOf(x)]:
			own = append(own, x)
		case !wires[wireOf(x)]:
		case x.Gateway():
			gateways = append(gateways, x)
		default:
			others = append(others, x)
		}
	}

	own = append(own, gateways...)
	if slices.ContainsFunc(own, inventory.Server.Gateway) {
		own = append(own, others...)
	}

	return own[:min(len(own), maxServers)]
}

func (s Service) members(ctx context.Context, servers []inventory.Server, p period) []explain.Member {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	members := make([]explain.Member, len(servers))
	var allowance kube.Allowance
	kube.ParallelizeUpTo(maxFetches, len(servers), func(i int) {
		x := servers[i]
		members[i] = explain.Member{Name: x.Name, Database: x.Database, Shard: x.Shard}
		if operators.Of(x.Pod).ConfigServers.Match(x.Pod.Labels) {
			members[i].Database += "/config" // no statement fans out to them
		}
		if x.Instance != nil {
			// CompareLayers reports a missing history.
			members[i].History, _ = s.Agents.History(ctx, x.Pod.Spec.NodeName, &agentpb.HistoryRequest{
				Instance: x.Instance.GetId(), Workload: true,
				Since: timestamppb.New(p.since), Until: timestamppb.New(p.until),
			})
		}

		if allowance.Take(proto.Size(members[i].History)) != nil {
			members[i].History = nil
		}
	})
	return members
}

// preferContinuous removes the findings about shards that agents report themselves, with their true start and end.
func preferContinuous(reply *query.Reply, all []inventory.Server, live bool) {
	for _, l := range reply.Layers {
		name := l.Value.GetSlowestShard()
		i := slices.IndexFunc(all, func(x inventory.Server) bool { return x.Name == name && x.Shard != "" })
		if i < 0 {
			continue
		}

		own := all[i].Instance.GetDiagnosis().GetFindings()
		shown := slices.IndexFunc(reply.Instances, func(in query.Instance) bool { return in.Name == name })
		if shown >= 0 {
			own = reply.Instances[shown].Diagnosis.Value.GetExplain().GetFindings()
		}

		at := slices.IndexFunc(own, func(f *agentpb.Finding) bool { return explain.ComparesShards(f) && isProblem(f) })
		obsolete := at >= 0 && (shown >= 0 || !own[at].Open()) || live && matchesPeersNow(all[i], all)
		l.Value.Findings = slices.DeleteFunc(l.Value.Findings, func(f *agentpb.Finding) bool {
			return f.GetKind() == explain.KindHotShard || f.GetKind() == explain.KindShard && obsolete
		})
	}
}

// retireComparisons removes the advice of the comparisons that have ended. One of a past period is made only now, and
// with today's connections, so it is a notice: the verdict comes from what was found then.
func retireComparisons(reply *query.Reply, live bool) {
	for _, l := range reply.Layers {
		for _, f := range l.Value.GetFindings() {
			if !live {
				f.Severity = explain.Notice.String()
			}
			if !live || !f.Open() {
				f.Next = ""
				f.Advice = nil
			}
		}
	}
}

// matchesPeersNow reports whether a shard is measured and no outlier. One short stall can dominate a period's mean.
func matchesPeersNow(own inventory.Server, all []inventory.Server) bool {
	copies := []explain.ShardCopy{shardCopy(own.Shard, own.Instance)}
	for _, x := range all {
		if x.Database == own.Database && x.Shard != own.Shard && isShardCopy(x) {
			copies = append(copies, shardCopy(x.Shard, x.Instance))
		}
	}
	measured := func(c explain.ShardCopy) bool { return c.Load != nil }
	return measured(copies[0]) && slices.ContainsFunc(copies[1:], measured) && explain.CompareShards(copies)[0] == nil
}

func isProblem(f *agentpb.Finding) bool {
	return query.CompareHealth(f.GetSeverity(), agentpb.HealthWarning) <= 0
}
