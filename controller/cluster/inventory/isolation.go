package inventory

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Grades returns the grade that a policy claims, and the grade that a pool grants it. pool may be nil.
func Grades(pool *v1alpha1.NodePool, p *v1alpha1.DatabasePolicy) (claimed, granted v1alpha1.Grade) {
	claimed = cmp.Or(p.Spec.Grade, v1alpha1.GradeNormal)
	if pool == nil || pool.Spec.Isolation == nil || claimed == v1alpha1.GradeLongTail ||
		slices.Contains(pool.Spec.Isolation.GradeNamespaces, p.Namespace) {
		return claimed, claimed
	}
	return claimed, v1alpha1.GradeNormal
}

// PoolIsolation converts a pool's isolation settings to the agents' protocol, without the grades. It returns nil if
// there are none.
func PoolIsolation(pool *v1alpha1.NodePool) *agentpb.IsolationRules {
	if pool == nil || pool.Spec.Isolation == nil {
		return nil
	}

	in := pool.Spec.Isolation
	out := &agentpb.IsolationRules{
		NodePool: pool.Name, Throttle: in.NoisyNeighbors == v1alpha1.NeighborsThrottle,
		ThrottleNamespaces: in.ThrottleNamespaces, Grades: map[string]string{},
	}
	for _, p := range in.Protect {
		out.Protect = append(out.Protect, string(p))
	}
	if in.Disk != nil {
		out.DiskIops = int64(in.Disk.IOPS)
		out.DiskBandwidth = bytesPerSecond(in.Disk.Bandwidth)
	}
	return out
}

// Limits converts a policy's limits to the agents' protocol.
func Limits(p *v1alpha1.DatabasePolicy) *agentpb.IOLimits {
	l := p.Spec.Limits
	if l == nil {
		return nil
	}
	return &agentpb.IOLimits{
		ReadIops: int64(l.ReadIOPS), WriteIops: int64(l.WriteIOPS), Egress: bytesPerSecond(l.Egress),
		ReadBandwidth: bytesPerSecond(l.ReadBandwidth), WriteBandwidth: bytesPerSecond(l.WriteBandwidth),
	}
}

// bytesPerSecond returns 0 for an empty rate. The CRD's pattern rejects other invalid values.
func bytesPerSecond(r v1alpha1.ByteRate) int64 {
	q, _ := resource.ParseQuantity(string(r))
	return q.Value()
}
