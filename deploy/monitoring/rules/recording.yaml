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
  - expr: (sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_response_blocked_seconds_total{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m]))
      or 0 * sum by (node, namespace, pod, container, instance, db_system_name) (rate(db_server_response_bytes_total{db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"}[5m])))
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
      > 0) < 1 - (sum by (node, namespace, pod, container, instance) (rate(db_probe_unaccounted_bytes_total[5m]))
      > 13) / (sum by (node, namespace, pod, container, instance) (rate(db_probe_audited_bytes_total[5m]))
      > 0) or 1 - (sum by (node, namespace, pod, container, instance) (rate(db_probe_unaccounted_bytes_total[5m]))
      > 13) / (sum by (node, namespace, pod, container, instance) (rate(db_probe_audited_bytes_total[5m]))
      > 0) or sum by (node, namespace, pod, container, instance) (rate(db_probe_seen_bytes_total[5m]))
      / (sum by (node, namespace, pod, container, instance) (rate(db_probe_socket_bytes_total[5m]))
      > 0) or (sum by (node, namespace, pod, container, instance) (rate(db_probe_audited_bytes_total[5m]))
      > 0) ^ 0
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
