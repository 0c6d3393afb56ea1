// Package resize reconciles InstanceResizes. Reconciler is the state machine. It uses planner to check all targets
// with a dry run, observer to read their current sizes, actuator to change limits and caches, capacity to check and
// reserve room on their nodes, and statusWriter to record progress. The package owns the renewal times of the
// reservations and the delays after failed writes; everything else is in the status.
//
// Targets are resized one at a time, replicas first. Memory and additional CPU are applied in one step, and CPU is
// reduced in several. Before each step, the target must still have the size that was requested last, so changes by
// others are never overwritten.
//
// If a target cannot be resized or the resize is aborted, the completed targets are rolled back in reverse order.
// Growth skips a member that has failed. Otherwise, if a pod is replaced, the resize stops where it is for a user to
// decide. Automatic growth, and that of a server that was down, continues after a restart. A deleted resize stops after
// the current step.
//
// A resize with spec.numa pins one instance instead; see pin.go.
//
// A resize changes pods, not their template. driftDetector reports pods that were recreated with the template's
// size. Package autoscale restores their size.
package resize
