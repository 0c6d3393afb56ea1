package monitoring

import "fmt"

const (
	fsyncHistogram = "mooring_instance_fsync_duration_seconds"
	blockHistogram = "mooring_instance_block_io_duration_seconds"
)

// resourceRows shows the resource usage of an instance and its node.
func resourceRows() []Row {
	return []Row{cpuRow(), memoryRow(), diskRow(), networkRow(), probeRow(), mooringRow(), nodeRow()}
}

// used is the rate of a counter of the chosen instance.
func used(counter, legend string) Query { return q(rate(counter, chosen, byInstance, window), legend) }

func cpuRow() Row {
	return Row{"CPU", []Panel{
		lines("CPU", "short", 6, used("mooring_instance_cpu_usage_seconds_total", "in use"),
			q(ofInstance("mooring_instance_cpu_limit_cores"), "limit")).about("In CPU cores."),
		lines("Throttled", "percentunit", 6, q(share(
			rate("container_cpu_cfs_throttled_periods_total", chosen, byInstance, window),
			rate("container_cpu_cfs_periods_total", chosen, byInstance, window)), "periods")).
			upTo(1).limits(lowerIsBetter(0.05,
			0.25)).about("Fraction of CPU quota periods in which the instance was throttled. Empty without a CPU limit, and in the compact set until a period is throttled."),
		lines("Run queue", "short", 6, used("container_cpu_schedstat_runqueue_seconds_total",
			"run queue")).about("Average number of runnable threads waiting for a CPU."),
		lines("Instance pressure", "percentunit", 6,
			used("container_pressure_cpu_waiting_seconds_total", "CPU, some"),
			used("container_pressure_memory_waiting_seconds_total", "memory, some"),
			used("container_pressure_memory_stalled_seconds_total", "memory, all"),
			used("container_pressure_io_waiting_seconds_total", "I/O, some"),
			used("container_pressure_io_stalled_seconds_total",
				"I/O, all")).about("Fraction of time in which some or all threads were stalled (PSI). Requires cgroup v2."),
		lines("Threads", "short", 12, q(ofInstance("container_threads"), "threads"), q(ofInstance("container_processes"), "processes"),
			q(ofInstance(`container_tasks_state`), "{{state}}")),
		lines("File descriptors (highest process)", "short", 12, q(ofInstance("mooring_instance_fullest_process_file_descriptors"), "open"),
			q(ofInstance("mooring_instance_fullest_process_file_descriptors_limit"), "limit")),
	}}
}

func memoryRow() Row {
	return Row{"Memory", []Panel{
		lines("Memory", "bytes", 6, q(ofInstance("mooring_instance_memory_usage_bytes"), "with page cache"),
			q(ofInstance("mooring_instance_memory_in_use_bytes"), "in use"),
			q(ofInstance("mooring_instance_memory_limit_bytes"), "limit")).about("Memory in use cannot be reclaimed without swapping."),
		lines("Memory by kind", "bytes", 6, q(ofInstance("mooring_instance_memory_kind_bytes"), "{{kind}}")),
		lines("Major faults", "ops", 6,
			q(rate("container_memory_failures_total", and(chosen, `failure_type="pgmajfault"`), byInstance, window), "major faults")).
			about("Pages that had to be read from disk."),
		lines("Memory events", "short", 6, q(fmt.Sprintf("sum by (%s, event) (increase(mooring_instance_memory_events_total{%s}[%s]))",
			byInstance, chosen, window), "{{event}}")).
			about("Memory limit hits and OOM kills."),
	}}
}

func diskRow() Row {
	latency := func(quant, histogram, more, legend string) Query {
		return q(quantile(quant, histogram, chosen, byInstance+more, window), legend)
	}
	return Row{"Disk", []Panel{
		lines("Block I/O latency", "s", 6, latency("0.5", blockHistogram, ", operation", "p50 {{operation}}"),
			latency("0.99", blockHistogram, ", operation", "p99 {{operation}}")).
			limits(lowerIsBetter(0.02, 0.1)).about("From the issue of a request to its completion by the device."),
		lines("fsync latency", "s", 6, latency("0.5", fsyncHistogram, "", "p50"),
			latency("0.99", fsyncHistogram, "", "p99")).limits(lowerIsBetter(0.02, 0.1)).
			about("Time spent in fsync and fdatasync. Commits wait for these calls."),
		lines("fsyncs and requests", "ops", 6, q(countRate(fsyncHistogram, chosen, byInstance, window), "fsync"),
			q(countRate(blockHistogram, chosen, byInstance+", operation", window), "{{operation}}")),
		lines("Bytes read and written", "Bps", 6,
			q(rate("container_fs_reads_bytes_total", chosen, byInstance+", device", window), "read, {{device}}"),
			q(rate("container_fs_writes_bytes_total", chosen, byInstance+", device", window), "written, {{device}}")).
			about("I/O to an LVM or RAID volume also appears on its underlying disks."),
		lines("Free space", "percentunit", 6, q(ofInstance("mooring_instance_directory_available_bytes")+" / "+
			ofInstance("mooring_instance_directory_size_bytes"), "{{directory}}")).
			upTo(1).about("Free space on the data, log and backup file systems."),
		lines("Space used", "bytes", 6, q(ofInstance("mooring_instance_directory_used_bytes"), "{{directory}}"),
			q(ofInstance("mooring_instance_deleted_open_bytes"), "deleted, still open")).
			about("Space used on the instance's file systems, by all users."),
		lines("Directory size", "bytes", 6, q(ofInstance("mooring_instance_directory_contents_bytes"),
			"{{directory}}")).about("Scanned in the background, at most every 10 minutes."),
		lines("Free inodes", "percentunit", 6, q(ofInstance("mooring_instance_directory_inodes_free")+" / ("+
			ofInstance("mooring_instance_directory_inodes")+" > 0)", "{{directory}}")).upTo(1),
	}}
}

func networkRow() Row {
	return Row{"Network", []Panel{
		lines("Retransmissions", "ops", 6, used("mooring_instance_tcp_connection_retransmissions_total", "connections"),
			used("mooring_instance_tcp_retransmitted_segments_total", "whole pod")).
			about("Retransmitted segments on the instance's connections and in the pod's network namespace."),
		lines("Round-trip time", "s", 6, q(ofInstance("mooring_instance_tcp_round_trip_seconds"),
			"{{stat}}")).about("Smoothed TCP round-trip time of the open connections."),
		lines("Resets and refused connections", "ops", 6,
			q(rate("mooring_instance_tcp_resets_total", chosen, byInstance+", direction", window), "reset {{direction}}"),
			used("mooring_instance_tcp_listen_overflows_total", "accept queue full"), used("mooring_instance_tcp_listen_drops_total",
				"dropped while listening")).about("Counted in the pod's network namespace. Empty for instances on the host network."),
		lines("Unacknowledged segments", "short", 6, q(ofInstance("mooring_instance_tcp_unacknowledged_segments"), "segments"),
			q(ofInstance("mooring_instance_tcp_connections"), "connections")),
	}}
}

// nodeRow shows the instance's node, using the agent's own node metrics.
func nodeRow() Row {
	own := func(expr string) string {
		return fmt.Sprintf("(%s) and on (node) mooring_instance_info{%s}", expr, chosen)
	}
	counted := func(counter, selector, by string) string {
		return own(rate(counter, and(agentJob, selector), by, window))
	}
	gauge := func(metric string) string { return own(metric + braces(agentJob)) }
	return Row{"Node", []Panel{
		lines("Node CPU", "short", 6,
			q(counted("node_cpu_seconds_total", `mode!="idle"`, "node, mode"), "{{mode}}")).stacked().about("In CPU cores."),
		lines("Node memory", "bytes", 6, q(gauge("node_memory_MemAvailable_bytes"), "available"),
			q(gauge("node_memory_MemTotal_bytes"), "total"),
			q(gauge("node_memory_Dirty_bytes"), "dirty")),
		lines("Node pressure", "percentunit", 6, q(counted("node_pressure_cpu_waiting_seconds_total", "", "node"), "CPU"),
			q(counted("node_pressure_memory_waiting_seconds_total", "", "node"), "memory"),
			q(counted("node_pressure_io_waiting_seconds_total", "", "node"), "I/O")),
		lines("Disk utilization", "percentunit", 6,
			q(counted("node_disk_io_time_seconds_total", "", "node, device"), "{{device}}")).upTo(1),
		lines("Mean disk latency", "s", 6,
			q(own(share(rate("node_disk_read_time_seconds_total", agentJob, "node, device", window),
				rate("node_disk_reads_completed_total", agentJob, "node, device", window))), "read {{device}}"),
			q(own(share(rate("node_disk_write_time_seconds_total", agentJob, "node, device", window),
				rate("node_disk_writes_completed_total", agentJob, "node, device", window))), "write {{device}}")),
		lines("Load and swap", "short", 6, q(gauge("node_load1"), "load"),
			q(counted("node_vmstat_pswpin", "", "node"), "pages swapped in/s"),
			q(counted("node_vmstat_pswpout", "", "node"), "pages swapped out/s")),
		lines("Packet loss", "ops", 6, q(counted("node_softnet_dropped_total", "", "node"), "dropped by a full queue"),
			q(counted("node_netstat_Tcp_RetransSegs", "", "node"), "retransmitted"),
			q(counted("node_netstat_TcpExt_ListenDrops", "", "node"), "listen drops")).
			about("Retransmissions and listen drops cover the host network namespace only."),
		lines("Clock offset", "s", 6, q(own(fmt.Sprintf("abs(node_timex_offset_seconds{%s})", agentJob)), "offset"),
			q(gauge("node_timex_maxerror_seconds"), "max error")).
			about("Clock error limits the accuracy of heartbeat ages."),
	}}
}

// probeRow shows the results of active probes. The cluster dashboard compares them across members.
func probeRow() Row {
	return Row{"Role and replication (active probes)", []Panel{
		lines("Availability", "short", 6, q(ofInstance("db_up"), "up"), q(ofInstance("db_read_only"), "read only"),
			q(ofInstance(primary), "primary")).upTo(1).about("Requires active probes (spec.probe in the DatabasePolicy)."),
		lines("Probe duration", "s", 6,
			q(ofInstance("db_active_probe_duration_seconds"), "{{probe}}")).about("Duration of the latest connect, read and write probe."),
		lines("Failed probes", "ops", 6,
			q(rate("db_active_probe_failures_total", chosen, byInstance+", probe, reason", window), "{{probe}} {{reason}}")),
		lines("Replication lag", "s", 6, q(ofInstance("db_replication_lag_seconds"), "lag"),
			q(ofInstance("db_heartbeat_age_seconds"), "heartbeat")).limits(lowerIsBetter(10, 30)),
	}}
}

// mooringRow shows the instance's probe coverage, placement and injected faults.
func mooringRow() Row {
	return Row{"Mooring", []Panel{
		lines("Coverage", "percentunit", 6,
			q(ofInstance(coverage), "coverage")).upTo(1).about("Fraction of the instance's socket bytes seen by the probe."),
		lines("NUMA-local memory", "percentunit", 6,
			q(ofInstance("mooring_instance_numa_local_ratio"), "local")).upTo(1).about("Requires NUMA placement."),
		lines("Injected faults", "short", 6, q(ofInstance("mooring_fault_active"), "{{kind}}")),
		table("CPU set", 6, column(ofInstance("mooring_instance_cpuset_info"), "", "")).hiding("__name__", "job", "namespace", "pod",
			"container").about("The CPUs and memory nodes that the instance may use."),
	}}
}
