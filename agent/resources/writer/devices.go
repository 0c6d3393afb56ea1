package writer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// maxFreeze is when the watchdog thaws a container if the agent or systemd stops in the middle of an update.
	maxFreeze = 3 * time.Second
	// freezeRetry is long, because each failed attempt stalls most processes of the database.
	freezeRetry = time.Hour
)

var errFreezeFailed = errors.New("cannot freeze the container while systemd rewrites its device rules")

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
	if finish, ok := wr.thawing.Load(unit); ok {
		finish.(func())()
	}

	f, err := wr.armFreeze(unit, rules)
	if err != nil {
		return fmt.Errorf("protect the container's device rules: %w", err)
	}
	if err := f.apply(); err != nil {
		return err
	}
	defer wr.finishLater(unit, f)
	if now, err := keeper.ReadDeviceRules(rules.Dir); now == nil || !slices.Equal(now.Allow, rules.Allow) {
		return errors.Join(errors.New("another program is changing the container's device rules"), err, f.thaw())
	}
	return errors.Join(update(), rules.Restore(), f.thaw())
}

// finishLater thaws once more. A concurrent update by runc before 1.0.1 ends by restoring the state that it has found.
func (wr *Writer) finishLater(unit string, f *freeze) {
	finish := sync.OnceFunc(func() {
		defer wr.thawing.Delete(unit)
		if err := f.release(f.executor.Undo(f.op)); err != nil {
			wr.log.Error("cannot thaw a container; its watchdog retries", "component", "agent", "cgroup", unit, "err", err)
		}
	})
	wr.thawing.Store(unit, finish)
	time.AfterFunc(maxFreeze, finish)
}

// freeze is a short freeze of a container under a watchdog.
type freeze struct {
	// executor excludes faults that would freeze the same cgroup.
	executor *executor.Executor
	op       *change.Operation
	markers  string
	uptime   func() time.Duration
}

// armFreeze starts a watchdog that restores the rules and thaws the cgroup.
func (wr *Writer) armFreeze(unit string, rules *keeper.DeviceRules) (*freeze, error) {
	h := wr.host
	file, err := h.Cgroups().PlanWrite(unit, "freezer.state", "FROZEN")
	if err != nil {
		return nil, err
	}

	f := &freeze{
		executor: executor.New(map[change.Class]change.Handler{change.Freeze: cgroup.Files{}}, markerOnly{}, wr.executor),
		op: &change.Operation{
			ID: "scope-" + rand.Text(), Kind: "resize", Instance: unit, BootID: h.BootID(),
			Changes: []change.Change{{Class: change.Freeze, File: &file}},
		},
		markers: filepath.Join(h.StateDir(), "keepers"), uptime: h.Uptime,
	}
	if err := f.executor.Prepare(f.op); err != nil {
		return nil, err
	}

	// apply sets the real deadline, because a watchdog can take seconds to start on a busy node.
	duty := keeper.Duty{Changes: f.op.Changes, Devices: rules, Deadline: h.Uptime() + time.Minute}
	return f, keeper.Arm(f.markers, h.CgroupRoot(), f.op.ID, duty)
}

func (f *freeze) apply() error {
	err := keeper.Extend(f.markers, f.op.ID, f.uptime()+maxFreeze)
	if err == nil {
		err = f.executor.Apply(context.Background(), f.op, true)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errFreezeFailed, f.release(err))
	}
	return nil
}

// thaw leaves the watchdog armed, but without the device rules.
func (f *freeze) thaw() error {
	return errors.Join(cgroup.Files{}.Revert(f.op.Changes[0]),
		keeper.Replace(f.markers, f.op.ID, keeper.Duty{Changes: f.op.Changes, Deadline: f.uptime() + maxFreeze}))
}

// release disarms the watchdog, unless the executor's error says that the cgroup may still be frozen.
func (f *freeze) release(err error) error {
	if errors.Is(err, executor.ErrOpen) {
		return errors.Join(err, f.executor.GiveUp(f.op.ID))
	}
	return errors.Join(err, keeper.Disarm(f.markers, f.op.ID))
}

// markerOnly is a journal that stores nothing. The next agent recovers from the watchdog's marker (keeper.Sweep).
type markerOnly struct{}

func (markerOnly) Append(string, []byte) error { return nil }
func (markerOnly) Done(string) error           { return nil }
