groups:
- name: mooring-recording-statements
  rules:
  - expr: label_replace(label_join(label_replace(max by (node, namespace, pod, container,
      instance, cluster) (mooring_instance_info), "cluster", "-", "cluster", ""),
      "cluster", "/", "namespace", "cluster"), "cluster", "$1", "cluster", "/(.*)")
    record: instance:mooring_cluster:info
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!="auth"}[1m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_count(rate(db_server_operation_duration_seconds{db_operation_name!="auth"}[1m])))
    record: instance:db_server_operations:rate1m
  - expr: (sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!="auth",error_type="error"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_count(rate(db_server_operation_duration_seconds{db_operation_name!="auth",error_type="error"}[5m])))
      or 0 * (sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!="auth"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_count(rate(db_server_operation_duration_seconds{db_operation_name!="auth"}[5m])))))
      / ((sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!="auth"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_count(rate(db_server_operation_duration_seconds{db_operation_name!="auth"}[5m]))))
      > 0)
    record: instance:db_server_operation_errors:ratio5m
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_sum{db_operation_name!="auth"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_duration_seconds{db_operation_name!="auth"}[5m])))
    record: instance:db_server_load:rate5m
  - expr: histogram_quantile(0.5, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m])))
      >= 0 or histogram_quantile(0.5, sum by (node, namespace, pod, container, instance,
      db_system_name, le) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m])))
      >= 0
    record: instance:db_server_operation_duration:p50_5m
  - expr: histogram_quantile(0.95, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m])))
      >= 0 or histogram_quantile(0.95, sum by (node, namespace, pod, container, instance,
      db_system_name, le) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m])))
      >= 0
    record: instance:db_server_operation_duration:p95_5m
  - expr: histogram_quantile(0.99, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m])))
      >= 0 or histogram_quantile(0.99, sum by (node, namespace, pod, container, instance,
      db_system_name, le) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m])))
      >= 0
    record: instance:db_server_operation_duration:p99_5m
  - expr: (sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_ttfb_seconds_sum{db_operation_name!="auth"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_ttfb_seconds{db_operation_name!="auth"}[5m]))))
      / ((sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_sum{db_operation_name!="auth"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_duration_seconds{db_operation_name!="auth"}[5m]))))
      > 0)
    record: instance:db_server_ttfb_share:ratio5m
  - expr: (sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_response_blocked_seconds_total{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m])))
      / ((sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_sum{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m]))))
      > 0)
    record: instance:db_server_response_blocked_share:ratio5m
  - expr: sum by (node, namespace, pod, container, instance, db_system_name, digest)
      (rate(db_query_digest_duration_seconds_sum[5m])) or sum by (node, namespace,
      pod, container, instance, db_system_name, digest) (histogram_sum(rate(db_query_digest_duration_seconds[5m])))
    record: instance_digest:db_query_seconds:rate5m
- name: mooring-recording-resources
  rules:
  - expr: histogram_quantile(0.99, sum by (node, namespace, pod, container, instance)
      (rate(mooring_instance_fsync_duration_seconds[5m]))) >= 0 or histogram_quantile(0.99,
      sum by (node, namespace, pod, container, instance, le) (rate(mooring_instance_fsync_duration_seconds_bucket[5m])))
      >= 0
    record: instance:mooring_fsync_duration:p99_5m
  - expr: histogram_quantile(0.99, sum by (node, namespace, pod, container, instance,
      operation) (rate(mooring_instance_block_io_duration_seconds[5m]))) >= 0 or histogram_quantile(0.99,
      sum by (node, namespace, pod, container, instance, operation, le) (rate(mooring_instance_block_io_duration_seconds_bucket[5m])))
      >= 0
    record: instance:mooring_block_io_duration:p99_5m
  - expr: sum by (node, namespace, pod, container, instance) (rate(db_probe_seen_bytes_total[5m]))
      / (sum by (node, namespace, pod, container, instance) (rate(db_probe_socket_bytes_total[5m]))
      > 0)
    record: instance:db_probe_coverage:ratio5m
  - expr: sum by (node, instance) (rate(process_cpu_seconds_total{job="mooring-agent"}[5m]))
      + (sum by (node, instance) (rate(db_probe_program_run_seconds_total[5m])) or
      0 * sum by (node, instance) (rate(process_cpu_seconds_total{job="mooring-agent"}[5m])))
    record: node:db_probe_overhead_cores:rate5m
- name: mooring-recording-replication
  rules:
  - expr: max by (node, namespace, pod, container, instance) (db_role{role="primary"})
      or 0 * max by (node, namespace, pod, container, instance) (db_role)
    record: instance:db_role_primary:bool
  - expr: count by (cluster) (instance:mooring_cluster:info{cluster!~"(.*/)?-"} and
      on (node, namespace, pod, container, instance) (instance:db_role_primary:bool
      == 1))
    record: cluster:db_role_primary:count
- interval: 1m
  name: mooring-recording-slo
  rules:
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch",le="0.1"}[5m]))
      / sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m]))
      or histogram_fraction(0, 0.1, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m])))
    record: db:slo_latency_good:ratio_rate5m
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch",le="0.1"}[30m]))
      / sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch"}[30m]))
      or histogram_fraction(0, 0.1, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[30m])))
    record: db:slo_latency_good:ratio_rate30m
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch",le="0.1"}[1h]))
      / sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch"}[1h]))
      or histogram_fraction(0, 0.1, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[1h])))
    record: db:slo_latency_good:ratio_rate1h
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch",le="0.1"}[6h]))
      / sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch"}[6h]))
      or histogram_fraction(0, 0.1, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[6h])))
    record: db:slo_latency_good:ratio_rate6h
- interval: 5m
  name: mooring-recording-week
  rules:
  - expr: quantile_over_time(0.5, instance:db_server_operation_duration:p99_5m[1w])
    record: instance:db_server_operation_duration:p99_median1w
- name: mooring-statements
  rules:
  - alert: DBLatencyHigh
    annotations:
      description: The 99th percentile of statement latency has been above 20 ms and
        above four times its median of the last week for ten minutes, with more than
        one statement every two seconds.
      runbook: 'mooringctl explain {{ $labels.instance }}; then dashboard Mooring
        / Instance: is one digest slow (load by digest), the disk (fsync), the CPU
        (throttled), or the client (blocked share)?'
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} is slow: p99 is
        {{ $value | humanizeDuration }}'
    expr: instance:db_server_operation_duration:p99_5m > 0.02 and instance:db_server_operation_duration:p99_5m
      > 4 * last_over_time(instance:db_server_operation_duration:p99_median1w[20m])
      and instance:db_server_operations:rate1m > 0.5
    for: 10m
    labels:
      severity: warning
  - alert: DBErrorRatioHigh
    annotations:
      description: More than 5 % of all statements have ended with an error for ten
        minutes.
      runbook: Dashboard Mooring / Instance, panel Errors by code, names the code;
        panel Errors by digest names the statement. Then ask its owner, or roll back
        the release that brought it.
      summary: '{{ $value | humanizePercentage }} of the statements of {{ $labels.db_system_name
        }} {{ $labels.instance }} fail'
    expr: instance:db_server_operation_errors:ratio5m > 0.05 and instance:db_server_operations:rate1m
      > 0.5
    for: 10m
    labels:
      severity: warning
  - alert: DBLatencyBurnRateFast
    annotations:
      description: 'At most 0.1 % of statements may take longer than 100 ms. Over
        1h and over 5m it was more than 14.4 times that, and more than 100 statements
        an hour: the budget of thirty days is gone in two days. Logins, dumps, loads,
        DDL, maintenance and cursors do not count.'
      runbook: 'mooringctl explain {{ $labels.instance }}; then dashboard Mooring
        / Instance, panel Mean duration by operation. A database that is slow by design
        (reports) deserves another bound: see SLOBound in deploy/monitoring.'
      summary: '{{ $value | humanizePercentage }} of the statements of {{ $labels.db_system_name
        }} {{ $labels.instance }} take longer than 100 ms'
    expr: 1 - db:slo_latency_good:ratio_rate1h > 0.0144 and 1 - db:slo_latency_good:ratio_rate5m
      > 0.0144 and (1 - db:slo_latency_good:ratio_rate1h) * (sum by (node, namespace,
      pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch"}[1h]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_count(rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[1h]))))
      * 3600 > 100
    for: 2m
    labels:
      severity: critical
  - alert: DBLatencyBurnRateSlow
    annotations:
      description: 'At most 0.1 % of statements may take longer than 100 ms. Over
        6h and over 30m it was more than 6 times that, and more than 10 statements
        an hour: the budget of thirty days is gone in five days. Logins, dumps, loads,
        DDL, maintenance and cursors do not count.'
      runbook: 'mooringctl explain {{ $labels.instance }}; then dashboard Mooring
        / Instance, panel Mean duration by operation. A database that is slow by design
        (reports) deserves another bound: see SLOBound in deploy/monitoring.'
      summary: '{{ $value | humanizePercentage }} of the statements of {{ $labels.db_system_name
        }} {{ $labels.instance }} take longer than 100 ms'
    expr: 1 - db:slo_latency_good:ratio_rate6h > 0.0060 and 1 - db:slo_latency_good:ratio_rate30m
      > 0.0060 and (1 - db:slo_latency_good:ratio_rate6h) * (sum by (node, namespace,
      pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch"}[6h]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_count(rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[6h]))))
      * 3600 > 10
    for: 15m
    labels:
      severity: warning
  - alert: DBLongTransaction
    annotations:
      description: A transaction has been open for more than five minutes. It keeps
        locks, and row versions that cannot be cleaned up.
      runbook: 'A dump or a backup? Let it end. Otherwise ask its owner to end it.
        mooringctl explain {{ $labels.instance }} says what else waits; who it is,
        the database knows: pg_stat_activity by xact_start, or information_schema.innodb_trx.'
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} has a transaction
        that has been open for {{ $value | humanizeDuration }}'
    expr: db_server_transaction_open_age_seconds > 300
    labels:
      severity: warning
  - alert: DBNoTraffic
    annotations:
      description: More than one request is in flight, and for five minutes fewer
        than two statements a second have been finished, and fewer than a twentieth
        of the most in the last hour.
      runbook: 'The server hangs, or all of it waits for a lock or for clients: mooringctl
        explain {{ $labels.instance }}, then its locks, its disk and its log.'
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} has requests and
        answers next to nothing'
    expr: instance:db_server_operations:rate1m < 2 and instance:db_server_operations:rate1m
      < 0.05 * max_over_time(instance:db_server_operations:rate1m[1h]) and on (node,
      namespace, pod, container, instance) db_server_requests_in_flight > 1 and max_over_time(instance:db_server_operations:rate1m[1h])
      > 1
    for: 5m
    labels:
      severity: warning
  - alert: DBLoginFailures
    annotations:
      description: 'More than 20 logins were refused within five minutes: a changed
        password somewhere, somebody who guesses, or a server that has all the connections
        it may.'
      runbook: 'Panel Errors by code of dashboard Mooring / Instance tells a full
        server (53300, 1040). With audit: [session] in its policy, mooringctl records
        --kind refused --follow on its node names client address and user. Fix that
        client''s secret, or block the address.'
      summary: '{{ $value | humanize }} failed logins to {{ $labels.db_system_name
        }} {{ $labels.instance }} in five minutes'
    expr: sum by (node, namespace, pod, container, instance, db_system_name) (increase(db_server_logins_total{result="failed"}[5m]))
      > 20
    labels:
      severity: warning
  - alert: DBSlowQueryBurst
    annotations:
      description: Statements above the slow threshold come five times as often as
        in the last day, for ten minutes. It says nothing of the first five hours
        on a node.
      runbook: Dashboard Mooring / Instance, panel Load by digest; open the digest
        that grew. The records of slow statements have its user and client.
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} has {{ $value
        | humanize }} slow statements a second'
    expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_slow_queries_total[5m]))
      > 0.2 and sum by (node, namespace, pod, container, instance, db_system_name)
      (rate(db_slow_queries_total[5m])) > 5 * sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_slow_queries_total[1d])) and sum by (node,
      namespace, pod, container, instance, db_system_name) (db_slow_queries_total
      offset 5h) >= 0
    for: 10m
    labels:
      severity: warning
  - alert: DBResponseBlocked
    annotations:
      description: For ten minutes more than half of all statement time, dumps left
        out, was spent waiting until clients took their replies. The database is not
        slow.
      runbook: 'Dashboard Mooring / Instance, panels Blocked share and Retransmits:
        with retransmits look at the network, without at the client (fetching too
        much, out of CPU).'
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} waits for its
        clients: {{ $value | humanizePercentage }} of its time'
    expr: instance:db_server_response_blocked_share:ratio5m > 0.5 and (sum by (node,
      namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_sum{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch"}[5m]))))
      > 0.05
    for: 10m
    labels:
      severity: warning
- name: mooring-resources
  rules:
  - alert: DBFsyncSlow
    annotations:
      description: The 99th percentile of fsync has been above 20 ms, much for a solid-state
        disk, for ten minutes, with more than one every two seconds, or a tenth of
        the time spent in them. Every commit waits for one.
      runbook: 'Dashboard Mooring / Instance, row Disk: is block latency high too?
        Then the device (its node''s panel Disks busy, the storage''s own view, a
        neighbour); if not, the file system''s journal. A spinning disk deserves another
        limit.'
      summary: fsync of {{ $labels.instance }} takes {{ $value | humanizeDuration
        }} (p99)
    expr: instance:mooring_fsync_duration:p99_5m > 0.02 and ((sum by (node, namespace,
      pod, container, instance) (rate(mooring_instance_fsync_duration_seconds_count[5m]))
      or sum by (node, namespace, pod, container, instance) (histogram_count(rate(mooring_instance_fsync_duration_seconds[5m]))))
      > 0.5 or (sum by (node, namespace, pod, container, instance) (rate(mooring_instance_fsync_duration_seconds_sum[5m]))
      or sum by (node, namespace, pod, container, instance) (histogram_sum(rate(mooring_instance_fsync_duration_seconds[5m]))))
      > 0.1)
    for: 10m
    labels:
      severity: warning
  - alert: DBDiskSpace
    annotations:
      description: At the pace of the last six hours its file system is full within
        24 hours, and less than half is left.
      runbook: 'Dashboard Mooring / Instance, row Disk: what grows? data: tables or
        bloat; log: a replication slot or an archiver that does not go on; deleted,
        still open: sessions of the server hold it, so end the one with the temporary
        tables or the long query; a restart frees it too, in a maintenance window.
        Then enlarge the volume.'
      summary: The {{ $labels.directory }} directory of {{ $labels.instance }} will
        be full within a day
    expr: predict_linear(mooring_instance_directory_available_bytes[6h], 86400) <
      0 and mooring_instance_directory_available_bytes / mooring_instance_directory_size_bytes
      < 0.5
    for: 30m
    labels:
      severity: warning
  - alert: DBDiskNearlyFull
    annotations:
      description: Less than 5 % of the bytes or of the inodes are left. A database
        that cannot write its log stops.
      runbook: Enlarge the volume now; never delete files of a data or log directory
        by hand. Then see what grows on dashboard Mooring / Instance, row Disk.
      summary: The file system of the {{ $labels.directory }} directory of {{ $labels.instance
        }} has {{ $value | humanizePercentage }} left
    expr: mooring_instance_directory_available_bytes / mooring_instance_directory_size_bytes
      < 0.05 or mooring_instance_directory_inodes_free / (mooring_instance_directory_inodes
      > 0) < 0.05
    for: 5m
    labels:
      severity: critical
  - alert: DBThrottled
    annotations:
      description: For 15 minutes the CPU limit has stopped the instance in more than
        a quarter of its periods; statements that run then wait until the next one.
      runbook: 'Raise the limit: an InstanceResize (deploy/examples/instanceresize.yaml)
        or mooringctl resize; neither restarts the database. Or find the digest that
        uses the CPU: dashboard Mooring / Instance, panel Load by digest.'
      summary: '{{ $labels.instance }} was held back by its CPU limit in {{ $value
        | humanizePercentage }} of all periods'
    expr: (sum by (node, namespace, pod, container, instance) (rate(container_cpu_cfs_throttled_periods_total{job="mooring-agent"}[5m])))
      / ((sum by (node, namespace, pod, container, instance) (rate(container_cpu_cfs_periods_total{job="mooring-agent"}[5m])))
      > 0) > 0.25
    for: 15m
    labels:
      severity: warning
  - alert: DBOOMKilled
    annotations:
      description: The kernel killed a process in the instance's cgroup, or in another
        container of its pod, within the last ten minutes because a memory limit was
        reached or the node had none left. A kill that ends the server is seen in
        pods on cgroup version 2 alone; elsewhere node_vmstat_oom_kill has it.
      runbook: 'Dashboard Mooring / Instance, row Memory: what grew? If it was at
        its limit, raise that by an InstanceResize, or lower the database''s own buffers
        and the number of connections.'
      summary: A process of {{ $labels.instance }} or of its pod was killed for lack
        of memory
    expr: sum by (node, namespace, pod, container, instance) (increase(mooring_instance_pod_oom_kills_total[10m]))
      > 0 or sum by (node, namespace, pod, container, instance) (increase(mooring_instance_oom_kills_total[10m]))
      > 0
    labels:
      severity: critical
  - alert: DBNotPlaced
    annotations:
      description: For half an hour the agent has not been able to place it, or has
        given up for now. The database runs, on CPUs and memory of any node.
      runbook: 'mooringctl instances -l on its node says why. No room: mooringctl
        plan has moves that may make some, else the pod belongs on another node. Something
        else writes its cpuset: it is named there; let one of the two decide.'
      summary: '{{ $labels.instance }} is not on the NUMA node that its DatabasePolicy
        wants'
    expr: max by (node, namespace, pod, container, instance) (mooring_instance_placement_error)
      == 1
    for: 30m
    labels:
      severity: warning
  - alert: DBMemoryRemote
    annotations:
      description: More than a fifth of its memory has been on other NUMA nodes than
        its CPUs for half an hour. Each access there takes half as long again.
      runbook: mooringctl numa on its node shows where the memory is and what is free;
        mooringctl pin with the instance and its node brings over what was left behind.
        Pinned by hand it is left out of rebalancing, until mooringctl pin with --node
        all.
      summary: Only {{ $value | humanizePercentage }} of the memory of {{ $labels.instance
        }} is on its own NUMA node
    expr: max by (node, namespace, pod, container, instance) (mooring_instance_numa_local_ratio)
      < 0.8 and on (node, namespace, pod, container, instance) mooring_instance_info{cgroup_version="2"}
    for: 30m
    labels:
      severity: warning
- name: mooring-replication
  rules:
  - alert: DBDown
    annotations:
      description: 'It served within the last hour. For two minutes the active probe
        has had no answer, or no server has listened in its pod, which runs and which
        a policy declares (mooring_declared_instance_found), or on a machine without
        Kubernetes in its systemd service. Where another member is primary, one that
        says that it is starting or shutting down, or whose port is not open yet,
        has half an hour: then DBNotServing fires.'
      runbook: 'No server: the log of the service, or of the pod before its restart,
        the pod''s events, and disk space. A service that was stopped for good: silence
        this alert, which ends within an hour. A server without an answer: dashboard
        Mooring / Instance: are clients still served (operations a second)? Then the
        probe''s own account or network is at fault, see db_active_probe_failures_total.'
      summary: '{{ $labels.instance }} does not answer, or its server has ended'
    expr: max by (node, namespace, pod, container, instance) (db_up) == 0 and max
      by (node, namespace, pod, container, instance) (max_over_time(db_up[1h])) ==
      1 unless on (node, namespace, pod, container, instance) (increase(db_active_probe_failures_total{reason="starting"}[5m])
      > 0 and on (node, namespace, pod, container, instance) (instance:mooring_cluster:info
      and on (cluster) cluster:db_role_primary:count)) or max by (node, namespace,
      pod, container, instance) (mooring_declared_instance_found) == 0 and max by
      (node, namespace, pod, container, instance) (max_over_time(mooring_declared_instance_found[1h]))
      == 1 unless on (node, namespace, pod, container, instance) (last_over_time(instance:mooring_cluster:info[1h])
      and on (cluster) cluster:db_role_primary:count) or (max by (node, namespace,
      pod, container, instance) (count_over_time(mooring_instance_info{source="standalone",instance=~".+[.]service"}[1h])
      > 40) unless on (node, namespace, pod, container, instance) mooring_instance_info)
      and on (node) mooring_snapshot_present == 1
    for: 2m
    labels:
      severity: critical
  - alert: DBNotServing
    annotations:
      description: 'A policy declares this pod, it runs, and for half an hour no server
        has listened in it or answered the active probe: it is still being set up
        or restored, or its server ended and does not return.'
      runbook: 'The pod''s log: does a restore or a crash recovery still make progress?
        Then silence this alert for as long as it takes. If the container runs an
        engine other than the policy''s, or listens on no TCP port, correct the policy.'
      summary: '{{ $labels.instance }} has not served for half an hour'
    expr: max by (node, namespace, pod, container, instance) (db_up) == 0 or max by
      (node, namespace, pod, container, instance) (mooring_declared_instance_found)
      == 0
    for: 30m
    labels:
      severity: critical
  - alert: DBRoleFlapping
    annotations:
      description: An instance became primary and ceased to be it more than twice
        within 15 minutes.
      runbook: 'Stop automatic failover (pause the operator or Patroni), see which
        member has the newest data on dashboard Mooring / Cluster, and find why health
        checks fail there: usually latency of the disk or the network.'
      summary: '{{ $labels.instance }} changed its role {{ $value }} times in 15 minutes'
    expr: changes(instance:db_role_primary:bool[15m]) > 2
    labels:
      severity: critical
  - alert: DBTwoPrimaries
    annotations:
      description: 'More than one member of the cluster has said for a minute that
        it is primary: writes may be going to both. A cluster that had more than two
        on the average of the last day is meant to, and left out.'
      runbook: Dashboard Mooring / Cluster shows which. Are there two by design, as
        in a Galera cluster of two servers? Then silence this alert for it. Otherwise
        fence the one that clients should not reach, at the Service or the network,
        before anything else; compare the data afterwards.
      summary: Cluster {{ $labels.cluster }} has {{ $value }} primaries
    expr: cluster:db_role_primary:count > 1 unless avg_over_time(cluster:db_role_primary:count[1d])
      > 2
    for: 1m
    labels:
      severity: critical
  - alert: DBWriteProbeFailing
    annotations:
      description: 'For three minutes the newest write of the heartbeat row has been
        a failed one, and the server does not say that it is read-only. Where writes
        had no answer at all the next one may come an hour later: until then this
        alert stays on, whether they work again or not.'
      runbook: 'db_active_probe_failures_total has the reason. timeout: full disk,
        a hung disk or synchronous replication without a replica; denied or schema:
        the probe''s account; auth: its Secret. deploy/databases.md has the grants.'
      summary: Writes to {{ $labels.instance }} fail
    expr: max by (node, namespace, pod, container, instance) (db_active_probe_success{probe="write"})
      == 0 unless on (node, namespace, pod, container, instance) db_read_only == 1
    for: 3m
    labels:
      severity: critical
  - alert: DBProbeLoginStopped
    annotations:
      description: No more logins are tried, so that the account is not locked, until
        the login changes. Where the server has locked it already, one is tried each
        hour.
      runbook: Put the right password into the Secret that the policy names; the probe
        goes on by itself. Where the policy has a socketUser, mend that account in
        the database, then change a setting of the policy's probe, such as a period.
      summary: The active probe of {{ $labels.instance }} was refused and has stopped
    expr: db_active_probe_stopped == 1
    labels:
      severity: warning
  - alert: DBReplicationStopped
    annotations:
      description: For five minutes a replica has said that it does not receive its
        primary's changes or does not apply them, or a member of a group that it is
        not in it. It serves old data and cannot take over; how far it is behind it
        does not say.
      runbook: 'Ask the replica: SHOW REPLICA STATUS (SHOW SLAVE STATUS before MySQL
        8.0.22 and MariaDB 10.5), in a pod by kubectl -n {{ $labels.namespace }} exec
        -it {{ $labels.pod }} -c {{ $labels.container }} -- mysql -u root -p (newer
        MariaDB: mariadb). If its IO thread does not run, it receives nothing: see
        Last_IO_Error, then the primary, the network and the replication account.
        If its SQL thread does not run, it applies nothing: see Last_SQL_Error, and
        compare that row with the primary''s before you skip anything. If it was promoted
        and is the primary now: RESET REPLICA ALL (RESET SLAVE ALL), or it may replicate
        again when it restarts. A member of a group: performance_schema.replication_group_members.
        If a backup stops replication, silence this alert for as long as it takes.'
      summary: '{{ $labels.instance }} no longer replicates'
    expr: max by (node, namespace, pod, container, instance) (db_replication_running)
      == 0
    for: 5m
    labels:
      severity: critical
  - alert: DBReplicationLag
    annotations:
      description: A replica has been more than 30 s behind its primary for five minutes.
      runbook: 'Dashboard Mooring / Cluster: does the lag in bytes grow too? Then
        the replica cannot keep up (its disk, its CPU, a long query that holds replay
        back). Lag in seconds alone is an idle primary or a clock.'
      summary: '{{ $labels.instance }} is {{ $value | humanizeDuration }} behind'
    expr: max by (node, namespace, pod, container, instance) (db_replication_lag_seconds)
      > 30 or max by (node, namespace, pod, container, instance) (db_heartbeat_age_seconds
      - db_heartbeat_period_seconds) > 30 and on (node, namespace, pod, container,
      instance) (instance:mooring_cluster:info and on (cluster) (instance:mooring_cluster:info
      and on (node, namespace, pod, container, instance) db_active_probe_success{probe="write"}
      == 1))
    for: 5m
    labels:
      severity: warning
- name: mooring-probe
  rules:
  - alert: DBProbeEventsLost
    annotations:
      description: Statements ran that the probe could not record, for five minutes.
        Rates and digests are too low by that much; latencies of the others are right.
      runbook: 'Dashboard Mooring / Agents, panels Lost by reason and Map fill: a
        full map means more connections or digests than the probe has room for; mooringctl
        doctor says what unreadable means on this kernel. The table of reasons is
        in exporter/README.md.'
      summary: 'The statement probe on {{ $labels.node }} ({{ $labels.instance }})
        loses {{ $value | humanize }} statements a second: {{ $labels.reason }}'
    expr: sum by (node, instance, reason) (rate(db_probe_lost_total{reason=~"connections_full|operations_full|pids_full|unreadable"}[5m]))
      > 0
    for: 5m
    labels:
      severity: warning
  - alert: DBAuditIncomplete
    annotations:
      description: Statements, their texts or logins that a policy wants audited did
        not reach the agent. They ran as usual; they are missing in the records, and
        the others are right.
      runbook: 'Note the time: the database''s own log may have what is missing. Then
        dashboard Mooring / Agents, panel Lost by reason. budget: more new texts a
        second than an instance may tell; audit less of it, reads first. texts, records
        or sessions: the agent did not keep up; give it more CPU. None of these: clients
        use TLS whose text is not read (tlsText), or go on with statements that were
        prepared while no agent ran (unresolved), until they connect anew.'
      summary: 'The audit on {{ $labels.node }} ({{ $labels.instance }}) has a hole:
        {{ $value | humanize }} losses in five minutes'
    expr: sum by (node, instance) (increase(db_probe_lost_total{reason="audit"}[5m]))
      > 0
    labels:
      severity: warning
  - alert: DBProbeCoverageLow
    annotations:
      description: Less than 99 % of the bytes that the followed connections of this
        instance carried were seen by the probe, for ten minutes.
      runbook: 'Its server moves bytes in a way that is not seen, such as io_uring,
        splice or sendfile. While it is low read this instance''s rates as a lower
        bound. A connection that is not followed at all is in neither figure: compare
        db_server_connections with mooring_instance_tcp_connections.'
      summary: The probe sees {{ $value | humanizePercentage }} of the traffic of
        {{ $labels.instance }}
    expr: instance:db_probe_coverage:ratio5m < 0.99
    for: 10m
    labels:
      severity: warning
  - alert: DBProbeMapNearFull
    annotations:
      description: A full map makes the probe count losses instead of statements.
      runbook: 'Dashboard Mooring / Agents, panel Map fill: which map grows and since
        when? Connections follow the clients'' pools; digests follow texts with literals
        in them that the lexer does not fold: report those.'
      summary: Map {{ $labels.map }} of the probe on {{ $labels.node }} ({{ $labels.instance
        }}) is {{ $value | humanizePercentage }} full
    expr: db_probe_map_entries / db_probe_map_capacity > 0.8
    for: 5m
    labels:
      severity: warning
  - alert: DBProbeUnsupported
    annotations:
      description: This kernel allows neither way of timing statements, or the probe
        was switched off. Nothing that begins with db_server_ comes from there.
      runbook: 'mooringctl doctor on that node says why each mode was refused: usually
        no BTF and no tracefs, or a lockdown. --probe=off in the agent''s arguments
        is the other reason.'
      summary: Statements are not timed on {{ $labels.node }} ({{ $labels.instance
        }})
    expr: db_probe_mode{mode="off"} == 1
    for: 15m
    labels:
      severity: warning
  - alert: DBProbeOverheadHigh
    annotations:
      description: Agent and BPF programs together have used more than 0.3 of a core
        for ten minutes. The programs count only on nodes with kernel.bpf_stats_enabled=1.
      runbook: 'Dashboard Mooring / Agents, panel Overhead: is it the agent (too many
        digests: raise the slow threshold, lower the number of digests) or the programs
        (statements a second)? --probe=off ends the latter; deploy/README.md says
        under Options how agents get a flag.'
      summary: Mooring uses {{ $value | humanize }} cores on {{ $labels.node }} ({{
        $labels.instance }})
    expr: node:db_probe_overhead_cores:rate5m > 0.3
    for: 10m
    labels:
      severity: warning
- name: mooring
  rules:
  - alert: MooringFaultStuck
    annotations:
      description: A fault that was set on purpose has ended, and reading back what
        it changed did not show the former state. The agent goes on trying.
      runbook: kubectl mooring chaos list -A and the agent's log name the file or
        qdisc; put it right by hand, then restart the agent.
      summary: The undo of {{ $labels.kind }} on {{ $labels.instance }} could not
        be verified
    expr: mooring_fault_stuck > 0
    for: 1m
    labels:
      severity: critical
  - alert: MooringJournalDamaged
    annotations:
      description: Changes of the former run may not have been undone.
      runbook: Look at /var/lib/mooring on the node (disk full, disk failing?) and
        at its instances for leftovers (mooringctl doctor, tc qdisc, cgroup.freeze);
        then restart the agent.
      summary: The agent on {{ $labels.node }} ({{ $labels.instance }}) set a damaged
        journal aside
    expr: mooring_journal_damaged > 0
    labels:
      severity: critical
  - alert: MooringAgentStuck
    annotations:
      description: 'Within the last 15 minutes what the agent serves was older than
        30 s: every value from there stood still. Or it has begun again and again
        and never finished its first turn.'
      runbook: The agent's log, on Kubernetes also that of before its restart (kubectl
        logs --previous), and mooring_collector_duration_seconds name the source that
        hangs; restart the agent if it does not go on.
      summary: The agent's loop on {{ $labels.node }} ({{ $labels.instance }}) does
        not turn, or did not
    expr: max_over_time(mooring_snapshot_age_seconds[15m]) > 30 or max_over_time(mooring_snapshot_present[10m])
      == 0
    for: 5m
    labels:
      severity: warning
  - alert: MooringAgentDown
    annotations:
      description: Prometheus has not been answered for five minutes. Databases, pins
        and sizes are as they were; faults end by themselves.
      runbook: kubectl -n mooring-system get pods -o wide, then describe and logs
        of that node's; port 9750 has to be open for Prometheus.
      summary: The agent on {{ $labels.node }} ({{ $labels.instance }}) is not scraped
    expr: up{job="mooring-agent"} == 0
    for: 5m
    labels:
      severity: warning
  - alert: MooringExporterIncomplete
    annotations:
      description: Some series of this family could not be served for ten minutes.
      runbook: The agent's log says why, once, at the moment it began.
      summary: Family {{ $labels.family }} is not complete on {{ $labels.node }} ({{
        $labels.instance }})
    expr: mooring_exporter_success == 0
    for: 10m
    labels:
      severity: warning
  - alert: MooringSourceFailing
    annotations:
      description: This source of the agent's figures has failed in every tick for
        ten minutes. What comes of it stands still or is missing; everything else
        is right.
      runbook: mooringctl status on that node prints the error behind the collector's
        name; records is the file of --records, events the reader of statements' texts
        and records.
      summary: The agent on {{ $labels.node }} ({{ $labels.instance }}) cannot read
        {{ $labels.collector }}
    expr: mooring_collector_success{collector!~"api-server|pods"} == 0
    for: 10m
    labels:
      severity: warning
  - alert: MooringAPIServerUnreachable
    annotations:
      description: For ten minutes these agents have not reached it (api-server),
        or have not been given the pods of their nodes since they started (pods).
        Databases, pins and sizes are as they were, and faults end by themselves.
      runbook: 'mooringctl status on one of those nodes prints the error. All nodes:
        the API server, or for pods the ClusterRole of the agents. Few: their network;
        dashboard Mooring / Agents, panel Sources and families that work, names them.'
      summary: '{{ $value }} agents cannot use the API server: {{ $labels.collector
        }}'
    expr: count by (collector) (mooring_collector_success{collector=~"api-server|pods"}
      == 0)
    for: 10m
    labels:
      severity: warning
  - alert: MooringEventBug
    annotations:
      description: Within 15 minutes a text, a record or a session was left out because
        its reading failed. Databases and the counts of statements are not concerned.
      runbook: 'The agent''s log has the first one with its stack: report it. --probe=off
        (deploy/README.md, Options) ends the reading of events until it is mended.'
      summary: The agent on {{ $labels.node }} ({{ $labels.instance }}) met a bug
        of its own while it read events
    expr: sum by (node, instance) (increase(mooring_event_bugs_total[15m])) > 0
    labels:
      severity: warning
  - alert: MooringAgentResizeFailed
    annotations:
      description: 'One that mooringctl resize began ended as Failed within an hour:
        the instance may have neither its new size nor the one before.'
      runbook: On that node mooringctl resize INSTANCE says what came of its last
        one, and the agent's log names the instance. Put the size right with another
        mooringctl resize.
      summary: A resize on {{ $labels.node }} ({{ $labels.instance }}) has failed
    expr: sum by (node, instance) (increase(mooring_resizes_total{phase="Failed"}[1h]))
      > 0
    labels:
      severity: warning
  - alert: MooringRecordsLost
    annotations:
      description: 'Records of slow statements or of the audit were not written: over
        the rate of their instance (limited), more than the file took (sink_full),
        writing failed (sink_failed), or the agent has no --records and a policy wants
        an audit (untaken).'
      runbook: 'limited: mooring_records_limited_total names the instance; audit less
        of it. untaken: deploy/databases.md, Records and audit, says how they are
        kept. Otherwise the agent''s log has the error: is the disk of --records full?'
      summary: 'The agent on {{ $labels.node }} ({{ $labels.instance }}) lost {{ $value
        | humanize }} records in five minutes: {{ $labels.reason }}'
    expr: sum by (node, instance, reason) (increase(mooring_records_lost_total{reason!="subscriber"}[5m]))
      > 0
    labels:
      severity: warning
  - alert: MooringControllerDown
    annotations:
      description: 'Nothing new is placed, resized or broken; policies stay in force
        and faults that need a controller have ended by themselves. The kill switch
        reaches nobody. On machines without Kubernetes there is none: leave this alert
        out there.'
      runbook: kubectl -n mooring-system get pods,lease; the logs of both controllers
        say what they wait for.
      summary: No controller leads
    expr: absent(mooring_controller_leader == 1)
    for: 5m
    labels:
      severity: warning
- name: mooring-controller
  rules:
  - alert: MooringInstanceDead
    annotations:
      description: Their servers answer neither the agent of their own node nor those
        of two others, which tried twice. Their nodes may be lost.
      runbook: 'kubectl -n {{ $labels.namespace }} describe databasepolicy {{ $labels.policy
        }} names them and their nodes, under Alive. Has the cluster another primary?
        Mooring starts nothing again: see to the node or the pod.'
      summary: 'Dead instances of policy {{ $labels.namespace }}/{{ $labels.policy
        }}: {{ $value }}'
    expr: max by (namespace, policy) (mooring_controller_dead_instances) > 0
    for: 2m
    labels:
      severity: critical
  - alert: MooringInstanceMayBeDead
    annotations:
      description: 'For ten minutes an instance has looked dead, and fewer than two
        other nodes have an agent that can say whether it is: MooringInstanceDead
        cannot fire.'
      runbook: kubectl -n {{ $labels.namespace }} describe databasepolicy {{ $labels.policy
        }} names it and its node, under Alive. Is that node lost, or cut off? Before
        another member is made primary by hand make sure that this one has ended.
      summary: Instances of policy {{ $labels.namespace }}/{{ $labels.policy }} may
        be dead
    expr: max by (namespace, policy) (mooring_controller_unconfirmed_deaths) > 0
    for: 10m
    labels:
      severity: critical
  - alert: MooringAgentsUnreachable
    annotations:
      description: For ten minutes these nodes' instances have been given no new place,
        size or fault, and nobody confirms whether they live. Databases are as they
        were.
      runbook: 'The log of the controller that leads names the nodes, and mooring_controller_agents
        counts them by reason; the runbook in deploy/README.md has a line for each.
        AgentCertificate on all nodes: have the certificates expired?'
      summary: 'Agents that the controller cannot ask: {{ $value }}'
    expr: sum(mooring_controller_agents{state!="connected"}) > 0
    for: 5m
    labels:
      severity: warning
  - alert: MooringControllerFenced
    annotations:
      description: They have heard a controller with a later epoch, as happens after
        a restore of etcd, or where a node was in another cluster before. They take
        no policy, size or fault from this one, and its kill switch does not reach
        them. What is in force stays, and faults end by themselves.
      runbook: kubectl -n mooring-system delete lease mooring-controller. The controller
        that leads makes another one within seconds and goes on with a later epoch.
      summary: 'Agents that refuse the controller that leads: {{ $value }}'
    expr: count(mooring_agent_highest_epoch > scalar(max(mooring_controller_epoch)
      > 0))
    for: 5m
    labels:
      severity: critical
  - alert: MooringCertificateExpires
    annotations:
      description: 'After that the controller can ask no agent: nothing is placed,
        resized or broken, and no death is confirmed. Databases are not concerned.'
      runbook: mooringctl certs --renew, as deploy/README.md says under Certificates;
        nothing is restarted. With cert-manager, kubectl -n mooring-system describe
        certificate says why it was not renewed.
      summary: A certificate of {{ $labels.job }} expires in {{ $value | humanizeDuration
        }}
    expr: min by (job) (mooring_certificate_expiration_timestamp_seconds or mooring_controller_certificate_expiration_timestamp_seconds)
      - time() < 30 * 24 * 3600
    for: 60m
    labels:
      severity: warning
  - alert: MooringResizeFailed
    annotations:
      description: 'An InstanceResize ended as Failed: an instance may have neither
        its new size nor the one before.'
      runbook: kubectl get instanceresizes -A finds it; kubectl describe says what
        each instance has and why it went no further. Put the size right with a new
        InstanceResize.
      summary: 'Resizes that failed within an hour: {{ $value }}'
    expr: max(mooring_controller_resizes{phase="Failed"}) - min(min_over_time(mooring_controller_resizes{phase="Failed"}[1h]))
      > 0
    labels:
      severity: warning
  - alert: MooringSizeLost
    annotations:
      description: An InstanceResize had given them another one. Their pods were made
        anew since, and what they have now may be too little.
      runbook: 'kubectl -n {{ $labels.namespace }} describe instanceresizes: the condition
        Kept names the pods and both sizes. Give them the size again: kubectl mooring
        resize -n {{ $labels.namespace }} --policy {{ $labels.policy }} --pods POD,POD
        --cpu CPU --memory MEMORY --watch. To apply the old file again does nothing.
        To keep the size, put it into the pods'' template in the next maintenance
        window: that restarts them. If the template is right, delete the old InstanceResize.'
      summary: 'Instances of policy {{ $labels.namespace }}/{{ $labels.policy }} that
        have their template''s size again: {{ $value }}'
    expr: max by (namespace, policy) (mooring_controller_lost_sizes) > 0
    for: 15m
    labels:
      severity: warning
