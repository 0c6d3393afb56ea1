// Package sqlmatch recognizes one statement in client traffic, so that a fault can target it.
//
// # Design
//
// Users specify a statement as dashboards and mooringctl top show it, with a question mark for each
// literal. Expression converts the statement and the protocol's framing to a regular expression over
// bytes. Compile converts that to a deterministic automaton. A BPF program runs the automaton over the
// start of each client segment, one step per byte, so it needs only a simple loop and no protocol
// parser. Match does the same in Go.
//
// As in package sqltext, matching ignores case outside quotes, whitespace, comments, literal values,
// list lengths, and the names of savepoints and cursors. A text with an ellipsis in the middle is
// rejected. Redis commands match by command and subcommand, and MongoDB commands by name and collection.
//
// A request must start at the start of a segment, which is true for clients that wait for each reply.
// Encrypted and compressed requests, and later requests of a pipeline, do not match. Executions of
// prepared statements contain no text; the statement probe identifies them by connection and name
// (bpf.Statements.Prepared).
package sqlmatch
