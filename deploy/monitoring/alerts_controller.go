package monitoring

import "time"

// controllerAlerts returns the alerts on controller metrics. Both replicas export most of these, so the
// expressions must not count them twice.
func controllerAlerts() []Rule {
	const failed = `mooring_controller_resizes{phase="Failed"}`
	return []Rule{
		// DBDown cannot fire for a lost node, because its series disappear. This alert waits as long as
		// DBDown, to allow for a server restart.
		alert("MooringInstanceDead", critical, 2*time.Minute,
			"max by (namespace, policy) (mooring_controller_dead_instances) > 0",
			"Policy {{ $labels.namespace }}/{{ $labels.policy }} has {{ $value }} dead instances",
			"The servers do not respond to the agent on their own node, nor to two attempts by agents on two "+
				"other nodes. Their nodes may be down.",
			"Run `kubectl -n {{ $labels.namespace }} describe databasepolicy {{ $labels.policy }}`; the Alive "+
				"condition lists the instances and nodes. Check that the cluster has a primary. Mooring does not "+
				"restart databases, so repair the node or pod."),
		// MooringInstanceDead needs confirmation from two other nodes, which a two-node cluster cannot
		// provide. The delay allows for a node restart.
		alert("MooringInstanceMayBeDead", critical, 10*time.Minute,
			"max by (namespace, policy) (mooring_controller_unconfirmed_deaths) > 0",
			"Instances of policy {{ $labels.namespace }}/{{ $labels.policy }} may be dead",
			"An instance has appeared dead for 10 minutes. Fewer than two other nodes have an agent that can "+
				"confirm it, so MooringInstanceDead cannot fire.",
			"Run `kubectl -n {{ $labels.namespace }} describe databasepolicy {{ $labels.policy }}`; the Alive "+
				"condition names the instance and node. Check whether the node is down or partitioned. Confirm that "+
				"the instance has stopped before you promote another member."),
		// The metric omits agents that have been unreachable for less than five minutes.
		alert("MooringAgentsUnreachable", warning, 5*time.Minute,
			`sum(mooring_controller_agents{state!="connected"}) > 0`,
			"The controller cannot reach {{ $value }} agents",
			"For 10 minutes the controller has been unable to place, resize, inject faults into or check the "+
				"instances on these nodes. Databases are unaffected.",
			"Find the nodes in the leader's log and the reasons in mooring_controller_agents. "+
				"docs/troubleshooting.md explains each reason. If all nodes report AgentCertificate, check for "+
				"expired certificates."),
		// After a normal failover, the agents learn the new leader's epoch within seconds.
		alert("MooringControllerFenced", critical, 5*time.Minute,
			"count(mooring_agent_highest_epoch > scalar(max(mooring_controller_epoch) > 0))",
			"{{ $value }} agents reject the current leader",
			"These agents have seen a higher controller epoch, typically after an etcd restore or after a node "+
				"moved from another cluster. They reject policies, resizes, faults and the kill switch. Applied "+
				"settings remain, and faults expire automatically.",
			"Run `kubectl -n mooring-system delete lease mooring-controller`. Within seconds the leader creates "+
				"a new Lease with a higher epoch."),
		// cert-manager also renews 30 days before expiry. All agents share one certificate.
		alert("MooringCertificateExpires", warning, time.Hour,
			"min by (job) (mooring_certificate_expiration_timestamp_seconds or mooring_controller_certificate_expiration_timestamp_seconds) - time() < 30 * 24 * 3600",
			"A certificate of {{ $labels.job }} expires in {{ $value | humanizeDuration }}",
			"After it expires, the controller cannot reach the agents. Placement changes, resizes, experiments "+
				"and liveness checks stop. Databases are unaffected.",
			"Renew the certificates as described in docs/installation.md. No restart is needed. With "+
				"cert-manager, `kubectl -n mooring-system describe certificate` shows why renewal failed."),
		alert("MooringExperimentRunning", none, 0,
			"max by (namespace, db_cluster) (max_over_time(mooring_controller_cluster_under_experiment[4m]))",
			"Cluster {{ $labels.db_cluster }} is under an experiment",
			"An experiment has a fault in this database cluster, or had one in the last 5 minutes.",
			"Nothing. Route this alert to a receiver that discards it, and use it to mute the cluster's other alerts."),
		alert("MooringResizeFailed", warning, 0,
			"max("+failed+") - min(min_over_time("+failed+"[1h])) > 0",
			"{{ $value }} resizes failed in the last hour",
			"An InstanceResize failed. An instance may have neither its new nor its original size.",
			"Find it with `kubectl get instanceresizes -A`. `kubectl describe` shows the size of each instance "+
				"and the cause. Create a new InstanceResize with the correct size."),
		cannotGrowAlert(),
		// The delay allows for a rolling restart in progress, and for a template update after it.
		alert("MooringSizeLost", warning, 15*time.Minute,
			"max by (namespace, policy) (mooring_controller_lost_sizes) > 0",
			"{{ $value }} instances of policy {{ $labels.namespace }}/{{ $labels.policy }} reverted to their "+
				"template size",
			"These pods were recreated after an InstanceResize and now have the size in their template, which "+
				"may be too small.",
			"Run `kubectl -n {{ $labels.namespace }} describe instanceresizes`; the Kept condition lists the "+
				"pods and both sizes. Resize them again with `kubectl mooring resize -n {{ $labels.namespace }} "+
				"--policy {{ $labels.policy }} --pods POD,POD --cpu CPU --memory MEMORY --watch`. Reapplying the old "+
				"manifest has no effect. To restore sizes automatically, set `spec.resize.reapply` in the policy. "+
				"To make the size permanent, update the pod template in a maintenance window, because that restarts "+
				"the pods; for known owners, the condition has the patch. If the template is correct, delete the old InstanceResize."),
	}
}
