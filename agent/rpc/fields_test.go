package rpc

import (
	"testing"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// Results are compared as JSON, which is also how the agent stores them.
func TestEveryFieldOfAPolicyIsReceived(t *testing.T) {
	p := contract.Filled[agentpb.Policy]()
	p.Instances[0].Statements.Audit = []string{"ddl"}
	p.Instances[0].Statements.AuditRules[0].Access = []string{"ddl"}
	p.Conflicts[0].Statements[0].Audit = []string{"ddl"}
	p.Conflicts[0].Statements[0].AuditRules[0].Access = []string{"ddl"}
	contract.UsesEveryField(t, p, func(p *agentpb.Policy) any {
		d, _ := declarationOf(p.Instances[0], "") // a field that is only validated must not count as used
		conflict, _ := podPoliciesOf(p.Conflicts[0])
		return []any{p.Digest, d, thresholdsOf(p.Lines), isolationRulesOf(p.Isolation), gatewayTextsOf(p), conflict, p.UnmatchedPods}
	}, nil)
}

// The controller learns of a change of an ignored field only with the next periodic status.
func TestEveryFieldChangesTheOutline(t *testing.T) {
	snap := contract.Filled[state.Snapshot]()
	snap.Instances[0].Autoscale.CPU.Wanted, snap.Instances[0].Autoscale.Memory.Wanted = 1<<40, 1<<40
	contract.UsesEveryField(t, snap, func(s *state.Snapshot) any { return outline(s) }, contract.Ignored{
		"": "Time NodeName Version Missing UnknownListeners Epoch CertificateExpires Resizes Collectors Nodes Machine Pool " +
			"Probe Records DigestTable Gap",
		"Instances.Autoscale":        "Volume VolumeBytes VolumeFullAt",
		"Instances.Autoscale.CPU":    "Reason Evidence Need",
		"Instances.Autoscale.Memory": "Reason Evidence Need",

		"Faults": "Kind Instance Params Started Deadline Ended LeaseUntil",
		"Instances": "Operations Statements Sessions Usage UsageBefore Interval Changes PeerTraffic Gateway Advice Diagnosis OwnCPUs Moving LastMove Disk " +
			"Deferred DiskNodes RuntimeSpec WeeklyMillicores ErrorLog FullAt DumpConnected BackupLocked",
		"Instances.Active": "Up Role ReadOnly Lag LagBytes Replicating MultiPrimary Replication HeartbeatAge HeartbeatPeriod Probes " +
			"Digests AwaitedStandby Stopped Note Counters Errors Cache Supplies Holders Tasks Synchronous Commits",
		"Instances.Active.Durability": "Position",
		"Instances.Isolation":         "Causes",
		"Instances.Isolation.Limits":  "AtLimit",
		"Instances.Instance": "Name Namespace Pod Container Source MainPID MainStarted PIDs Ports DataDir DataDevice NetNS " +
			"HostNetwork HostLink ClientPort GatewayTexts",
		"Instances.Instance.Cgroup": "Version Path Paths",
		"Instances.Placement":       "Policy",
		"Instances.Resources": "CPUBurstMillicores CPUUsage CPUThrottled MemoryUsageBytes MemoryInUseBytes OOMKills " +
			"PodCPUThrottled PodOOMKills NodeBytes CacheBytes",
	})
}
