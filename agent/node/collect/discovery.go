package collect

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
)

const (
	// scanWait lets a small node publish a scan in the tick that starts it.
	scanWait = 50 * time.Millisecond
	// invalidatedWait applies after Invalidate, whose caller expects the next snapshot to show its change.
	invalidatedWait = time.Second
	// scanOverdue is the duration from which a running scan is an error.
	scanOverdue = 30 * time.Second
)

// Watcher is notified of the instances after each scan.
type Watcher interface {
	Watch(instances []state.Instance) error
}

// Discovery finds the node's database instances. Only the tick goroutine may use it, and watchers run there.
type Discovery struct {
	source   discovery.Source
	interval time.Duration
	watchers []Watcher
	log      *slog.Logger

	detached bool
	// wanted counts the calls of Invalidate.
	wanted int
	// last is the last successful scan, and err the error of a later one.
	last    scan
	err     error
	running *scan
}

// scan is one call of the source. found and err are valid once done is closed.
type scan struct {
	started time.Time
	// generation is Discovery.wanted at the start.
	generation int
	done       chan struct{}
	found      discovery.Result
	err        error
}

// NewDiscovery returns a Discovery that scans source once per interval.
func NewDiscovery(source discovery.Source, interval time.Duration, log *slog.Logger, watchers ...Watcher) *Discovery {
	return &Discovery{source: source, interval: interval, watchers: watchers, log: log}
}

// Detach lets all scans but the first continue in the background, instead of delaying Refresh.
func (di *Discovery) Detach() { di.detached = true }

// Close waits for a running scan, which can write state files. Cancel its context first.
func (di *Discovery) Close() {
	if di.running != nil {
		<-di.running.done
	}
}

// Invalidate makes the next Refresh scan regardless of the interval.
func (di *Discovery) Invalidate() { di.wanted++ }

// Outdated reports whether the result comes from a scan that started before the last Invalidate.
func (di *Discovery) Outdated() bool { return di.last.generation != di.wanted }

// Result returns the result of the last successful scan.
func (di *Discovery) Result() discovery.Result { return di.last.found }

// Refresh starts a scan if one is due, and notifies the watchers if one has ended. If it failed, the previous result
// stays.
func (di *Discovery) Refresh(ctx context.Context) error {
	if di.running == nil {
		if time.Since(di.last.started) < di.interval && !di.Outdated() {
			return nil
		}
		di.start(ctx)
	}
	s := di.running
	select {
	case <-s.done:
	default:
		if age := time.Since(s.started); age > scanOverdue {
			return fmt.Errorf("the list of instances is stale: a scan has been running for %v", age.Round(time.Second))
		}
		return di.err
	}

	di.running = nil
	di.err = nil
	if s.err != nil {
		di.err = fmt.Errorf("find instances: %w", s.err)
		return di.err
	}

	di.logChanges(di.last.found.Instances, s.found.Instances)
	di.last = *s
	var errs []error
	for _, w := range di.watchers {
		errs = append(errs, w.Watch(s.found.Instances))
	}
	return errors.Join(errs...)
}

func (di *Discovery) start(ctx context.Context) {
	s := &scan{started: time.Now(), generation: di.wanted, done: make(chan struct{})}
	di.running = s
	go func() {
		defer close(s.done)
		s.err = recovering(func() (err error) { s.found, err = di.source.Instances(ctx); return err })
	}()
	var timeout <-chan time.Time
	switch {
	case !di.detached || di.last.started.IsZero(): // an empty result would mean that all instances are gone
	case di.Outdated():
		timeout = time.After(invalidatedWait)
	default:
		timeout = time.After(scanWait)
	}

	select {
	case <-s.done:
	case <-timeout:
	}
}

// logChanges logs added and removed instances.
func (di *Discovery) logChanges(before, after []state.Instance) {
	ids := func(in []state.Instance) map[string]state.Engine {
		m := map[string]state.Engine{}
		for _, i := range in {
			m[i.ID] = i.Engine
		}
		return m
	}
	old := ids(before)
	now := ids(after)
	for id, e := range now {
		if _, ok := old[id]; !ok {
			di.log.Info("instance discovered", "component", "pods", "instance", id, "engine", string(e))
		}
	}

	for id, e := range old {
		if _, ok := now[id]; !ok {
			di.log.Info("instance removed", "component", "pods", "instance", id, "engine", string(e))
		}
	}
}
