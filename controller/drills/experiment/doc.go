// Package experiment reconciles ChaosExperiments. Planner resolves the targets and validates the
// experiment, including a dry run on each agent. Reconciler requests admission and then runs the
// experiment: injector starts, renews and stops faults on agents, podKiller deletes pods, and
// guardMonitor evaluates guards. A fault is also stopped if other members of its database cluster fail.
// The package keeps the times of the last lease renewals and guard measurements in memory.
//
// A fault's UID is written to the status before its agent is called, with a patch that fails if the
// cache was stale. Every fault therefore has a record, and OrphanCollector stops any fault whose record
// was removed.
//
// An experiment whose faults were rolled back and verified is Recovered or Aborted. It is Failed if a
// fault did not start or was not fully rolled back. It is also Failed if a restarted agent has no record
// of the fault, except for faults that take the node down. It stays Recovering while an agent is
// unreachable. A fault that ends because its container stopped is not a failure. In any phase, the
// CutShort condition reports a fault that ended before its deadline.
package experiment
