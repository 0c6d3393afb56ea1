package writer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/cgroup"
	"github.com/mooring-dev/mooring/agent/change"
	"github.com/mooring-dev/mooring/agent/keeper"
)

// maxFreeze is when the watchdog thaws a container if the agent or systemd stops in the middle of an update.
const maxFreeze = 3 * time.Second

// resetsDevices reports whether a change to any property of a unit makes systemd reset a container's device rules
// (cgroup_context_apply in core/cgroup.c). It denies all devices and then adds those on record. If the runtime has
// recorded none, it allows all.
func resetsDevices(cgroups *cgroup.FS, unit string) bool {
	return cgroups.Version() == 1 && strings.HasSuffix(unit, ".scope")
}

// protectDevices calls update, which changes the unit of a cgroup. If that resets device rules, the container is frozen
// until they are restored.
func (wr *Writer) protectDevices(unit string, update func() error) error {
	cgroups := wr.host.Cgroups()
	if !resetsDevices(cgroups, unit) {
		return update()
	}
	rules, err := keeper.ReadDeviceRules(cgroups.Dir("devices", unit))
	if err != nil {
		return err
	}
	if rules == nil {
		return update()
	}
	thaw, err := wr.freeze(unit, rules)
	if err != nil {
		return fmt.Errorf("freeze the container while systemd rewrites its device rules: %w", err)
	}
	return errors.Join(update(), thaw())
}

// freeze freezes a cgroup under a watchdog. Both thaw and the watchdog restore the rules first.
func (wr *Writer) freeze(unit string, rules *keeper.DeviceRules) (thaw func() error, err error) {
	h := wr.host
	file, err := h.Cgroups().PlanWrite(unit, "freezer.state", "FROZEN")
	if err != nil {
		return nil, err
	}
	op := &change.Operation{
		ID: "scope-" + rand.Text(), Kind: "resize", Instance: unit, BootID: h.BootID(),
		Changes: []change.Change{{Class: change.Freeze, File: &file}},
	}
	// The link to wr.executor excludes faults that freeze the same cgroup.
	executor := change.NewExecutor(map[change.Class]change.Handler{change.Freeze: cgroup.Files{}}, markerOnly{}, wr.executor)
	if err := executor.Prepare(op); err != nil {
		return nil, err
	}
	// The real deadline is set once the watchdog runs, which can take seconds on a busy node.
	markers := filepath.Join(h.StateDir(), "keepers")
	duty := keeper.Duty{Changes: op.Changes, Devices: rules, Deadline: h.Uptime() + time.Minute}
	if err := keeper.Arm(markers, h.CgroupRoot(), op.ID, duty); err != nil {
		return nil, err
	}
	if err = keeper.Extend(markers, op.ID, h.Uptime()+maxFreeze); err == nil {
		err = executor.Apply(context.Background(), op, true)
	}
	switch {
	case errors.Is(err, change.ErrOpen): // the watchdog retries
		return nil, errors.Join(err, executor.GiveUp(op.ID))
	case err != nil:
		return nil, errors.Join(err, keeper.Disarm(markers, op.ID))
	}
	return func() error {
		if err := errors.Join(rules.Restore(), executor.Undo(op)); err != nil { // the watchdog retries
			return errors.Join(err, executor.GiveUp(op.ID))
		}
		return keeper.Disarm(markers, op.ID)
	}, nil
}

// markerOnly is a journal that stores nothing. The next agent recovers from the watchdog's marker (keeper.Sweep).
type markerOnly struct{}

func (markerOnly) Append(string, []byte) error { return nil }
func (markerOnly) Done(string) error           { return nil }
