package resize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/servercache"
)

const (
	// cacheReadInterval is how often a resized cache is read if the active probe does not report it.
	cacheReadInterval = time.Minute
	// cacheReportLag is how much older than its latest check the active probe's reading of the cache can be.
	cacheReportLag = 20 * time.Second
	// fullCachePercent is the largest share of its limit that a cache can take.
	fullCachePercent = 95
)

// cacheMonitor compares the cache of each server with its memory limit, and with the size that a resize gave it.
type cacheMonitor struct {
	keeper *cacheKeeper

	mu sync.Mutex
	// readings has the caches that the active probe does not report, by instance ID.
	readings map[string]cacheReading
}

type cacheReading struct {
	// bytes is 0 if the server did not answer.
	bytes int64
	at    time.Time
}

// probedCache returns the cache size that the active probe reports, or nil.
func probedCache(in *state.InstanceStatus) *int64 {
	a := in.Active
	if a == nil {
		return nil
	}
	if a.Cache != nil {
		return new(a.Cache.Bytes)
	}

	i := slices.IndexFunc(a.Supplies, func(s state.Supply) bool { return s.Kind == state.SupplyPageCache && s.Limit > 0 })
	if i < 0 || in.Engine.Traits().Cache != state.MongoDB {
		return nil
	}
	return new(a.Supplies[i].Limit)
}

// lastProbe returns when the active probe has last queried a server, or zero.
func lastProbe(in *state.InstanceStatus) time.Time {
	if in.Active != nil {
		for _, p := range in.Active.Probes {
			if p.Kind == state.ProbeRead {
				return p.Ended
			}
		}
	}
	return time.Time{}
}

// ReportCaches adds the cache sizes and their problems to a snapshot that has its probe results. It does not block.
func (cm *cacheMonitor) ReportCaches(next *state.Snapshot) {
	for i := range next.Instances {
		in := &next.Instances[i]
		size := probedCache(in)
		at := lastProbe(in).Add(-cacheReportLag)
		if r := cm.reading(in.ID); size == nil && r.bytes > 0 {
			size = &r.bytes
			at = r.at
		}

		in.Resources.CacheBytes = size
		if size != nil && in.Err == "" {
			in.CacheProblem = cm.problem(in, *size, at)
		}
	}
}

// problem describes what is wrong with a cache that had a size at a time, or returns "".
func (cm *cacheMonitor) problem(in *state.InstanceStatus, size int64, at time.Time) string {
	saved, restarted := cm.keeper.pending(&in.Instance)
	given := cm.keeper.fitter.lastCache(in.Cgroup.ID)
	if restarted || at.Before(given.at) {
		return "" // the agent is changing it
	}

	limit := in.Resources.MemoryLimitBytes
	setting := in.Engine.CacheSetting()
	// A resize in progress has given a size that it has not saved yet.
	reset := saved.Bytes > 0 && size == saved.Was && size != cmp.Or(given.bytes, saved.Actual, saved.Bytes)
	tooLarge := limit > 0 && size > limit/100*fullCachePercent
	if tooLarge {
		huge, _ := cm.keeper.host.ProcessBytes(in.MainPID, "HugetlbPages:")
		tooLarge = huge == 0 // huge pages do not count toward the memory limit
	}

	risk := ""
	if tooLarge {
		risk = fmt.Sprintf(", so the server can be OOM-killed at its limit of %s", units.Memory(limit))
	}

	switch {
	case reset:
		return fmt.Sprintf("%s was reset from %s to %s, probably by its operator%s: set the new size in the operator's resource",
			setting, units.Memory(saved.Bytes), units.Memory(size), risk)
	case tooLarge:
		return fmt.Sprintf("%s is %s%s: lower it, or raise the limit", setting, units.Memory(size), risk)
	}
	return ""
}

func (cm *cacheMonitor) reading(id string) cacheReading {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	return cm.readings[id]
}

// readCaches asks the servers whose resized cache the active probe does not report.
func (cm *cacheMonitor) readCaches(ctx context.Context, snap *state.Snapshot) {
	var readings map[string]cacheReading
	for i := range snap.Instances {
		in := &snap.Instances[i]
		if saved, restarted := cm.keeper.pending(&in.Instance); saved.Bytes == 0 || restarted || probedCache(in) != nil {
			continue
		}

		r := cm.reading(in.ID)
		if _, faulted := cm.keeper.faults.ActiveOn(in.ID); !faulted && snap.Time.Sub(r.at) >= cacheReadInterval {
			r = cacheReading{at: time.Now()}
			if c, err := cm.keeper.read(ctx, &in.Instance); err == nil {
				r.bytes = c.Bytes
			}
		}
		if readings == nil {
			readings = map[string]cacheReading{}
		}
		readings[in.ID] = r
	}

	cm.mu.Lock()
	defer cm.mu.Unlock()
	cm.readings = readings
}

// read logs in to a server and returns its cache.
func (ck *cacheKeeper) read(ctx context.Context, in *state.Instance) (servercache.Cache, error) {
	server, err := ck.servers.login(ctx, in)
	if err != nil {
		return servercache.Cache{}, err
	}
	c, err := servercache.Read(server, in.Engine)
	return c, errors.Join(err, server.Close())
}
