package policy

import (
	"testing"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// The ignored fields are those that only the controller reads.
func TestEveryFieldOfAPolicyIsSent(t *testing.T) {
	spec := contract.Filled[v1alpha1.DatabasePolicySpec]()
	spec.Access = v1alpha1.AccessBursty
	spec.NUMA = v1alpha1.NUMAPack
	spec.Cores = v1alpha1.CoresOwn
	spec.Limits.ReadBandwidth = "1Mi"
	spec.Limits.WriteBandwidth = "2Mi"
	spec.Limits.Egress = "3Mi"
	spec.Statements.Text = v1alpha1.TextOff
	spec.Objective = &v1alpha1.LatencyObjective{Latency: "20ms", Target: "99%"}
	spec.Autoscale.Cache = v1alpha1.CacheFollow
	spec.Autoscale.ShrinkAfter = new(crdtypes.Duration("1h"))
	spec.Probe.Write.Mode = v1alpha1.ProbeWriteReplicated
	spec.Probe.TLS = v1alpha1.ProbeTLSVerifyCA
	spec.Inspection.UnusedAfter = "1h"
	spec.Inspection.Lookback = "2h"
	spec.Inspection.Limits.DatabaseSize = "1T"
	spec.Inspection.Limits.TableSize = "1G"
	primary := fixture.Pod(0)
	replica := fixture.Pod(1)
	primary.Labels = map[string]string{spec.Role.Label: spec.Role.PrimaryValues[0], spec.ClusterLabel: "orders"}
	replica.Labels = map[string]string{spec.Role.Label: spec.Role.ReplicaValues[0]}
	contract.UsesEveryField(t, spec, func(spec *v1alpha1.DatabasePolicySpec) any {
		p := &v1alpha1.DatabasePolicy{Spec: *spec}
		return []any{declared(p, primary), declared(p, replica)}
	}, contract.Ignored{
		"":           "Selector Database ShardLabel Chaos Resize Volume",
		"Autoscale":  "Mode CPU Memory Volume EvictKeys TimeZone Schedule AcceptRisks",
		"Inspection": "MaxBackupAge RackLabel CityLabel",
	})
}

// The ignored fields are those that only the controller reads.
func TestEveryFieldOfAPoolIsSent(t *testing.T) {
	spec := contract.Filled[v1alpha1.NodePoolSpec]()
	spec.Rebalance = v1alpha1.RebalanceQuietHours
	spec.Isolation.NoisyNeighbors = v1alpha1.NeighborsThrottle
	spec.Isolation.Disk.Bandwidth = "1Gi"
	contract.UsesEveryField(t, spec, func(spec *v1alpha1.NodePoolSpec) any {
		pool := &v1alpha1.NodePool{Spec: *spec}
		return []any{inventory.PoolThresholds(pool), inventory.PoolIsolation(pool)}
	}, contract.Ignored{"": "NodeSelector ForbidAboveRed Admits", "Isolation": "GradeNamespaces"})
}
