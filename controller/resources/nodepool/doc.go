// Package nodepool reconciles NodePools. Reconciler reports how full a pool's nodes are and starts the NUMA moves
// that their agents propose. Filter determines which nodes can accept a new instance. The package keeps no state
// outside the pools' status; package policy sends the thresholds to the agents.
//
// An agent decides when a move is possible, and the controller decides which move goes first. Many nodes share the
// same quiet hour, so only one node of a pool moves an instance at a time. If a whole node exceeds a yellow
// threshold, the status suggests pods to reschedule, but the controller never evicts one.
//
// Extender implements the extender protocol of kube-scheduler. It filters out the nodes that
// cannot accept a database instance, never chooses a node, and keeps no state. The scheduler
// configuration must mark the extender as ignorable, so that scheduling continues if the extender does
// not reply.
package nodepool
