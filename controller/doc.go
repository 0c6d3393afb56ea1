// Package controller is the part of Mooring that runs once in a cluster. It reads
// what people ask for in the resources of mooring.dev, decides which instances
// are meant, in which order and when, and asks their nodes' agents. How something
// is done on a node is the agents' affair.
//
// # The loop
//
// There is one loop over keys: a policy, an experiment, a workflow or schedule of some, a
// resize, the cluster's settings, a node, or the set of agents. Experiments and workflows
// wait in a queue of their own, past whatever else there is to do, and the kill switch in another.
// Events of the API server and of the agents only make a turn come sooner; what a turn
// does follows from what it reads. A turn can be repeated, and can be taken over by
// another controller, at any point.
//
// Everything known is in the resources' status and with the agents; the
// controller keeps nothing of its own that it could not find out again. So that
// no fault is without a record, its uid is written to the status before the agent
// is asked, by a patch that fails when the object was read from a cache that lags
// behind. A fault that an agent reports and no experiment stands for is withdrawn.
//
// # What is in force
//
// An agent is sent the whole of what its pods are declared to be, under a digest,
// and answers with the digest of what it goes by. Applied is true of a policy when
// each of its pods is treated by its node's agent as the policy says now; what the
// agent refuses, or leaves out, keeps Applied false and stands in its message.
//
// To place databases that run already moves their memory, and is done on one node first
// (see bulk.go). So are active probes, and reading texts inside TLS.
//
// A NodePool says by which lines the room of its nodes is measured. They are sent along; a
// node that several pools select has none. Where a pool wants that, moves between NUMA nodes
// that its agents propose are carried out, one node at a time (see rebalance.go).
//
// # One that leads
//
// Controllers elect a leader by a Lease. Its creation time and its transitions
// make the fencing epoch, with which agents refuse a controller that was
// replaced. One that loses the lease stops acting, closes its connections and
// runs for it again; the process goes on. The times are short, so that a takeover
// is over before the leases of faults run out (see elect.go).
//
// # What is refused
//
// An experiment or a resize is checked as a whole before anything is done: by the
// policy, by the state of each target, by a dry run at each agent. One target
// that cannot be resolved exactly is enough to refuse all. Experiments must leave
// each database cluster its majority, see minority.go, and only one at a time breaks it, see
// chaos_turn.go. What database servers say of themselves makes all of this more careful, and
// nothing begin, see said.go.
//
// An experiment may have guards: limits for what agents measure, and for values of the
// cluster's Prometheus. They have to hold before it begins, and end it when they do not.
//
// Where the API server is told to ask, most of this is said to whoever creates the object
// already (see webhook_place.go). It is checked again when its turn comes, so nothing depends
// on that having been asked.
//
// # Workflows
//
// A workflow takes its steps one after another, where it says so several at once, and creates
// the experiments of each under names that follow from it. That a step has begun is written
// before anything is done for it. Before that it waits until nobody else is at work in its database
// clusters (workflow_turn.go). A step waits for the verdicts of its experiments' reports,
// and has failed where databases did not recover: no more is broken then. A schedule creates
// workflows as it does experiments.
//
// # What ends an experiment
//
// A fault that ended and was read back leads to Recovered, Aborted or, where
// something was left behind or the start had failed, Failed. An agent that was
// restarted ends its faults and verifies that, by its records. Where it has lost these, the
// target counts as over, RecoveryVerified is Unknown and the experiment Failed, unless its
// fault was to take the node down. While an agent cannot be asked, the experiment stays
// Recovering. A fault that ended with its container is no failure, as that may be its very
// effect.
//
// # Resizes
//
// Targets are resized one at a time, replicas first, and each only while the others of its
// database cluster are well. When one cannot be resized,
// it is taken back, and then the ones already done, last first, so that a resize
// is done as a whole or not at all. When a container restarted, or its pod was
// replaced, everything stops where it is, because what a database does after a
// restart is for a person to judge. A resize that is aborted is taken back in the same
// way, but such an instance alone is left as it is. One that is deleted stops after the step under way.
//
// # NUMA zones
//
// On request, what is free on each node's NUMA zones is published as objects that a
// scheduler can read (NodeResourceTopology, one a node). They are derived from the
// agents' status at every look and written only when that is news, a few at a time over
// the whole cluster. Objects that somebody else writes are left alone, and one of a node
// that nothing is heard of any more is deleted.
//
// # The scheduler
//
// On request the controller that leads is an extender of kube-scheduler (extender.go). It takes
// away the nodes that an instance would bring above their blue lines, and those of pools that do
// not admit it (newcomer.go). Only a new instance is ever left without a node for that. It chooses
// none, remembers nothing, and the scheduler goes on without an answer.
//
// # The page
//
// On request the controller that leads shows people what it has in memory: the fleet, nodes,
// instances and experiments. Who somebody is and which namespaces he may see is the API
// server's word. Nothing can be changed there.
//
// # Failure
//
// Without the custom resources or without the API server the controller waits and
// says so at /readyz; /healthz stays well. Databases and agents do not depend on
// it: without a controller, policies stay in force and faults end by themselves.
package controller
