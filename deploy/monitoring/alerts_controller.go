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
			"Servers respond neither to their own node nor to two others.",
			"The policy's Alive condition lists them. Check that the cluster has a primary, and repair the node or "+
				"pod."),
		// MooringInstanceDead needs confirmation from two other nodes, which a two-node cluster cannot
		// provide. The delay allows for a node restart.
		alert("MooringInstanceMayBeDead", critical, 10*time.Minute,
			"max by (namespace, policy) (mooring_controller_unconfirmed_deaths) > 0",
			"Instances of policy {{ $labels.namespace }}/{{ $labels.policy }} may be dead",
			"An instance appears dead, but fewer than two other nodes can confirm it.",
			"The policy's Alive condition names it. Confirm that it has stopped before you promote another member."),
		// The metric omits agents that have been unreachable for less than five minutes.
		alert("MooringAgentsUnreachable", warning, 5*time.Minute,
			`sum(mooring_controller_agents{state!="connected"}) > 0`,
			"The controller cannot reach {{ $value }} agents",
			"The controller cannot manage the instances on these nodes. Databases are unaffected.",
			"Find the nodes in the leader's log, and look up the reasons of mooring_controller_agents in "+
				"docs/troubleshooting.md."),
		// After a normal failover, the agents learn the new leader's epoch within seconds.
		alert("MooringControllerFenced", critical, 5*time.Minute,
			"count(mooring_agent_highest_epoch > scalar(max(mooring_controller_epoch) > 0))",
			"{{ $value }} agents reject the current leader",
			"Agents have seen a higher epoch, typically before an etcd restore or in another cluster. They reject all"+
				" changes and the kill switch. Faults still expire.",
			"Run `kubectl -n mooring-system delete lease mooring-controller` to get a higher epoch."),
		// cert-manager also renews 30 days before expiry. All agents share one certificate.
		alert("MooringCertificateExpires", warning, time.Hour,
			"min by (job) (mooring_certificate_expiration_timestamp_seconds or mooring_controller_certificate_expiration_timestamp_seconds) - time() < 30 * 24 * 3600",
			"A certificate of {{ $labels.job }} expires in {{ $value | humanizeDuration }}",
			"After it expires, the controller cannot reach the agents. Databases are unaffected.",
			"Renew the certificates (see docs/installation.md). No restart is needed."),
		alert("MooringExperimentRunning", none, 0,
			"max by (namespace, db_cluster) (max_over_time(mooring_controller_cluster_under_experiment[4m])) or "+
				"max by (namespace, db_cluster, pod) (max_over_time(mooring_controller_pod_under_experiment[4m]))",
			"Cluster {{ $labels.db_cluster }} is under an experiment",
			"This cluster or pod had a fault in the last 5 minutes.",
			"Nothing. Discard this alert, which only mutes others."),
		alert("MooringResizeFailed", warning, 0,
			"max("+failed+") - min(min_over_time("+failed+"[1h])) > 0",
			"{{ $value }} resizes failed in the last hour",
			"An InstanceResize failed. An instance may have neither size.",
			"See `kubectl describe instanceresizes -A`, and create a new one."),
		cannotGrowAlert(),
		// The delay allows for a rolling restart in progress, and for a template update after it.
		alert("MooringSizeLost", warning, 15*time.Minute,
			"max by (namespace, policy) (mooring_controller_lost_sizes) > 0",
			"{{ $value }} instances of policy {{ $labels.namespace }}/{{ $labels.policy }} reverted to their "+
				"template size",
			"Recreated pods have their template's size instead of that of an InstanceResize.",
			"Its Kept condition lists the pods and the template's patch, which restarts them. Create a new resize, or"+
				" remove the obstacle that the condition names. If the template is correct, delete the old resize."),
	}
}
