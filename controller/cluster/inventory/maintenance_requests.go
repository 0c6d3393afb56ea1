package inventory

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/operated"
)

// These functions wait for lists and for servers, so they must not run under the admission lock.

// OperatorWork describes the rollouts and backups that the resources of the members' operators show. After an error,
// the result has what could be read.
func (inv *Inventory) OperatorWork(ctx context.Context, members []Member, now time.Time, duringFault bool) ([]string, error) {
	timeout := kube.RequestTimeout
	if duringFault {
		timeout = nodeReadTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	return operated.Search{Live: inv.kube.Live, Versions: inv.kube.RESTMapping, Now: now, DuringFault: duringFault}.Work(ctx,
		PodsOf(members))
}

// ReportedBackups describes the backups that the members' agents find when they ask their servers. A member that does
// not answer is judged by its agent's status alone, as in Maintenance.
func (inv *Inventory) ReportedBackups(ctx context.Context, p *v1alpha1.DatabasePolicy, members []Member) []string {
	found := make([]string, len(members))
	kube.Parallelize(len(members), func(i int) {
		pod := members[i].Pod
		in, missing := inv.InstanceOf(p, members[i])
		if missing != nil || members[i].Unavailable() {
			return
		}

		ctx, cancel := context.WithTimeout(ctx, historyTimeout)
		defer cancel()

		h, err := inv.agents.FindBackup(ctx, pod.Spec.NodeName, &agentpb.InstanceRequest{Instance: in.GetId()})
		if err == nil && h.GetBackup() != "" {
			found[i] = fmt.Sprintf("in pod %q, %s", pod.Name, kube.Clip(h.GetBackup()))
		}
	})
	return slices.DeleteFunc(found, func(why string) bool { return why == "" })
}
