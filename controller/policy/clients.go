package policy

import (
	"context"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// checkClients looks for the clients that have left a policy's members, and returns when to do so again.
func (r *Reconciler) checkClients(ctx context.Context, p *v1alpha1.DatabasePolicy, members []inventory.Member) (again time.Duration) {
	const maxRequests = 16

	now := r.now()
	waits := make([]time.Duration, len(members))
	kube.ParallelizeUpTo(maxRequests, len(members), func(i int) {
		in, missing := r.inventory.InstanceOf(p, members[i])
		if missing == nil {
			waits[i] = r.inventory.CheckClients(ctx, members[i].Pod, in.Instance, members, now)
		}
	})

	for _, wait := range waits {
		again = sooner(again, wait)
	}
	return again
}
