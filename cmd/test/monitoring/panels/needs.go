package panels

import "regexp"

// special are the metrics that an agent does not have on a developer's machine, by what it would
// need for them. On a node of Kubernetes it has them all.
func special() map[string][]string {
	return map[string][]string{
		"needs cgroup version 2 with PSI": {
			"container_pressure_cpu_waiting_seconds_total", "container_pressure_io_stalled_seconds_total",
			"container_pressure_io_waiting_seconds_total",
			"container_pressure_memory_stalled_seconds_total", "container_pressure_memory_waiting_seconds_total",
		},
		"needs a placement": {"mooring_instance_numa_local_ratio"},
		"needs a fault":     {"mooring_fault_active"},
		"needs a network namespace of the instance's own": {
			"mooring_instance_tcp_retransmitted_segments_total", "mooring_instance_tcp_resets_total",
			"mooring_instance_tcp_listen_drops_total", "mooring_instance_tcp_listen_overflows_total",
		},
		"needs a block device, and fentry for fsync": {
			"mooring_instance_block_io_duration_seconds", "mooring_instance_block_io_duration_seconds_bucket",
			"mooring_instance_block_io_duration_seconds_count",
			"mooring_instance_fsync_duration_seconds", "mooring_instance_fsync_duration_seconds_bucket",
			"mooring_instance_fsync_duration_seconds_count",
		},
		"needs a mount namespace of the instance's own": {
			"mooring_instance_directory_size_bytes", "mooring_instance_directory_available_bytes", "mooring_instance_directory_used_bytes",
			"mooring_instance_directory_inodes", "mooring_instance_directory_inodes_free", "mooring_instance_directory_contents_bytes",
		},
	}
}

// names finds what may be a metric in an expression; labels and functions are
// among them.
var names = regexp.MustCompile(`[a-zA-Z_:][a-zA-Z0-9_:]*`)

// needs says why an expression may be without data on a developer's machine, "" where it may not.
func needs(expr string) string {
	for _, name := range names.FindAllString(expr, -1) {
		for why, metrics := range special() {
			for _, m := range metrics {
				if name == m {
					return why
				}
			}
		}
	}
	return ""
}
