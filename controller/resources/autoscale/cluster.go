package autoscale

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// A dimension is a limit that is scaled. Its amounts are millicores or bytes.
type dimension string

const (
	cpu    dimension = "cpu"
	memory dimension = "memory"
)

// pick returns the value for a dimension.
func pick[T any](d dimension, forCPU, forMemory T) T {
	if d == cpu {
		return forCPU
	}
	return forMemory
}

// of returns 0 if a size does not have the dimension.
func (d dimension) of(size *v1alpha1.ResizeResources) int64 {
	switch {
	case size != nil && d == cpu && size.CPU != nil:
		return size.CPU.MilliValue()
	case size != nil && d == memory && size.Memory != nil:
		return size.Memory.Value()
	}
	return 0
}

// amount returns 0 for nil.
func (d dimension) amount(q *resource.Quantity) int64 {
	return d.of(&v1alpha1.ResizeResources{CPU: q, Memory: q})
}

// quantity returns nil for 0.
func (d dimension) quantity(n int64) *resource.Quantity {
	if n <= 0 {
		return nil
	}
	return pick(d, resource.NewMilliQuantity(n, resource.DecimalSI), resource.NewQuantity(n, resource.BinarySI))
}

// less compares two amounts, allowing for the rounding of limits by systemd and the kernel.
func (d dimension) less(a, b int64) bool { return b-a >= pick[int64](d, 10, 64<<10) }

func (d dimension) same(a, b int64) bool { return !d.less(a, b) && !d.less(b, a) }

// A member is an instance with its agent's report.
type member struct {
	inventory.Member
	// instance has only the agent's status if missing is set.
	instance inventory.Instance
	missing  *kube.Rejection
	// down is the container of a scheduled pod in which no server runs, if it is known.
	down *corev1.Container
	// killed is true after an OOM kill that no resize has settled.
	killed bool
}

// demand converts a part of the agent's report.
func (m *member) demand(d *agentpb.Demand) state.Demand {
	switch {
	case m.missing != nil:
		return state.Demand{Reason: state.DemandNotMeasured, Evidence: m.missing.Message}
	case d == nil:
		return state.Demand{Reason: state.DemandNotMeasured, Evidence: "the agent has not applied the policy yet"}
	}
	return demandOf(d)
}

func demandOf(d *agentpb.Demand) state.Demand {
	return state.Demand{Wanted: d.GetWanted(), Reason: state.DemandReason(d.GetReason()), Evidence: d.GetEvidence(), Need: d.GetNeed()}
}

// isNew reports whether a member's first measurements and login are due. Neither triggers a reconciliation.
func (m *member) isNew(now time.Time) bool {
	return now.Sub(m.Pod.CreationTimestamp.Time) < time.Minute
}

// container returns the name of the server's container, or "".
func (m *member) container() string {
	if m.down != nil {
		return m.down.Name
	}
	return m.instance.GetContainer()
}

// A cluster is the state of one database cluster of a policy.
type cluster struct {
	policy  *v1alpha1.DatabasePolicy
	name    string
	members []*member
	resizes history
	now     time.Time
	// size is the stored size, updated with what has happened since.
	size v1alpha1.ClusterSize
}

// clustersOf reads the database clusters of a policy from the cache and the agents' status. An invalid policy has none.
func (r *Reconciler) clustersOf(ctx context.Context, p *v1alpha1.DatabasePolicy, resizes history) ([]*cluster, error) {
	_, members, _, err := r.inventory.AcceptedPolicy(ctx, p.Namespace, p.Name)
	var all []*cluster
	byName := map[string]*cluster{}
	for _, m := range members {
		c := byName[m.Cluster]
		if c == nil {
			c = &cluster{policy: p, name: m.Cluster, now: r.now()}
			byName[m.Cluster] = c
			all = append(all, c)
		}

		in, missing := r.inventory.InstanceOf(p, m)
		if m.Cluster == "" {
			missing = kube.Reject("NoCluster", "the pod has no label %q to identify its database cluster", inventory.ClusterLabel(p))
		}
		if missing != nil {
			in.Status = r.inventory.AgentOf(m.Pod)
		}
		c.members = append(c.members, &member{Member: m, instance: in, missing: missing})
	}

	for _, c := range all {
		c.resizes = resizes.where(func(z *v1alpha1.InstanceResize) bool {
			t := &z.Spec.Target
			return t.Cluster == c.name ||
				slices.ContainsFunc(c.members, func(m *member) bool { return inventory.InTarget(m.Member, t.Cluster, "", t.Pods) })
		})
		if c.name == "" {
			continue
		}

		for _, m := range c.members {
			m.down = r.downContainer(ctx, p, m)
			m.killed = c.killedAtLimit(m) && !r.nodeLackedMemory(ctx, m)
		}
		c.updateSize()
	}
	return all, err
}

// statusLag is how long an agent's status may take to show a limit that the agent has written.
const statusLag = 5 * time.Second

// sizeOf returns a member's current limit.
func (c *cluster) sizeOf(m *member, d dimension) int64 {
	limits := m.instance.GetResources()
	size := pick(d, limits.GetCpuMillicores(), limits.GetMemoryLimitBytes())
	if m.down != nil {
		size = pick(d, m.down.Resources.Limits.Cpu().MilliValue(), m.down.Resources.Limits.Memory().Value())
	}

	for z, x := range c.resizes.of(d).targets(m) {
		// The spec never shows what an agent has written.
		current := m.instance.Status.At.Sub(kube.TimeOf(x.FinishedAt)) <= statusLag || m.down != nil && x.Method == "agent"
		switch {
		case current && x.State == crdtypes.TargetVerified:
			size = d.of(&z.Spec.Resources)
		case current && x.State == crdtypes.TargetRolledBack, m.down != nil && x.State == crdtypes.TargetResizing:
			size = d.of(x.From)
		}
	}
	return size
}
