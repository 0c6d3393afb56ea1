// Package digest maintains the statement digests of each database instance. A digest groups statements
// that have the same normalized text. The package assigns the numbers under which the kernel counts
// digests, and selects the top digests to show.
//
// # Counting
//
// The kernel identifies a statement text by a hash, and counts the statement under the number that is
// mapped to this hash. It sends a text without a number to Table.Text once. The table computes the
// digest key, assigns a number to the key, and stores the mapping in the kernel. Statements that finish
// before the mapping exists arrive as records, which Table.Count counts. Table.Tick merges both counts.
//
// # The top list
//
// An instance shows the digests with the most total time (Server.Top, 100 by default), plus the twenty
// with the most errors and the twenty with the longest statement. Time and errors decay with a half-life
// of one hour, so the list reflects the current load. All remaining digests count as "other".
//
// A digest stays in the list for at least the Sticky period, because frequent changes produce fragmented
// time series. Only a digest that dominates a tick replaces the lightest one sooner. A recurring digest
// also replaces a lighter one with only a few calls, such as those with which a server's tools start.
// A digest that has stopped, as those of a migration do, yields to one that keeps running (stopped.go).
//
// A Prometheus scrape has fewer digests if the node has many instances (see MostShown).
//
// # Sums
//
// Each statement is added to exactly one digest: its own if that is shown at the time, otherwise
// "other". A digest counts from the time it enters the list (state.Digest.Since). When it leaves, its
// counts are discarded. Moving them to "other" would report the same load twice.
//
// As a result, the counters of a digest never decrease while it is shown, and those of "other" never
// decrease. Between two ticks, the increases of an instance's digests add up to its statements plus its
// batches. In this sum, a digest with a new Since starts at zero, and one that left the list adds
// nothing. Prometheus does not see Since, so package exporter first serves a new digest with zero
// values.
//
// # Batches
//
// If a server answers different pipelined statements together, each counts as an untimed call of its own
// digest. Their time, rows and errors count under a batch digest, whose key is derived from the set of
// its members. A text of several statements is its own batch digest (several.go).
//
// # Publishing
//
// In a text that is not valid SQL, what looks like a name can be a value. So a digest shows its whole text only after
// the server has accepted it, as a record or the kernel's counters prove. Until then, Evidence selects a part of it.
//
// Texts of one digest can differ in the accounts that they change, and in the tables of a part that normalization
// omits. If records need that detail, the kernel does not learn the text, and so sends it for each call (detail.go).
//
// # Limits
//
// An instance has at most maxNumbers digests. The capacity of the node follows demand. In a full table, an
// instance with less than an equal share takes digests from the largest. Otherwise
// digests that were idle for idleAfter are evicted. A key that is seen a second time can
// also replace a digest that was idle for replaceAfter, or a hidden one that has stopped.
//
// All remaining statements count as "other". For texts that were seen twice, the kernel does this
// without sending events. When the table has free capacity again, the kernel reports their next
// statements, so the most frequent ones get a digest. If such statements dominate a tick, the heaviest
// get a digest immediately (see promote).
//
// An evicted digest is recreated when its text arrives again. The text of a prepared statement arrives
// only once, so its digest is recreated at the next execution if it is still cached (see maxEvicted). The
// table stores only normalized texts of at most maxText bytes, never the raw input of Table.Text.
package digest
