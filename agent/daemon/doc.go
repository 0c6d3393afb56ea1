// Package daemon is the agent's top group. It connects the components, and runs the tick that publishes one immutable
// snapshot. It may import every other group. Start with New in agent.go.
//
// A request flows from package rpc to a component, which plans changes and passes them to an executor (package executor).
// Only the server calls back into this package, through api.go.
//
// The agent formats no metrics, and talks to the API server only through package discovery. It logs in to a database only
// with a login that the user has configured: for active probes, to resize a server's cache, and for the faults
// table-lock and query-burst. It signals or stops a database only as a fault.
//
// # Lifecycle
//
// Before anything else touches the node, New rolls back every operation that is still open in the journal. Run probes
// the node's capabilities and then ticks: it discovers instances every Config.Discover and reads counters every
// Config.Tick. A collector that fails leaves its error in the snapshot, and the others continue. At shutdown, faults
// end first.
//
// # Conflicts
//
// Limits and cpusets have one executor and faults have another. Each knows which files the other is changing, so a
// resize of a limit that a fault has lowered is rejected, and so is the reverse. If another process sets the limit
// during the fault, its value stays and the fault's result reports that.
//
// Where the API server serves pods/resize, the kubelet manages pod limits. Resize then requires ResizeOptions.Raw.
//
// # Concurrency
//
// Any goroutine can call Snapshot. The packages placement, resize and admission share one node lock,
// which serializes their decisions and guards part of their state. Package injector has its own lock.
//
// The lock order is instance, node (both in package writer) and then faults. No lock is held while
// memory migrates. The goroutines that renew the kernel leases of faults take none of these locks.
package daemon
