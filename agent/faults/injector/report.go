package injector

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// tableView is what the tick reports of the faults.
type tableView struct {
	faults []state.Fault
	notes  []string
}

// tableLock is a mutex that publishes a view at each Unlock. Its holder can wait for the state disk, which the tick must not.
type tableLock struct {
	sync.Mutex
	describe  func() tableView
	published atomic.Pointer[tableView]
}

// Unlock publishes the holder's changes, and unlocks.
func (l *tableLock) Unlock() {
	view := l.describe()
	if len(view.faults)+len(view.notes) == 0 {
		l.published.Store(nil)
	} else {
		l.published.Store(new(view))
	}
	l.Mutex.Unlock()
}

func (l *tableLock) view() tableView {
	view := l.published.Load()
	if view == nil {
		return tableView{}
	}
	return *view
}

// describeTable needs mu.
func (ma *Manager) describeTable() tableView {
	view := tableView{notes: slices.Clone(ma.skipped)}
	for _, f := range ma.faults {
		view.faults = append(view.faults, f.Fault)
	}
	return view
}

// Report adds the faults to a snapshot, the newest first. While one starts or ends, the hits are not read again.
func (ma *Manager) Report(next *state.Snapshot) error {
	var err error
	if ma.mu.TryLock() {
		err = ma.readHits()
		ma.mu.Unlock()
	}

	next.Faults = append(next.Faults, ma.mu.view().faults...)
	slices.SortFunc(next.Faults, func(x, y state.Fault) int { return y.Started.Compare(x.Started) })
	return err
}

// readHits needs mu.
func (ma *Manager) readHits() error {
	var errs []error
	for _, f := range ma.faults {
		if f.Phase != state.FaultActive {
			continue
		}

		hits, err := ma.handlers.hits(f)
		if err != nil {
			errs = append(errs, fmt.Errorf("read hits of %q: %w", f.UID, err))
			continue
		}
		f.Hits = max(f.Hits, hits)
	}
	return errors.Join(errs...)
}
