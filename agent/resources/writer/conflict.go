package writer

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// MaxRewrites is how often another process can overwrite a value within ConflictWindow before enforcement is
	// suspended. Two writers would otherwise correct each other forever, and migrate memory back and forth.
	MaxRewrites    = 3
	ConflictWindow = 10 * time.Minute
	// MinSuspension is the length of the first suspension. It doubles up to MaxSuspension.
	MinSuspension = time.Hour
	MaxSuspension = 24 * time.Hour
)

// Conflict counts how often another process overwrites a value, and suspends enforcement if that keeps happening. The
// zero value is ready to use.
type Conflict struct {
	// times holds the times of recent overwrites.
	times []time.Time
	// until is the end of the last suspension, and pause is its length.
	until time.Time
	pause time.Duration
}

// Record counts one overwrite and reports whether it suspended enforcement.
func (f *Conflict) Record(now time.Time) bool {
	f.times = append(f.times, now)
	f.times = slices.DeleteFunc(f.times, func(t time.Time) bool { return now.Sub(t) > ConflictWindow })
	if len(f.times) <= MaxRewrites {
		return false
	}
	f.Suspend(now)
	return true
}

// Suspend suspends enforcement. The pause doubles if the previous one ended less than a day ago.
func (f *Conflict) Suspend(now time.Time) {
	f.pause = min(2*f.pause, MaxSuspension)
	if now.Sub(f.until) >= MaxSuspension { // also true for the first suspension
		f.pause = MinSuspension
	}
	f.until = now.Add(f.pause)
}

// Until returns the end of the last suspension.
func (f *Conflict) Until() time.Time { return f.until }

// Count returns the number of recent overwrites.
func (f *Conflict) Count() int { return len(f.times) }

// Watcher identifies the processes that write control files. Until Open succeeds it identifies none.
type Watcher struct{ writers *cgroup.Writers }

// Open starts the Watcher. It must not run concurrently with other methods.
func (w *Watcher) Open(procRoot string) (err error) {
	w.writers, err = cgroup.NewWriters(procRoot)
	return err
}

// Close stops a Watcher that was opened.
func (w *Watcher) Close() error { return w.writers.Close() }

// Enabled reports whether Open has succeeded.
func (w *Watcher) Enabled() bool { return w.writers != nil }

// Watch records the writers of files under key. The Watcher must be enabled.
func (w *Watcher) Watch(key string, files ...string) error { return w.writers.Watch(key, files...) }

// Forget stops watching the files of key.
func (w *Watcher) Forget(key string) {
	if w.Enabled() {
		w.writers.Forget(key)
	}
}

// Last describes the process that last wrote a file of key. It returns "" if that is unknown.
func (w *Watcher) Last(key string) string {
	if !w.Enabled() {
		return ""
	}
	return w.writers.Last(key)
}

// ByOthers reports whether a process other than systemd is known to have last written a file of key.
func (w *Watcher) ByOthers(key string) bool { return w.Enabled() && w.writers.LastPID(key) > 1 }
