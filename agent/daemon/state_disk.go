package daemon

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// watchStateDisk checks the state disk beside the tick, and logs when it fails or recovers, until ctx ends.
func (a *Agent) watchStateDisk(ctx context.Context) {
	disk := a.host.Disk()
	failing := false

	a.snapshots.Watch(ctx, func(ctx context.Context, _ *state.Snapshot) {
		disk.CheckIfDue(ctx)

		err := disk.Err()
		switch {
		case err != nil && !failing:
			a.log.Error("changes are rejected, and monitoring continues from memory", "component", "agent", "err", err)
		case err == nil && failing:
			a.log.Info("the state disk accepts writes again", "component", "agent")
		}
		failing = err != nil
	})
}

// reportStateDisk adds a failing state disk to a snapshot, and the time without an agent.
func (a *Agent) reportStateDisk(next *state.Snapshot) error {
	gap, unsaved := a.gap.Tick(next.Time)
	next.Gap = gap

	err := a.host.Disk().Err()
	if err == nil {
		return unsaved
	}

	next.Capabilities = append(next.Capabilities, state.Capability{Name: state.CapabilityStateDisk, Detail: units.OneLine(err)})
	next.Unresolved = append(next.Unresolved, "no change can start, because "+units.OneLine(err))
	return err
}
