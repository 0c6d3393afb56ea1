package writer

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
)

// PendingFile is the state file of queued container runtime updates.
const PendingFile = "untold.json"

// pendingUpdates is the persistent queue of updates that the container runtime has not received.
type pendingUpdates struct {
	path string
	mu   sync.Mutex
	by   map[string]pendingUpdate // by instance ID; nil until the file is loaded
}

// pendingUpdate is one queued update.
type pendingUpdate struct {
	Cgroup state.Cgroup `json:"cgroup"`
	// Placed is set if the update includes the cpuset.
	Placed bool `json:"placed,omitempty"`
	// The error of the last attempt and the time of the next. Both are zero if the update was only
	// postponed.
	lastErr string
	retryAt time.Time
}

// add queues an update and saves the queue, so that it survives a restart. err is the error of a failed
// attempt, or nil. add reports whether that error differs from the previous one.
func (t *pendingUpdates) add(in *state.Instance, placed bool, err error) (newErr bool, _ error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	readErr := t.read()
	was := t.by[in.ID]
	now := pendingUpdate{Cgroup: in.Cgroup, Placed: placed}
	if was.Cgroup.ID == in.Cgroup.ID {
		now.Placed = placed || was.Placed
	}
	if err != nil {
		now.lastErr = err.Error()
		now.retryAt = time.Now().Add(RetryInterval)
	}

	t.by[in.ID] = now
	return now.lastErr != was.lastErr, errors.Join(readErr, t.write())
}

// remove drops a queued update that the runtime has received.
func (t *pendingUpdates) remove(in *state.Instance, placed bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	err := t.read()
	if o, ok := t.by[in.ID]; !ok || o.Cgroup.ID != in.Cgroup.ID || o.Placed && !placed {
		return err
	}
	delete(t.by, in.ID)
	return errors.Join(err, t.write())
}

// due returns the updates that are ready for a retry.
func (t *pendingUpdates) due(now time.Time) (map[string]pendingUpdate, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	err := t.read()
	all := maps.Clone(t.by)
	maps.DeleteFunc(all, func(_ string, o pendingUpdate) bool { return now.Before(o.retryAt) })
	return all, err
}

// read loads the queue on first use. The caller holds mu.
func (t *pendingUpdates) read() error {
	if t.by != nil {
		return nil
	}
	t.by = map[string]pendingUpdate{}

	kept, err := host.LoadState[map[string]pendingUpdate]("the file of pending runtime updates", t.path)
	if err != nil {
		return err
	}

	maps.Copy(t.by, kept)
	return nil
}

// write saves the queue. The caller holds mu.
func (t *pendingUpdates) write() error {
	return host.SaveState(t.path, t.by)
}
