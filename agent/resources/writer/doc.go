// Package writer is the only path by which placement and resizing change control files.
//
// Writer provides the node lock, the instance locks, the executors and the rollback of interrupted
// changes. The packages placement, resize and admission also guard part of their own state with the node
// lock. A Tx represents that lock while it is held. The lock order is instance, node, and then the fault
// manager's lock.
//
// RuntimeSync passes changes on to the container runtime, and owns untold.json. Watcher and Conflict detect other
// processes that overwrite the same files.
package writer
