package injector

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/journal"
	"github.com/mooring-dev/mooring/agent/node/keeper"
)

// Recover rolls back the faults in the journal records, starting with those that stop an instance. A fault that cannot
// be rolled back is reported as stuck and retried. It returns the records that are not faults.
func (ma *Manager) Recover(records []journal.Record) (settings [][]byte, err error) {
	var frozen, faults [][]byte
	open := map[string]bool{}
	var errs []error
	if err := ma.loadHistory(); err != nil {
		errs = append(errs, err)
	}

	for _, r := range records {
		open[r.ID] = true
		op, err := change.Decode(r.Data)
		switch {
		case err != nil:
			errs = append(errs, ma.skipRecord(r.ID, r.Data, err))
		case !isFault(op):
			settings = append(settings, r.Data)
		case slices.ContainsFunc(op.Changes, func(c change.Change) bool {
			return slices.Contains([]change.Class{change.Freeze, change.Stall, change.Process}, c.Class)
		}):
			frozen = append(frozen, r.Data)
		default:
			faults = append(faults, r.Data)
		}
	}

	for _, group := range [][][]byte{frozen, faults} {
		undone, err := ma.executor.Recover(group, ma.host.BootID())
		ma.adoptAll(group, undone)
		errs = append(errs, err)
	}

	errs = append(errs, ma.host.Disk().Try(func() error {
		return keeper.Sweep(keeperDir(ma.host), func(uid string) bool { return open[uid] && ma.stuck(uid) })
	}))
	return settings, errors.Join(errs...)
}

// skipRecord handles a journal record that this version cannot decode, and warns that its changes might
// be active. If it is a fault, the fault is reported as stuck, regardless of the saved history. It
// counts as ended after its watchdog has expired, so that it does not block other operations forever.
func (ma *Manager) skipRecord(id string, data []byte, why error) error {
	why = fmt.Errorf("journal record %q was skipped, and its changes might still be active: run the agent version that wrote it, or a newer one: %w", id, why)
	ma.mu.Lock()
	defer ma.mu.Unlock()
	ma.skipped = append(ma.skipped, units.OneLine(why))
	var op change.Operation
	_ = json.Unmarshal(data, &op) // best effort; the decoding error is already known
	var m meta
	if json.Unmarshal(op.Meta, &m) != nil || m.Fault.UID != id {
		return why
	}

	f := &activeFault{Fault: m.Fault, request: m.Asked}
	f.Phase = state.FaultStuck
	f.Err = units.OneLine(why)
	ma.faults[id] = f
	left := op.Deadline + keeper.Vigil - ma.host.Uptime()
	if op.BootID != ma.host.BootID() || left <= 0 {
		ma.markEnded(f, "deadline")
		return why
	}

	f.timer = time.AfterFunc(left, func() {
		ma.mu.Lock()
		defer ma.mu.Unlock()
		ma.markEnded(f, "deadline")
	})
	return why
}

// stuck reports whether this agent is still retrying the rollback of a fault. It returns false for a
// record that cannot be decoded, so that keeper.Sweep can restore the values from the marker file if the
// watchdog has died.
func (ma *Manager) stuck(uid string) bool {
	ma.mu.Lock()
	defer ma.mu.Unlock()
	f, ok := ma.faults[uid]
	return ok && f.op != nil && f.Phase != state.FaultEnded
}

// Notes describes the journal records that Recover could not decode.
func (ma *Manager) Notes() []string {
	return slices.Clone(ma.mu.view().notes)
}
