package outline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// A change of an ignored field is sent at the next interval, and triggers no reconciliation.
// Ignore a field if it changes constantly or only together with another one, or if the controller polls it or does not
// read it.
func TestEveryFieldChangesTheOutline(t *testing.T) {
	r := contract.Filled[agentpb.StatusReply]()
	r.Faults[0].Instance = r.Instances[0].Id
	r.Instances[0].Autoscale.Cpu.Wanted = 1 << 40
	r.Instances[0].Autoscale.Memory.Wanted = 1 << 40
	contract.UsesEveryField(t, r, func(r *agentpb.StatusReply) any { return Of(r) }, contract.Ignored{
		"":                           "ProtocolVersion Time NodeName UnknownListeners Collectors Nodes Probe FormerInstances Epoch Pool FixedResources IdleVolumes PodMemory KubeletBypass",
		"Instances.Autoscale":        "Volume VolumeBytes VolumeFullAt",
		"Instances.Autoscale.Cpu":    "Reason Evidence Need",
		"Instances.Autoscale.Memory": "Reason Evidence Need",

		"Faults": "Kind Params Started LeaseUntil",
		"Instances": "Alerting FindingRules InspectionPolicy Recent Volumes Name Namespace Pod Source CgroupVersion MainPid Processes Ports DataDir DataDevice " +
			"HostNetwork LocalShare Operations Traffic Transactions Open Errors Digests TlsText FoldNumberedTables SessionsPolicy Load Moving " +
			"Disk DiskNodes LastMove Resizing OwnCpus RuntimeSpec WeeklyMillicores Profile GatewayTexts",
		"Instances.Diagnosis.Findings": "Since SinceAtLeast Evidence Next Blocking Digest Cause Effects Charged Unexplained Harm Advice ChainLines",
		"Instances.Diagnosis.Verdict":  "Reason Measured Next",
		"Instances.Isolation.Limits":   "AtLimit",
		"Instances.Resources": "CpuUsage CpuThrottled CpuBurstMillicores MemoryUsageBytes MemoryInUseBytes OomKills " +
			"NodeBytes CacheBytes",
		"Instances.Active":            "Lag LagBytes HeartbeatAge Replicating MultiPrimary",
		"Instances.Active.Durability": "Offset",
		"Instances.Active.Probes":     "Ended Took Failures",
	})
}

func TestFaultChangesTheNodeOnlyOfUnhealthyInstances(t *testing.T) {
	for _, up := range []bool{true, false} {
		r := &agentpb.StatusReply{
			Instances: []*agentpb.Instance{{Id: "db", Active: &agentpb.Active{Up: &up}}},
			Faults:    []*agentpb.Fault{{Uid: "f", Instance: "db", Phase: "active"}},
		}
		before := Of(r)
		r.Faults[0].Phase = "ended"
		after := Of(r)
		require.NotEqual(t, before.Faults, after.Faults)
		require.Equal(t, up, before.Node == after.Node)
	}
}
