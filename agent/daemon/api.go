package daemon

import (
	"context"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/chaos"
)

// SetPolicy replaces the node's policy. It saves the policy before applying it, so a restart needs neither the
// controller nor the API server. If the state disk fails, the policy applies from memory and is saved later.
// Repeating the same policy writes nothing.
//
// An invalid declaration is ignored and the others apply. The snapshot's Unresolved then names it, and its
// PolicyDigest ends in agentpb.Partial. A dry run only validates, and treats an invalid declaration as an error.
// After an error, the previous policy stays active.
func (a *Agent) SetPolicy(ctx context.Context, all policy.Declarations, dryRun bool) error {
	return a.policy.Set(ctx, all, dryRun)
}

// Place confines an instance to the given NUMA node, or to the nodes that policy chooses. With Everywhere, it
// unpins the instance.
//
// Place blocks until the memory has migrated. If that would take more than ten minutes, it needs Force; otherwise the
// pin goes to the node that has the memory, or waits for the next start. Other instances can be placed and resized
// meanwhile. If too much memory remains on the previous nodes, the instance keeps access to them, Place returns an
// error, and the agent retries later. If the target node fills up, the pin is rolled back.
func (a *Agent) Place(ctx context.Context, ref, policy string, node *int, o placement.Options) (*writer.Outcome, error) {
	return a.placement.Place(ctx, ref, policy, node, o)
}

// Rebalance starts a move that the agent currently proposes, and rejects any other. It returns when the move
// has started. The snapshot shows when its memory has migrated.
func (a *Agent) Rebalance(ctx context.Context, ref string, node int, o placement.Options) (*writer.Outcome, error) {
	return a.placement.Rebalance(ctx, ref, node, o)
}

// Resize changes the CPU and memory limits of an instance, both or neither. A nil limit stays unchanged.
func (a *Agent) Resize(ctx context.Context, ref string, want cgroup.Size, o resize.Options) (*writer.Outcome, error) {
	return a.resizes.Resize(ctx, ref, want, o)
}

// Burst lets an instance accumulate unused CPU time up to a percentage of its limit; 0 disables that. The percentage
// survives resizes and restarts. Burst is rejected where the kubelet manages limits, because the kubelet could no
// longer lower them. It uses only the options DryRun and PodUID.
func (a *Agent) Burst(ctx context.Context, ref string, percent int64, o resize.Options) (*writer.Outcome, error) {
	return a.resizes.Burst(ctx, ref, percent, o)
}

// Fit prepares an instance for a memory limit. It resizes the server's cache if requested, and reclaims page cache
// in small steps. It returns the progress within two seconds. Repeat the call to continue: the attempt is canceled
// after 30 seconds without one, or by a call with other values.
func (a *Agent) Fit(ctx context.Context, ref string, want resize.Fit, o resize.FitOptions) (*resize.Fitting, error) {
	return a.resizes.Fit(ctx, ref, want, o)
}

// KeepCache saves the final cache size of a resize, in bytes, and returns the instance's ID. The agent
// reapplies that size after each server restart, until the server's configuration specifies a new size
// that fits its memory limit.
func (a *Agent) KeepCache(ref string, from, to int64, o resize.FitOptions) (string, error) {
	return a.resizes.KeepCache(ref, from, to, o)
}

// Reserve makes an instance count for at least the given size against the node's thresholds, so that capacity
// remains for a rollback or for a resize by the kubelet. A period of 0 releases the reservation. It returns the
// instance's ID.
func (a *Agent) Reserve(ref string, want cgroup.Size, period time.Duration, o admission.ReserveOptions) (string, error) {
	return a.capacity.Reserve(ref, want, period, o)
}

// StartFault starts a fault and blocks until it is verified to be active. If the UID is known, it returns that fault
// and renews its lease.
func (a *Agent) StartFault(ctx context.Context, spec chaos.Spec, o injector.Options) (*state.Fault, []string, error) {
	return a.faults.Start(ctx, spec, o)
}

// StopFault ends a fault. It does nothing to a fault that has already ended.
func (a *Agent) StopFault(uid string) (*state.Fault, error) { return a.faults.Stop(uid) }

// NodeFaults lists the faults that affect a whole node. Config.NodeFaults must allow each one explicitly.
func NodeFaults() []string { return injector.NodeFaults() }
