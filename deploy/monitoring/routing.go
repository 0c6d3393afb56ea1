package monitoring

import (
	"fmt"
	"strings"
)

// routingInfo has the labels by which Alertmanager groups, mutes and routes the alerts of a pod.
const routingInfo = "pod:mooring_routing:info"

// routing outlives a pod, because some alerts do, and an alert whose labels change is a new alert.
func routing() string {
	const group = "group by (namespace, pod, policy, db_cluster, grade) "
	return group + "(mooring_instance_routing_info) or on (namespace, pod) " +
		group + "(last_over_time(mooring_instance_routing_info[20m]))"
}

// addRouting adds db_cluster and grade to an alert whose summary names an instance, a cluster or a policy. A label
// stays empty unless it has exactly one value. Unlike a join, a template costs nothing while the alert is inactive,
// and cannot suppress the alert of an instance without a policy.
func addRouting(r *Rule) {
	var selector, values string
	switch summary := r.Annotations["summary"]; {
	case strings.Contains(summary, onNode):
		return
	case strings.Contains(summary, "$labels.instance"):
		selector, values = "namespace='%s',pod='%s'", "$labels.namespace $labels.pod"
	case strings.Contains(summary, "$labels.cluster"):
		selector, values = "db_cluster='%s'", "$labels.cluster"
	case strings.Contains(summary, "$labels.policy"):
		selector, values = "policy='%s/%s'", "$labels.namespace $labels.policy"
	default:
		return
	}
	for _, label := range []string{"db_cluster", "grade"} {
		r.Labels[label] = fmt.Sprintf(`{{ $r := printf "group by (%[1]s) (%[2]s{%[3]s})" %[4]s | query }}`+
			`{{ if eq (len $r) 1 }}{{ first $r | label %[1]q }}{{ end }}`, label, routingInfo, selector, values)
	}
}
