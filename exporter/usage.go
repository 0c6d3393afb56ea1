package exporter

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// column is a metric with a function that reads its series from a V. read calls put for each series,
// with any labels in addition to those that identify v.
type column[V any] struct {
	*metric
	read func(v V, put func(value float64, labels ...string))
}

// send adds the series of all columns for v, which labels identify.
func send[V any](s *scrape, columns []column[V], v V, labels []string) {
	for _, c := range columns {
		c.read(v, func(value float64, more ...string) {
			s.set(c.metric, value, append(labels[:len(labels):len(labels)], more...)...)
		})
	}
}

// columnMetrics returns the metrics of columns.
func columnMetrics[V any](columns []column[V]) []*metric {
	var out []*metric
	for _, c := range columns {
		out = append(out, c.metric)
	}
	return out
}

// singleValue returns a column with a single series and no additional labels.
func singleValue[V any](m *metric, value func(V) float64) column[V] {
	return column[V]{m, func(v V, put func(float64, ...string)) { put(value(v)) }}
}

// duration returns a column that exports a duration in seconds.
func duration[V any](m *metric, value func(V) time.Duration) column[V] {
	return singleValue(m, func(v V) float64 { return value(v).Seconds() })
}

// usage exports the resource usage of each instance's cgroup and threads. It uses cAdvisor's metric
// names where they exist.
func usage() family {
	group := append(append(groupCPU(), groupMemory()...), groupPressure()...)
	group = append(group, groupDisks()...)
	tasks := taskColumns()
	// The periods only serve as the denominator of the throttled ones.
	unthrottled := slices.DeleteFunc(slices.Clone(group), func(c column[*state.GroupUsage]) bool {
		return c.metric.name == "container_cpu_cfs_periods_total"
	})
	return family{
		name:    "usage",
		metrics: append(columnMetrics(group), columnMetrics(tasks)...),
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Usage == nil {
					continue
				}

				labels := labelValues(&in.Instance)
				switch g := in.Usage.Group; {
				case g == nil:
				case s.compact != nil && g.CPU.ThrottledPeriods == 0:
					send(s, unthrottled, g, labels)
				default:
					send(s, group, g, labels)
				}
				send(s, tasks, &in.Usage.Tasks, labels)
			}
		},
	}
}

func groupCPU() []column[*state.GroupUsage] {
	type group = *state.GroupUsage
	return []column[group]{
		duration(counter("container_cpu_usage_seconds_total",
			"CPU time used (usage_usec of cpu.stat, or cpuacct.usage).", instanceLabels()...),
			func(g group) time.Duration { return g.CPU.Usage }),
		duration(counter("container_cpu_user_seconds_total",
			"CPU time used in user mode (user_usec of cpu.stat, or cpuacct.stat).", instanceLabels()...),
			func(g group) time.Duration { return g.CPU.User }),
		duration(counter("container_cpu_system_seconds_total",
			"CPU time used in the kernel (system_usec of cpu.stat, or cpuacct.stat).", instanceLabels()...),
			func(g group) time.Duration { return g.CPU.System }),
		singleValue(counter("container_cpu_cfs_periods_total",
			"CPU quota periods in which the instance ran (nr_periods of cpu.stat).", instanceLabels()...),
			func(g group) float64 { return float64(g.CPU.Periods) }),
		singleValue(counter("container_cpu_cfs_throttled_periods_total",
			"CPU quota periods in which the instance was throttled (nr_throttled of cpu.stat).", instanceLabels()...),
			func(g group) float64 { return float64(g.CPU.ThrottledPeriods) }),
		duration(counter("container_cpu_cfs_throttled_seconds_total",
			"Time the instance was throttled, summed over CPUs (cpu.stat.local, or else cpu.stat).", instanceLabels()...),
			func(g group) time.Duration { return g.CPU.Throttled }),
		{gauge("container_threads_max", "Maximum number of threads (pids.max). Absent without a limit.", instanceLabels()...),
			func(g group, put func(float64, ...string)) {
				if g.TaskLimit > 0 {
					put(float64(g.TaskLimit))
				}
			}},
	}
}

func groupMemory() []column[*state.GroupUsage] {
	type group = *state.GroupUsage
	kind := func(m *metric, name string) column[group] {
		return column[group]{m, func(g group, put func(float64, ...string)) {
			if n, ok := g.MemoryKinds[name]; ok {
				put(float64(n))
			}
		}}
	}
	return []column[group]{
		singleValue(gauge("container_memory_usage_bytes", "Memory charged, page cache included (memory.current or memory.usage_in_bytes).",
			instanceLabels()...),
			func(g group) float64 { return float64(g.MemoryBytes) }),
		singleValue(gauge("container_memory_working_set_bytes", "Memory charged without inactive file pages, as the kubelet counts it.",
			instanceLabels()...),
			func(g group) float64 { return float64(g.WorkingSetBytes) }),
		kind(gauge("container_memory_rss", "Anonymous memory in bytes (anon or total_rss of memory.stat).", instanceLabels()...), "anon"),
		kind(gauge("container_memory_cache", "Page cache in bytes, shared memory included (file or total_cache of memory.stat).",
			instanceLabels()...), "file"),
		singleValue(gauge("container_memory_swap", "Swap in use in bytes (memory.swap.current, or total_swap of memory.stat).",
			instanceLabels()...),
			func(g group) float64 { return float64(g.SwapBytes) }),
		{gauge("mooring_instance_memory_kind_bytes",
			"Charged memory by kind, named as in memory.stat of cgroup v2. file includes shmem and file_*, and kernel includes slab_*.",
			instanceLabels("kind")...),
			func(g group, put func(float64, ...string)) {
				for name, n := range g.MemoryKinds {
					put(float64(n), name)
				}
			}},
		{counter("mooring_instance_memory_events_total",
			"Events from memory.events. cgroup v1 has only max (memory.failcnt) and oom_kill.", instanceLabels("event")...),
			func(g group, put func(float64, ...string)) {
				for name, n := range g.MemoryEvents {
					put(float64(n), name)
				}
			}},
		{counter("container_oom_events_total", "Processes killed by the OOM killer (oom_kill of memory.events or memory.oom_control).",
			instanceLabels()...),
			func(g group, put func(float64, ...string)) {
				if n, ok := g.MemoryEvents["oom_kill"]; ok {
					put(float64(n))
				}
			}},
		{counter("container_memory_failures_total", "Major page faults (pgmajfault of memory.stat), with cAdvisor's labels.",
			instanceLabels("failure_type", "scope")...),
			func(g group, put func(float64, ...string)) { put(float64(g.MajorFaults), "pgmajfault", "hierarchy") }},
	}
}

func groupPressure() []column[*state.GroupUsage] {
	type group = *state.GroupUsage
	var out []column[group]
	for _, r := range []struct {
		name string
		of   func(*state.Pressure) state.Stall
	}{
		{"cpu", func(p *state.Pressure) state.Stall { return p.CPU }},
		{"memory", func(p *state.Pressure) state.Stall { return p.Memory }},
		{"io", func(p *state.Pressure) state.Stall { return p.IO }},
	} {
		for _, k := range []struct {
			name, who string
			of        func(state.Stall) time.Duration
		}{
			{"waiting", "some", func(s state.Stall) time.Duration { return s.Some }},
			{"stalled", "all", func(s state.Stall) time.Duration { return s.Full }},
		} {
			m := counter("container_pressure_"+r.name+"_"+k.name+"_seconds_total",
				fmt.Sprintf("Time in which %s of the instance's tasks waited for %s (%s.pressure); cgroup v2 only.", k.who, r.name, r.name),
				instanceLabels()...)
			out = append(out, column[group]{m, func(g group, put func(float64, ...string)) {
				if g.Pressure != nil {
					put(k.of(r.of(g.Pressure)).Seconds())
				}
			}})
		}
	}
	return out
}

func groupDisks() []column[*state.GroupUsage] {
	type group = *state.GroupUsage
	disk := func(name, help string, value func(*state.DiskUsage) int64) column[group] {
		return column[group]{counter(name, help, instanceLabels("device")...),
			func(g group, put func(float64, ...string)) {
				for i := range g.Disks {
					put(float64(value(&g.Disks[i])), g.Disks[i].Device)
				}
			}}
	}
	return []column[group]{
		disk("container_fs_reads_bytes_total", "Bytes read from a device (io.stat, or blkio.throttle.io_service_bytes).",
			func(d *state.DiskUsage) int64 { return d.ReadBytes }),
		disk("container_fs_writes_bytes_total", "Bytes written to a device. Excludes writeback on cgroup v1.",
			func(d *state.DiskUsage) int64 { return d.WriteBytes }),
		disk("container_fs_reads_total", "Reads from a device.", func(d *state.DiskUsage) int64 { return d.Reads }),
		disk("container_fs_writes_total", "Writes to a device. Excludes writeback on cgroup v1.",
			func(d *state.DiskUsage) int64 { return d.Writes }),
	}
}

func taskColumns() []column[*state.TaskUsage] {
	type tasks = *state.TaskUsage
	return []column[tasks]{
		singleValue(gauge("container_processes", "Processes of the instance.", instanceLabels()...),
			func(t tasks) float64 { return float64(t.Processes) }),
		singleValue(gauge("container_threads", "Threads of the instance.", instanceLabels()...),
			func(t tasks) float64 { return float64(t.Threads) }),
		{gauge("container_tasks_state", "Threads in this state at the last poll. Only uninterruptible (D) is counted.",
			instanceLabels("state")...),
			func(t tasks, put func(float64, ...string)) { put(float64(t.Uninterruptible), "uninterruptible") }},
		duration(counter("container_cpu_schedstat_runqueue_seconds_total",
			"Time that runnable threads waited for a CPU (schedstat) since the agent first saw them. Excludes waits after a thread's last poll.",
			instanceLabels()...),
			func(t tasks) time.Duration { return t.RunDelay }),
	}
}

// ioLatency exports the latency of block requests and fsync, as measured in the kernel.
func ioLatency(classicBounds []time.Duration) family {
	block := latency("mooring_instance_block_io_duration_seconds",
		"Block request latency from issue to completion, measured by eBPF and attributed to the cgroup that owns the data. Excludes writeback on cgroup v1.",
		instanceLabels("operation")...)
	fsync := latency("mooring_instance_fsync_duration_seconds",
		"Latency of the instance's fsync, fdatasync, msync and synchronous writes, measured by eBPF.",
		instanceLabels()...)
	info := gauge("mooring_io_probe_info",
		"Always 1. How block requests (probe=block) and fsync are timed on this node, or why they are not (mode=off), truncated to 200 bytes.", "probe", "mode", "detail")
	lost := counter("mooring_io_probe_lost_total", "Block requests and fsyncs that were not timed because too many were in progress.",
		"reason")
	bounds := inSeconds(classicBounds)
	return family{
		name:    "latency",
		metrics: []*metric{block, fsync, info, lost},
		collect: func(s *scrape) {
			if m := s.snap.Machine; m != nil {
				for _, p := range m.IOProbes {
					s.set(info, 1, p.Name, p.Mode, labelText(p.Detail, maxDetailBytes))
				}
				for reason, n := range m.IOLost {
					s.set(lost, float64(n), reason)
				}
			}

			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Usage == nil {
					continue
				}

				for j := range in.Usage.IO {
					op := &in.Usage.IO[j]
					m := block
					labels := labelValues(&in.Instance, op.Name)
					if op.Name == "fsync" {
						m = fsync
						labels = labelValues(&in.Instance)
					}
					s.latency(m, bounds, op, labels...)
				}
			}
		},
	}
}
