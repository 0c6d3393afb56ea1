package collect

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/mooring-dev/mooring/agent/pods"
	"github.com/mooring-dev/mooring/agent/state"
)

// Watcher is notified of the instances after each scan.
type Watcher interface {
	Watch(instances []state.Instance) error
}

// Discovery finds the node's database instances.
type Discovery struct {
	source   pods.Source
	interval time.Duration
	watchers []Watcher
	log      *slog.Logger

	found      pods.Result
	discovered time.Time
	stale      bool
}

// NewDiscovery returns a Discovery that scans source once per interval.
func NewDiscovery(source pods.Source, interval time.Duration, log *slog.Logger, watchers ...Watcher) *Discovery {
	return &Discovery{source: source, interval: interval, watchers: watchers, log: log}
}

// Invalidate makes the next Refresh scan regardless of the interval.
func (di *Discovery) Invalidate() { di.stale = true }

// Result returns the result of the last successful scan.
func (di *Discovery) Result() pods.Result { return di.found }

// Refresh scans for instances if a scan is due, and notifies the watchers. If it fails, the previous result stays.
func (di *Discovery) Refresh(ctx context.Context) error {
	if time.Since(di.discovered) < di.interval && !di.discovered.IsZero() && !di.stale {
		return nil
	}
	di.stale = false
	found, err := di.source.Instances(ctx)
	if err != nil {
		return fmt.Errorf("find instances: %w", err)
	}
	di.logChanges(di.found.Instances, found.Instances)
	di.found, di.discovered = found, time.Now()
	var errs []error
	for _, w := range di.watchers {
		errs = append(errs, w.Watch(found.Instances))
	}
	return errors.Join(errs...)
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
	old, now := ids(before), ids(after)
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
