package policy

import (
	"cmp"

	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// Defaults of SizeLimits.
const (
	defaultDatabaseSize = "500G"
	defaultTableSize    = "20G"
	defaultTableRows    = 10_000_000
	defaultSchemas      = 10
)

// inspectionOf returns nil unless the probe may inspect. Every API server enforces the patterns of sizes and durations.
func inspectionOf(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) *agentpb.InspectionPolicy {
	if p.Spec.Probe == nil || !p.Spec.Probe.Inspect {
		return nil
	}

	in := cmp.Or(p.Spec.Inspection, &v1alpha1.InspectionSpec{})
	admin := operators.Of(pod).Administration
	unusedAfter, _ := in.UnusedAfter.Parse()
	lookback, _ := in.Lookback.Parse()
	out := &agentpb.InspectionPolicy{
		ExpectedSettings: map[string]string{}, ExpectedVersion: in.ExpectedVersion,
		UnusedAfter: durationpb.New(unusedAfter), Lookback: durationpb.New(lookback),
		CachePercent: in.MaxCachePercent, TransactionRows: in.MaxTransactionRows, ScanRows: in.MaxScanRows,
		JoinTables: in.MaxJoinTables, NetworkPrefix: in.NetworkPrefix,
		Exemptions: inventory.Exemptions(p), OperatorAccounts: admin.Accounts, Sources: admin.Sources,
	}
	for name, value := range in.ExpectedSettings {
		out.ExpectedSettings[name] = string(value)
	}

	for _, feature := range in.Forbid {
		out.Forbid = append(out.Forbid, string(feature))
	}
	if l := in.Limits; l != nil {
		out.DatabaseBytes = bytesOf(cmp.Or(l.DatabaseSize, defaultDatabaseSize))
		out.TableBytes = bytesOf(cmp.Or(l.TableSize, defaultTableSize))
		out.TableRows = cmp.Or(l.TableRows, defaultTableRows)
		out.Schemas = cmp.Or(l.Schemas, defaultSchemas)
	}
	return out
}

func bytesOf(size string) int64 {
	q, _ := resource.ParseQuantity(size)
	return q.Value()
}

func alertThresholdsOf(a *v1alpha1.AlertThresholds) *agentpb.AlertThresholds {
	if a == nil || *a == (v1alpha1.AlertThresholds{}) {
		return nil
	}
	share := func(percent int32) float64 { return float64(percent) / 100 }
	return &agentpb.AlertThresholds{
		Cpu: share(a.CPUPercent), Throttled: share(a.ThrottledPercent),
		Memory: share(a.MemoryPercent), Connections: share(a.ConnectionsPercent),
	}
}
