package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

var errOtherShard = errors.New("the canary's writes do not reach the shard under test")

// routeToShard restricts a route to the shard that the controller has named. selected are the pods of the Service.
func (c *canary) routeToShard(
	ctx context.Context, r *route, e *v1alpha1.ChaosExperiment, policy *v1alpha1.DatabasePolicy,
	all func() []inventory.Member, selected []corev1.Pod,
) error {
	shard := e.Status.CanaryShard
	service := e.Spec.Canary.Service
	r.members = func() []inventory.Member {
		return slices.DeleteFunc(all(), func(m inventory.Member) bool {
			// During a failover, two labeled primaries make the shard of a whole cluster unknown.
			return cmp.Or(m.Shard, m.Cluster) != shard || !inventory.InTarget(m, e.Spec.Target.Cluster, "", nil)
		})
	}
	copies := r.members()
	inside := 0
	for _, m := range copies {
		if slices.ContainsFunc(selected, func(pod corev1.Pod) bool { return pod.Name == m.Pod.Name }) {
			inside++
		}
	}

	direct := r.selectsInstances && r.sentinelMaster == ""
	switch {
	case len(copies) == 0:
		return fmt.Errorf("the status of policy %q has no pod in shard %q yet: run the experiment again", policy.Name, shard)
	case !direct:
		r.indirectShard = shard
		r.reportedPorts = map[string]int32{}
		for _, in := range policy.Status.Instances {
			r.reportedPorts[in.Pod] = in.Port
		}
		m := copies[0]
		r.wholeCluster = (shard == m.Cluster || shard == m.OperatorCluster) &&
			policy.Spec.ShardLabel == "" && operators.Of(m.Pod).ShardLabel == ""
	case inside == 0:
		return fmt.Errorf("the Service %q does not lead to shard %q: check spec.canary.service and spec.target", service, shard)
	case state.Engine(policy.Spec.Engine).Wire() == state.WireRedis:
		r.findsPrimary = inside < len(selected)
		return retry(ctx, c.timing.setup, r.chooseHashTag)
	case inside < len(selected):
		return fmt.Errorf("the Service %q leads to several shards: use one that selects only shard %q", service, shard)
	}
	return nil
}

// checkShard verifies that a write through a gateway has arrived on the shard under test. It only reads, so that
// it leaves nothing on a shard from which the gateway could not remove it.
func (r *route) checkShard(ctx context.Context) error {
	if r.indirectShard == "" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var arrived atomic.Bool
	copies := r.members()
	errs := make([]error, len(copies))
	kube.Parallelize(len(copies), func(i int) {
		s, err := r.connectDirectly(ctx, r.directAddress(copies[i].Pod))
		if err == nil {
			defer s.close()
			err = s.read(ctx, func(int64) {
				arrived.Store(true)
				cancel()
			})
		}
		errs[i] = err
	})
	// The pods of an ordinary cluster may admit only their pooler.
	if arrived.Load() || r.wholeCluster && !slices.Contains(errs, nil) {
		return nil
	}

	if err := cmp.Or(errs...); err != nil {
		return fmt.Errorf("%w, or it cannot read them on the pods of shard %q: %w; allow it to log in there",
			errOtherShard, r.indirectShard, err)
	}

	return deniedf("%w: set spec.canary.database to a database that shard %q stores, or use that shard's Service",
		errOtherShard, r.indirectShard)
}
