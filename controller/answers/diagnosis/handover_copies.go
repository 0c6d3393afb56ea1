package diagnosis

import (
	"context"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

const (
	// The time between two copies of a member's baseline doubles from minCopyInterval to maxCopyInterval.
	minCopyInterval = time.Minute
	maxCopyInterval = 6 * time.Hour
	// maxCopies limits the requests of one round.
	maxCopies = 32
)

// copyBaselines renews the copies that are due, and removes those of pods that no policy lists.
func (c *Comparer) copyBaselines(
	ctx context.Context, policies []v1alpha1.DatabasePolicy, pending []handover, copies map[trends.Member]trends.Baseline,
) {
	if copies == nil {
		return
	}

	members := listedMembers(policies)
	var removed []trends.Member
	for m := range copies {
		if _, listed := members[m]; !listed {
			removed = append(removed, m)
		}
	}

	for _, h := range pending {
		if h.moved { // its own steps are not known to be usual
			delete(members, h.member(h.to))
		}
	}

	var due []trends.Member
	for m, place := range members {
		if len(due) < maxCopies && isCopyDue(copies[m], c.instanceOf(m.Namespace, place)) {
			due = append(due, m)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, compareInterval/2)
	defer cancel()

	taken := make([]trends.Baseline, len(due))
	kube.Parallelize(len(due), func(i int) {
		m := due[i]
		next, err := c.copyOf(ctx, m, members[m], copies[m])
		if err != nil {
			c.Log.Debug("cannot copy a baseline", "component", "shards", "pod", m.Pod, "err", fleet.Text(err))
			return
		}
		taken[i] = next
	})
	c.Trends.UpdateBaselines(slices.DeleteFunc(taken, func(b trends.Baseline) bool { return b.Taken.IsZero() }), removed)
}

func listedMembers(policies []v1alpha1.DatabasePolicy) map[trends.Member]placedCopy {
	members := map[trends.Member]placedCopy{}
	for i := range policies {
		p := &policies[i]
		for _, shard := range p.Status.ShardStates {
			for _, x := range shard.Members {
				members[trends.Member{Namespace: p.Namespace, Policy: p.UID, Pod: x.Pod}] = placedCopy{pod: x.Pod, node: x.Node}
			}
		}
	}
	return members
}

// isCopyDue takes the previous copy, which can be zero. The agent has a diagnosis after a minute of measurements.
func isCopyDue(last trends.Baseline, in *agentpb.Instance) bool {
	if in.GetDiagnosis() == nil {
		return false
	}

	interval := min(max(last.Taken.Sub(last.First), minCopyInterval), maxCopyInterval)
	if len(last.Sketch) == 0 && in.GetLoad().GetStatementsPerSecond() >= trend.MinUsualRate {
		interval = minCopyInterval
	}
	return time.Since(last.Taken) >= interval
}

// copyOf keeps the previous sketch while the member has no load.
func (c *Comparer) copyOf(ctx context.Context, m trends.Member, place placedCopy, last trends.Baseline) (trends.Baseline, error) {
	now := time.Now()
	data, err := c.bequestOf(ctx, m.Namespace, place, now)
	if err != nil {
		return last, err
	}

	baseline, err := trend.DecodeBaseline(data)
	if err != nil {
		return last, err
	}

	sketch, err := baseline.Sketch()
	if err != nil {
		return last, err
	}

	next := trends.Baseline{Member: m, First: last.First, Taken: now, Sketch: sketch}
	if len(last.Sketch) == 0 && len(sketch) > 0 || last.First.IsZero() {
		next.First = now
	}
	if len(sketch) == 0 {
		next.Sketch = last.Sketch
	}
	return next, nil
}
