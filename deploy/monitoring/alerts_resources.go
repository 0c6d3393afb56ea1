package monitoring

import (
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func policyThreshold(resource string) string {
	return fmt.Sprintf(`max by (%s) (mooring_instance_alert_threshold_ratio{resource=%q})`, byInstance, resource)
}

// usageAboveThresholds returns the shares of the limits that have reached their thresholds, with the label resource.
func usageAboveThresholds() string {
	current := func(metric string) string { return fmt.Sprintf("max by (%s) (%s)", byInstance, metric) }
	above := func(resource, usage string) string {
		return fmt.Sprintf(`label_replace(%s >= %s, "resource", %q, "", "")`, usage, policyThreshold(resource), resource)
	}
	cpu := rate("mooring_instance_cpu_usage_seconds_total", "", byInstance, "5m")
	return strings.Join([]string{
		above("cpu", share(cpu, current("mooring_instance_cpu_limit_cores"))),
		above("memory", share(current("mooring_instance_memory_in_use_bytes"), current("mooring_instance_memory_limit_bytes"))),
		above("connections", current("mooring_instance_connections_used_ratio")),
	}, " or ")
}

// resourceAlerts returns the alerts on a database's CPU, memory and disk. They select by job wherever
// cAdvisor exports a metric with the same name.
func resourceAlerts() []Rule {
	const (
		available = "mooring_instance_directory_available_bytes"
		size      = "mooring_instance_directory_size_bytes"
	)
	const (
		free   = "mooring_instance_directory_inodes_free"
		inodes = "mooring_instance_directory_inodes"
	)
	throttled := rate("mooring_instance_cpu_throttled_seconds_total", "", byInstance, "5m")
	demand := throttled + " + " + rate("mooring_instance_cpu_usage_seconds_total", "", byInstance, "5m")
	return []Rule{
		alert("DBFsyncSlow", warning, 10*time.Minute,
			// With few calls, one outlier determines the p99. Require a minimum rate, unless the calls
			// take significant total time.
			fmt.Sprintf("%s > 0.02 and ((%s) > 0.5 or (%s) > 0.1)", fsyncP99,
				countRate(fsyncHistogram, "", byInstance, "5m"), sumRate(fsyncHistogram, "", byInstance, "5m")),
			"p99 fsync latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}",
			"p99 fsync latency exceeds 20 ms, at over 0.5 calls per second or 10% of the time. Raise this threshold "+
				"for spinning disks.",
			"On dashboard Mooring / Instance, check panel \"Block I/O latency\". If it is high, check the storage, "+
				"otherwise the file system journal."),
		alert("DBDiskSpace", warning, 30*time.Minute,
			fmt.Sprintf("mooring_instance_directory_full_in_seconds < 86400 and %s / %s < 0.5", available, size),
			"The {{ $labels.directory }} directory of {{ $labels.instance }} will be full within a day",
			"Less than half is free, and the agent forecasts from the last 6 hours that it fills within 24 hours. "+
				"A single step, such as an import, is no trend.",
			"On dashboard Mooring / Instance, check row \"Disk\" for table growth, a stalled replication slot or "+
				"archiver, or temporary files. Then enlarge the volume."),
		alert("DBDiskNearlyFull", critical, 5*time.Minute,
			fmt.Sprintf("%s / %s < 0.05 or %s / (%s > 0) < 0.05", available, size, free, inodes),
			"The {{ $labels.directory }} file system of {{ $labels.instance }} has "+
				"{{ $value | humanizePercentage }} free",
			"Less than 5% of the space or inodes is free.",
			"Enlarge the volume now. Never delete files from a data or log directory."),
		alert("DBThrottled", warning, 15*time.Minute,
			fmt.Sprintf("%s >= (%s or 0 * (%s) + %g)",
				share(throttled, demand), policyThreshold("throttled"), demand, state.ThrottledAbove),
			"{{ $labels.instance }} is throttled for {{ $value | humanizePercentage }} of its CPU demand",
			"At least 10% of the CPU demand is throttled, or the share in the policy's spec.alerts.throttledPercent.",
			runDiagnose+"Fix the statement, or raise the limit."),
		alert("DBUsageHigh", warning, 5*time.Minute, usageAboveThresholds(),
			"{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit of {{ $labels.resource }}",
			"The use of CPU, memory or connections has reached a threshold in the policy's spec.alerts. Without one, this "+
				"alert never fires.",
			runDiagnose+"Reduce the load, or raise the limit."),
		alert("DBOOMKilled", critical, 0,
			// The container's counter disappears with the container, but the pod's counter survives.
			fmt.Sprintf("sum by (%[1]s) (increase(mooring_instance_pod_oom_kills_total[10m])) > 0 or sum by (%[1]s) (increase(mooring_instance_oom_kills_total[10m])) > 0", byInstance),
			"A process of {{ $labels.instance }} or its pod was OOM-killed",
			"The kernel killed a process for lack of memory. A kill that stops the server is detected only for pods "+
				"on cgroup v2; elsewhere see node_vmstat_oom_kill.",
			"On dashboard Mooring / Instance, check row \"Memory\". Raise the limit, or reduce buffers and connections."),
		alert("DBNoisyNeighbor", warning, 5*time.Minute,
			fmt.Sprintf(`max by (%s, resource) (max_over_time(mooring_instance_noisy_neighbor{action="reported"}[1m])) == 1`, byInstance),
			"Another pod slows down {{ $labels.instance }} by competing for {{ $labels.resource }}",
			"For 5 minutes, the instance has waited behind a pod that is not capped. The agent saw that pod run "+
				"during the waits for a CPU, or confirmed its effect on the disk with a trial cap.",
			"Find the neighbor in the events of the node's NodePool, or run `mooringctl explain` on the node. Limit or "+
				"move it, or enable protection or throttling (see docs/isolation.md)."),
		alert("DBNotPlaced", warning, 30*time.Minute,
			fmt.Sprintf("max by (%s) (mooring_instance_placement_error) == 1", byInstance),
			"{{ $labels.instance }} is not placed as its DatabasePolicy specifies",
			"The agent cannot place the instance on a NUMA node.",
			"`kubectl mooring instances` shows why. Free capacity (`mooringctl plan` suggests moves), or stop the "+
				"program that writes the cpuset."),
		alert("DBMemoryRemote", warning, 30*time.Minute,
			// cgroup v1 includes page cache in this ratio, and pinning does not migrate page cache.
			fmt.Sprintf(`max by (%[1]s) (mooring_instance_numa_local_ratio) < 0.8 and on (%[1]s) mooring_instance_info{cgroup_version="2"}`,
				byInstance),
			"Only {{ $value | humanizePercentage }} of the memory of {{ $labels.instance }} is on its NUMA node",
			"More than 20% of the memory is on remote NUMA nodes.",
			"Check `mooringctl numa`, and migrate the rest with `mooringctl pin`. That suspends rebalancing until you"+
				" pin with `--node all`."),
	}
}
