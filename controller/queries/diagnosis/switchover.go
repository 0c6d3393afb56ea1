package diagnosis

import (
	"cmp"
	"context"
	"maps"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// handoverTime is how long after a switchover the previous primary's server may take to return.
	handoverTime = 30 * time.Minute
	// maxHandovers limits the baselines of one round, so that those for one node fit in a request.
	maxHandovers = 4
)

// switchover is a change of a shard's primary, planned or not.
type switchover struct {
	namespace string
	from, to  placedCopy
	unixTime  int64
}

func (s switchover) isRecent() bool { return time.Since(time.Unix(s.unixTime, 0)) < handoverTime }

func recentSwitchovers(policies []v1alpha1.DatabasePolicy) (all []switchover) {
	for i := range policies {
		for j := range policies[i].Status.ShardStates {
			shard := &policies[i].Status.ShardStates[j]
			if shard.Failover == nil {
				continue
			}
			s := switchover{
				namespace: policies[i].Namespace, unixTime: shard.Failover.Time.Unix(),
				from: placeOf(shard, shard.Failover.From), to: placeOf(shard, shard.Primary),
			}
			if s.isRecent() {
				all = append(all, s)
			}
		}
	}
	return all
}

func placeOf(shard *v1alpha1.ShardStatus, pod string) placedCopy {
	for _, x := range shard.Members {
		if x.Pod == pod {
			return placedCopy{pod: pod, node: x.Node}
		}
	}
	return placedCopy{}
}

// addBaselines adds the baseline of each previous primary for its successor, whose own history is that of a replica. It
// returns the switchovers for which it has done so.
func (c *Comparer) addBaselines(ctx context.Context, policies []v1alpha1.DatabasePolicy, found comparisons) (added []switchover) {
	if c.handedOver == nil {
		c.handedOver = map[switchover]bool{}
	}
	maps.DeleteFunc(c.handedOver, func(s switchover, _ bool) bool { return !s.isRecent() })

	ctx, cancel := context.WithTimeout(ctx, min(kube.RequestTimeout, compareInterval/2))
	defer cancel()
	for _, s := range recentSwitchovers(policies) {
		if c.handedOver[s] || len(added) == maxHandovers {
			continue
		}
		former := c.idOf(s.namespace, s.from)
		successor := c.instanceOf(s.namespace, s.to).GetId()
		if former == "" || successor == "" {
			continue
		}

		at := time.Unix(s.unixTime, 0)
		reply, err := c.Agents.History(ctx, s.from.node, &agentpb.HistoryRequest{
			Instance: former, Baseline: true, Since: timestamppb.New(at.Add(-time.Minute)), Until: timestamppb.New(at),
		})
		if err != nil {
			c.Log.Debug("cannot read the baseline of a previous primary", "component", "shards", "pod", s.from.pod, "err", fleet.Text(err))
			continue
		}

		comparison := cmp.Or(found[s.to.node][successor], &agentpb.ShardComparison{})
		comparison.FormerPrimary = reply.GetBaseline()
		found.set(s.to.node, successor, comparison)
		added = append(added, s)
	}
	return added
}

// idOf also finds a server that has exited. It returns "" if the agent is unavailable.
func (c *Comparer) idOf(namespace string, x placedCopy) string {
	if in := c.instanceOf(namespace, x); in != nil {
		return in.GetId()
	}
	s, err := c.Agents.Status(x.node)
	if err != nil {
		return ""
	}
	for _, in := range s.Reply.GetFormerInstances() {
		if in.GetNamespace() == namespace && in.GetPod() == x.pod {
			return in.GetId()
		}
	}
	return ""
}
