groups:
- name: mooring-recording-statements
  rules:
  - expr: label_replace(label_join(label_replace(max by (node, namespace, pod, container,
      instance, cluster) (mooring_instance_info), "cluster", "-", "cluster", ""),
      "cluster", "/", "namespace", "cluster"), "cluster", "$1", "cluster", "/(.*)")
    record: instance:mooring_cluster:info
  - expr: group by (namespace, pod, policy, db_cluster, grade) (mooring_instance_routing_info)
      or on (namespace, pod) group by (namespace, pod, policy, db_cluster, grade)
      (last_over_time(mooring_instance_routing_info[20m]))
    record: pod:mooring_routing:info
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
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_load_seconds_total[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_sum{db_operation_name!="auth"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_duration_seconds{db_operation_name!="auth"}[5m])))
    record: instance:db_server_load:rate5m
  - expr: histogram_quantile(0.5, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
      >= 0 or histogram_quantile(0.5, sum by (node, namespace, pod, container, instance,
      db_system_name, le) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
      >= 0
    record: instance:db_server_operation_duration:p50_5m
  - expr: histogram_quantile(0.95, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
      >= 0 or histogram_quantile(0.95, sum by (node, namespace, pod, container, instance,
      db_system_name, le) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
      >= 0
    record: instance:db_server_operation_duration:p95_5m
  - expr: histogram_quantile(0.99, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
      >= 0 or histogram_quantile(0.99, sum by (node, namespace, pod, container, instance,
      db_system_name, le) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
      >= 0
    record: instance:db_server_operation_duration:p99_5m
  - expr: (sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_ttfb_seconds_sum{db_operation_name!="auth"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_ttfb_seconds{db_operation_name!="auth"}[5m]))))
      / ((sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_sum{db_operation_name!="auth"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_duration_seconds{db_operation_name!="auth"}[5m]))))
      > 0)
    record: instance:db_server_ttfb_share:ratio5m
  - expr: (sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_response_blocked_seconds_total{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
      / ((sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_sum{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m]))))
      > 0)
    record: instance:db_server_response_blocked_share:ratio5m
  - expr: sum by (node, namespace, pod, container, instance, db_system_name, digest)
      (rate(db_query_digest_load_seconds_total[5m])) or sum by (node, namespace, pod,
      container, instance, db_system_name, digest) (rate(db_query_digest_duration_seconds_sum[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name, digest)
      (histogram_sum(rate(db_query_digest_duration_seconds[5m])))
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
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_objective_operations_total{result="met"}[5m])
      and db_server_objective_operations_total) / sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_server_objective_operations_total[5m]) and
      db_server_objective_operations_total) or sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk",le="0.1"}[5m]))
      / sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m]))
      or histogram_fraction(0, 0.1, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
    record: db:slo_latency_good:ratio_rate5m
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_objective_operations_total{result="met"}[30m])
      and db_server_objective_operations_total) / sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_server_objective_operations_total[30m]) and
      db_server_objective_operations_total) or sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk",le="0.1"}[30m]))
      / sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[30m]))
      or histogram_fraction(0, 0.1, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[30m])))
    record: db:slo_latency_good:ratio_rate30m
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_objective_operations_total{result="met"}[1h])
      and db_server_objective_operations_total) / sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_server_objective_operations_total[1h]) and
      db_server_objective_operations_total) or sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk",le="0.1"}[1h]))
      / sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[1h]))
      or histogram_fraction(0, 0.1, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[1h])))
    record: db:slo_latency_good:ratio_rate1h
  - expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_objective_operations_total{result="met"}[6h])
      and db_server_objective_operations_total) / sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_server_objective_operations_total[6h]) and
      db_server_objective_operations_total) or sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_server_operation_duration_seconds_bucket{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk",le="0.1"}[6h]))
      / sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[6h]))
      or histogram_fraction(0, 0.1, sum by (node, namespace, pod, container, instance,
      db_system_name) (rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[6h])))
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
      description: For 10 minutes, p99 statement latency has exceeded both 20 ms and
        four times its median of the last week, at more than 0.5 statements per second.
        The latency of a policy's objective replaces the 20 ms.
      runbook: 'Run `kubectl mooring diagnose -n {{ $labels.namespace }} {{ $labels.pod
        }}`, or `mooringctl explain {{ $labels.instance }}` on the node. Then check
        dashboard Mooring / Instance: panel "Load by digest" for a slow statement,
        panel "fsync latency" for the disk, panel "Throttled" for the CPU and panel
        "Client wait ratio" for a slow client.'
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} is slow: p99 is
        {{ $value | humanizeDuration }}'
    expr: instance:db_server_operation_duration:p99_5m > (max by (node, namespace,
      pod, container, instance, db_system_name) (db_server_objective_latency_seconds)
      or 0 * instance:db_server_operation_duration:p99_5m + 0.02) and instance:db_server_operation_duration:p99_5m
      > 4 * last_over_time(instance:db_server_operation_duration:p99_median1w[20m])
      and instance:db_server_operations:rate1m > 0.5
    for: 10m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBErrorRatioHigh
    annotations:
      description: More than 5% of statements have returned an error for 10 minutes.
      runbook: On dashboard Mooring / Instance, find the error in panel "Errors by
        code" and the statement in panel "Errors by digest". Contact the application's
        owner, or roll back the release that introduced it.
      summary: '{{ $value | humanizePercentage }} of statements on {{ $labels.db_system_name
        }} {{ $labels.instance }} fail'
    expr: instance:db_server_operation_errors:ratio5m > 0.05 and instance:db_server_operations:rate1m
      > 0.5
    for: 10m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBLatencyBurnRateFast
    annotations:
      description: By default, the SLO allows 0.1% of statements to exceed 100 ms.
        Over both 1h and 5m the share was more than 14.4 times that, with more than
        100 slow statements per hour. At this rate the 30-day error budget lasts two
        days. Logins, dumps, loads, DDL, maintenance and cursors are excluded.
      runbook: Run `kubectl mooring diagnose -n {{ $labels.namespace }} {{ $labels.pod
        }}`, or `mooringctl explain {{ $labels.instance }}` on the node. Then check
        panel "Mean duration by operation" of dashboard Mooring / Instance. For a
        database that is slow by design, such as a reporting database, set spec.objective
        in its DatabasePolicy.
      summary: '{{ $value | humanizePercentage }} of statements on {{ $labels.db_system_name
        }} {{ $labels.instance }} miss the latency objective'
    expr: 1 - db:slo_latency_good:ratio_rate1h > 14.4 * (1 - (max by (node, namespace,
      pod, container, instance, db_system_name) (db_server_objective_target_ratio)
      or 0 * db:slo_latency_good:ratio_rate1h + 0.999)) and 1 - db:slo_latency_good:ratio_rate5m
      > 14.4 * (1 - (max by (node, namespace, pod, container, instance, db_system_name)
      (db_server_objective_target_ratio) or 0 * db:slo_latency_good:ratio_rate5m +
      0.999)) and (1 - db:slo_latency_good:ratio_rate1h) * (sum by (node, namespace,
      pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[1h]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_count(rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[1h]))))
      * 3600 > 100
    for: 2m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBLatencyBurnRateSlow
    annotations:
      description: By default, the SLO allows 0.1% of statements to exceed 100 ms.
        Over both 6h and 30m the share was more than 6 times that, with more than
        10 slow statements per hour. At this rate the 30-day error budget lasts five
        days. Logins, dumps, loads, DDL, maintenance and cursors are excluded.
      runbook: Run `kubectl mooring diagnose -n {{ $labels.namespace }} {{ $labels.pod
        }}`, or `mooringctl explain {{ $labels.instance }}` on the node. Then check
        panel "Mean duration by operation" of dashboard Mooring / Instance. For a
        database that is slow by design, such as a reporting database, set spec.objective
        in its DatabasePolicy.
      summary: '{{ $value | humanizePercentage }} of statements on {{ $labels.db_system_name
        }} {{ $labels.instance }} miss the latency objective'
    expr: 1 - db:slo_latency_good:ratio_rate6h > 6 * (1 - (max by (node, namespace,
      pod, container, instance, db_system_name) (db_server_objective_target_ratio)
      or 0 * db:slo_latency_good:ratio_rate6h + 0.999)) and 1 - db:slo_latency_good:ratio_rate30m
      > 6 * (1 - (max by (node, namespace, pod, container, instance, db_system_name)
      (db_server_objective_target_ratio) or 0 * db:slo_latency_good:ratio_rate30m
      + 0.999)) and (1 - db:slo_latency_good:ratio_rate6h) * (sum by (node, namespace,
      pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_count{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[6h]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_count(rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[6h]))))
      * 3600 > 10
    for: 15m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBLongTransaction
    annotations:
      description: A transaction has been open for more than 5 minutes. It holds locks
        and prevents cleanup of old row versions.
      runbook: Find the session with `kubectl mooring sessions -n {{ $labels.namespace
        }} {{ $labels.pod }}`. If it is a dump or backup, let it finish. Otherwise
        have its owner end it. `mooringctl explain {{ $labels.instance }}` shows what
        else is waiting.
      summary: A transaction on {{ $labels.db_system_name }} {{ $labels.instance }}
        has been open for {{ $value | humanizeDuration }}
    expr: db_server_transaction_open_age_seconds > 300
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBNoTraffic
    annotations:
      description: More than one request is in flight. For 5 minutes, throughput has
        been below 2 statements per second and below 5% of its peak in the last hour.
      runbook: The server is hung, or is waiting for a lock or for clients. Run `kubectl
        mooring diagnose -n {{ $labels.namespace }} {{ $labels.pod }}`, or `mooringctl
        explain {{ $labels.instance }}` on the node. Then check the database's locks,
        disk and log.
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} has requests in
        flight but completes almost none'
    expr: instance:db_server_operations:rate1m < 2 and instance:db_server_operations:rate1m
      < 0.05 * max_over_time(instance:db_server_operations:rate1m[1h]) and on (node,
      namespace, pod, container, instance) db_server_requests_in_flight > 1 and max_over_time(instance:db_server_operations:rate1m[1h])
      > 1
    for: 5m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBLoginFailures
    annotations:
      description: More than 20 logins failed in 5 minutes. Typical causes are a changed
        password, password guessing and a server at its connection limit.
      runbook: 'On dashboard Mooring / Instance, check panel "Errors by code": 53300
        and 1040 mean too many connections. If the policy audits sessions, `mooringctl
        records --kind refused --follow` on the node shows the client address and
        user. Fix that client''s credentials or block its address.'
      summary: '{{ $value | humanize }} failed logins to {{ $labels.db_system_name
        }} {{ $labels.instance }} in 5 minutes'
    expr: sum by (node, namespace, pod, container, instance, db_system_name) (increase(db_server_logins_total{result="failed"}[5m]))
      > 20
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBUnexpectedAccess
    annotations:
      description: In the last 5 minutes there was a login outside the policy's sessions.expected,
        a DROP or TRUNCATE, or a privilege change. Mooring has not blocked it.
      runbook: Run `kubectl mooring diagnose -n {{ $labels.namespace }} {{ $labels.pod
        }}`, or `mooringctl explain {{ $labels.instance }}` on the node. The finding
        names the user and the client. Check that the access was authorized.
      summary: 'Unexpected access to {{ $labels.instance }}: {{ $labels.kind }}'
    expr: sum by (node, namespace, pod, container, instance, kind) (increase(db_server_unexpected_access_total[5m]))
      > 0
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBSlowQueryBurst
    annotations:
      description: For 10 minutes, slow statements have been more than five times
        as frequent as over the last day. The alert is inactive during an instance's
        first 5 hours on a node.
      runbook: On dashboard Mooring / Instance, open the digest that grew in panel
        "Load by digest". The slow statement records show its user and client.
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} has {{ $value
        | humanize }} slow statements per second'
    expr: sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_slow_queries_total[5m]))
      > 0.2 and sum by (node, namespace, pod, container, instance, db_system_name)
      (rate(db_slow_queries_total[5m])) > 5 * sum by (node, namespace, pod, container,
      instance, db_system_name) (rate(db_slow_queries_total[1d])) and sum by (node,
      namespace, pod, container, instance, db_system_name) (db_slow_queries_total
      offset 5h) >= 0
    for: 10m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBResponseBlocked
    annotations:
      description: For 10 minutes, more than half of all statement time, excluding
        dumps, was spent waiting for clients to read replies. The database is not
        the bottleneck.
      runbook: On dashboard Mooring / Instance, compare panel "Client wait ratio"
        with panel "Retransmissions". If there are retransmissions, check the network.
        Otherwise check whether the client fetches too much or lacks CPU.
      summary: '{{ $labels.db_system_name }} {{ $labels.instance }} spends {{ $value
        | humanizePercentage }} of its time waiting for clients'
    expr: instance:db_server_response_blocked_share:ratio5m > 0.5 and (sum by (node,
      namespace, pod, container, instance, db_system_name) (rate(db_server_operation_duration_seconds_sum{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m]))
      or sum by (node, namespace, pod, container, instance, db_system_name) (histogram_sum(rate(db_server_operation_duration_seconds{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m]))))
      > 0.05
    for: 10m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
- name: mooring-resources
  rules:
  - alert: DBFsyncSlow
    annotations:
      description: For 10 minutes, p99 fsync latency has exceeded 20 ms, with more
        than 0.5 calls per second or more than 10% of the time spent in fsync. Commits
        wait for fsync.
      runbook: On dashboard Mooring / Instance, check panel "Block I/O latency". If
        it is also high, check panel "Disk utilization", the storage system and other
        workloads on the device. Otherwise suspect the file system journal. The threshold
        assumes an SSD; raise it for spinning disks.
      summary: p99 fsync latency of {{ $labels.instance }} is {{ $value | humanizeDuration
        }}
    expr: instance:mooring_fsync_duration:p99_5m > 0.02 and ((sum by (node, namespace,
      pod, container, instance) (rate(mooring_instance_fsync_duration_seconds_count[5m]))
      or sum by (node, namespace, pod, container, instance) (histogram_count(rate(mooring_instance_fsync_duration_seconds[5m]))))
      > 0.5 or (sum by (node, namespace, pod, container, instance) (rate(mooring_instance_fsync_duration_seconds_sum[5m]))
      or sum by (node, namespace, pod, container, instance) (histogram_sum(rate(mooring_instance_fsync_duration_seconds[5m]))))
      > 0.1)
    for: 10m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBDiskSpace
    annotations:
      description: At the growth rate of the last 6 hours, the file system will be
        full within 24 hours. Less than half of it is free.
      runbook: On dashboard Mooring / Instance, see what is growing in row "Disk".
        For data, check table growth and bloat. For log, check for a stalled replication
        slot or archiver. For deleted files that are still open, end the session with
        the temporary tables or long query, or restart in a maintenance window. Then
        enlarge the volume.
      summary: The {{ $labels.directory }} directory of {{ $labels.instance }} will
        be full within a day
    expr: predict_linear(mooring_instance_directory_available_bytes[6h], 86400) <
      0 and mooring_instance_directory_available_bytes / mooring_instance_directory_size_bytes
      < 0.5
    for: 30m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBDiskNearlyFull
    annotations:
      description: Less than 5% of the space or inodes is free. A database stops when
        it cannot write its log.
      runbook: Enlarge the volume now. Never delete files from a data or log directory
        manually. Then see what is growing in row "Disk" of dashboard Mooring / Instance.
      summary: The {{ $labels.directory }} file system of {{ $labels.instance }} has
        {{ $value | humanizePercentage }} free
    expr: mooring_instance_directory_available_bytes / mooring_instance_directory_size_bytes
      < 0.05 or mooring_instance_directory_inodes_free / (mooring_instance_directory_inodes
      > 0) < 0.05
    for: 5m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBThrottled
    annotations:
      description: For 15 minutes, throttled time has been at least 10% of the instance's
        throttled and used CPU time. Running statements wait for the next period.
      runbook: Raise the limit with an InstanceResize or `mooringctl resize` (see
        docs/resizing.md). Alternatively, find the expensive statement in panel "Load
        by digest" of dashboard Mooring / Instance.
      summary: '{{ $labels.instance }} is throttled for {{ $value | humanizePercentage
        }} of its CPU demand'
    expr: (sum by (node, namespace, pod, container, instance) (rate(mooring_instance_cpu_throttled_seconds_total[5m])))
      / ((sum by (node, namespace, pod, container, instance) (rate(mooring_instance_cpu_throttled_seconds_total[5m]))
      + sum by (node, namespace, pod, container, instance) (rate(mooring_instance_cpu_usage_seconds_total[5m])))
      > 0) >= 0.1
    for: 15m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBOOMKilled
    annotations:
      description: In the last 10 minutes the kernel killed a process of the instance
        or its pod, because a memory limit was reached or the node ran out of memory.
        A kill that stops the server is detected only for pods on cgroup v2; elsewhere
        see node_vmstat_oom_kill.
      runbook: On dashboard Mooring / Instance, see what grew in row "Memory". If
        the instance was at its limit, raise the limit with an InstanceResize, or
        reduce the database's buffers and connections.
      summary: A process of {{ $labels.instance }} or its pod was OOM-killed
    expr: sum by (node, namespace, pod, container, instance) (increase(mooring_instance_pod_oom_kills_total[10m]))
      > 0 or sum by (node, namespace, pod, container, instance) (increase(mooring_instance_oom_kills_total[10m]))
      > 0
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBNoisyNeighbor
    annotations:
      description: For 5 minutes, the instance has waited for this resource more than
        twice as long as usual while another pod used much more of it. That pod is
        not capped.
      runbook: Find the neighbor in the events of the node's NodePool, or run `mooringctl
        explain` on the node. Limit or move it, or enable protection or throttling
        (see docs/isolation.md).
      summary: Another pod slows down {{ $labels.instance }} by competing for {{ $labels.resource
        }}
    expr: max by (node, namespace, pod, container, instance, resource) (max_over_time(mooring_instance_noisy_neighbor{action="reported"}[1m]))
      == 1
    for: 5m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBNotPlaced
    annotations:
      description: For 30 minutes the agent has been unable to place the instance
        on a NUMA node, or has paused its attempts. The database keeps running.
      runbook: Run `mooringctl instances --long` on the node for the reason. If capacity
        is lacking, `mooringctl plan` suggests moves; otherwise move the pod to another
        node. If another program writes the cpuset, disable either that program or
        the placement.
      summary: '{{ $labels.instance }} is not placed as its DatabasePolicy specifies'
    expr: max by (node, namespace, pod, container, instance) (mooring_instance_placement_error)
      == 1
    for: 30m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBMemoryRemote
    annotations:
      description: For 30 minutes, more than 20% of the instance's memory has been
        on remote NUMA nodes, where access is slower.
      runbook: Run `mooringctl numa` on the node to see the memory distribution and
        free capacity. Run `mooringctl pin` with the instance and its NUMA node to
        migrate the rest. A manually pinned instance is excluded from rebalancing
        until you pin it with `--node all`.
      summary: Only {{ $value | humanizePercentage }} of the memory of {{ $labels.instance
        }} is on its NUMA node
    expr: max by (node, namespace, pod, container, instance) (mooring_instance_numa_local_ratio)
      < 0.8 and on (node, namespace, pod, container, instance) mooring_instance_info{cgroup_version="2"}
    for: 30m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
- name: mooring-replication
  rules:
  - alert: DBDown
    annotations:
      description: The instance was up within the last hour. For 2 minutes, the active
        probe has had no answer, or no server has listened in its declared, running
        pod or in its systemd service. If another member is primary, a server that
        is starting, is shutting down or has not opened its port gets 30 minutes,
        after which DBNotServing fires.
      runbook: If the server has exited, check its previous log, the pod's events
        and disk space. If it was stopped on purpose, silence the alert, which clears
        within an hour. If the server is running, check panel "Operations/s" of dashboard
        Mooring / Instance. If clients are still served, check the probe's account
        and connection in db_active_probe_failures_total.
      summary: '{{ $labels.instance }} is not responding or has exited'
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
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBNotServing
    annotations:
      description: A declared pod is running, but for 30 minutes no server has listened
        in it or answered the active probe. The server is still initializing or restoring,
        or it exited and has not restarted.
      runbook: Check the pod's log. If a restore or crash recovery is making progress,
        silence the alert until it finishes. If the container runs a different engine
        than the policy declares, or listens on no TCP port, correct the policy.
      summary: '{{ $labels.instance }} has not been serving for 30 minutes'
    expr: max by (node, namespace, pod, container, instance) (db_up) == 0 or max by
      (node, namespace, pod, container, instance) (mooring_declared_instance_found)
      == 0
    for: 30m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBRoleFlapping
    annotations:
      description: The instance gained or lost the primary role more than twice in
        15 minutes.
      runbook: Pause automatic failover in the operator or Patroni. Find the member
        with the newest data on dashboard Mooring / Cluster. Then find out why health
        checks fail; disk or network latency is the usual cause.
      summary: '{{ $labels.instance }} changed its role {{ $value }} times in 15 minutes'
    expr: changes(instance:db_role_primary:bool[15m]) > 2
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBTwoPrimaries
    annotations:
      description: For 1 minute, more than one member has reported that it is primary,
        so writes may diverge. Clusters that averaged more than two primaries over
        the last day are treated as multi-primary and excluded.
      runbook: Identify the primaries on dashboard Mooring / Cluster. If two are intended,
        as in a two-server Galera cluster, silence the alert for this cluster. Otherwise
        first fence the unintended primary at the Service or network level, then compare
        the data.
      summary: Cluster {{ $labels.cluster }} has {{ $value }} primaries
    expr: cluster:db_role_primary:count > 1 unless avg_over_time(cluster:db_role_primary:count[1d])
      > 2
    for: 1m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{db_cluster=''%s''})"
        $labels.cluster | query }}{{ if eq (len $r) 1 }}{{ or (first $r | label "db_cluster")
        "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{db_cluster=''%s''})"
        $labels.cluster | query }}{{ if eq (len $r) 1 }}{{ or (first $r | label "grade")
        "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBWriteProbeFailing
    annotations:
      description: For 3 minutes the latest heartbeat write has been a failure, and
        the server does not report that it is read-only. After writes that hang, the
        next attempt can be up to an hour later, and the alert stays active until
        then.
      runbook: Check the reason in db_active_probe_failures_total. For timeout, look
        for a full or hung disk, or synchronous replication without a replica. For
        denied or schema, check the probe's grants in docs/databases.md. For auth,
        check its Secret.
      summary: Writes to {{ $labels.instance }} are failing
    expr: max by (node, namespace, pod, container, instance) (db_active_probe_success{probe="write"})
      == 0 unless on (node, namespace, pod, container, instance) db_read_only == 1
    for: 3m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBProbeLoginStopped
    annotations:
      description: To avoid locking the account, the probe does not retry until its
        credentials change. If the account is already locked, it retries once an hour.
      runbook: Put the correct password in the Secret that the policy names. The probe
        resumes automatically. If the policy uses socketUser, fix that database account,
        then change any probe setting, such as a period.
      summary: The active probe of {{ $labels.instance }} stopped after a rejected
        login
    expr: db_active_probe_stopped == 1
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBReplicationStopped
    annotations:
      description: For 5 minutes a replica has reported that it is not receiving or
        applying changes, or that it has left its group. It serves stale data and
        cannot take over. Its lag is unknown.
      runbook: Connect with `kubectl -n {{ $labels.namespace }} exec -it {{ $labels.pod
        }} -c {{ $labels.container }} -- mysql -u root -p` (mariadb on newer MariaDB).
        Run SHOW REPLICA STATUS (SHOW SLAVE STATUS before MySQL 8.0.22 and MariaDB
        10.5). If the IO thread has stopped, check Last_IO_Error, the primary, the
        network and the replication account. If the SQL thread has stopped, check
        Last_SQL_Error, and compare the row with the primary before you skip anything.
        If the server was promoted, run RESET REPLICA ALL (RESET SLAVE ALL) so that
        it does not replicate again after a restart. For a group member, check performance_schema.replication_group_members.
        If a backup stopped replication, silence the alert until it finishes.
      summary: Replication on {{ $labels.instance }} has stopped
    expr: max by (node, namespace, pod, container, instance) (db_replication_running)
      == 0
    for: 5m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: DBReplicationLag
    annotations:
      description: Replication lag has exceeded 30 seconds for 5 minutes.
      runbook: 'On dashboard Mooring / Cluster, check panel "Replication lag in bytes".
        If it is growing, the replica cannot keep up: check its disk, its CPU and
        long queries that block replay. If only the lag in seconds grows, check the
        connection to the primary, whether the primary is idle, and the clocks.'
      summary: '{{ $labels.instance }} is {{ $value | humanizeDuration }} behind its
        primary'
    expr: max by (node, namespace, pod, container, instance) (db_replication_lag_seconds)
      > 30 or max by (node, namespace, pod, container, instance) (db_heartbeat_age_seconds
      - db_heartbeat_period_seconds) > 30 and on (node, namespace, pod, container,
      instance) (instance:mooring_cluster:info and on (cluster) (instance:mooring_cluster:info
      and on (node, namespace, pod, container, instance) db_active_probe_success{probe="write"}
      == 1))
    for: 5m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
- name: mooring-probe
  rules:
  - alert: DBProbeEventsLost
    annotations:
      description: For 5 minutes the probe has been unable to record some statements.
        Rates and digests are too low by that amount. The latencies of recorded statements
        are correct.
      runbook: On dashboard Mooring / Agents, check panel "Lost by reason" and panel
        "BPF map usage". A full map means that the node has more connections or processes
        than the probe can track. For the reason unreadable, run `mooringctl doctor`
        on the node. docs/monitoring.md explains each reason.
      summary: 'The statement probe on {{ $labels.node }} ({{ $labels.instance }})
        loses {{ $value | humanize }} statements per second: {{ $labels.reason }}'
    expr: sum by (node, instance, reason) (rate(db_probe_lost_total{reason=~"connections_full|operations_full|pids_full|unreadable"}[5m]))
      > 0
    for: 5m
    labels:
      severity: warning
  - alert: DBAuditIncomplete
    annotations:
      description: Some audited statements, texts or logins did not reach the agent.
        They ran normally but are missing from the records.
      runbook: 'Note the time, because the database''s own log may have the missing
        events. Then find the instance and the reason in db_probe_instance_lost_total.
        For connections_full or pids_full, raise `--node-size`. For budget, the instance
        exceeds its rate of new texts: audit less, starting with reads. For texts,
        records or sessions, give the agent more CPU. For unresolved, clients use
        statements that were prepared while no agent ran or that found no room, until
        they reconnect. Otherwise clients probably use TLS: enable tlsText, or look
        for records of kind gap if it is sampled.'
      summary: The audit on {{ $labels.node }} ({{ $labels.instance }}) missed {{
        $value | humanize }} events in 5 minutes
    expr: sum by (node, instance) (increase(db_probe_lost_total{reason="audit"}[5m]))
      > 0
    labels:
      severity: warning
  - alert: DBProbeCoverageLow
    annotations:
      description: For 10 minutes the probe has seen less than 99% of the bytes on
        the instance's connections.
      runbook: Check whether the server uses io_uring, splice or sendfile, which the
        probe cannot see. Treat the instance's rates as lower bounds. If db_probe_instance_lost_total
        shows connections_full, raise `--node-size`.
      summary: The probe sees only {{ $value | humanizePercentage }} of the traffic
        of {{ $labels.instance }}
    expr: instance:db_probe_coverage:ratio5m < 0.99
    for: 10m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
  - alert: DBProbeMapNearFull
    annotations:
      description: A BPF map of the statement probe is more than 80% full. When it
        is full, the probe loses events.
      runbook: On dashboard Mooring / Agents, see which map is growing in panel "BPF
        map usage". Then raise `--node-size` and the agent's memory limit (see docs/installation.md).
      summary: BPF map {{ $labels.map }} on {{ $labels.node }} ({{ $labels.instance
        }}) is {{ $value | humanizePercentage }} full
    expr: db_probe_map_entries / db_probe_map_capacity > 0.8
    for: 5m
    labels:
      severity: warning
  - alert: DBProbeUnsupported
    annotations:
      description: The probe is disabled, or the kernel supports neither fentry nor
        tracepoint mode. The node exports no db_server_ metrics.
      runbook: Check whether the agent runs with `--probe=off`. Otherwise run `mooringctl
        doctor` on the node to see why each mode failed. The usual causes are missing
        BTF and tracefs, or kernel lockdown.
      summary: Statements are not timed on {{ $labels.node }} ({{ $labels.instance
        }})
    expr: db_probe_mode{mode="off"} == 1
    for: 15m
    labels:
      severity: warning
  - alert: DBProbeOverheadHigh
    annotations:
      description: For 10 minutes the agent and its BPF programs have used more than
        0.3 cores. BPF programs are counted only if kernel.bpf_stats_enabled=1.
      runbook: On dashboard Mooring / Agents, compare panel "Overhead" with panel
        "BPF program CPU". If the agent dominates, raise the slow threshold or export
        fewer digests. The cost of the programs grows with the statement rate; the
        agent flag `--probe=off` disables them (see docs/installation.md).
      summary: Mooring uses {{ $value | humanize }} CPU cores on {{ $labels.node }}
        ({{ $labels.instance }})
    expr: node:db_probe_overhead_cores:rate5m > 0.3
    for: 10m
    labels:
      severity: warning
- name: mooring
  rules:
  - alert: MooringFaultStuck
    annotations:
      description: An injected fault has ended, but the original state has not been
        restored. The agent keeps retrying.
      runbook: Find the affected file or qdisc with `kubectl mooring chaos list -A`
        and in the agent's log. Restore it manually, then restart the agent.
      summary: The rollback of {{ $labels.kind }} on {{ $labels.instance }} could
        not be verified
    expr: mooring_fault_stuck > 0
    for: 1m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{namespace=''%s'',pod=''%s''})"
        $labels.namespace $labels.pod | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: MooringJournalDamaged
    annotations:
      description: The agent moved the journal aside. Changes from its previous run
        may not have been rolled back.
      runbook: Check whether the disk of /var/lib/mooring is full or failing. Check
        the node's instances for leftover faults with `mooringctl doctor`, `tc qdisc`
        and cgroup.freeze. Then restart the agent.
      summary: The agent on {{ $labels.node }} ({{ $labels.instance }}) found a corrupt
        journal
    expr: mooring_journal_damaged > 0
    labels:
      severity: critical
  - alert: MooringAgentStuck
    annotations:
      description: In the last 15 minutes the agent served data that was more than
        30 seconds old, or it keeps restarting without completing its first tick.
      runbook: Find the hanging collector in mooring_collector_duration_seconds and
        in the agent's log, including `kubectl logs --previous`. Restart the agent
        if it does not recover.
      summary: The agent on {{ $labels.node }} ({{ $labels.instance }}) is or was
        stuck
    expr: max_over_time(mooring_snapshot_age_seconds[15m]) > 30 or max_over_time(mooring_snapshot_present[10m])
      == 0
    for: 5m
    labels:
      severity: warning
  - alert: MooringAgentDown
    annotations:
      description: Scrapes have failed for 5 minutes. Databases, placements and sizes
        are unaffected, and faults expire automatically.
      runbook: Run `kubectl -n mooring-system get pods -o wide`, then check the events
        and log of the agent on that node. Check that Prometheus can reach port 9750.
      summary: Prometheus cannot scrape the agent on {{ $labels.node }} ({{ $labels.instance
        }})
    expr: up{job="mooring-agent"} == 0
    for: 5m
    labels:
      severity: warning
  - alert: MooringExporterIncomplete
    annotations:
      description: For 10 minutes the agent has omitted some series of this metric
        family.
      runbook: Search the agent's log for "metric family incomplete". The cause is
        logged once, when the problem starts.
      summary: Metric family {{ $labels.family }} is incomplete on {{ $labels.node
        }} ({{ $labels.instance }})
    expr: mooring_exporter_success == 0
    for: 10m
    labels:
      severity: warning
  - alert: MooringSourceFailing
    annotations:
      description: This collector has failed on every tick for 10 minutes. Its metrics
        are stale or missing. Other metrics are unaffected.
      runbook: Run `mooringctl status` on the node to see the error. The records collector
        writes the output of `--records`, and the events collector reads statement
        texts and records from the kernel.
      summary: Collector {{ $labels.collector }} is failing on {{ $labels.node }}
        ({{ $labels.instance }})
    expr: mooring_collector_success{collector!~"api-server|pods"} == 0
    for: 10m
    labels:
      severity: warning
  - alert: MooringAPIServerUnreachable
    annotations:
      description: For 10 minutes these agents have not reached the API server (api-server),
        or have not received their node's pods since startup (pods). Databases, placements
        and sizes are unaffected, and faults expire automatically.
      runbook: Run `mooringctl status` on an affected node to see the error. If all
        nodes are affected, check the API server and the agents' ClusterRole. Otherwise
        check the network of the nodes shown in panel "Collector health" of dashboard
        Mooring / Agents.
      summary: '{{ $value }} agents cannot use the API server: {{ $labels.collector
        }}'
    expr: count by (collector) (mooring_collector_success{collector=~"api-server|pods"}
      == 0)
    for: 10m
    labels:
      severity: warning
  - alert: MooringEventBug
    annotations:
      description: In the last 15 minutes the agent dropped a statement text, record
        or session because it could not process the event. Databases and statement
        counts are unaffected.
      runbook: Report the stack trace in the agent's log as a bug. As a workaround,
        the agent flag `--probe=off` disables the statement probe (see docs/installation.md).
      summary: The agent on {{ $labels.node }} ({{ $labels.instance }}) hit a bug
        while reading kernel events
    expr: sum by (node, instance) (increase(mooring_event_bugs_total[15m])) > 0
    labels:
      severity: warning
  - alert: MooringAgentResizeFailed
    annotations:
      description: A resize started with mooringctl failed in the last hour. The instance
        may have neither its new nor its original size.
      runbook: Find the instance in the agent's log. Run `mooringctl resize INSTANCE`
        on the node to see the result of its last resize. Then resize it again to
        the correct size.
      summary: A resize on {{ $labels.node }} ({{ $labels.instance }}) failed
    expr: sum by (node, instance) (increase(mooring_resizes_total{phase="Failed"}[1h]))
      > 0
    labels:
      severity: warning
  - alert: MooringRecordsLost
    annotations:
      description: Slow statement or audit records were not written. The reason is
        an instance's rate limit (limited), a slow output (sink_full), a write error
        (sink_failed), or an audit without a configured output (untaken).
      runbook: For limited, find the instance in mooring_records_limited_total and
        audit less. For untaken, configure an output as described in docs/monitoring.md.
        Otherwise check the agent's log and the free space for the `--records` file.
      summary: 'The agent on {{ $labels.node }} ({{ $labels.instance }}) dropped {{
        $value | humanize }} records in 5 minutes: {{ $labels.reason }}'
    expr: sum by (node, instance, reason) (increase(mooring_records_lost_total{reason!="subscriber"}[5m]))
      > 0
    labels:
      severity: warning
  - alert: MooringControllerDown
    annotations:
      description: No new placements, resizes or experiments start, and the kill switch
        has no effect. Applied policies remain active. Faults that need a controller
        have expired.
      runbook: Run `kubectl -n mooring-system get pods,lease` and check the logs of
        both controllers. On hosts without Kubernetes there is no controller, so disable
        this alert.
      summary: No controller is the leader
    expr: absent(mooring_controller_leader == 1)
    for: 5m
    labels:
      severity: warning
- name: mooring-controller
  rules:
  - alert: MooringInstanceDead
    annotations:
      description: The servers do not respond to the agent on their own node, nor
        to two attempts by agents on two other nodes. Their nodes may be down.
      runbook: Run `kubectl -n {{ $labels.namespace }} describe databasepolicy {{
        $labels.policy }}`; the Alive condition lists the instances and nodes. Check
        that the cluster has a primary. Mooring does not restart databases, so repair
        the node or pod.
      summary: Policy {{ $labels.namespace }}/{{ $labels.policy }} has {{ $value }}
        dead instances
    expr: max by (namespace, policy) (mooring_controller_dead_instances) > 0
    for: 2m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{policy=''%[1]s/%[2]s''})
        or on () group by (db_cluster) (last_over_time(pod:mooring_routing:info{policy=''%[1]s/%[2]s''}[1w]))"
        $labels.namespace $labels.policy | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{policy=''%[1]s/%[2]s''})
        or on () group by (grade) (last_over_time(pod:mooring_routing:info{policy=''%[1]s/%[2]s''}[1w]))"
        $labels.namespace $labels.policy | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: MooringInstanceMayBeDead
    annotations:
      description: An instance has appeared dead for 10 minutes. Fewer than two other
        nodes have an agent that can confirm it, so MooringInstanceDead cannot fire.
      runbook: Run `kubectl -n {{ $labels.namespace }} describe databasepolicy {{
        $labels.policy }}`; the Alive condition names the instance and node. Check
        whether the node is down or partitioned. Confirm that the instance has stopped
        before you promote another member.
      summary: Instances of policy {{ $labels.namespace }}/{{ $labels.policy }} may
        be dead
    expr: max by (namespace, policy) (mooring_controller_unconfirmed_deaths) > 0
    for: 10m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{policy=''%[1]s/%[2]s''})
        or on () group by (db_cluster) (last_over_time(pod:mooring_routing:info{policy=''%[1]s/%[2]s''}[1w]))"
        $labels.namespace $labels.policy | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{policy=''%[1]s/%[2]s''})
        or on () group by (grade) (last_over_time(pod:mooring_routing:info{policy=''%[1]s/%[2]s''}[1w]))"
        $labels.namespace $labels.policy | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: critical
  - alert: MooringAgentsUnreachable
    annotations:
      description: For 10 minutes the controller has been unable to place, resize,
        inject faults into or check the instances on these nodes. Databases are unaffected.
      runbook: Find the nodes in the leader's log and the reasons in mooring_controller_agents.
        docs/troubleshooting.md explains each reason. If all nodes report AgentCertificate,
        check for expired certificates.
      summary: The controller cannot reach {{ $value }} agents
    expr: sum(mooring_controller_agents{state!="connected"}) > 0
    for: 5m
    labels:
      severity: warning
  - alert: MooringControllerFenced
    annotations:
      description: These agents have seen a higher controller epoch, typically after
        an etcd restore or after a node moved from another cluster. They reject policies,
        resizes, faults and the kill switch. Applied settings remain, and faults expire
        automatically.
      runbook: Run `kubectl -n mooring-system delete lease mooring-controller`. Within
        seconds the leader creates a new Lease with a higher epoch.
      summary: '{{ $value }} agents reject the current leader'
    expr: count(mooring_agent_highest_epoch > scalar(max(mooring_controller_epoch)
      > 0))
    for: 5m
    labels:
      severity: critical
  - alert: MooringCertificateExpires
    annotations:
      description: After it expires, the controller cannot reach the agents. Placement
        changes, resizes, experiments and liveness checks stop. Databases are unaffected.
      runbook: Renew the certificates as described in docs/installation.md. No restart
        is needed. With cert-manager, `kubectl -n mooring-system describe certificate`
        shows why renewal failed.
      summary: A certificate of {{ $labels.job }} expires in {{ $value | humanizeDuration
        }}
    expr: min by (job) (mooring_certificate_expiration_timestamp_seconds or mooring_controller_certificate_expiration_timestamp_seconds)
      - time() < 30 * 24 * 3600
    for: 60m
    labels:
      severity: warning
  - alert: MooringExperimentRunning
    annotations:
      description: An experiment has a fault in this database cluster, or had one
        in the last 5 minutes.
      runbook: Nothing. Route this alert to a receiver that discards it, and use it
        to mute the cluster's other alerts.
      summary: Cluster {{ $labels.db_cluster }} is under an experiment
    expr: max by (namespace, db_cluster) (max_over_time(mooring_controller_cluster_under_experiment[4m]))
    labels:
      severity: none
  - alert: MooringResizeFailed
    annotations:
      description: An InstanceResize failed. An instance may have neither its new
        nor its original size.
      runbook: Find it with `kubectl get instanceresizes -A`. `kubectl describe` shows
        the size of each instance and the cause. Create a new InstanceResize with
        the correct size.
      summary: '{{ $value }} resizes failed in the last hour'
    expr: max(mooring_controller_resizes{phase="Failed"}) - min(min_over_time(mooring_controller_resizes{phase="Failed"}[1h]))
      > 0
    labels:
      severity: warning
  - alert: MooringCannotGrow
    annotations:
      description: The instance is throttled, or short of memory or disk space, and
        autoscaling cannot give it more.
      runbook: '`kubectl mooring instances -n {{ $labels.namespace }}` shows the obstacle
        and what to change, such as the policy''s maximum, a quota or a full node.'
      summary: '{{ $labels.namespace }}/{{ $labels.pod }} needs more {{ $labels.resource
        }} and cannot grow'
    expr: max by (namespace, policy, pod, resource) (max_over_time(mooring_controller_autoscale_obstacle{suffering="true",obstacle!~"RecommendOnly|Experiment|CacheIneffective|Expanding"}[1m]))
    for: 5m
    labels:
      severity: warning
  - alert: MooringSizeLost
    annotations:
      description: These pods were recreated after an InstanceResize and now have
        the size in their template, which may be too small.
      runbook: Run `kubectl -n {{ $labels.namespace }} describe instanceresizes`;
        the Kept condition lists the pods and both sizes. Resize them again with `kubectl
        mooring resize -n {{ $labels.namespace }} --policy {{ $labels.policy }} --pods
        POD,POD --cpu CPU --memory MEMORY --watch`. Reapplying the old manifest has
        no effect. To restore sizes automatically, set `spec.resize.reapply` in the
        policy. To make the size permanent, update the pod template in a maintenance
        window, because that restarts the pods; for known owners, the condition has
        the patch. If the template is correct, delete the old InstanceResize.
      summary: '{{ $value }} instances of policy {{ $labels.namespace }}/{{ $labels.policy
        }} reverted to their template size'
    expr: max by (namespace, policy) (mooring_controller_lost_sizes) > 0
    for: 15m
    labels:
      db_cluster: '{{ $r := printf "group by (db_cluster) (pod:mooring_routing:info{policy=''%[1]s/%[2]s''})
        or on () group by (db_cluster) (last_over_time(pod:mooring_routing:info{policy=''%[1]s/%[2]s''}[1w]))"
        $labels.namespace $labels.policy | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "db_cluster") "-" }}{{ else }}-{{ end }}'
      grade: '{{ $r := printf "group by (grade) (pod:mooring_routing:info{policy=''%[1]s/%[2]s''})
        or on () group by (grade) (last_over_time(pod:mooring_routing:info{policy=''%[1]s/%[2]s''}[1w]))"
        $labels.namespace $labels.policy | query }}{{ if eq (len $r) 1 }}{{ or (first
        $r | label "grade") "-" }}{{ else }}-{{ end }}'
      severity: warning
