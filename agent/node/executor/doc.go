// Package executor applies, verifies and reverts operations of package change. It does not decide anything, and touches the
// kernel only through handlers.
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
// of New. Each then returns a HeldError for targets that another has claimed. Shared handlers
// must be safe for concurrent use.
package executor
