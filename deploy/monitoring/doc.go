// Package monitoring defines Mooring's Prometheus recording rules and alerts, and its Grafana
// dashboards. Files renders them. `make generate` writes the rule files and dashboards below this
// directory, the PrometheusRule in components/monitoring, and the copies in the Helm chart.
//
// Every expression supports classic and native histograms by joining both forms with "or". See sumRate,
// countRate and quantile.
//
// Each rule has promtool cases in cases_test.go, and the monitorcheck program runs each panel against a
// real agent. Every metric that they use must be in docs/reference/metrics.md.
//
// `make monitoring-test` runs the cases, and `make monitoring` the panels.
package monitoring
