package resize

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"path/filepath"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/servercache"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
)

// A memory limit survives a server restart, but a cache size that was set at run time does not. The
// restarted server would fill its configured cache and be OOM-killed. The agent therefore saves the
// final cache size of a resize, and reapplies it after each restart.

// CachesFile is the state file of cache sizes.
const CachesFile = "caches.json"

// savedCache is the cache size that an instance's server must have.
type savedCache struct {
	// Was is the cache size before the first resize, which is assumed to be the configured size.
	Was   int64 `json:"was"`
	Bytes int64 `json:"bytes"`
	// Actual is what the server has made of Bytes, or 0 if that is unknown.
	Actual int64 `json:"actual,omitempty"`
	// Limit is the memory limit for which Bytes was chosen.
	Limit int64 `json:"limit"`
	// Server identifies the server process that already has this size. See serverOf.
	Server string `json:"server"`
	// Service is set for an instance outside a pod, which keeps its ID across restarts.
	Service bool `json:"service,omitempty"`

	// seen is when the instance was last discovered. next is the time of the next attempt, and wait is
	// the current backoff.
	seen, next time.Time
	wait       time.Duration
}

// cacheKeeper restores the cache size of restarted servers. It holds the sizes by cacheKey.
type cacheKeeper struct {
	host       *host.Host
	snapshots  *snapshot.Store
	faults     Faults
	servers    *serverInspector
	fitter     *fitter
	sizes      *sizeStore
	operations *operationStore
	log        *slog.Logger

	// file serializes the writes of the state file. The tick takes mu, which is therefore free during a write.
	file sync.Mutex
	mu   sync.Mutex
	by   map[string]savedCache
}

// KeepCache saves the cache size that a resize ended with, and returns the instance's ID. See Agent.KeepCache.
func (ck *cacheKeeper) KeepCache(ref string, from, to int64, o FitOptions) (string, error) {
	_, in, err := ck.snapshots.Target(ref, o.PodUID)
	if err != nil {
		return "", err
	}
	if from <= 0 || to <= 0 {
		return "", reject.Invalid(fmt.Errorf("invalid cache change for %q: from %s to %s", in.ID, units.Memory(from), units.Memory(to)))
	}
	if err := servercache.Able(in.Engine); err != nil {
		return "", reject.Refused(fmt.Errorf("save the cache size of %q: %w", in.ID, err))
	}

	has, err := ck.host.Stat(&in.Instance)
	if err != nil {
		return "", reject.Unopened(err)
	}

	ck.mu.Lock()
	defer ck.mu.Unlock()
	key := cacheKey(&in.Instance)
	before, known := ck.by[key]
	if !known && len(ck.by) >= maxSizes {
		return "", reject.Refused(fmt.Errorf("%s has reached its maximum of %d entries", ck.path(), maxSizes))
	}
	if o.DryRun {
		return in.ID, nil
	}

	ck.by[key] = savedCache{
		Was: cmp.Or(before.Was, from), Bytes: to, Limit: has.MemoryLimitBytes, Server: ck.serverOf(&in.Instance), Service: in.PodUID == "",
		Actual: ck.fitter.lastCache(in.Cgroup.ID).bytes, seen: time.Now(),
	}
	if err := ck.save(); err != nil {
		return "", reject.Refused(fmt.Errorf("save the cache size of %q: %w", in.ID, err))
	}
	return in.ID, nil
}

// RestoreCaches gives restarted servers their saved cache size.
func (ck *cacheKeeper) RestoreCaches(ctx context.Context, snap *state.Snapshot) {
	ck.forgetCaches(snap, time.Now())
	for i := range snap.Instances {
		in := &snap.Instances[i]
		c, owed := ck.pending(&in.Instance)
		_, faulted := ck.faults.ActiveOn(in.ID)
		if !owed || faulted || in.Err != "" || ctx.Err() != nil || time.Now().Before(c.next) || ck.operations.of(in.ID).open() {
			continue
		}

		next := c
		keep, done, err := ck.restore(ctx, in, c)
		switch {
		case err != nil:
			// A restarted server fills its cache as soon as it is ready, so retry quickly at first.
			next.wait = min(max(c.wait+c.wait/4, time.Second), lastBackoff)
			next.next = time.Now().Add(next.wait)
			if next.wait >= firstBackoff {
				ck.log.Warn("cannot restore the cache size after a server restart, so the lower memory limit is postponed; check the probe login, or set this size in the server configuration", "component", "agent", "instance", in.ID, "bytes", c.Bytes, "err", err)
			}
		case !keep:
			ck.log.Info("server keeps its configured cache size, which fits its memory limit", "component", "agent", "instance", in.ID)
		case done:
			next.Server = ck.serverOf(&in.Instance)
			next.wait = 0
			ck.log.Info("cache size restored", "component", "agent", "instance", in.ID, "bytes", c.Bytes)
		}
		ck.replaceCache(cacheKey(&in.Instance), c, next, keep || err != nil)
	}
}

// pending returns the saved cache size, and reports whether the server has restarted since it was
// applied.
func (ck *cacheKeeper) pending(in *state.Instance) (savedCache, bool) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	c, ok := ck.by[cacheKey(in)]
	return c, ok && c.Server != ck.serverOf(in)
}

// CachePending reports whether a restarted server might not have its saved cache size yet.
func (ck *cacheKeeper) CachePending(in *state.Instance) bool {
	_, pending := ck.pending(in)
	return pending
}

// savedMemory returns the memory limit to reapply after an instance restarts, or 0 if there is none.
func (ss *sizeStore) savedMemory(in *state.Instance) int64 {
	tx := ss.writer.Lock()
	defer tx.Unlock()
	if s := ss.of(in); s != nil {
		return value(s.MemoryBytes)
	}
	return 0
}

// cacheKey identifies an instance across restarts. A recreated pod gets a new key, because it has the
// size from its template.
func cacheKey(in *state.Instance) string {
	if in.PodUID == "" {
		return in.ID
	}
	return in.PodUID + "/" + in.Container
}

// serverOf identifies the current server process of an instance. The result changes with each restart.
func (ck *cacheKeeper) serverOf(in *state.Instance) string {
	return fmt.Sprintf("%s/%d/%d", ck.host.BootID(), in.Cgroup.ID, in.MainPID)
}

func (ck *cacheKeeper) path() string { return filepath.Join(ck.host.StateDir(), CachesFile) }

// load reads the saved cache sizes.
func (ck *cacheKeeper) load() {
	all, err := host.LoadState[map[string]savedCache]("the file of cache sizes", ck.path())
	if err != nil {
		ck.log.Warn("cannot load the saved cache sizes; restarted servers might keep their configured size", "component", "agent",
			"err", err)
	}
	ck.by = map[string]savedCache{}
	for key, c := range all {
		c.seen = time.Now() // agent downtime does not count as absence
		ck.by[key] = c
	}
}

// save writes the cache sizes to their state file. The caller holds mu, which save releases meanwhile.
func (ck *cacheKeeper) save() error {
	ck.mu.Unlock()
	defer ck.mu.Lock()

	ck.file.Lock()
	defer ck.file.Unlock()

	ck.mu.Lock()
	newest := maps.Clone(ck.by)
	ck.mu.Unlock()

	return host.SaveState(ck.path(), newest)
}

// replaceCache replaces an entry, or deletes it if keep is false. It does nothing if the entry has
// changed meanwhile.
func (ck *cacheKeeper) replaceCache(key string, was, is savedCache, keep bool) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	if ck.by[key] != was {
		return
	}

	ck.by[key] = is
	if !keep {
		delete(ck.by, key)
	} else if is.Server == was.Server {
		return
	}

	if err := ck.save(); err != nil {
		ck.log.Warn("cannot save the cache state; the agent checks this cache again after a restart", "component", "agent", "err", err)
	}
}

// restore takes the next step to reapply the saved cache size to a restarted server. If the configured
// cache size or the memory limit has changed, the user intended that. The cache then stays unchanged,
// unless it does not fit the limit.
func (ck *cacheKeeper) restore(ctx context.Context, in *state.InstanceStatus, kept savedCache) (keep, done bool, err error) {
	fit := func(want Fit) (keep, done bool, err error) {
		f, err := ck.fitter.Fit(ctx, in.ID, want, FitOptions{PodUID: in.PodUID})
		return true, err == nil && f.Done, err
	}
	if want, ok := ck.fitter.running(in.Cgroup.ID); ok && want.CacheBytes == kept.Bytes {
		return fit(want) // repeating the request keeps the attempt alive
	} else if ok {
		return true, false, nil
	}

	c, err := ck.read(ctx, &in.Instance)
	if err != nil {
		return false, false, err
	}
	if c.Bytes == c.Fit(kept.Bytes) {
		return true, !c.Changing, nil
	}

	has, err := ck.host.Stat(&in.Instance)
	if err != nil {
		return false, false, err
	}

	limit := cmp.Or(ck.sizes.savedMemory(&in.Instance), has.MemoryLimitBytes)
	fits := limit >= limitFor(c.Full(has.MemoryInUseBytes, c.Bytes))
	asBefore := c.Bytes == kept.Was && host.SameMemory(limit, kept.Limit)
	if limit == 0 || !asBefore && (fits || kept.Bytes > c.Bytes) {
		return false, false, nil
	}
	// Shrink the cache before the saved limit is restored, but grow it only afterwards.
	if kept.Bytes > c.Bytes && !host.SameMemory(has.MemoryLimitBytes, limit) {
		return false, false, fmt.Errorf("the cache can grow only after the memory limit of %s is restored", units.Memory(limit))
	}

	ck.fitter.drop(in.Cgroup.ID) // the last attempt's result applies to the previous server process
	return fit(Fit{MemoryBytes: limit, CacheBytes: kept.Bytes, Sized: true})
}

// forgetCaches deletes the entries of instances that have been absent for a long time.
func (ck *cacheKeeper) forgetCaches(snap *state.Snapshot, now time.Time) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	before := len(ck.by)
	for i := 0; i < len(snap.Instances) && before > 0; i++ {
		key := cacheKey(&snap.Instances[i].Instance)
		if c, ok := ck.by[key]; ok {
			c.seen = now
			ck.by[key] = c
		}
	}

	maps.DeleteFunc(ck.by, func(key string, c savedCache) bool {
		podGone := !c.Service && now.Sub(c.seen) > podRetention && !ck.sizes.podExists(path.Dir(key))
		return podGone || now.Sub(c.seen) > serviceRetention
	})
	if len(ck.by) == before {
		return
	}
	if err := ck.save(); err != nil {
		ck.log.Warn("cannot delete the saved cache sizes of removed instances", "component", "agent", "err", err)
	}
}
