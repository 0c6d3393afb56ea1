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
// is "-" unless it has exactly one value, because Prometheus stores the template itself in ALERTS if it expands to
// nothing. Unlike a join, a template costs nothing while the alert is inactive, and cannot suppress an alert.
func addRouting(r *Rule) {
	lookup := "group by (LABEL) (SERIES)"
	var selector, values string
	switch summary := r.Annotations["summary"]; {
	case strings.Contains(summary, onNode):
		return
	case strings.Contains(summary, "$labels.instance"):
		selector = "namespace='%s',pod='%s'"
		values = "$labels.namespace $labels.pod"
	case strings.Contains(summary, "$labels.cluster"):
		selector = "db_cluster='%s'"
		values = "$labels.cluster"
	case strings.Contains(summary, "$labels.policy"):
		selector = "policy='%[1]s/%[2]s'"
		values = "$labels.namespace $labels.policy"
		// The controller's alerts last as long as a node, and with it the agent, is down.
		lookup += " or on () group by (LABEL) (last_over_time(SERIES[1w]))"
	default:
		return
	}

	template := fmt.Sprintf(`{{ $r := printf %q %s | query }}`, lookup, values) +
		`{{ if eq (len $r) 1 }}{{ or (first $r | label "LABEL") "-" }}{{ else }}-{{ end }}`
	for _, label := range []string{"db_cluster", "grade"} {
		r.Labels[label] = strings.NewReplacer("LABEL", label, "SERIES", routingInfo+braces(selector)).Replace(template)
	}
}
