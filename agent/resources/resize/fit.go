package resize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/servercache"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Fit is a memory limit that an instance is about to get or has just received, with the matching cache size.
type Fit struct {
	// MemoryBytes is the limit. Page cache above it is reclaimed, so that lowering the limit does not stall the
	// server and the kubelet accepts it.
	MemoryBytes int64
	// CacheBytes is the size of the server's cache. The agent contacts the server only if Sized is set.
	CacheBytes int64
	Sized      bool
	// KeepKeys rejects a cache size at which the server would evict keys.
	KeepKeys bool
	// CheckCache repeats the dry run's check of the cache, which a busy server can have delayed.
	CheckCache bool
	// AcceptUnknownCache is as in Options.
	AcceptUnknownCache bool
}

// checkEviction enforces KeepKeys. It leaves a fifth of the cache free, or the next writes would evict keys.
func (f Fit) checkEviction(engine state.Engine, c servercache.Cache) error {
	if !f.KeepKeys || engine.Wire() != state.WireRedis || f.CacheBytes >= min(c.Bytes, c.UsedBytes/4*5) {
		return nil
	}
	return reject.Because(agentpb.Rejection_WOULD_EVICT, "", fmt.Errorf(
		"the server holds %dMi, so it could evict keys at a maxmemory of %dMi", c.UsedBytes>>20, f.CacheBytes>>20))
}

// FitOptions modifies Fit and KeepCache.
type FitOptions struct {
	// DryRun plans and checks the request without changing anything.
	DryRun bool
	// PodUID, if set, must match the instance's pod.
	PodUID string
	// step marks a step of a stepwise resize.
	step bool
}

// Fitting is the progress of a Fit.
type Fitting struct {
	Instance string
	// Done reports that the instance fits the limit. Step describes the current activity or the result.
	Done bool
	Step string
	// MemoryBytes is the memory usage including page cache. CacheBytes is the size of the server's cache, or 0 if it
	// was not queried.
	MemoryBytes, CacheBytes int64
	// StepPercent is the largest decrease that the server can follow in one step, or 0 for any. Only a dry run sets it.
	StepPercent int32
}

// fitter prepares instances for a new memory limit. It holds the running and recently finished attempts by cgroup ID.
type fitter struct {
	host       *host.Host
	snapshots  *snapshot.Store
	servers    *serverInspector
	operations *operationStore
	log        *slog.Logger

	memoryLowered func(instance string) time.Time
	// hold takes the lock of an instance.
	hold func(instance string) (release func())
	// reclaim reclaims page cache from an instance. See cgroup.Group.Reclaim.
	reclaim func(g *cgroup.Group, bytes int64, limit time.Duration) error

	mu sync.Mutex
	by map[uint64]*fitAttempt
	// caches has the sizes that servers have been given recently.
	caches map[uint64]cacheReading
	closed bool
	all    sync.WaitGroup
}

// fitAttempt is one attempt to prepare an instance.
type fitAttempt struct {
	want   Fit
	cancel context.CancelFunc
	ended  chan struct{}
	// dropped is set if the attempt was abandoned. fitter.mu guards it.
	dropped bool
	// idleTimer cancels the attempt unless the request is repeated in time.
	idleTimer *time.Timer

	mu          sync.Mutex
	now         Fitting
	sized       time.Time // when the server's cache reached the requested size
	err         error
	errReported bool // whether err was returned to a caller
}

// Fit resizes the server's cache if requested, and reclaims page cache in small steps. See Agent.Fit.
func (ft *fitter) Fit(ctx context.Context, ref string, want Fit, o FitOptions) (*Fitting, error) {
	snap, in, err := ft.snapshots.Target(ref, o.PodUID)
	if err != nil {
		return nil, err
	}
	if err := snapshot.Require("resize", snap); err != nil {
		return nil, err
	}
	// Two concurrent resizes would keep canceling each other's attempts.
	if r := ft.operations.of(in.ID); r.open() && !o.step {
		return nil, reject.Later(fmt.Errorf("prepare to shrink %q: `mooringctl resize` is already resizing it to %s", in.ID,
			host.DescribeSize(r.Asked.Size)))
	}

	if want.MemoryBytes <= 0 || want.CacheBytes < 0 || want.Sized && !o.DryRun && want.CacheBytes == 0 {
		return nil, reject.Invalid(fmt.Errorf("prepare to shrink %q: a limit of %s with a cache of %s is invalid", in.ID,
			units.RoundedBytes(want.MemoryBytes, 2), units.RoundedBytes(want.CacheBytes, 2)))
	}
	if want.CacheBytes >= want.MemoryBytes {
		return nil, reject.Refused(fmt.Errorf("prepare to shrink %q: a cache of %dMi leaves no memory for the rest of the server within a limit of %dMi", in.ID, want.CacheBytes>>20, want.MemoryBytes>>20))
	}

	g, err := ft.host.Open(&in.Instance)
	if err != nil {
		return nil, reject.Unopened(err)
	}
	if o.DryRun {
		return ft.dryRun(ctx, &in.Instance, g, want)
	}

	f, err := ft.startAttempt(&in.Instance, g, want)
	if err != nil {
		return nil, err
	}

	t := time.NewTimer(fitReplyWait)
	defer t.Stop()
	select {
	case <-f.ended:
	case <-t.C:
	case <-ctx.Done():
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.now
	if f.err != nil {
		f.errReported = true
		return nil, reject.Refused(fmt.Errorf("prepare to shrink %q: %w", in.ID, f.err))
	}
	return &now, nil
}

// Close cancels all attempts to prepare a shrink and waits for them.
func (ft *fitter) Close() {
	ft.mu.Lock()
	ft.closed = true
	for _, f := range ft.by {
		f.cancel()
	}
	ft.mu.Unlock()
	ft.all.Wait()
}

const (
	// fitTimeout is the timeout of one attempt; shrinking a large buffer pool takes minutes. fitReplyWait is
	// how long Fit waits before it returns the progress.
	fitTimeout   = 15 * time.Minute
	fitReplyWait = 2 * time.Second
	// fitIdleTimeout is how long an attempt continues without a repeated request. A caller might disappear
	// without canceling it.
	fitIdleTimeout = 30 * time.Second
	// cachedFor is how long a repeated request skips a cache resize that has already succeeded.
	cachedFor = time.Minute
)

func (f *fitAttempt) update(change func(*Fitting)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.now)
}

// step describes the current activity of a cgroup's attempt, or returns "" if none is running.
func (ft *fitter) step(cgroupID uint64) string {
	ft.mu.Lock()
	f := ft.by[cgroupID]
	ft.mu.Unlock()
	if f == nil || f.finished() {
		return ""
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now.Step
}

// running returns the target of the attempt in progress for a cgroup.
func (ft *fitter) running(cgroupID uint64) (Fit, bool) {
	ft.mu.Lock()
	defer ft.mu.Unlock()
	if f := ft.by[cgroupID]; f != nil && !f.dropped && !f.finished() {
		return f.want, true
	}
	return Fit{}, false
}

// drop cancels a cgroup's attempt and discards its error. The next attempt still waits for it to end.
func (ft *fitter) drop(cgroupID uint64) {
	ft.mu.Lock()
	defer ft.mu.Unlock()
	if f := ft.by[cgroupID]; f != nil {
		f.dropped = true
		f.cancel()
	}
}

func (f *fitAttempt) finished() bool {
	select {
	case <-f.ended:
		return true
	default:
		return false
	}
}

func (f *fitAttempt) end(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
	f.now.Done = err == nil
}

// dryRun returns the instance's current memory usage, and rejects a target that it cannot reach.
func (ft *fitter) dryRun(ctx context.Context, in *state.Instance, g *cgroup.Group, want Fit) (*Fitting, error) {
	s, err := ft.servers.statFor(in, g, want.MemoryBytes)
	if err != nil {
		return nil, fmt.Errorf("read cgroup of %q: %w", in.ID, err)
	}
	var full string
	if shrinks(want.MemoryBytes, s.MemoryLimitBytes) {
		limit := want.MemoryBytes
		if want.Sized {
			limit = 0 // skip the cache check, because the cache shrinks too
		}

		full, err = ft.servers.checkServer(ctx, in, s, limit, want.AcceptUnknownCache)
		if err != nil {
			return nil, fmt.Errorf("prepare to shrink %q: %w", in.ID, err)
		}
	}
	now := &Fitting{Instance: in.ID, MemoryBytes: s.MemoryUsageBytes}
	if in.Engine.Sizing().MemoryDelay > 0 {
		now.StepPercent = cmp.Or(ft.servers.memoryStep(ctx, in), guard.AnyMemoryStep)
	}
	if want.Sized {
		server, err := ft.servers.login(ctx, in)
		if err != nil {
			return nil, reject.Refused(fmt.Errorf("resize the cache of %q: %w", in.ID, err))
		}
		c, err := servercache.Read(server, in.Engine)
		if err == nil && want.CacheBytes > 0 {
			err = cmp.Or(c.Check(want.CacheBytes), want.checkEviction(in.Engine, c))
		}
		if errors.Is(err, servercache.ErrHeld) {
			return nil, reject.Later(fmt.Errorf("resize the cache of %q: %w", in.ID, errors.Join(err, server.Close())))
		}
		if err = errors.Join(err, server.Close()); err != nil {
			return nil, reject.Refused(fmt.Errorf("resize the cache of %q: %w", in.ID, err))
		}
		now.CacheBytes = c.Bytes
		if want.CacheBytes > 0 {
			// Estimate the usage with a full cache of the new size.
			has := s.MemoryInUseBytes + s.SwappedBytes
			more := c.Full(has, want.CacheBytes) - has
			s.MemoryInUseBytes = s.MemoryInUseBytes + more
			s.MemoryUsageBytes = s.MemoryUsageBytes + min(0, more)
		}
	}
	if err := cgroup.CheckMemory(s, want.MemoryBytes, false); err != nil {
		if want.CacheBytes > 0 {
			err = fmt.Errorf("with a full cache of %dMi: %w", want.CacheBytes>>20, err)
		}
		return nil, reject.Refused(fmt.Errorf("prepare to shrink %q: %w", in.ID, err))
	}
	if err := ft.servers.checkShrink(in, g, s, want.MemoryBytes, true); err != nil {
		return nil, fmt.Errorf("prepare to shrink %q: %w", in.ID, err)
	}
	now.Step = fmt.Sprintf("memory usage is %dMi including page cache; %s", now.MemoryBytes>>20, cgroup.FloorText(s))
	if full != "" {
		now.Step += ", and " + full
	}
	if want.CacheBytes > 0 {
		now.Step += fmt.Sprintf(" for a full cache of %dMi", want.CacheBytes>>20)
	}
	return now, nil
}

// startAttempt returns the running attempt if it has the same target, and otherwise starts a new one.
func (ft *fitter) startAttempt(in *state.Instance, g *cgroup.Group, want Fit) (*fitAttempt, error) {
	ft.mu.Lock()
	defer ft.mu.Unlock()
	if ft.closed {
		return nil, reject.ErrClosing
	}

	was := ft.by[in.Cgroup.ID]
	sized := time.Time{}
	switch {
	case was == nil:
	case was.want != want || was.dropped:
		was.cancel()
	case !was.finished():
		was.idleTimer.Reset(fitIdleTimeout)
		return was, nil
	default:
		was.mu.Lock()
		sized = was.sized
		unreported := was.err != nil && !was.errReported
		was.mu.Unlock()
		if unreported {
			return was, nil
		}
	}

	ctx, cancel := context.WithTimeout(context.Background(), fitTimeout)
	f := &fitAttempt{want: want, cancel: cancel, ended: make(chan struct{}), sized: sized, now: Fitting{Instance: in.ID, Step: "begins"}}
	f.idleTimer = time.AfterFunc(fitIdleTimeout, func() {
		ft.mu.Lock()
		defer ft.mu.Unlock()
		f.dropped = true
		cancel()
	})
	if ft.by == nil {
		ft.by = map[uint64]*fitAttempt{}
	}

	maps.DeleteFunc(ft.by, func(_ uint64, old *fitAttempt) bool { return old.finished() })
	ft.by[in.Cgroup.ID] = f
	ft.all.Go(func() {
		defer close(f.ended)
		defer cancel()
		defer f.idleTimer.Stop()
		if was != nil {
			<-was.ended // the previous attempt is finished or canceled
		}

		err := errors.New("the database driver failed on the server's response")
		defer func() {
			_ = recover() // a malformed server response must not crash the agent
			f.end(err)
			if err != nil {
				ft.log.Warn("cannot reclaim enough memory for the new limit", "component", "agent", "instance", in.ID, "err", err)
			}
		}()
		err = ft.runAttempt(ctx, f, in, g)
	})
	return f, nil
}

// runAttempt waits until a shrink is safe, resizes the server's cache if requested, and reclaims page
// cache.
func (ft *fitter) runAttempt(ctx context.Context, f *fitAttempt, in *state.Instance, g *cgroup.Group) error {
	if err := ft.awaitIdle(ctx, f, in, g); err != nil {
		return err
	}
	if f.want.CheckCache && !f.want.Sized {
		_, err := ft.servers.checkServerNow(ctx, in, f.want.MemoryBytes, Options{AcceptUnknownCache: f.want.AcceptUnknownCache})
		if err != nil {
			return err
		}
	}

	if f.want.Sized && time.Since(f.sized) > cachedFor {
		s, err := g.Stat()
		if err != nil {
			return fmt.Errorf("read cgroup: %w", err)
		}
		if s.MemoryLimitBytes > 0 && f.want.CacheBytes >= s.MemoryLimitBytes {
			return fmt.Errorf("a cache of %dMi does not fit the current memory limit of %dMi", f.want.CacheBytes>>20,
				s.MemoryLimitBytes>>20)
		}
		if err := ft.sizeCache(ctx, f, in); err != nil {
			return err
		}
	}
	return ft.reclaimPageCache(ctx, f, in, g)
}

// awaitIdle delays a shrink while the server might need extra memory, for example during a backup.
func (ft *fitter) awaitIdle(ctx context.Context, f *fitAttempt, in *state.Instance, g *cgroup.Group) error {
	s, err := g.Stat()
	if err != nil {
		return fmt.Errorf("read cgroup: %w", err)
	}
	if err := ft.awaitFollowed(ctx, f, in, s.MemoryLimitBytes); err != nil {
		return err
	}
	for shrinks(f.want.MemoryBytes, s.MemoryLimitBytes) {
		why, err := ft.servers.activity(in, g)
		if err != nil {
			return err
		}

		pause := time.Second
		if why == "" {
			why = ft.servers.reportedBackup(ctx, in)
			pause = backupPeriod // each check is a login
		}
		if why == "" {
			return nil
		}

		f.update(func(n *Fitting) { n.Step = "waiting: " + why })
		select {
		case <-ctx.Done():
			return fmt.Errorf("stopped waiting while %s: %w", why, context.Cause(ctx))
		case <-time.After(pause):
		}
	}
	return nil
}

// lastCache returns the size that the server in a cgroup has last been given, if that was recently.
func (ft *fitter) lastCache(cgroupID uint64) cacheReading {
	ft.mu.Lock()
	defer ft.mu.Unlock()
	return ft.caches[cgroupID]
}

func (ft *fitter) recordCache(cgroupID uint64, bytes int64) {
	ft.mu.Lock()
	defer ft.mu.Unlock()
	if ft.caches == nil {
		ft.caches = map[uint64]cacheReading{}
	}
	maps.DeleteFunc(ft.caches, func(_ uint64, r cacheReading) bool { return time.Since(r.at) > serviceRetention })
	ft.caches[cgroupID] = cacheReading{bytes, time.Now()}
}

// sizeCache resizes the server's cache.
func (ft *fitter) sizeCache(ctx context.Context, f *fitAttempt, in *state.Instance) error {
	server, err := ft.servers.login(ctx, in)
	if err != nil {
		return fmt.Errorf("resize the server's cache: %w", err)
	}

	stop := context.AfterFunc(ctx, func() { _ = server.Abort() })
	f.update(func(n *Fitting) { n.Step = fmt.Sprintf("resizing the server's cache to %dMi", f.want.CacheBytes>>20) })
	var c servercache.Cache
	if f.want.KeepKeys { // the data may have grown since the dry run
		c, err = servercache.Read(server, in.Engine)
		if err == nil {
			err = f.want.checkEviction(in.Engine, c)
		}
	}

	if err == nil {
		c, err = servercache.Set(ctx, server, in.Engine, f.want.CacheBytes)
	}
	if stop() {
		err = errors.Join(err, server.Close())
	}
	if err != nil {
		return err
	}

	ft.recordCache(in.Cgroup.ID, c.Bytes)
	ft.log.Info("cache resized", "component", "agent", "instance", in.ID, "bytes", c.Bytes)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sized = time.Now()
	f.now.CacheBytes = c.Bytes
	f.now.Step = fmt.Sprintf("the server's cache is %dMi", c.Bytes>>20)
	return nil
}
