package fleet

import (
	"testing"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// A change of an ignored field triggers no reconciliation. Ignore a field if it changes constantly, if it changes only
// together with another one, or if the controller polls it or does not read it.
func TestEveryFieldChangesTheFingerprint(t *testing.T) {
	r := contract.Filled[agentpb.StatusReply]()
	r.Faults[0].Instance = r.Instances[0].Id
	r.Instances[0].Autoscale.Cpu.Wanted, r.Instances[0].Autoscale.Memory.Wanted = 1<<40, 1<<40
	contract.UsesEveryField(t, r, func(r *agentpb.StatusReply) any {
		node, faults := fingerprint(r)
		return []uint64{node, faults}
	}, contract.Ignored{
		"":                           "ProtocolVersion Time NodeName UnknownListeners Collectors Nodes Probe Journal FormerInstances Epoch Pool FixedResources IdleVolumes PodMemory KubeletBypass",
		"Instances.Autoscale":        "Volume VolumeBytes VolumeFullAt",
		"Instances.Autoscale.Cpu":    "Reason Evidence Need",
		"Instances.Autoscale.Memory": "Reason Evidence Need",

		"Faults": "Kind Params Started LeaseUntil",
		"Instances": "Alerting FindingRules InspectionPolicy Recent Volumes Name Namespace Pod Engine Source Cgroup CgroupVersion MainPid Processes Ports DataDir DataDevice " +
			"HostNetwork LocalShare Operations ContainerId Traffic Transactions Open Errors Digests TlsText FoldNumberedTables SessionsPolicy Load Moving " +
			"Disk DiskNodes LastMove Resizing OwnCpus RuntimeSpec WeeklyMillicores Profile GatewayTexts",
		"Instances.Isolation":           "Capped",
		"Instances.Diagnosis.Findings":  "Since SinceAtLeast Evidence Next Blocking Digest Cause Effects Charged Unexplained Harm Advice ChainLines",
		"Instances.Diagnosis.Verdict":   "Reason Measured Next",
		"Instances.Isolation.Limits":    "AtLimit",
		"Instances.Isolation.Neighbors": "Resource Pod Evidence Action",
		"Instances.Resources": "CpuUsage CpuThrottled CpuBurstMillicores MemoryUsageBytes MemoryInUseBytes OomKills Cpus " +
			"MemoryNodes NodeBytes CacheBytes",
		"Instances.Active":                     "Lag LagBytes HeartbeatAge Replicating MultiPrimary",
		"Instances.Active.Durability":          "Offset",
		"Instances.Active.Durability.Standbys": "Confirmed",
		"Instances.Active.Probes":              "Ended Took Failures",
	})
}
