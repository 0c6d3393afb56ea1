// Package daemon is the agent's top group. It connects the components, runs the tick that publishes one immutable
// snapshot, and serves gRPC. It may import every other group. Start with New in agent.go.
//
// A request flows from the server to a component, which plans changes and passes them to an executor (package change).
// No component calls back into this package.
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
// # Access
//
// The Unix socket belongs to root, who can call every method. access.go lists the methods that controllers can call.
// Config.Listen accepts only mutual TLS 1.3 with a certificate that a CA in ca.crt has signed for the DNS name
// Config.ControllerName. The files are reloaded when they change, and connections end after an hour, which limits the
// use of a withdrawn certificate. Missing or invalid certificates only keep controllers out.
//
// Each change from a controller carries its epoch. The agent saves the highest epoch before it applies the change,
// and rejects lower ones. Requests on the socket carry no epoch.
//
// # Concurrency
//
// Any goroutine can call Snapshot. The packages placement, resize and admission share one node lock,
// which serializes their decisions and guards part of their state. Package injector has its own lock.
//
// The lock order is instance, node (both in package writer) and then faults. No lock is held while
// memory migrates. The goroutines that renew the kernel leases of faults take none of these locks.
package daemon
