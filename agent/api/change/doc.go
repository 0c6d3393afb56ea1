// Package change defines reversible changes to a node, and the executor that applies, verifies and
// reverts them. Placement, resizing and fault injection are all expressed as lists of changes.
//
// A Change is plain data that includes the original state (its pre-image). A plan can therefore be
// printed, compared, journaled and reverted by a process that has only the journal. Each Class has a
// Handler, in the package that implements the mechanism.
//
// The package does not decide anything and does not touch the kernel itself.
//
// # Order
//
// Apply prepares every change, which saves the original state, and writes the operation durably to the
// journal before any handler applies a change. At the end, handlers that implement Verifier check their
// changes again. Undo reverts the changes in reverse order, verifies each and then closes the journal
// record.
//
// # Failure
//
// If a change fails or its handler panics, it is reverted together with the earlier changes. If that
// also fails, the operation stays open in the journal and the error wraps ErrOpen. Undo may be called
// again, and Recover retries at the next start. An operation therefore ends fully applied, fully
// reverted, or open in the journal.
//
// A failed journal write may still have reached the disk. Until the record is closed, the executor
// treats the operation as open and rejects other operations on the same targets. Otherwise, a later
// rollback of the old record would overwrite their changes.
//
// # Concurrency
//
// An Executor is safe for concurrent use. It runs one operation at a time, and its methods block on the
// handlers and the journal. Executors may share a journal if they are linked through the last argument
// of NewExecutor. Each then returns a HeldError for targets that another has claimed. Shared handlers
// must be safe for concurrent use.
//
// # Adding a class of change
//
// Add a Class, a field of Change for its data, and cases in String, target and check. Write a Handler in
// the package that implements the mechanism, and add it to the executor's table. Update survivesReboot
// if the change persists across a reboot.
package change
