// Package canary is a database client that measures write downtime, lost commits and split brain during an
// experiment. It runs as an ordinary pod, so that faults affect it as they affect applications.
//
// The canary talks only to the API server and the databases. It starts for a Pending experiment with spec.canary and
// owns status.canary: Writing lets the controller inject the fault, and Completed or Failed is final.
//
// In one experiment (run.go), the writer commits numbered writes through the Service and records them in the ledger,
// in a burst around the failover. The ledger also records a test login every second. The observer connects to each
// instance directly and records what it sees in the history. The results are computed from the ledger and the history
// after the writes have been read back. Each engine implements session.
package canary
