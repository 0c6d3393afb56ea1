// Package exporter serves the agent's snapshot as Prometheus metrics, along with liveness and readiness
// endpoints.
//
// It does not read /proc, cgroup files or kernel maps. It serves the snapshot from the agent's last
// tick, so a scrape costs only the encoding and all its series are consistent. Between scrapes it keeps
// only what counters need to never decrease or lose an increase: the counts of ended faults, the choice of
// digests (selection.go) and the series that the compact set hides (compact.go).
//
// # Layout
//
// The metrics come in families, one file each (statements.go, resources.go,
// placement.go, ...). A family declares its metrics with name, type, labels
// and help, and a function that fills them from a snapshot. The table of all
// families is in families.go; docs/reference/metrics.md is generated from it.
//
// To add a metric, declare it in its family and set it in the family's collect
// function. To add a family, write its file and add one line to the table.
// Then run
//
//	go test ./exporter -run 'TestGolden|TestReferenceDocs' -update
//
// and review what changed in testdata/metrics.golden and the reference page.
//
// # Labels
//
// Labels have small, bounded sets of values, such as the node's instances, operations, fault kinds and
// capabilities. UIDs, PIDs, client addresses and error messages are never labels. Free text appears only
// in _info metrics, on one line and truncated to 256 bytes: capability details, the I/O timing mode, and
// the normalized text of each exported digest. selection.go limits the number of digests.
//
// # Concurrency
//
// All methods may be called from any goroutine. The Source must not block.
//
// # Cost
//
// Each scrape is built on request from the latest snapshot. Caching would not help, because Prometheus
// scrapes less often than the agent ticks. This package fills the client library's messages directly,
// because its registry validates and sorts every series on each scrape. Only process metrics use the
// registry; tests use it to validate the others. Consecutive series share their common labels.
//
// # Failure
//
// A family omits any series that it cannot export, and loses its remaining series if it panics. In both
// cases, the other families are served with status 200, mooring_exporter_success{family="..."} is 0, and
// the cause is logged once. Before the first snapshot, a scrape contains only metrics about the agent
// itself.
package exporter
