package injector

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/keeper"
)

// historyEntry is a fault as it is saved in faults.json.
type historyEntry struct {
	Fault state.Fault `json:"fault"`
	Asked requestKey  `json:"asked,omitzero"`
}

// meta is the fault metadata that the journal stores with the changes.
type meta struct {
	Fault  state.Fault `json:"fault"`
	Asked  requestKey  `json:"asked,omitzero"`
	Before baseline    `json:"before,omitempty"`
}

func (f *activeFault) meta() (json.RawMessage, error) {
	return json.Marshal(meta{Fault: f.Fault, Asked: f.request, Before: f.before})
}

// isFault reports whether an operation is a fault, as opposed to a placement or resize.
func isFault(op *change.Operation) bool {
	var m meta
	return json.Unmarshal(op.Meta, &m) == nil && m.Fault.UID != ""
}

// adopt adds a recovered fault to the fault table. If err is set, its rollback is retried. The caller
// holds mu.
func (ma *Manager) adopt(op *change.Operation, reason string, err error) {
	var m meta
	if json.Unmarshal(op.Meta, &m) != nil {
		return // not expected: Recover has checked isFault
	}

	f := &activeFault{Fault: m.Fault, request: m.Asked, before: m.Before, op: op}
	ma.faults[op.ID] = f
	if err != nil {
		f.Phase = state.FaultStuck
		f.Reason = reason
		f.Err = err.Error()
		f.timer = time.AfterFunc(retryUndo, func() { ma.end(op.ID, reason) })
		return
	}

	ma.markEnded(f, reason)
	if err := keeper.Disarm(keeperDir(ma.host), op.ID); err != nil {
		ma.log.Warn("cannot disarm the watchdog", "component", "chaos", "uid", op.ID, "err", err)
	}
	ma.verify(f)
}

// adoptAll adds recovered faults to the fault table and the history, whether or not their rollback
// succeeded. It takes mu, because retries for faults adopted earlier may already be running.
func (ma *Manager) adoptAll(records [][]byte, undone []*change.Operation) {
	if len(records) == 0 {
		return
	}

	ma.mu.Lock()
	defer ma.mu.Unlock()
	for _, op := range undone {
		ma.log.Info("operation rolled back", "component", "agent", "uid", op.ID, "kind", op.Kind, "instance", op.Instance, "reason",
			"recovered")
		ma.adopt(op, "recovered", nil)
	}

	ma.adoptStuck(records, undone)
	ma.saveHistory()
}

// adoptStuck schedules retries for the faults that recovery could not roll back. The caller holds mu.
func (ma *Manager) adoptStuck(records [][]byte, undone []*change.Operation) {
	for _, r := range records {
		op, err := change.Decode(r)
		if err != nil {
			ma.log.Error("cannot decode a journal record", "component", "journal", "err", err)
			continue
		}
		if !slices.ContainsFunc(undone, func(u *change.Operation) bool { return u.ID == op.ID }) {
			ma.adopt(op, "recovered", errors.New("the rollback at agent startup failed"))
		}
	}
}

// markEnded marks a fault as ended and assigns its sequence number. The caller holds mu.
func (ma *Manager) markEnded(f *activeFault, reason string) {
	ma.endedCount++
	f.Phase = state.FaultEnded
	f.Reason = reason
	f.Ended = time.Now()
	f.order = ma.endedCount
	ma.unlockCgroup(f)
}

// pruneHistory drops the oldest ended faults beyond keepEnded. The caller holds
// mu.
func (ma *Manager) pruneHistory() {
	ended := ma.ended()
	for i := 0; i+keepEnded < len(ended); i++ {
		delete(ma.faults, ended[i].UID)
	}
}

// ended lists the ended faults, oldest first. It sorts by sequence number, because the wall clock can be
// set back. The caller holds mu.
func (ma *Manager) ended() []*activeFault {
	var ended []*activeFault
	for _, f := range ma.faults {
		if f.Phase == state.FaultEnded {
			ended = append(ended, f)
		}
	}
	slices.SortFunc(ended, func(x, y *activeFault) int { return cmp.Compare(x.order, y.order) })
	return ended
}

func (ma *Manager) historyFile() string { return filepath.Join(ma.host.StateDir(), "faults.json") }

// saveHistory saves all faults, so that a repeated request cannot restart an ended fault after an agent
// restart. It includes starting and active faults, because the agent can be killed after a fault leaves
// the journal but before its end is saved here. The caller holds mu.
func (ma *Manager) saveHistory(beginning ...*activeFault) {
	ma.pruneHistory()
	var all []historyEntry
	for _, f := range ma.ended() {
		all = append(all, historyEntry{f.Fault, f.request})
	}
	for _, uid := range slices.Sorted(maps.Keys(ma.faults)) {
		if f := ma.faults[uid]; f.Phase != state.FaultEnded {
			beginning = append(beginning, f)
		}
	}
	for _, f := range beginning {
		all = append(all, historyEntry{f.Fault, f.request})
	}

	err := ma.host.Disk().Try(func() error { return host.SaveState(ma.historyFile(), all) })
	if err != nil {
		ma.log.Warn("cannot save the fault history", "component", "chaos", "err", err)
	}
}

// loadHistory reads the fault history before recovery. An unreadable file loses only the history;
// rollbacks use the journal.
func (ma *Manager) loadHistory() error {
	all, err := host.LoadState[[]historyEntry]("the fault history", ma.historyFile())
	if err != nil {
		return err
	}

	for _, p := range all {
		ma.endedCount++
		f := &activeFault{Fault: p.Fault, request: p.Asked, order: ma.endedCount}
		if f.Phase != state.FaultEnded {
			// If the journal still has this fault, recovery replaces this entry.
			ma.markEnded(f, "recovered")
			f.Verified = false
			f.Err = "the agent was killed while this fault was starting or ending: the fault has ended, but its rollback was not verified"
		}
		if validUID(f.UID) == nil {
			ma.faults[f.UID] = f
		}
	}
	return nil
}
