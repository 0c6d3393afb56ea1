package monitoring

import (
	"time"
)

// cannotGrowAlert omits the obstacle from its labels, because that changes with each attempt.
func cannotGrowAlert() Rule {
	const intended = "RecommendOnly|Experiment|CacheIneffective|Expanding"
	return alert("MooringCannotGrow", warning, 5*time.Minute,
		`max by (namespace, policy, pod, resource) (max_over_time(mooring_controller_autoscale_obstacle{suffering="true",`+
			`obstacle!~"`+intended+`"}[1m]))`,
		"{{ $labels.namespace }}/{{ $labels.pod }} needs more {{ $labels.resource }} and cannot grow",
		"The instance is throttled, or short of memory or disk space, and autoscaling cannot give it more.",
		"`kubectl mooring instances -n {{ $labels.namespace }}` shows the obstacle and what to change, such as the "+
			"policy's maximum, a quota or a full node.")
}
