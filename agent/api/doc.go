// Package api is the group that has the types that the agent shares with the controller, the exporter and the CLI, and
// pure functions of them.
//
// It imports no other group. Start with package state for the snapshot, agentpb for the protocol, measure for measurements,
// and change for plans. The tests in cmd/imports_test.go keep state, I/O and the code of a single program out.
package api
