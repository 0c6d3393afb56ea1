package exporter

import "github.com/mooring-dev/mooring/agent/api/state"

// resource is a metric of the resources family. read returns false if the series must be omitted.
type resource struct {
	*metric
	read func(*state.Resources) (float64, bool)
}

// resources exports each instance's limits and usage. An unset limit is omitted instead of 0, so that
// usage divided by limit is either correct or absent. All series are omitted if the cgroup is unreadable
// or shared, because a temporary 0 would look like a counter reset.
func resources() family {
	columns := append(cpuResources(), memoryResources()...)
	drift := gauge("mooring_instance_runtime_drift",
		"Number of settings in which the kernel differs from the container's OCI spec. Absent if the runtime reports no spec. See mooringctl instances for the values.",
		instanceLabels()...)
	f := family{
		name: "resources",
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if !wasRead(in) {
					continue
				}

				for _, c := range columns {
					if v, ok := c.read(&in.Resources); ok {
						s.set(c.metric, v, labelValues(&in.Instance)...)
					}
				}
				if in.RuntimeSpec != nil {
					s.set(drift, float64(len(in.RuntimeSpec.Drift)), labelValues(&in.Instance)...)
				}
			}
		},
	}
	for _, c := range columns {
		f.metrics = append(f.metrics, c.metric)
	}

	f.metrics = append(f.metrics, drift)
	return f
}

func cpuResources() []resource {
	return []resource{
		{gauge("mooring_instance_cpu_limit_cores",
			"CPU limit of the instance's cgroup (cpu.max, or cpu.cfs_quota_us divided by cpu.cfs_period_us). Absent without a limit.",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) { return float64(r.CPUMillicores) / 1000, r.CPUMillicores > 0 }},
		{counter("mooring_instance_cpu_usage_seconds_total",
			"CPU time used since the cgroup was created (usage_usec of cpu.stat, or cpuacct.usage).",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) { return r.CPUUsage.Seconds(), true }},
		{counter("mooring_instance_cpu_throttled_seconds_total",
			"Time the cgroup was throttled by its own or its pod's CPU limit. Before Linux 6.6, that of a pod counts from the start of the agent.",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) { return r.CPUThrottled.Seconds(), true }},
	}
}

func memoryResources() []resource {
	return []resource{
		{gauge("mooring_instance_memory_limit_bytes",
			"Memory limit of the instance's cgroup (memory.max or memory.limit_in_bytes); absent without a limit.",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) { return float64(r.MemoryLimitBytes), r.MemoryLimitBytes > 0 }},
		{gauge("container_spec_memory_limit_bytes", "Memory limit of the instance's cgroup, or 0 without a limit, as in cAdvisor.",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) { return float64(r.MemoryLimitBytes), true }},
		{gauge("mooring_instance_memory_usage_bytes",
			"Memory charged to the cgroup, page cache included (memory.current or memory.usage_in_bytes).",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) { return float64(r.MemoryUsageBytes), true }},
		{gauge("mooring_instance_memory_in_use_bytes",
			"Memory that cannot be reclaimed without swapping: anonymous, shared and unreclaimable kernel memory (memory.stat). A lower limit would kill the database.",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) { return float64(r.MemoryInUseBytes), true }},
		{counter("mooring_instance_oom_kills_total",
			"Processes in the cgroup killed by the OOM killer (oom_kill of memory.events or memory.oom_control).",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) { return float64(r.OOMKills), true }},
		{counter("mooring_instance_pod_oom_kills_total",
			"Processes killed by the OOM killer in any container of the instance's pod (oom_kill of the pod's memory.events). The count survives container restarts. Pods on cgroup v2 only.",
			instanceLabels()...),
			func(r *state.Resources) (float64, bool) {
				if r.PodOOMKills == nil {
					return 0, false
				}
				return float64(*r.PodOOMKills), true
			}},
	}
}

// wasRead reports whether the instance's cgroup was read successfully and is not shared.
func wasRead(in *state.InstanceStatus) bool { return in.Err == "" && in.Cgroup.Shared == "" }
