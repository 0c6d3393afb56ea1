// Package inspection inspects the servers whose policy opts in, daily and on request, and keeps the results.
//
// An inspection reads the facts of package catalog on a connection of its own, adds what the agent has observed of
// logins, indexes and statements, and applies package rules. The facts are then dropped. In between, only the settings
// and sessions are read, once a minute, so that a changed setting appears in the history near its effect.
package inspection

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
)

const (
	// These limit the servers of a node that are read concurrently.
	maxInspections = 2
	maxPolls       = 4
	// forgetAfter is how long a server may be down before its record leaves the memory.
	forgetAfter = 10 * time.Minute
	// maxWait is how long a request waits for a result, and replyMargin what it leaves of its deadline.
	maxWait     = 8 * time.Second
	replyMargin = time.Second
)

// Dial logs in with the probe's account, and also returns its name. The connection ends with ctx.
type Dial func(ctx context.Context, in *state.Instance, database string) (c activeprobe.Conn, user string, err error)

// Config holds the sources of a Tracker.
type Config struct {
	StateDir string
	Dial     Dial
	Budgets  *budget.Ledger
	// Plan returns the current plan of a digest, or nil.
	Plan func(id, digest string) *agentpb.ExecutionPlan
	Log  *slog.Logger
}

// Tracker has the inspections of a node's instances. It is safe for concurrent use.
type Tracker struct {
	cfg                Config
	inspections, polls chan struct{}
	jobs               sync.WaitGroup
	// expired is when old files were last removed. Only Update uses it.
	expired time.Time

	mu        sync.RWMutex
	instances map[string]*instance
}

// New returns a Tracker without touching the disk.
func New(c Config) *Tracker {
	return &Tracker{
		cfg: c, inspections: make(chan struct{}, maxInspections), polls: make(chan struct{}, maxPolls),
		instances: map[string]*instance{},
	}
}

func enabled(in *state.Instance) bool {
	return in.Declared != nil && in.Declared.Probe.Inspect && in.Engine.Catalog() != ""
}

// instance returns nil for one that is not tracked.
func (t *Tracker) instance(id string) *instance {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.instances[id]
}

func (t *Tracker) track(id string, now time.Time) *instance {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.instances[id] == nil {
		t.instances[id] = newInstance(&t.cfg, id, now)
	}
	return t.instances[id]
}

// Update starts the readings that are due. It waits neither for a server nor for the disk.
func (t *Tracker) Update(ctx context.Context, snap *state.Snapshot) {
	for i := range snap.Instances {
		in := &snap.Instances[i]
		if !enabled(&in.Instance) {
			continue
		}
		x := t.track(in.ID, snap.Time)
		switch x.observe(in, snap.Time) {
		case inspectJob:
			t.start(ctx, t.inspections, x, func() { x.inspect(ctx) })
		case pollJob:
			t.start(ctx, t.polls, x, func() { x.poll(ctx, in) })
		}
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	for id, x := range t.instances {
		if x.isGone(snap.Time) {
			delete(t.instances, id)
			t.jobs.Go(x.save)
		}
	}
	if snap.Time.Sub(t.expired) >= inspectEvery {
		t.expired = snap.Time
		t.jobs.Go(func() { expire(t.cfg.StateDir, snap.Time) })
	}
}

func (t *Tracker) start(ctx context.Context, slots chan struct{}, x *instance, job func()) {
	t.jobs.Go(func() {
		defer x.release()
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
			x.load()
			x.runSafely(job)
		case <-ctx.Done():
		}
	})
}

// Close waits for the readings, and saves the records. Call it after the last Update.
func (t *Tracker) Close() {
	t.jobs.Wait()
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, x := range t.instances {
		x.save()
	}
}

// Login takes a login that the statement probe has seen.
func (t *Tracker) Login(id string, s state.Session, at time.Time) {
	if x := t.instance(id); x != nil {
		x.login(s, at)
	}
}

// Report adds the settings that have changed since the last call to the changes in a snapshot.
func (t *Tracker) Report(next *state.Snapshot) {
	for i := range next.Instances {
		in := &next.Instances[i]
		if x := t.instance(in.ID); x != nil {
			x.mu.Lock()
			in.Changes = append(in.Changes, x.unreported...)
			x.unreported = nil
			x.mu.Unlock()
		}
	}
}

// Request returns the latest result. If a newer one is due, it waits a few seconds for that.
func (t *Tracker) Request(ctx context.Context, in *state.Instance, r *agentpb.InspectRequest) *agentpb.InspectReply {
	switch {
	case in.Engine.Catalog() == "":
		return &agentpb.InspectReply{Unavailable: "Mooring has no rules for " + string(in.Engine)}
	case !enabled(in):
		return &agentpb.InspectReply{Unavailable: "the agent has not received spec.probe.inspect yet"}
	}

	wait := maxWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)-replyMargin)
	}

	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	x := t.track(in.ID, time.Now())
	x.load()
	if finished := x.request(in, r); finished != nil {
		select {
		case <-finished:
		case <-ctx.Done():
		}
	}
	return x.reply(r)
}
