// Package journal is the write-ahead journal of a node's open operations. After a crash, the agent reads
// it to determine what to roll back. A record is on disk before Append returns, and the caller changes
// the node only after that.
//
// Records are opaque bytes stored under an ID. The journal keeps no history of closed records.
//
// # Format
//
// The journal is one append-only file, "journal", with one line per record:
//
//	0000002a 9f3c01d7 + "uid-1" "{\"id\":\"uid-1\"}"
//	00000009 17e9a2c4 - "uid-1"
//
// The first two fields are the length and the CRC-32C of the rest of the line, in hexadecimal. "+" opens
// or replaces the record with that ID, and "-" closes it. Strings use Go's ASCII quoting, so the file is
// readable with cat and a record never contains a newline.
//
// The file is rewritten (new file, fsync, rename, directory fsync) at Open, when it has grown, and after
// a failed fsync, which leaves its content on disk unknown.
//
// # Failure
//
// If Append or Done returns an error, the caller must not proceed. The state in memory is unchanged, and
// any partial write is removed before the next record is written.
//
// If the file is truncated or corrupted, Open keeps every line with a valid checksum and saves the file
// as "journal.damaged-TIME". Open succeeds, and Damage reports the problem. A corrupted "-" line reopens
// its record, so the rollback is repeated rather than lost.
//
// If the disk is full, Open still loads the records and continues with the old file. It also loads them from a
// read-only or stalled disk. The first write after the disk has recovered rewrites the file.
//
// # Concurrency
//
// A Journal is safe for concurrent use. Its methods block on fsync. Flocks on the file "lock" and on the
// directory restrict it to one process.
package journal
