// Package state defines the data model of one node: its instances, their usage and desired state, the
// active faults and the node's capabilities. The agent builds one Snapshot per tick. The exporter, the
// gRPC server and tests read it. The package also contains the table of supported engines
// (engine_table.go).
//
// The package stores nothing and has only simple helper methods. A published Snapshot is immutable, so
// any goroutine may read it at any time.
//
// To add data, define a field with its unit in the name or type. Set it in package daemon and read it in
// package exporter.
package state
