package monitoring

import (
	"fmt"
	"time"
)

// shardAlerts returns one alert for each incident of a shard. The controller has already ruled out a switchover and a
// planned removal.
func shardAlerts() []Rule {
	const diagnose = "Run `kubectl mooring diagnose --policy POLICY`. "
	shardAlert := func(name, state, severity string, hold time.Duration, has, description, runbook string) Rule {
		r := alert(name, severity, hold,
			fmt.Sprintf(`max by (namespace, policy, db_cluster, shard) (mooring_controller_shard_incident{state=%q})`, state),
			"Shard {{ $labels.shard }} of policy {{ $labels.namespace }}/{{ $labels.policy }} has "+has,
			description, diagnose+runbook)
		r.Labels["db_cluster"] = "{{ $labels.db_cluster }}" // its policy can have several
		return r
	}
	return []Rule{
		// The delay allows for a slow failover.
		shardAlert("DBShardNoPrimary", "no-primary", critical, time.Minute, "no primary",
			"Members of the shard run, but none accepts writes.",
			"Find out why no replica was promoted. Confirm that the previous primary has stopped before you promote one."),
		shardAlert("DBShardNoMembers", "no-members", critical, time.Minute, "no running member",
			"No member of the shard serves. If shards are unknown, this applies to the whole cluster.",
			"Check the pods and their nodes, and start the last primary first. Keep the volumes."),
		shardAlert("DBShardUnreachable", "unreachable", critical, time.Minute, "no way in",
			"The shard's Service has no ready endpoint, or none of its gateways runs.",
			"Check the Service's selector and the gateways' pods."),
		shardAlert("DBShardTwoPrimaries", "two-primaries", critical, 0, "two primaries",
			"Several members of one shard report that they are its primary, so their data diverges.",
			"Stop the writes to the unintended primary, then compare the data."),
		// The delay allows for a node's restart.
		shardAlert("DBShardNoSpareCopy", "no-spare-copy", warning, 10*time.Minute, "no spare copy",
			"The shard accepts writes, but has lost the last member that could take over.",
			"Restore the member or add a replica. Until then, do not restart or drain the primary."),
	}
}
