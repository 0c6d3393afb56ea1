evaluation_interval: 1m
rule_files:
- ../rules/recording.yaml
- ../rules/alerts.yaml
tests:
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x180 108000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x180 108000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x180 444+120x600
  interval: 1m
  name: DBLatencyHigh fires
  promql_expr_test:
  - eval_time: 200m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyHigh",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+0x180 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+0x180 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+120x180 21720+120x600
  interval: 1m
  name: DBLatencyHigh keeps quiet
  promql_expr_test:
  - eval_time: 200m
    expr: count(ALERTS{alertname="DBLatencyHigh",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x180 108000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x180 108000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x180 444+120x600
  interval: 1m
  name: DBLatencyHigh fires
  promql_expr_test:
  - eval_time: 200m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyHigh",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="+Inf"}
    values: 0+0x180 60+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.005"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.1"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.25"}
    values: 0+0x180 60+60x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy"}
    values: 0+0x180 60+60x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 55.8+1.8x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy"}
    values: 0+0x180 12+12x600
  interval: 1m
  name: DBLatencyHigh keeps quiet
  promql_expr_test:
  - eval_time: 200m
    expr: count(ALERTS{alertname="DBLatencyHigh",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x180 108000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x180 108000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x180 444+120x600
  interval: 1m
  name: DBLatencyHigh fires
  promql_expr_test:
  - eval_time: 200m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyHigh",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+6x180 1086+6x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+6x180 1080+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+6x180 1080+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+6x180 1086+6x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+6x180 1086+6x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+0.018000000000000002x180 4.44+1.2000000000000002x600
  interval: 1m
  name: DBLatencyHigh keeps quiet
  promql_expr_test:
  - eval_time: 200m
    expr: count(ALERTS{alertname="DBLatencyHigh",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="+Inf"}
    values: 0+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.005"}
    values: 0+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.1"}
    values: 0+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.25"}
    values: 0+60x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error"}
    values: 0+60x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 55.8+1.8x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error"}
    values: 0+0.18x600
  interval: 1m
  name: DBErrorRatioHigh fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBErrorRatioHigh",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="+Inf"}
    values: 0+20x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.005"}
    values: 0+20x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.1"}
    values: 0+20x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.25"}
    values: 0+20x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error"}
    values: 0+20x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 55.8+1.8x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error"}
    values: 0+0.06x600
  interval: 1m
  name: DBErrorRatioHigh keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBErrorRatioHigh",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x100 60540+540x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x100 60540+540x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x100 193.62+13.620000000000001x600
  interval: 1m
  name: DBLatencyBurnRateFast fires
  promql_expr_test:
  - eval_time: 200m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+0x180 600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+0x180 600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x180 108600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+120x180 21601.8+1.8x600
  interval: 1m
  name: DBLatencyBurnRateFast keeps quiet
  promql_expr_test:
  - eval_time: 200m
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x100 60590+590x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x100 60590+590x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x100 183.77+3.77x600
  interval: 1m
  name: DBLatencyBurnRateSlow fires
  promql_expr_test:
  - eval_time: 400m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyBurnRateSlow",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x200 120600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x200 120598+598x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x200 120598+598x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x200 120600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x200 120600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x200 362.194+2.194x600
  interval: 1m
  name: DBLatencyBurnRateSlow keeps quiet
  promql_expr_test:
  - eval_time: 400m
    expr: count(ALERTS{alertname="DBLatencyBurnRateSlow",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x100 60540+540x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x100 60540+540x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x100 193.62+13.620000000000001x600
  interval: 1m
  name: DBLatencyBurnRateFast fires
  promql_expr_test:
  - eval_time: 200m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+0.5x180 90.52+0.52x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+0.5x180 90.5+0.5x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+0.5x180 90.5+0.5x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+0.5x180 90.52+0.52x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+0.5x180 90.52+0.52x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+0.0015x180 0.2755+0.0055x600
  interval: 1m
  name: DBLatencyBurnRateFast keeps quiet
  promql_expr_test:
  - eval_time: 200m
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x100 60540+540x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x100 60540+540x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x100 193.62+13.620000000000001x600
  interval: 1m
  name: DBLatencyBurnRateFast fires
  promql_expr_test:
  - eval_time: 200m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="auth",le="+Inf"}
    values: 0+0x0 600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="auth",le="0.005"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="auth",le="0.1"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="auth",le="0.25"}
    values: 0+0x0 600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="auth"}
    values: 0+0x0 600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="auth"}
    values: 0+0x0 120+120x600
  interval: 1m
  name: DBLatencyBurnRateFast keeps quiet
  promql_expr_test:
  - eval_time: 200m
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x100 60540+540x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x100 60540+540x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x100 60600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x100 193.62+13.620000000000001x600
  interval: 1m
  name: DBLatencyBurnRateFast fires
  promql_expr_test:
  - eval_time: 200m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="admin",le="+Inf"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="admin",le="0.005"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="admin",le="0.1"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="admin",le="0.25"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="+Inf"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.005"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.1"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.25"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="ddl",le="+Inf"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="ddl",le="0.005"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="ddl",le="0.1"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="ddl",le="0.25"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="fetch",le="+Inf"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="fetch",le="0.005"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="fetch",le="0.1"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="fetch",le="0.25"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="admin"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="ddl"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="fetch"}
    values: 0+0x0 60+60x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 55.8+1.8x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="admin"}
    values: 0+0x0 12+12x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy"}
    values: 0+0x0 12+12x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="ddl"}
    values: 0+0x0 12+12x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="fetch"}
    values: 0+0x0 12+12x600
  interval: 1m
  name: DBLatencyBurnRateFast keeps quiet
  promql_expr_test:
  - eval_time: 200m
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+42x195 8232+42x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+42x195 8190+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+42x195 8190+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+42x195 8232+42x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+42x195 8232+42x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+0.126x195 32.97+8.4x600
  interval: 1m
  name: DBLatencyBurnRateFast fires
  promql_expr_test:
  - eval_time: 203m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+42x195 8240+50x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+42x195 8232+42x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+42x195 8232+42x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+42x195 8240+50x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+42x195 8240+50x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+0.126x195 26.296+1.726x600
  interval: 1m
  name: DBLatencyBurnRateFast keeps quiet
  promql_expr_test:
  - eval_time: 203m
    expr: count(ALERTS{alertname="DBLatencyBurnRateFast",alertstate="firing"})
- input_series:
  - series: db_server_transaction_open_age_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 0+70x10
  interval: 1m
  name: DBLongTransaction fires
  promql_expr_test:
  - eval_time: 5m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLongTransaction",alertstate="firing"})
- input_series:
  - series: db_server_transaction_open_age_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 0+50x10
  interval: 1m
  name: DBLongTransaction keeps quiet
  promql_expr_test:
  - eval_time: 5m
    expr: count(ALERTS{alertname="DBLongTransaction",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 54+0x600
  - series: db_server_requests_in_flight{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 5+0x600
  interval: 1m
  name: DBNoTraffic fires
  promql_expr_test:
  - eval_time: 50m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBNoTraffic",alertstate="firing"})
- input_series:
  - series: db_server_connections{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 5+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 54+0x600
  - series: db_server_requests_in_flight{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 0+0x600
  interval: 1m
  name: DBNoTraffic keeps quiet
  promql_expr_test:
  - eval_time: 50m
    expr: count(ALERTS{alertname="DBNoTraffic",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+6000x30 180030+30x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+6000x30 180030+30x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+6000x30 180030+30x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+6000x30 180030+30x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+6000x30 180030+30x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+18x30 540.09+0.09x600
  - series: db_server_requests_in_flight{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 5+0x600
  interval: 1m
  name: DBNoTraffic fires
  promql_expr_test:
  - eval_time: 50m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBNoTraffic",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+120x30 3630+30x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+120x30 3630+30x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+120x30 3630+30x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+120x30 3630+30x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+120x30 3630+30x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+0.36x30 10.889999999999999+0.09x600
  - series: db_server_requests_in_flight{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 5+0x600
  interval: 1m
  name: DBNoTraffic keeps quiet
  promql_expr_test:
  - eval_time: 50m
    expr: count(ALERTS{alertname="DBNoTraffic",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 54+0x600
  - series: db_server_requests_in_flight{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 2+0x600
  interval: 1m
  name: DBNoTraffic fires
  promql_expr_test:
  - eval_time: 50m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBNoTraffic",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18000+0x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 54+0x600
  - series: db_server_requests_in_flight{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 1+0x600
  interval: 1m
  name: DBNoTraffic keeps quiet
  promql_expr_test:
  - eval_time: 50m
    expr: count(ALERTS{alertname="DBNoTraffic",alertstate="firing"})
- input_series:
  - series: db_server_logins_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",result="failed"}
    values: 0+10x600
  interval: 1m
  name: DBLoginFailures fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBLoginFailures",alertstate="firing"})
- input_series:
  - series: db_server_logins_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",result="failed"}
    values: 0+1x600
  - series: db_server_logins_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",result="ok"}
    values: 0+100x600
  interval: 1m
  name: DBLoginFailures keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBLoginFailures",alertstate="firing"})
- input_series:
  - series: db_slow_queries_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 0+1x480 600+120x600
  interval: 1m
  name: DBSlowQueryBurst fires
  promql_expr_test:
  - eval_time: 500m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBSlowQueryBurst",alertstate="firing"})
- input_series:
  - series: db_slow_queries_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 0+120x600
  interval: 1m
  name: DBSlowQueryBurst keeps quiet
  promql_expr_test:
  - eval_time: 500m
    expr: count(ALERTS{alertname="DBSlowQueryBurst",alertstate="firing"})
- input_series:
  - series: db_slow_queries_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 0+1x480 600+120x600
  interval: 1m
  name: DBSlowQueryBurst fires
  promql_expr_test:
  - eval_time: 500m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBSlowQueryBurst",alertstate="firing"})
- input_series:
  - series: db_slow_queries_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: _x440 0+120x100
  interval: 1m
  name: DBSlowQueryBurst keeps quiet
  promql_expr_test:
  - eval_time: 500m
    expr: count(ALERTS{alertname="DBSlowQueryBurst",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+0x30 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+0x30 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+120x30 3720+120x600
  - series: db_server_response_blocked_seconds_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select"}
    values: 0+100x600
  interval: 1m
  name: DBResponseBlocked fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBResponseBlocked",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+0x30 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+0x30 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+120x30 3720+120x600
  - series: db_server_response_blocked_seconds_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select"}
    values: 0+30x600
  interval: 1m
  name: DBResponseBlocked keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBResponseBlocked",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+0x30 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+0x30 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+120x30 3720+120x600
  - series: db_server_response_blocked_seconds_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select"}
    values: 0+100x600
  interval: 1m
  name: DBResponseBlocked fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBResponseBlocked",alertstate="firing"})
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="+Inf"}
    values: 0+0x0 300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.005"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.1"}
    values: 0+0x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy",le="0.25"}
    values: 0+0x0 300+300x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy"}
    values: 0+0x0 300+300x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+1.8x30 55.8+1.8x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",error_type="",db_operation_name="copy"}
    values: 0+0x0 60+60x600
  - series: db_server_response_blocked_seconds_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="copy"}
    values: 0+50x600
  - series: db_server_response_blocked_seconds_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select"}
    values: 0+0.1x600
  interval: 1m
  name: DBResponseBlocked keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBResponseBlocked",alertstate="firing"})
- input_series:
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="+Inf"}
    values: 0+600x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.01"}
    values: 0+500x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.05"}
    values: 0+600x600
  - series: mooring_instance_fsync_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+600x600
  - series: mooring_instance_fsync_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+1x600
  interval: 1m
  name: DBFsyncSlow fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBFsyncSlow",alertstate="firing"})
- input_series:
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="+Inf"}
    values: 0+601x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.01"}
    values: 0+600x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.05"}
    values: 0+601x600
  - series: mooring_instance_fsync_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+601x600
  - series: mooring_instance_fsync_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+1x600
  interval: 1m
  name: DBFsyncSlow keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBFsyncSlow",alertstate="firing"})
- input_series:
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="+Inf"}
    values: 0+20x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.01"}
    values: 0+0x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.05"}
    values: 0+20x600
  - series: mooring_instance_fsync_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+20x600
  - series: mooring_instance_fsync_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+40x600
  interval: 1m
  name: DBFsyncSlow fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBFsyncSlow",alertstate="firing"})
- input_series:
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="+Inf"}
    values: 0+20x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.01"}
    values: 0+0x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.05"}
    values: 0+20x600
  - series: mooring_instance_fsync_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+20x600
  - series: mooring_instance_fsync_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+1x600
  interval: 1m
  name: DBFsyncSlow keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBFsyncSlow",alertstate="firing"})
- input_series:
  - series: mooring_instance_directory_available_bytes{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",directory="data"}
    values: 1400-1x600
  - series: mooring_instance_directory_size_bytes{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",directory="data"}
    values: 10000+0x600
  interval: 1m
  name: DBDiskSpace fires
  promql_expr_test:
  - eval_time: 400m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDiskSpace",alertstate="firing"})
- input_series:
  - series: mooring_instance_directory_available_bytes{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",directory="data"}
    values: 1040-0.1x600
  - series: mooring_instance_directory_size_bytes{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",directory="data"}
    values: 10000+0x600
  interval: 1m
  name: DBDiskSpace keeps quiet
  promql_expr_test:
  - eval_time: 400m
    expr: count(ALERTS{alertname="DBDiskSpace",alertstate="firing"})
- input_series:
  - series: mooring_instance_directory_available_bytes{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",directory="data"}
    values: 400+0x600
  - series: mooring_instance_directory_size_bytes{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",directory="data"}
    values: 10000+0x600
  interval: 1m
  name: DBDiskNearlyFull fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDiskNearlyFull",alertstate="firing"})
- input_series:
  - series: mooring_instance_directory_available_bytes{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",directory="data"}
    values: 600+0x600
  - series: mooring_instance_directory_size_bytes{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",directory="data"}
    values: 10000+0x600
  interval: 1m
  name: DBDiskNearlyFull keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBDiskNearlyFull",alertstate="firing"})
- input_series:
  - series: container_cpu_cfs_periods_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",job="mooring-agent"}
    values: 0+600x600
  - series: container_cpu_cfs_throttled_periods_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",job="mooring-agent"}
    values: 0+300x600
  interval: 1m
  name: DBThrottled fires
  promql_expr_test:
  - eval_time: 60m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBThrottled",alertstate="firing"})
- input_series:
  - series: container_cpu_cfs_periods_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",job="cadvisor"}
    values: 0+600x600
  - series: container_cpu_cfs_periods_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",job="mooring-agent"}
    values: 0+600x600
  - series: container_cpu_cfs_throttled_periods_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",job="cadvisor"}
    values: 0+300x600
  - series: container_cpu_cfs_throttled_periods_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",job="mooring-agent"}
    values: 0+60x600
  interval: 1m
  name: DBThrottled keeps quiet
  promql_expr_test:
  - eval_time: 60m
    expr: count(ALERTS{alertname="DBThrottled",alertstate="firing"})
- input_series:
  - series: mooring_instance_oom_kills_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0x25 1x100
  interval: 1m
  name: DBOOMKilled fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBOOMKilled",alertstate="firing"})
- input_series:
  - series: mooring_instance_oom_kills_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0x5 1x100
  interval: 1m
  name: DBOOMKilled keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBOOMKilled",alertstate="firing"})
- input_series:
  - series: mooring_instance_oom_kills_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  - series: mooring_instance_pod_oom_kills_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0x25 1x100
  interval: 1m
  name: DBOOMKilled fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBOOMKilled",alertstate="firing"})
- input_series:
  - series: mooring_instance_oom_kills_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  - series: mooring_instance_pod_oom_kills_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0x5 1x100
  interval: 1m
  name: DBOOMKilled keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBOOMKilled",alertstate="firing"})
- input_series:
  - series: mooring_instance_placement_error{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1+0x600
  interval: 1m
  name: DBNotPlaced fires
  promql_expr_test:
  - eval_time: 40m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBNotPlaced",alertstate="firing"})
- input_series:
  - series: mooring_instance_placement_error{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x20 0x100
  interval: 1m
  name: DBNotPlaced keeps quiet
  promql_expr_test:
  - eval_time: 40m
    expr: count(ALERTS{alertname="DBNotPlaced",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cgroup_version="2"}
    values: 1+0x600
  - series: mooring_instance_numa_local_ratio{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0.7+0x600
  interval: 1m
  name: DBMemoryRemote fires
  promql_expr_test:
  - eval_time: 40m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBMemoryRemote",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cgroup_version="2"}
    values: 1+0x600
  - series: mooring_instance_numa_local_ratio{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0.9+0x600
  interval: 1m
  name: DBMemoryRemote keeps quiet
  promql_expr_test:
  - eval_time: 40m
    expr: count(ALERTS{alertname="DBMemoryRemote",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cgroup_version="2"}
    values: 1+0x600
  - series: mooring_instance_numa_local_ratio{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  interval: 1m
  name: DBMemoryRemote fires
  promql_expr_test:
  - eval_time: 40m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBMemoryRemote",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cgroup_version="1"}
    values: 1+0x600
  - series: mooring_instance_numa_local_ratio{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0.7+0x600
  interval: 1m
  name: DBMemoryRemote keeps quiet
  promql_expr_test:
  - eval_time: 40m
    expr: count(ALERTS{alertname="DBMemoryRemote",alertstate="firing"})
- input_series:
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x3 0x20
  interval: 1m
  name: DBDown fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x8 0x20
  interval: 1m
  name: DBDown keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1 1 1 stale
  - series: mooring_declared_instance_found{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x3 0x20
  interval: 1m
  name: DBDown fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1 1 1 stale
  - series: mooring_declared_instance_found{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x8 0x20
  interval: 1m
  name: DBDown keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: mooring_declared_instance_found{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x40 0x80
  interval: 1m
  name: DBDown fires
  promql_expr_test:
  - eval_time: 80m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: mooring_declared_instance_found{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: "0x120"
  interval: 1m
  name: DBDown keeps quiet
  promql_expr_test:
  - eval_time: 80m
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0 0 1 0x20
  interval: 1m
  name: DBDown fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: "0x120"
  interval: 1m
  name: DBDown keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_active_probe_failures_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",probe="read",reason="starting"}
    values: _x5 1+2x40
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="replica"}
    values: 1+0x600
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x5 0x40
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBDown fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_active_probe_failures_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",probe="read",reason="starting"}
    values: _x5 1+2x40
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1+0x600
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x5 0x40
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBDown keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1x5 stale
  - series: mooring_declared_instance_found{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x5 0x40
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1x5 stale
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBDown fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1+0x600
  - series: mooring_declared_instance_found{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x5 0x40
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1x5 stale
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBDown keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{instance="/system.slice/redis.service",node="n1",source="standalone"}
    values: 1x45 stale
  - series: mooring_snapshot_present{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 1+0x600
  interval: 1m
  name: DBDown fires
  promql_expr_test:
  - eval_time: 55m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{instance="/system.slice/docker-1f.scope",node="n1",source="standalone"}
    values: 1x45 stale
  - series: mooring_instance_info{instance="/system.slice/redis.service",node="n1",source="standalone"}
    values: 1x45 stale
  - series: mooring_snapshot_present{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 1x45 0x20
  interval: 1m
  name: DBDown keeps quiet
  promql_expr_test:
  - eval_time: 55m
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{instance="/system.slice/redis.service",node="n1",source="standalone"}
    values: 1x45 stale
  - series: mooring_snapshot_present{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 1+0x600
  interval: 1m
  name: DBDown fires
  promql_expr_test:
  - eval_time: 55m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{instance="/system.slice/redis.service",node="n1",source="standalone"}
    values: _x40 1x5 stale
  - series: mooring_snapshot_present{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 1+0x600
  interval: 1m
  name: DBDown keeps quiet
  promql_expr_test:
  - eval_time: 55m
    expr: count(ALERTS{alertname="DBDown",alertstate="firing"})
- input_series:
  - series: mooring_declared_instance_found{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: "0x120"
  interval: 1m
  name: DBNotServing fires
  promql_expr_test:
  - eval_time: 40m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBNotServing",alertstate="firing"})
- input_series:
  - series: mooring_declared_instance_found{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0x25 1x120
  interval: 1m
  name: DBNotServing keeps quiet
  promql_expr_test:
  - eval_time: 40m
    expr: count(ALERTS{alertname="DBNotServing",alertstate="firing"})
- input_series:
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: "0x120"
  interval: 1m
  name: DBNotServing fires
  promql_expr_test:
  - eval_time: 40m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBNotServing",alertstate="firing"})
- input_series:
  - series: db_up{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0x25 1x120
  interval: 1m
  name: DBNotServing keeps quiet
  promql_expr_test:
  - eval_time: 40m
    expr: count(ALERTS{alertname="DBNotServing",alertstate="firing"})
- input_series:
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1 1 1 stale _ 1 1 stale _ 1 1 1 1 1
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="replica"}
    values: _ _ _ 1 1 stale _ 1 1 stale
  interval: 1m
  name: DBRoleFlapping fires
  promql_expr_test:
  - eval_time: 12m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBRoleFlapping",alertstate="firing"})
- input_series:
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1 1 1 stale
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="replica"}
    values: _ _ _ 1x20
  interval: 1m
  name: DBRoleFlapping keeps quiet
  promql_expr_test:
  - eval_time: 12m
    expr: count(ALERTS{alertname="DBRoleFlapping",alertstate="firing"})
- input_series:
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1+0x600
  - series: db_role{namespace="db",node="n1",pod="b",container="pg",instance="b",role="primary"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="b",container="pg",instance="b",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBTwoPrimaries fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBTwoPrimaries",alertstate="firing"})
- input_series:
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1+0x600
  - series: db_role{namespace="db",node="n1",pod="b",container="pg",instance="b",role="primary"}
    values: 1+0x600
  - series: db_role{namespace="db",node="n1",pod="c",container="pg",instance="c",role="primary"}
    values: 1+0x600
  - series: db_role{namespace="db",node="n1",pod="d",container="pg",instance="d",role="primary"}
    values: 1+0x600
  - series: db_role{namespace="db",node="n1",pod="e",container="pg",instance="e",role="replica"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="b",container="pg",instance="b",cluster="stock"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="c",container="pg",instance="c",cluster=""}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="d",container="pg",instance="d",cluster=""}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="e",container="pg",instance="e",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBTwoPrimaries keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="DBTwoPrimaries",alertstate="firing"})
- input_series:
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1+0x600
  - series: db_role{namespace="db",node="n1",pod="b",container="pg",instance="b",role="primary"}
    values: _x62 1x60
  - series: db_role{namespace="db",node="n1",pod="b",container="pg",instance="b",role="replica"}
    values: 1x60 stale
  - series: db_role{namespace="db",node="n1",pod="c",container="pg",instance="c",role="primary"}
    values: _x62 1x60
  - series: db_role{namespace="db",node="n1",pod="c",container="pg",instance="c",role="replica"}
    values: 1x60 stale
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="b",container="pg",instance="b",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="c",container="pg",instance="c",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBTwoPrimaries fires
  promql_expr_test:
  - eval_time: 70m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBTwoPrimaries",alertstate="firing"})
- input_series:
  - series: db_role{namespace="db",node="n1",pod="a",container="pg",instance="a",role="primary"}
    values: 1+0x600
  - series: db_role{namespace="db",node="n1",pod="b",container="pg",instance="b",role="primary"}
    values: 1+0x600
  - series: db_role{namespace="db",node="n1",pod="c",container="pg",instance="c",role="primary"}
    values: 1x60 stale
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="b",container="pg",instance="b",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="c",container="pg",instance="c",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBTwoPrimaries keeps quiet
  promql_expr_test:
  - eval_time: 70m
    expr: count(ALERTS{alertname="DBTwoPrimaries",alertstate="firing"})
- input_series:
  - series: db_active_probe_success{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",probe="write"}
    values: 0+0x600
  interval: 1m
  name: DBWriteProbeFailing fires
  promql_expr_test:
  - eval_time: 15m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBWriteProbeFailing",alertstate="firing"})
- input_series:
  - series: db_active_probe_success{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",probe="write"}
    values: 0+0x600
  - series: db_read_only{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1+0x600
  interval: 1m
  name: DBWriteProbeFailing keeps quiet
  promql_expr_test:
  - eval_time: 15m
    expr: count(ALERTS{alertname="DBWriteProbeFailing",alertstate="firing"})
- input_series:
  - series: db_active_probe_success{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",probe="write"}
    values: 0+0x600
  interval: 1m
  name: DBWriteProbeFailing fires
  promql_expr_test:
  - eval_time: 15m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBWriteProbeFailing",alertstate="firing"})
- input_series:
  - series: db_active_probe_success{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",probe="write"}
    values: 1+0x600
  - series: db_read_only{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  interval: 1m
  name: DBWriteProbeFailing keeps quiet
  promql_expr_test:
  - eval_time: 15m
    expr: count(ALERTS{alertname="DBWriteProbeFailing",alertstate="firing"})
- input_series:
  - series: db_active_probe_stopped{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1+0x600
  interval: 1m
  name: DBProbeLoginStopped fires
  promql_expr_test:
  - eval_time: 5m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBProbeLoginStopped",alertstate="firing"})
- input_series:
  - series: db_active_probe_stopped{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  interval: 1m
  name: DBProbeLoginStopped keeps quiet
  promql_expr_test:
  - eval_time: 5m
    expr: count(ALERTS{alertname="DBProbeLoginStopped",alertstate="firing"})
- input_series:
  - series: db_replication_running{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  interval: 1m
  name: DBReplicationStopped fires
  promql_expr_test:
  - eval_time: 6m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBReplicationStopped",alertstate="firing"})
- input_series:
  - series: db_replication_running{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 1x1 0x4 1x20
  interval: 1m
  name: DBReplicationStopped keeps quiet
  promql_expr_test:
  - eval_time: 6m
    expr: count(ALERTS{alertname="DBReplicationStopped",alertstate="firing"})
- input_series:
  - series: db_replication_lag_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 60+0x600
  interval: 1m
  name: DBReplicationLag fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBReplicationLag",alertstate="firing"})
- input_series:
  - series: db_heartbeat_age_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 11+0x600
  - series: db_heartbeat_period_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 10+0x600
  - series: db_replication_lag_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 60x4 1x100
  interval: 1m
  name: DBReplicationLag keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBReplicationLag",alertstate="firing"})
- input_series:
  - series: db_active_probe_success{namespace="db",node="n1",pod="a",container="pg",instance="a",probe="write"}
    values: 1+0x600
  - series: db_heartbeat_age_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 60+0x600
  - series: db_heartbeat_period_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 10+0x600
  - series: db_replication_lag_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBReplicationLag fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBReplicationLag",alertstate="firing"})
- input_series:
  - series: db_active_probe_success{namespace="db",node="n1",pod="a",container="pg",instance="a",probe="write"}
    values: 1+0x600
  - series: db_heartbeat_age_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 3000+0x600
  - series: db_heartbeat_period_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 3600+0x600
  - series: db_replication_lag_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBReplicationLag keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBReplicationLag",alertstate="firing"})
- input_series:
  - series: db_active_probe_success{namespace="db",node="n1",pod="a",container="pg",instance="a",probe="write"}
    values: 1+0x600
  - series: db_heartbeat_age_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 60+0x600
  - series: db_heartbeat_period_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 10+0x600
  - series: db_replication_lag_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBReplicationLag fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBReplicationLag",alertstate="firing"})
- input_series:
  - series: db_active_probe_success{namespace="db",node="n1",pod="a",container="pg",instance="a",probe="write"}
    values: 0+0x600
  - series: db_heartbeat_age_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 60+0x600
  - series: db_heartbeat_period_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 10+0x600
  - series: db_replication_lag_seconds{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+0x600
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1+0x600
  - series: mooring_instance_info{namespace="db",node="n1",pod="a",container="pg",instance="a",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: DBReplicationLag keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBReplicationLag",alertstate="firing"})
- input_series:
  - series: db_probe_lost_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",reason="connections_full"}
    values: 0+5x600
  interval: 1m
  name: DBProbeEventsLost fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBProbeEventsLost",alertstate="firing"})
- input_series:
  - series: db_probe_lost_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",reason="texts"}
    values: 0+5x600
  interval: 1m
  name: DBProbeEventsLost keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBProbeEventsLost",alertstate="firing"})
- input_series:
  - series: db_probe_lost_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",reason="audit"}
    values: 0+5x600
  interval: 1m
  name: DBAuditIncomplete fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBAuditIncomplete",alertstate="firing"})
- input_series:
  - series: db_probe_lost_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",reason="budget"}
    values: 0+5x600
  interval: 1m
  name: DBAuditIncomplete keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="DBAuditIncomplete",alertstate="firing"})
- input_series:
  - series: db_probe_seen_bytes_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+1000x30 30950+950x600
  - series: db_probe_socket_bytes_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+1000x600
  interval: 1m
  name: DBProbeCoverageLow fires
  promql_expr_test:
  - eval_time: 60m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBProbeCoverageLow",alertstate="firing"})
- input_series:
  - series: db_probe_seen_bytes_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+500x30 16000+1000x600
  - series: db_probe_socket_bytes_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+1000x600
  interval: 1m
  name: DBProbeCoverageLow keeps quiet
  promql_expr_test:
  - eval_time: 60m
    expr: count(ALERTS{alertname="DBProbeCoverageLow",alertstate="firing"})
- input_series:
  - series: db_probe_map_capacity{instance="10.0.0.1:9750",job="mooring-agent",node="n1",map="connections"}
    values: 1000+0x600
  - series: db_probe_map_entries{instance="10.0.0.1:9750",job="mooring-agent",node="n1",map="connections"}
    values: 900+0x600
  interval: 1m
  name: DBProbeMapNearFull fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBProbeMapNearFull",alertstate="firing"})
- input_series:
  - series: db_probe_map_capacity{instance="10.0.0.1:9750",job="mooring-agent",node="n1",map="connections"}
    values: 1000+0x600
  - series: db_probe_map_entries{instance="10.0.0.1:9750",job="mooring-agent",node="n1",map="connections"}
    values: 700+0x600
  interval: 1m
  name: DBProbeMapNearFull keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBProbeMapNearFull",alertstate="firing"})
- input_series:
  - series: db_probe_mode{instance="10.0.0.1:9750",job="mooring-agent",node="n1",mode="off"}
    values: 1+0x600
  interval: 1m
  name: DBProbeUnsupported fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBProbeUnsupported",alertstate="firing"})
- input_series:
  - series: db_probe_mode{instance="10.0.0.1:9750",job="mooring-agent",node="n1",mode="tracepoint"}
    values: 1+0x600
  interval: 1m
  name: DBProbeUnsupported keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="DBProbeUnsupported",alertstate="firing"})
- input_series:
  - series: db_probe_program_run_seconds_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",program="recv"}
    values: 0+12x600
  - series: process_cpu_seconds_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0+12x600
  interval: 1m
  name: DBProbeOverheadHigh fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="DBProbeOverheadHigh",alertstate="firing"})
- input_series:
  - series: db_probe_program_run_seconds_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",program="recv"}
    values: 0+3x600
  - series: process_cpu_seconds_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0+12x600
  interval: 1m
  name: DBProbeOverheadHigh keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="DBProbeOverheadHigh",alertstate="firing"})
- input_series:
  - series: mooring_fault_stuck{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",kind="freeze"}
    values: 1+0x600
  interval: 1m
  name: MooringFaultStuck fires
  promql_expr_test:
  - eval_time: 5m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringFaultStuck",alertstate="firing"})
- input_series:
  - series: mooring_fault_stuck{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",kind="freeze"}
    values: 0+0x600
  interval: 1m
  name: MooringFaultStuck keeps quiet
  promql_expr_test:
  - eval_time: 5m
    expr: count(ALERTS{alertname="MooringFaultStuck",alertstate="firing"})
- input_series:
  - series: mooring_journal_damaged{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 1+0x600
  interval: 1m
  name: MooringJournalDamaged fires
  promql_expr_test:
  - eval_time: 5m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringJournalDamaged",alertstate="firing"})
- input_series:
  - series: mooring_journal_damaged{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0+0x600
  interval: 1m
  name: MooringJournalDamaged keeps quiet
  promql_expr_test:
  - eval_time: 5m
    expr: count(ALERTS{alertname="MooringJournalDamaged",alertstate="firing"})
- input_series:
  - series: mooring_snapshot_age_seconds{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 1 1 31 stale 1x20
  interval: 1m
  name: MooringAgentStuck fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringAgentStuck",alertstate="firing"})
- input_series:
  - series: mooring_snapshot_age_seconds{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 1 29 1 29 1 29 1 29 1 29 1 29
  interval: 1m
  name: MooringAgentStuck keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="MooringAgentStuck",alertstate="firing"})
- input_series:
  - series: mooring_snapshot_present{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0+0x600
  interval: 1m
  name: MooringAgentStuck fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringAgentStuck",alertstate="firing"})
- input_series:
  - series: mooring_snapshot_present{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0x3 1x20
  interval: 1m
  name: MooringAgentStuck keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="MooringAgentStuck",alertstate="firing"})
- input_series:
  - series: up{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0+0x600
  interval: 1m
  name: MooringAgentDown fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringAgentDown",alertstate="firing"})
- input_series:
  - series: up{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0x4 1x20
  interval: 1m
  name: MooringAgentDown keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="MooringAgentDown",alertstate="firing"})
- input_series:
  - series: mooring_exporter_success{instance="10.0.0.1:9750",job="mooring-agent",node="n1",family="statements"}
    values: 0+0x600
  interval: 1m
  name: MooringExporterIncomplete fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringExporterIncomplete",alertstate="firing"})
- input_series:
  - series: mooring_exporter_success{instance="10.0.0.1:9750",job="mooring-agent",node="n1",family="statements"}
    values: 0x5 1x20
  interval: 1m
  name: MooringExporterIncomplete keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="MooringExporterIncomplete",alertstate="firing"})
- input_series:
  - series: mooring_collector_success{instance="10.0.0.1:9750",job="mooring-agent",node="n1",collector="records"}
    values: 0+0x600
  interval: 1m
  name: MooringSourceFailing fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringSourceFailing",alertstate="firing"})
- input_series:
  - series: mooring_collector_success{instance="10.0.0.1:9750",job="mooring-agent",node="n1",collector="records"}
    values: 0x5 1x20
  interval: 1m
  name: MooringSourceFailing keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="MooringSourceFailing",alertstate="firing"})
- input_series:
  - series: mooring_collector_success{instance="10.0.0.1:9750",job="mooring-agent",node="n1",collector="statements"}
    values: 0+0x600
  interval: 1m
  name: MooringSourceFailing fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringSourceFailing",alertstate="firing"})
- input_series:
  - series: mooring_collector_success{instance="10.0.0.1:9750",job="mooring-agent",node="n1",collector="api-server"}
    values: 0+0x600
  interval: 1m
  name: MooringSourceFailing keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="MooringSourceFailing",alertstate="firing"})
- input_series:
  - series: mooring_collector_success{collector="api-server",instance="10.0.0.2:9750",job="mooring-agent",node="n2"}
    values: 0+0x600
  - series: mooring_collector_success{instance="10.0.0.1:9750",job="mooring-agent",node="n1",collector="api-server"}
    values: 0+0x600
  interval: 1m
  name: MooringAPIServerUnreachable fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringAPIServerUnreachable",alertstate="firing"})
- input_series:
  - series: mooring_collector_success{instance="10.0.0.1:9750",job="mooring-agent",node="n1",collector="records"}
    values: 0+0x600
  interval: 1m
  name: MooringAPIServerUnreachable keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="MooringAPIServerUnreachable",alertstate="firing"})
- input_series:
  - series: mooring_event_bugs_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0x20 1x20
  interval: 1m
  name: MooringEventBug fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringEventBug",alertstate="firing"})
- input_series:
  - series: mooring_event_bugs_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0x5 1x40
  interval: 1m
  name: MooringEventBug keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="MooringEventBug",alertstate="firing"})
- input_series:
  - series: mooring_resizes_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",phase="Failed"}
    values: 0x20 1x20
  interval: 1m
  name: MooringAgentResizeFailed fires
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringAgentResizeFailed",alertstate="firing"})
- input_series:
  - series: mooring_resizes_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",phase="RolledBack"}
    values: 0x20 1x20
  interval: 1m
  name: MooringAgentResizeFailed keeps quiet
  promql_expr_test:
  - eval_time: 30m
    expr: count(ALERTS{alertname="MooringAgentResizeFailed",alertstate="firing"})
- input_series:
  - series: mooring_records_lost_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",reason="sink_failed"}
    values: 0+1x600
  interval: 1m
  name: MooringRecordsLost fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringRecordsLost",alertstate="firing"})
- input_series:
  - series: mooring_records_lost_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",reason="subscriber"}
    values: 0+1x600
  interval: 1m
  name: MooringRecordsLost keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="MooringRecordsLost",alertstate="firing"})
- input_series:
  - series: mooring_controller_leader{job="mooring-controller",instance="c"}
    values: 0+0x600
  - series: mooring_controller_leader{job="mooring-controller",instance="d"}
    values: 0+0x600
  interval: 1m
  name: MooringControllerDown fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringControllerDown",alertstate="firing"})
- input_series:
  - series: mooring_controller_leader{job="mooring-controller",instance="c"}
    values: 0+0x600
  - series: mooring_controller_leader{job="mooring-controller",instance="d"}
    values: 1+0x600
  interval: 1m
  name: MooringControllerDown keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="MooringControllerDown",alertstate="firing"})
- input_series:
  - series: up{job="mooring-controller",instance="c"}
    values: 0+0x600
  interval: 1m
  name: MooringControllerDown fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringControllerDown",alertstate="firing"})
- input_series:
  - series: mooring_controller_leader{job="mooring-controller",instance="c"}
    values: 1+0x600
  interval: 1m
  name: MooringControllerDown keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="MooringControllerDown",alertstate="firing"})
- input_series:
  - series: mooring_certificate_expiration_timestamp_seconds{instance="c",job="j"}
    values: 1.728e+06+0x600
  - series: mooring_certificate_expiration_timestamp_seconds{instance="d",job="j"}
    values: 7.776e+06+0x600
  interval: 1m
  name: MooringCertificateExpires fires
  promql_expr_test:
  - eval_time: 100m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringCertificateExpires",alertstate="firing"})
- input_series:
  - series: mooring_certificate_expiration_timestamp_seconds{instance="c",job="j"}
    values: 7776000x60 2505600x100
  interval: 1m
  name: MooringCertificateExpires keeps quiet
  promql_expr_test:
  - eval_time: 100m
    expr: count(ALERTS{alertname="MooringCertificateExpires",alertstate="firing"})
- input_series:
  - series: mooring_controller_certificate_expiration_timestamp_seconds{instance="c",job="j"}
    values: 1.728e+06+0x600
  interval: 1m
  name: MooringCertificateExpires fires
  promql_expr_test:
  - eval_time: 100m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringCertificateExpires",alertstate="firing"})
- input_series:
  - series: mooring_controller_certificate_expiration_timestamp_seconds{instance="c",job="j"}
    values: 2.6784e+06+0x600
  interval: 1m
  name: MooringCertificateExpires keeps quiet
  promql_expr_test:
  - eval_time: 100m
    expr: count(ALERTS{alertname="MooringCertificateExpires",alertstate="firing"})
- input_series:
  - series: mooring_controller_dead_instances{instance="c",namespace="db",policy="shop"}
    values: 1+0x600
  - series: mooring_controller_dead_instances{instance="d",namespace="db",policy="shop"}
    values: 1+0x600
  interval: 1m
  name: MooringInstanceDead fires
  promql_expr_test:
  - eval_time: 5m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringInstanceDead",alertstate="firing"})
- input_series:
  - series: mooring_controller_dead_instances{instance="c",namespace="db",policy="shop"}
    values: 0 0 0 0 1x20
  interval: 1m
  name: MooringInstanceDead keeps quiet
  promql_expr_test:
  - eval_time: 5m
    expr: count(ALERTS{alertname="MooringInstanceDead",alertstate="firing"})
- input_series:
  - series: mooring_controller_unconfirmed_deaths{instance="c",namespace="db",policy="shop"}
    values: 1+0x600
  - series: mooring_controller_unconfirmed_deaths{instance="d",namespace="db",policy="shop"}
    values: 1+0x600
  interval: 1m
  name: MooringInstanceMayBeDead fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringInstanceMayBeDead",alertstate="firing"})
- input_series:
  - series: mooring_controller_unconfirmed_deaths{instance="c",namespace="db",policy="shop"}
    values: 0x13 1x20
  interval: 1m
  name: MooringInstanceMayBeDead keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="MooringInstanceMayBeDead",alertstate="firing"})
- input_series:
  - series: mooring_controller_agents{instance="c",state="AgentStale"}
    values: 1x5 stale _x5 1x20
  - series: mooring_controller_agents{instance="c",state="AgentUnreachable"}
    values: _x5 1x6 stale
  - series: mooring_controller_agents{instance="c",state="connected"}
    values: 9+0x600
  interval: 1m
  name: MooringAgentsUnreachable fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringAgentsUnreachable",alertstate="firing"})
- input_series:
  - series: mooring_controller_agents{instance="c",state="connected"}
    values: 9+0x600
  interval: 1m
  name: MooringAgentsUnreachable keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="MooringAgentsUnreachable",alertstate="firing"})
- input_series:
  - series: mooring_agent_highest_epoch{instance="n1"}
    values: 7+0x600
  - series: mooring_agent_highest_epoch{instance="n2"}
    values: 9+0x600
  - series: mooring_controller_epoch{instance="c"}
    values: 7+0x600
  - series: mooring_controller_epoch{instance="d"}
    values: 0+0x600
  interval: 1m
  name: MooringControllerFenced fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringControllerFenced",alertstate="firing"})
- input_series:
  - series: mooring_agent_highest_epoch{instance="n1"}
    values: 9+0x600
  - series: mooring_agent_highest_epoch{instance="n2"}
    values: 0+0x600
  - series: mooring_controller_epoch{instance="c"}
    values: 9+0x600
  - series: mooring_controller_epoch{instance="d"}
    values: 0+0x600
  interval: 1m
  name: MooringControllerFenced keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="MooringControllerFenced",alertstate="firing"})
- input_series:
  - series: mooring_agent_highest_epoch{instance="n1"}
    values: 8+0x600
  - series: mooring_agent_highest_epoch{instance="n2"}
    values: 0+0x600
  - series: mooring_controller_epoch{instance="c"}
    values: 7+0x600
  - series: mooring_controller_epoch{instance="d"}
    values: 0+0x600
  interval: 1m
  name: MooringControllerFenced fires
  promql_expr_test:
  - eval_time: 10m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringControllerFenced",alertstate="firing"})
- input_series:
  - series: mooring_agent_highest_epoch{instance="n1"}
    values: 9+0x600
  - series: mooring_agent_highest_epoch{instance="n2"}
    values: 9+0x600
  - series: mooring_controller_epoch{instance="c"}
    values: 0+0x600
  - series: mooring_controller_epoch{instance="d"}
    values: 0+0x600
  interval: 1m
  name: MooringControllerFenced keeps quiet
  promql_expr_test:
  - eval_time: 10m
    expr: count(ALERTS{alertname="MooringControllerFenced",alertstate="firing"})
- input_series:
  - series: mooring_controller_resizes{instance="c",phase="Failed"}
    values: 1x90 2x60
  interval: 1m
  name: MooringResizeFailed fires
  promql_expr_test:
  - eval_time: 100m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringResizeFailed",alertstate="firing"})
- input_series:
  - series: mooring_controller_resizes{instance="c",phase="Failed"}
    values: 1+0x600
  interval: 1m
  name: MooringResizeFailed keeps quiet
  promql_expr_test:
  - eval_time: 100m
    expr: count(ALERTS{alertname="MooringResizeFailed",alertstate="firing"})
- input_series:
  - series: mooring_controller_resizes{instance="c",phase="Failed"}
    values: 0x90 1x60
  interval: 1m
  name: MooringResizeFailed fires
  promql_expr_test:
  - eval_time: 100m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringResizeFailed",alertstate="firing"})
- input_series:
  - series: mooring_controller_resizes{instance="c",phase="Failed"}
    values: 0x20 1x200
  interval: 1m
  name: MooringResizeFailed keeps quiet
  promql_expr_test:
  - eval_time: 100m
    expr: count(ALERTS{alertname="MooringResizeFailed",alertstate="firing"})
- input_series:
  - series: mooring_controller_lost_sizes{instance="c",namespace="db",policy="shop"}
    values: 1+0x600
  - series: mooring_controller_lost_sizes{instance="d",namespace="db",policy="shop"}
    values: 1+0x600
  interval: 1m
  name: MooringSizeLost fires
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{}'
      value: 1
    expr: count(ALERTS{alertname="MooringSizeLost",alertstate="firing"})
- input_series:
  - series: mooring_controller_lost_sizes{instance="c",namespace="db",policy="shop"}
    values: 1x9 _x20
  interval: 1m
  name: MooringSizeLost keeps quiet
  promql_expr_test:
  - eval_time: 20m
    expr: count(ALERTS{alertname="MooringSizeLost",alertstate="firing"})
- input_series:
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop",role="primary"}
    values: 1+0x600
  interval: 1m
  name: instance:mooring_cluster:info
  promql_expr_test:
  - eval_time: 5m
    exp_samples:
    - labels: '{cluster="db/shop",container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}'
      value: 1000
    expr: round(1000 * instance:mooring_cluster:info)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:mooring_cluster:info of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:mooring_cluster:info
- input_series:
  - series: mooring_instance_info{instance="/a.service"}
    values: 1+0x600
  interval: 1m
  name: instance:mooring_cluster:info
  promql_expr_test:
  - eval_time: 5m
    exp_samples:
    - labels: '{cluster="-",instance="/a.service"}'
      value: 1000
    expr: round(1000 * instance:mooring_cluster:info)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:mooring_cluster:info of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:mooring_cluster:info
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: instance:db_server_operations:rate1m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 10000
    expr: round(1000 * instance:db_server_operations:rate1m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_operations:rate1m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_operations:rate1m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="+Inf"}
    values: 0+200x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.005"}
    values: 0+200x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.1"}
    values: 0+200x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error",le="0.25"}
    values: 0+200x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error"}
    values: 0+200x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="error"}
    values: 0+0.6x600
  interval: 1m
  name: instance:db_server_operation_errors:ratio5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 250
    expr: round(1000 * instance:db_server_operation_errors:ratio5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_operation_errors:ratio5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_operation_errors:ratio5m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: instance:db_server_load:rate5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 1015
    expr: round(1000 * instance:db_server_load:rate5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_load:rate5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_load:rate5m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: instance:db_server_operation_duration:p50_5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 5
    expr: round(1000 * instance:db_server_operation_duration:p50_5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_operation_duration:p50_5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_operation_duration:p50_5m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: instance:db_server_operation_duration:p95_5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 235
    expr: round(1000 * instance:db_server_operation_duration:p95_5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_operation_duration:p95_5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_operation_duration:p95_5m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: instance:db_server_operation_duration:p99_5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 247
    expr: round(1000 * instance:db_server_operation_duration:p99_5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_operation_duration:p99_5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_operation_duration:p99_5m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: instance:db_server_operation_duration:p99_median1w
  promql_expr_test:
  - eval_time: 30m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 247
    expr: round(1000 * instance:db_server_operation_duration:p99_median1w)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_operation_duration:p99_median1w of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_operation_duration:p99_median1w
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  - series: db_server_operation_ttfb_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select"}
    values: 0+30.45x600
  interval: 1m
  name: instance:db_server_ttfb_share:ratio5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 500
    expr: round(1000 * instance:db_server_ttfb_share:ratio5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_ttfb_share:ratio5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_ttfb_share:ratio5m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  - series: db_server_response_blocked_seconds_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}
    values: 0+15.225x600
  interval: 1m
  name: instance:db_server_response_blocked_share:ratio5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 250
    expr: round(1000 * instance:db_server_response_blocked_share:ratio5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_server_response_blocked_share:ratio5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_server_response_blocked_share:ratio5m
- input_series:
  - series: db_query_digest_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",digest="00000000000000aa"}
    values: 0+60x600
  - series: db_query_digest_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",digest="00000000000000aa"}
    values: 0+120x600
  interval: 1m
  name: instance_digest:db_query_seconds:rate5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",digest="00000000000000aa"}'
      value: 2000
    expr: round(1000 * instance_digest:db_query_seconds:rate5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance_digest:db_query_seconds:rate5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance_digest:db_query_seconds:rate5m
- input_series:
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="+Inf"}
    values: 0+600x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.01"}
    values: 0+0x600
  - series: mooring_instance_fsync_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",le="0.05"}
    values: 0+600x600
  - series: mooring_instance_fsync_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+600x600
  - series: mooring_instance_fsync_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+1x600
  interval: 1m
  name: instance:mooring_fsync_duration:p99_5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}'
      value: 50
    expr: round(1000 * instance:mooring_fsync_duration:p99_5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:mooring_fsync_duration:p99_5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:mooring_fsync_duration:p99_5m
- input_series:
  - series: mooring_instance_block_io_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",operation="write",le="+Inf"}
    values: 0+600x600
  - series: mooring_instance_block_io_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",operation="write",le="0.01"}
    values: 0+0x600
  - series: mooring_instance_block_io_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",operation="write",le="0.05"}
    values: 0+600x600
  - series: mooring_instance_block_io_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",operation="write"}
    values: 0+600x600
  - series: mooring_instance_block_io_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",operation="write"}
    values: 0+1x600
  interval: 1m
  name: instance:mooring_block_io_duration:p99_5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",operation="write"}'
      value: 50
    expr: round(1000 * instance:mooring_block_io_duration:p99_5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:mooring_block_io_duration:p99_5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:mooring_block_io_duration:p99_5m
- input_series:
  - series: db_probe_seen_bytes_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+500x30 15950+950x600
  - series: db_probe_socket_bytes_total{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}
    values: 0+1000x600
  interval: 1m
  name: instance:db_probe_coverage:ratio5m
  promql_expr_test:
  - eval_time: 60m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}'
      value: 950
    expr: round(1000 * instance:db_probe_coverage:ratio5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_probe_coverage:ratio5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_probe_coverage:ratio5m
- input_series:
  - series: db_role{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",role="primary"}
    values: 1+0x600
  interval: 1m
  name: instance:db_role_primary:bool
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0"}'
      value: 1000
    expr: round(1000 * instance:db_role_primary:bool)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: instance:db_role_primary:bool of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: instance:db_role_primary:bool
- input_series:
  - series: db_role{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",role="primary"}
    values: 1+0x600
  - series: mooring_instance_info{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",cluster="shop"}
    values: 1+0x600
  interval: 1m
  name: cluster:db_role_primary:count
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{cluster="db/shop"}'
      value: 1000
    expr: round(1000 * cluster:db_role_primary:count)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: cluster:db_role_primary:count of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: cluster:db_role_primary:count
- input_series:
  - series: db_probe_program_run_seconds_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1",program="recv"}
    values: 0+3x600
  - series: process_cpu_seconds_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0+6x600
  interval: 1m
  name: node:db_probe_overhead_cores:rate5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{instance="10.0.0.1:9750",node="n1"}'
      value: 150
    expr: round(1000 * node:db_probe_overhead_cores:rate5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: node:db_probe_overhead_cores:rate5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: node:db_probe_overhead_cores:rate5m
- input_series:
  - series: process_cpu_seconds_total{instance="10.0.0.1:9750",job="mooring-agent",node="n1"}
    values: 0+6x600
  interval: 1m
  name: node:db_probe_overhead_cores:rate5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{instance="10.0.0.1:9750",node="n1"}'
      value: 100
    expr: round(1000 * node:db_probe_overhead_cores:rate5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: node:db_probe_overhead_cores:rate5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: node:db_probe_overhead_cores:rate5m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: db:slo_latency_good:ratio_rate5m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 500
    expr: round(1000 * db:slo_latency_good:ratio_rate5m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: db:slo_latency_good:ratio_rate5m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: db:slo_latency_good:ratio_rate5m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: db:slo_latency_good:ratio_rate30m
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 500
    expr: round(1000 * db:slo_latency_good:ratio_rate30m)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: db:slo_latency_good:ratio_rate30m of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: db:slo_latency_good:ratio_rate30m
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: db:slo_latency_good:ratio_rate1h
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 500
    expr: round(1000 * db:slo_latency_good:ratio_rate1h)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: db:slo_latency_good:ratio_rate1h of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: db:slo_latency_good:ratio_rate1h
- input_series:
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="+Inf"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.005"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.1"}
    values: 0+300x30 9300+300x600
  - series: db_server_operation_duration_seconds_bucket{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type="",le="0.25"}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_count{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+600x30 18600+600x600
  - series: db_server_operation_duration_seconds_sum{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql",db_operation_name="select",error_type=""}
    values: 0+60.9x30 1887.9+60.9x600
  interval: 1m
  name: db:slo_latency_good:ratio_rate6h
  promql_expr_test:
  - eval_time: 20m
    exp_samples:
    - labels: '{container="pg",instance="db/pg-0/pg",namespace="db",node="n1",pod="pg-0",db_system_name="postgresql"}'
      value: 500
    expr: round(1000 * db:slo_latency_good:ratio_rate6h)
- input_series:
  - series: unrelated
    values: "0x10"
  interval: 1m
  name: db:slo_latency_good:ratio_rate6h of nothing
  promql_expr_test:
  - eval_time: 5m
    expr: db:slo_latency_good:ratio_rate6h
