package exporter

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// network exports each instance's TCP statistics.
func network() family {
	type netns = *state.NetworkUsage
	value := func(name, help string, of func(netns) int64) column[netns] {
		return singleValue(counter(name, help, instanceLabels()...), func(n netns) float64 { return float64(of(n)) })
	}
	counted := []column[netns]{
		value("mooring_instance_tcp_sent_segments_total",
			"TCP segments sent in the instance's network namespace (net/snmp). Like all per-namespace metrics, absent for instances on the host network.",
			func(n netns) int64 { return n.SentSegments }),
		value("mooring_instance_tcp_retransmitted_segments_total", "TCP segments retransmitted in the instance's network namespace.",
			func(n netns) int64 { return n.RetransmittedSegments }),
		value("mooring_instance_tcp_listen_overflows_total",
			"Connections refused in the instance's network namespace because a listener's queue was full.",
			func(n netns) int64 { return n.ListenOverflows }),
		value("mooring_instance_tcp_listen_drops_total",
			"Connections dropped before accept in the instance's network namespace, including queue overflows.",
			func(n netns) int64 { return n.ListenDrops }),
		{counter("mooring_instance_tcp_resets_total",
			"Connections reset in the instance's network namespace: RST segments sent, and open connections that ended by one.",
			instanceLabels("direction")...),
			func(n netns, put func(float64, ...string)) {
				put(float64(n.SentResets), "sent")
				put(float64(n.ReceivedResets), "received")
			}},
	}
	open := connectionColumns()
	return family{
		name:    "network",
		metrics: append(columnMetrics(counted), columnMetrics(open)...),
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Usage == nil {
					continue
				}
				labels := labelValues(&in.Instance)
				if in.Usage.Network != nil {
					send(s, counted, in.Usage.Network, labels)
				}
				if in.Usage.Survey != nil && in.Usage.Survey.Connections != nil {
					send(s, open, in.Usage.Survey.Connections, labels)
				}
			}
		},
	}
}

func connectionColumns() []column[*state.Connections] {
	type open = *state.Connections
	return []column[open]{
		singleValue(gauge("mooring_instance_tcp_connections",
			"Established TCP connections to the instance's ports. Polled every 15s, or up to 5m on a large node.", instanceLabels()...),
			func(c open) float64 { return float64(c.Count) }),
		{gauge("mooring_instance_tcp_round_trip_seconds",
			"Smoothed round-trip time of the instance's TCP connections, as mean and max. Absent without connections.",
			instanceLabels("stat")...),
			func(c open, put func(float64, ...string)) {
				if c.Count > 0 {
					put(c.MeanRoundTrip.Seconds(), "mean")
					put(c.MaxRoundTrip.Seconds(), "max")
				}
			}},
		singleValue(gauge("mooring_instance_tcp_unacknowledged_segments",
			"Segments sent to the instance's clients and not yet acknowledged.", instanceLabels()...),
			func(c open) float64 { return float64(c.Unacknowledged) }),
		singleValue(counter("mooring_instance_tcp_connection_retransmissions_total",
			"Segments retransmitted on the instance's connections. Only connections present in two consecutive polls count.",
			instanceLabels()...),
			func(c open) float64 { return float64(c.Retransmissions) }),
	}
}

// space exports each instance's file system usage and file descriptors.
func space() family {
	directories := directoryColumns()
	contents := contentsColumns()
	surveyed := surveyColumns()
	age := gauge("mooring_instance_survey_age_seconds",
		"Age of the directory measurements. It grows if a file system hangs. On a node with many descriptors, their counts are up to 5m older.", instanceLabels()...)
	contentsAge := gauge("mooring_instance_directory_contents_age_seconds", "Age of the last scan of the directory's size and inodes.",
		instanceLabels("directory")...)
	fullIn := gauge("mooring_instance_directory_full_in_seconds",
		"Time until the directory's file system is full, by the trend of the last 6 hours. Absent without a rising trend; a single step is none.",
		instanceLabels("directory")...)
	return family{
		name: "space",
		metrics: slices.Concat(columnMetrics(directories), columnMetrics(contents), []*metric{contentsAge, fullIn}, columnMetrics(surveyed),
			[]*metric{age}),
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Usage == nil || in.Usage.Survey == nil {
					continue
				}
				v := in.Usage.Survey
				labels := labelValues(&in.Instance)
				s.set(age, max(0, s.now.Sub(v.Time).Seconds()), labels...)
				send(s, surveyed, v, labels)
				for j := range v.Directories {
					d := &v.Directories[j]
					labels := labelValues(&in.Instance, d.Name)
					send(s, directories, d, labels)

					fullAt, fills := in.FullAt[d.Name]
					if fills {
						s.set(fullIn, max(0, fullAt.Sub(s.now).Seconds()), labels...)
					}

					if d.Contents != nil {
						send(s, contents, d.Contents, labels)
						s.set(contentsAge, max(0, s.now.Sub(d.Contents.Time).Seconds()), labels...)
					}
				}
			}
		},
	}
}

func directoryColumns() []column[*state.Directory] {
	type dir = *state.Directory
	size := func(name, help string, of func(dir) int64) column[dir] {
		return singleValue(gauge(name, help, instanceLabels("directory")...), func(d dir) float64 { return float64(of(d)) })
	}
	inodes := func(name, help string, of func(dir) int64) column[dir] {
		return column[dir]{gauge(name, help, instanceLabels("directory")...), func(d dir, put func(float64, ...string)) {
			if d.Inodes > 0 {
				put(float64(of(d)))
			}
		}}
	}
	return []column[dir]{
		size("mooring_instance_directory_size_bytes",
			"Size of the file system that contains the directory: data, log (pg_wal, #innodb_redo, appendonlydir or journal, otherwise the data directory), or one named in the policy.",
			func(d dir) int64 { return d.SizeBytes }),
		size("mooring_instance_directory_used_bytes", "Space used on the directory's file system, by all users.",
			func(d dir) int64 { return d.UsedBytes }),
		size("mooring_instance_directory_available_bytes", "Space available to unprivileged processes on the directory's file system.",
			func(d dir) int64 { return d.AvailableBytes }),
		inodes("mooring_instance_directory_inodes",
			"Total inodes of the directory's file system. Absent if it allocates inodes dynamically.",
			func(d dir) int64 { return d.Inodes }),
		inodes("mooring_instance_directory_inodes_free", "Free inodes on the directory's file system.",
			func(d dir) int64 { return d.FreeInodes }),
	}
}

func contentsColumns() []column[*state.Contents] {
	type contents = *state.Contents
	return []column[contents]{
		singleValue(gauge("mooring_instance_directory_contents_bytes",
			"Space used by the directory tree on its mount. A log inside the data directory counts in both. Scanned slowly in the background, and absent until the first scan completes.",
			instanceLabels("directory")...), func(c contents) float64 { return float64(c.Bytes) }),
		singleValue(gauge("mooring_instance_directory_contents_inodes", "Inodes used by the directory tree.",
			instanceLabels("directory")...),
			func(c contents) float64 { return float64(c.Inodes) }),
	}
}

func surveyColumns() []column[*state.Survey] {
	type survey = *state.Survey
	return []column[survey]{
		singleValue(gauge("mooring_instance_deleted_open_bytes",
			"Space used by deleted files that the instance's processes still have open, excluding shared memory.", instanceLabels()...),
			func(v survey) float64 { return float64(v.DeletedOpenBytes) }),
		singleValue(gauge("mooring_instance_file_descriptors_complete",
			"1 if all file descriptors were inspected. If 0, for example above 20,000 descriptors, the descriptor counts and deleted bytes are lower bounds.", instanceLabels()...),
			func(v survey) float64 { return boolean(v.Complete) }),
		singleValue(gauge("container_file_descriptors", "Descriptors open in all processes of the instance, counted up to 20,000.",
			instanceLabels()...),
			func(v survey) float64 { return float64(v.Descriptors) }),
		singleValue(gauge("mooring_instance_fullest_process_file_descriptors",
			"Open file descriptors in the instance's process that has the most.", instanceLabels()...),
			func(v survey) float64 { return float64(v.Fullest.Open) }),
		{gauge("mooring_instance_fullest_process_file_descriptors_limit",
			"RLIMIT_NOFILE of the process with the most open file descriptors. Absent without a limit.", instanceLabels()...),
			func(v survey, put func(float64, ...string)) {
				if v.Fullest.Limit > 0 {
					put(float64(v.Fullest.Limit))
				}
			}},
	}
}

// sinceEpoch returns a column that exports a timestamp as Unix time.
func sinceEpoch[V any](m *metric, value func(V) time.Time) column[V] {
	return singleValue(m, func(v V) float64 { return seconds(value(v)) })
}
