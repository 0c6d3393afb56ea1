// Package api is the group that has the types that the agent shares with the controller, the exporter and the CLI, and
// pure functions of them.
//
// It imports no other group. Start with package state for the snapshot, agentpb for the protocol, and change for plans.
package api
