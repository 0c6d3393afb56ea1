package activeprobe

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// A defect can make a server exit when the probe connects or sends its first statements. The probe would do the same
// after every restart, so each server process is watched until it has survived a login.

const (
	// exitWindow is for how long after a contact an exit counts against the probe.
	exitWindow = 5 * time.Second
	exitPoll   = 100 * time.Millisecond
	// After one such exit, the next process is left alone for quietPeriod. A server that keeps crashing by itself
	// then does so without a contact.
	quietPeriod = 15 * time.Second
	// suspicionPeriod is how long one exit is remembered. It exceeds the kubelet's longest restart delay.
	suspicionPeriod = time.Hour
)

// serverExit is the stored record of an exit that followed a contact.
type serverExit struct {
	// Spec is the probe's configuration at the time. Any other gets a new attempt.
	Spec state.ProbeSpec `json:"spec"`
	At   time.Time       `json:"at"`
	// Confirmed is true if the server exited instead of answering, or twice in a row.
	Confirmed bool `json:"confirmed,omitempty"`
}

// contact is how far the probe has got with a server process.
type contact int

const (
	// contactOpened means that the server has neither answered a new connection nor let it time out.
	contactOpened contact = iota
	contactOutlived
	contactLoggedIn
)

// trial is the latest contact with a server process.
type trial struct {
	target  Target
	contact contact
	at      time.Time
}

// exitWatch belongs to the prober, because a worker ends when its server does.
type exitWatch struct {
	store *refusals
	// running reports whether a process exists. If it is nil, nothing is watched.
	running func(pid int) bool
	// started wakes Run for a new trial.
	started chan struct{}

	mu sync.Mutex
	// trials are by instance. survivors has the last trial that each instance's process has passed.
	trials    map[string]trial
	survivors map[string]trial
}

func newExitWatch(store *refusals) *exitWatch {
	return &exitWatch{
		store: store, started: make(chan struct{}, 1), trials: map[string]trial{}, survivors: map[string]trial{},
	}
}

// WatchExits makes the prober stop a probe whose login is followed by the server's exit. Call it before Run.
func (p *Prober) WatchExits(procRoot string) {
	p.exits.running = func(pid int) bool {
		// Unlike its directory, this link is gone as soon as a process starts to exit.
		_, err := os.Readlink(filepath.Join(procRoot, strconv.Itoa(pid), "exe"))
		return !os.IsNotExist(err)
	}
}

// note records a contact. Once a process has survived one, only its first successful login is another trial.
// Otherwise the probe would be blamed when a liveness check kills a server that hangs.
func (x *exitWatch) note(t Target, c contact) {
	x.mu.Lock()
	defer x.mu.Unlock()
	passed := x.survivors[t.ID]
	firstLogin := c == contactLoggedIn && passed.contact != contactLoggedIn
	if x.running == nil || !needsReconnect(passed.target, t) && !firstLogin {
		return
	}

	last, onTrial := x.trials[t.ID]
	judged := !onTrial && c != contactOpened && !x.running(t.PID)
	if judged || c != contactOpened && last.contact == c { // further reads and timeouts do not prolong a trial
		return
	}

	x.trials[t.ID] = trial{t, c, time.Now()}
	select {
	case x.started <- struct{}{}:
	default:
	}
}

// judge ends the trials that have a result, and reports whether others remain.
func (x *exitWatch) judge() (pending bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for id, t := range x.trials {
		switch {
		case !x.running(t.target.PID):
			_, again := x.store.exitOf(t.target)
			x.store.saveExit(id, serverExit{t.target.Spec, time.Now(), again || t.contact == contactOpened})
		case time.Since(t.at) < exitWindow:
			continue
		case t.contact == contactLoggedIn:
			x.survivors[id] = t
			x.store.forgetExit(id)
		default:
			x.survivors[id] = t
		}
		delete(x.trials, id)
	}
	return len(x.trials) > 0
}

// dismiss ends a trial without a result.
func (x *exitWatch) dismiss(id string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.trials, id)
}

// excuse attributes a recent or imminent exit to a fault.
func (x *exitWatch) excuse(t Target) {
	x.dismiss(t.ID)
	if e, ok := x.store.exitOf(t); ok && time.Since(e.At) < exitWindow {
		x.store.forgetExit(t.ID)
	}
}

// release forgets an instance's process. A trial continues.
func (x *exitWatch) release(id string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.survivors, id)
}

// exitOf returns the exit that still counts against a probe.
func (r *refusals) exitOf(t Target) (serverExit, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e, ok := r.exits[t.ID]
	return e, ok && e.Spec == t.Spec && (e.Confirmed || time.Since(e.At) < suspicionPeriod)
}

func (r *refusals) saveExit(id string, e serverExit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.exits[id] = e
	if len(r.exits) > maxRemembered {
		older := func(a, b string) int { return r.exits[a].At.Compare(r.exits[b].At) }
		delete(r.exits, slices.MinFunc(slices.Collect(maps.Keys(r.exits)), older))
	}
	r.persist()
}

func (r *refusals) forgetExit(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.exits[id]; ok {
		delete(r.exits, id)
		r.persist()
	}
}

// noteOutcome records a reply or a timeout. A new connection that the server has dropped stays at contactOpened.
func (w *worker) noteOutcome(err error) {
	var reason string
	if err != nil {
		reason = asFailure(err).Reason
	}
	switch {
	case reason == ReasonStarting: // or shutting down
		w.prober.exits.dismiss(w.target.ID)
	case reason != ReasonGone || w.session != nil || w.timeouts > 0:
		w.prober.exits.note(w.target, contactOutlived)
	}
}

// sparesServer reports whether the worker must not connect because of an earlier exit, and publishes the reason.
func (w *worker) sparesServer() bool {
	w.prober.exits.judge()
	e, ok := w.prober.refusals.exitOf(w.target)
	if !ok || !e.Confirmed && time.Since(w.processSeen) >= quietPeriod {
		return false
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.clearStatus()
	w.verifiedSecret = ""
	if running := w.prober.exits.running; running != nil && !running(w.target.PID) {
		w.active.Up = new(false)
	}

	what := fmt.Sprintf("the server exited right after the probe's login at %s: ", e.At.UTC().Format(time.RFC3339))
	if e.Confirmed {
		w.active.Stopped = what + "find the cause in its log, then change any setting of the probe to try again"
	} else {
		w.active.Note = what + fmt.Sprintf("the probe tries once more when the server has run for %v", quietPeriod)
	}
	return true
}
