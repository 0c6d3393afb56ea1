package resize

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/servercache"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/pages"
)

// A cache can be almost empty, for example after a start, and the server would be OOM-killed when it fills. A lower
// memory limit therefore needs evidence that it holds the full cache.

// fullCache is what is known about a server with a full cache. The zero value means that it has no cache which counts
// toward its memory limit.
type fullCache struct {
	// bytes is the size of the cache. Without a login, it is the size with which the server starts.
	bytes int64
	// minUsage and maxUsage bound the server's memory usage. They differ if it is unknown how full the cache is now.
	minUsage, maxUsage int64
	// unknown is the reason why the current size is not known.
	unknown error
}

// checkServer rejects a memory shrink if the server is starting, stopping, unresponsive or reports a backup. If limit
// is not 0, it also rejects the shrink unless the server's full cache is known to fit. least describes the smallest
// limit that fits. checkServer can block on the server and its volume, so the caller must hold no lock.
func (si *serverInspector) checkServer(
	ctx context.Context, in *state.Instance, s cgroup.Stat, limit int64, acceptUnknown bool,
) (least string, err error) {
	if why := si.startupState(in); why != "" {
		return "", busyError(why, s.MemoryInUseBytes)
	}
	if why := si.reportedBackup(ctx, in); why != "" {
		return "", busyError(why, s.MemoryInUseBytes)
	}

	inUse := s.MemoryInUseBytes + s.SwappedBytes + s.InheritedBytes // swapped pages will be needed again
	cache, err := si.readFullCache(ctx, in, inUse, limit)
	if err != nil || limit == 0 {
		return "", err
	}
	if cache.unknown == nil && cache.bytes == 0 {
		return "", nil
	}

	needed := limitFor(cache.minUsage)
	enough := limitFor(cache.maxUsage)
	doubt := cache.unknown
	switch {
	case cache.bytes > 0 && limit < needed:
		return "", reject.Refused(fmt.Errorf("the server's cache can grow to %dMi, so the server needs %dMi including "+
			"headroom and would be OOM-killed at a limit of %dMi; shrink the cache first, shrink it with the limit "+
			"(--cache, or cache: Follow), or use --force", cache.bytes>>20, ceilMiB(needed), limit>>20))
	case doubt != nil:
		doubt = fmt.Errorf("the maximum size of the server's cache is unknown: %w", doubt)
	case limit < enough:
		doubt = fmt.Errorf("the server needs up to %dMi with a full cache: it starts with a cache of %dMi, and only a "+
			"login shows the current size and how much of it is in use", ceilMiB(enough), cache.bytes>>20)
	default:
		return fmt.Sprintf("%dMi with a full server cache of %dMi", ceilMiB(enough), cache.bytes>>20), nil
	}

	if acceptUnknown {
		return "accepted risk: " + doubt.Error(), nil
	}
	if err := cgroup.CheckMemory(s, limit, false); err != nil { // no evidence would change this
		return "", reject.Refused(err)
	}
	return "", reject.Because(agentpb.Rejection_UNKNOWN_CACHE, "; give the agent a login with --probe-logins, or use --force",
		reject.Refused(fmt.Errorf("the server could be OOM-killed at a limit of %dMi, because %w", limit>>20, doubt)))
}

// limitFor returns the smallest memory limit for a usage, including headroom.
func limitFor(usage int64) int64 { return cgroup.MemoryFloor(cgroup.Stat{MemoryInUseBytes: usage}) }

func ceilMiB(bytes int64) int64 { return (bytes + 1<<20 - 1) >> 20 }

// readFullCache uses the best source that a server has. If limit is 0, it only checks that the server responds.
func (si *serverInspector) readFullCache(ctx context.Context, in *state.Instance, inUse, limit int64) (fullCache, error) {
	reported, unread, err := si.askCache(ctx, in, limit)
	if err != nil || limit == 0 {
		return fullCache{}, err
	}

	traits := in.Engine.Traits()
	failure, failed := errors.AsType[*activeprobe.Failure](unread)
	huge, _ := si.host.ProcessBytes(in.MainPID, "HugetlbPages:")
	switch {
	case traits.Stateless || traits.Cache == "" && in.Engine.Wire() != state.WirePostgreSQL && in.Engine.Wire() != state.WireMySQL:
		return fullCache{}, nil
	case in.Engine.Wire() == state.WirePostgreSQL:
		return si.sharedBuffers(in, inUse), nil
	case huge > 0: // huge pages do not count toward the memory limit
		return fullCache{}, nil
	case unread == nil:
		usage := reported.Full(inUse, reported.Bytes)
		return fullCache{bytes: reported.Bytes, minUsage: usage, maxUsage: usage}, nil
	case activeprobe.HasStatusPort(in.Engine): // TiKV sizes its cache from the limit at startup
		return fullCache{unknown: fmt.Errorf("its status port does not report the size over plain HTTP (%w): "+
			"lower the limit in its template", unread)}, nil
	case errors.Is(unread, servercache.ErrUnlimited), failed && failure.Reason == activeprobe.ReasonAuth:
		return fullCache{unknown: unread}, nil
	}

	return si.configuredCache(in, inUse, unread), nil
}

// configuredCache is what the settings show about a server that was not asked, for the reason unread. A client can have
// raised the size since the start, so the settings alone never prove that a cache fits.
func (si *serverInspector) configuredCache(in *state.Instance, inUse int64, unread error) fullCache {
	size, err := si.settings.CacheBytes(in)
	if err != nil {
		return fullCache{unknown: fmt.Errorf("%w, and %w", unread, err)}
	}

	cache := fullCache{bytes: size, minUsage: max(inUse, size)}
	if in.Engine.Traits().Cache != state.MySQL { // the others allocate as they fill, so their size leaves no trace
		cache.unknown = fmt.Errorf("%w, and a client may have raised the %dMi with which the server starts", unread, size>>20)
		return cache
	}

	untouched, err := si.untouchedBytes(in)
	if err != nil {
		cache.unknown = fmt.Errorf("%w, and %w", unread, err)
		return cache
	}

	cache.maxUsage = inUse + max(size, untouched)
	return cache
}

// untouchedBytes returns the private memory that a server has mapped but does not use yet. InnoDB maps its whole buffer
// pool, also after SET GLOBAL, so the pool cannot grow by more. The result includes other buffers and the stacks of
// threads, because the kernel can split the pool and merge its parts with other mappings.
func (si *serverInspector) untouchedBytes(in *state.Instance) (int64, error) {
	used, err := si.host.ProcessBytes(in.MainPID, "RssAnon:", "VmSwap:")
	if err != nil {
		return 0, err
	}

	mapped, err := si.host.ProcessBytes(in.MainPID, "VmData:")
	if err != nil {
		return 0, err
	}
	if mapped == 0 {
		return 0, errors.New("the size of its mappings cannot be read")
	}

	return mapped - used, nil
}

// sharedBuffers measures PostgreSQL's shared memory, which needs no login.
func (si *serverInspector) sharedBuffers(in *state.Instance, inUse int64) fullCache {
	size, used, err := pages.SharedSize(si.host.ProcRoot(), in.MainPID)
	if size == 0 && err != nil && !errors.Is(err, fs.ErrNotExist) { // a server that has exited needs no memory
		return fullCache{unknown: err}
	}
	usage := inUse + max(0, size-used)
	return fullCache{bytes: size, minUsage: usage, maxUsage: usage}
}

// askCache logs in to a server, and reads its cache unless limit is 0. unread is the reason why it has not. err rejects
// the shrink.
func (si *serverInspector) askCache(ctx context.Context, in *state.Instance, limit int64) (c servercache.Cache, unread, err error) {
	if !si.canLogIn(in) {
		return c, errors.New("the agent has no database login"), nil
	}
	server, err := si.session(ctx, in)
	if err != nil {
		return c, err, checkServing(err)
	}
	defer server.Close()

	if in.Engine.Wire() == state.WireRedis { // Redis accepts logins while it is still loading
		if _, err := server.Ask("PING"); err != nil {
			return c, err, checkServing(err)
		}
	}
	if limit == 0 {
		return c, nil, nil
	}
	if err := servercache.CheckLimit(server, in.Engine, limit); err != nil {
		return c, nil, reject.Refused(err)
	}
	c, unread = servercache.Read(server, in.Engine)
	return c, unread, nil
}

// checkServing rejects a shrink if a failed request shows that the server is not serving.
func checkServing(err error) error {
	f, ok := errors.AsType[*activeprobe.Failure](err)
	if ok && slices.Contains([]string{activeprobe.ReasonStarting, activeprobe.ReasonTimeout, activeprobe.ReasonGone}, f.Reason) {
		return reject.Refused(fmt.Errorf("the server is not serving requests and might need all its memory to become ready: %w", err))
	}
	return nil
}
