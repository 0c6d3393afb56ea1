// Package daemon is the part of Mooring that runs once in a cluster. It reads the resources of mooring.dev,
// decides which instances they affect, in which order and when, and sends requests to the agents on their nodes.
//
// It is the controller's top group, with the startup, the workers and the leader election, and may import every other
// group. Start with package wiring, which connects the components. Package integration tests them together.
//
// # Reconciliation
//
// Events from the API server and the agents add keys to queues by their urgency; see wiring.Queues. A running
// experiment waits in none of them. An event only makes a reconciliation happen sooner. What it does
// follows from the resources' status and the agents' reports, so it can be repeated or taken over by another
// controller at any point.
//
// # Leader election
//
// Controllers elect a leader through a Lease. Its creation time and its number of transitions form the fencing
// epoch, with which agents reject a controller that was replaced. A controller that loses the Lease stops working,
// closes its connections and becomes a candidate again, without exiting. A takeover completes before the leases of
// active faults expire.
//
// # Failure
//
// Without the CRDs or the API server, the controller waits and reports that at /readyz, while /healthz stays healthy.
// Databases and agents do not depend on the controller: policies stay applied, and faults expire.
package daemon
