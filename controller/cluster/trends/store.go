// Package trends keeps one row a day for each shard, and forecasts from those rows.
//
// The agents measure each instance's daily peaks and remember a week of them. The leader merges the completed days of
// a shard's members, and stores them in ConfigMaps. A trend therefore outlives pods, nodes, agents and controllers.
// So does a small copy of each member's baseline, in the same ConfigMaps.
package trends

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// collectInterval is short, because a pod has no trend until it is matched with its shard.
const collectInterval = 20 * time.Second

// Store has the trends of all shards. Readers may use it concurrently with Run. A nil Store has no trends.
type Store struct {
	Kube      *kube.Client
	Agents    inventory.Agents
	Inventory *inventory.Inventory
	// Namespace is the controller's own.
	Namespace string
	Now       func() time.Time

	current   atomic.Pointer[snapshot]
	baselines baselines
	// The rest belongs to the caller of Collect.
	loaded bool
	layout [buckets]layout
	// full has the slots that lack some of their shards.
	unsaved, full [slots]bool
	nextSlot      int
}

// snapshot is never modified.
type snapshot struct {
	shards map[key]Shard
	// members has the shard of each pod that is in one.
	members map[types.NamespacedName]key
}

// keyOf returns the shard of an instance that has a policy.
func (s *snapshot) keyOf(in *agentpb.Instance) key {
	pod := types.NamespacedName{
		Namespace: in.GetNamespace(),
		Name:      in.GetPod(),
	}

	_, policy, _ := strings.Cut(in.GetPolicy(), "/")

	own := key{
		Namespace: pod.Namespace,
		Policy:    policy,
	}

	// The pods of a gateway are interchangeable, and have new names after each rollout.
	if state.Engine(in.GetEngine()).Gateway() {
		return own
	}

	shard, known := s.members[pod]
	if known {
		return shard
	}

	own.Pod = pod.Name

	return own
}

// Of returns the trend of an instance's shard, which is empty if there is none.
func (s *Store) Of(in *agentpb.Instance) Shard {
	if s == nil || in.GetPolicy() == "" {
		return Shard{}
	}

	current := s.current.Load()
	if current == nil {
		return Shard{}
	}

	return current.shards[current.keyOf(in)]
}

// Run collects the rows during one term as the leader, until ctx ends. It logs only the first of consecutive failures.
func (s *Store) Run(ctx context.Context, log *slog.Logger) {
	s.loaded = false // another leader may have written since the last term
	s.baselines.reset(nil)
	failing := false
	fitted := false

	for {
		err := s.Collect(ctx)
		full := errors.Is(err, ErrFull)

		switch {
		case full:
			log.Warn("the cluster has more shards than the trends can store", "component", "trends", "err", err)
		case err != nil && !failing && ctx.Err() == nil:
			log.Warn("cannot keep the daily trends, will retry", "component", "trends", "err", err)
		}

		failing = err != nil && !full
		if s.loaded && !fitted {
			s.fitAll(ctx)
			fitted = true
		}

		select {
		case <-ctx.Done():
			return
		case <-time.After(collectInterval):
		}
	}
}

// fitAll computes in advance what readers of the loaded trends would otherwise compute when they need it.
func (s *Store) fitAll(ctx context.Context) {
	for _, shard := range s.current.Load().shards {
		if ctx.Err() != nil {
			return
		}

		shard.fit()
	}
}

// Collect adds the agents' completed days to the trends, and saves what has changed. It must not run concurrently.
func (s *Store) Collect(ctx context.Context) error {
	next, err := s.nextSnapshot(ctx)
	if err != nil {
		return err
	}

	nodes, err := s.Inventory.AgentNodes(ctx, nil)
	if err != nil {
		return err
	}

	changed := map[key]bool{}
	for _, node := range nodes {
		// The agent of a silent node reports its days when it returns.
		status, _ := s.Agents.Status(node)
		for _, in := range status.Reply.GetInstances() {
			s.merge(next, in, changed)
		}
	}

	for k := range changed {
		next.shards[k] = next.shards[k].analyze()
		next.shards[k].fit()
		s.unsaved[slotOf(k)] = true
	}

	// Only a new row shows that time has passed. The controller's clock alone could be wrong.
	if len(changed) > 0 {
		s.expire(next, changed)
	}

	s.current.Store(next)

	return s.save(ctx, next.shards)
}

// nextSnapshot returns a copy of the trends, with the current members.
func (s *Store) nextSnapshot(ctx context.Context) (*snapshot, error) {
	policies, err := s.Inventory.Policies(ctx, "", kube.NoCopy)
	if err != nil {
		return nil, err
	}

	next := &snapshot{members: membersOf(policies)}
	if s.loaded {
		next.shards = maps.Clone(s.current.Load().shards)

		return next, nil
	}

	next.shards, err = s.load(ctx)
	if err != nil {
		return nil, err
	}

	s.current.Store(&snapshot{
		shards:  maps.Clone(next.shards),
		members: next.members,
	})
	s.loaded = true

	return next, nil
}

func membersOf(policies []v1alpha1.DatabasePolicy) map[types.NamespacedName]key {
	members := map[types.NamespacedName]key{}

	for i := range policies {
		policy := &policies[i]

		for _, shard := range policy.Status.ShardStates {
			for _, member := range shard.Members {
				if shard.Name == "" || member.Copy == v1alpha1.CopyRemoved {
					continue
				}

				pod := types.NamespacedName{
					Namespace: policy.Namespace,
					Name:      member.Pod,
				}

				members[pod] = key{
					Namespace: policy.Namespace,
					Policy:    policy.Name,
					Cluster:   shard.Cluster,
					Shard:     shard.Name,
				}
			}
		}
	}

	return members
}

// merge adds the completed days of an instance to its shard.
func (s *Store) merge(into *snapshot, in *agentpb.Instance, changed map[key]bool) {
	if in.GetPolicy() == "" {
		return
	}

	today := dayOf(s.Now())
	k := into.keyOf(in)

	for _, row := range in.GetProfile().GetDays() {
		if row.GetDay() >= today || row.GetDay() < today-RetentionDays {
			continue
		}

		shard, raised := into.shards[k].with(row)
		if raised {
			shard.Key = k
			into.shards[k] = shard
			changed[k] = true
		}
	}
}

func (s *Store) expire(in *snapshot, changed map[key]bool) {
	var newest int32
	for k := range changed {
		newest = max(newest, in.shards[k].newest().lastDay())
	}

	for k, shard := range in.shards {
		if shard.expired(newest) {
			delete(in.shards, k)
			s.unsaved[slotOf(k)] = true
		}
	}
}
