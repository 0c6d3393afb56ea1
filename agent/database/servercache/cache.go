package servercache

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// Server is a session with a server.
type Server interface {
	// Ask runs one statement or Redis command and returns the result rows. A Redis array is one row. For
	// TiKV, the arguments are an HTTP method, a path, and either the request body or a prefix that
	// filters the response lines. The row then contains the status code and the body.
	Ask(words ...string) (reply.Rows, error)
	// Within sets one deadline, counted from now, for all subsequent requests.
	Within(limit time.Duration) error
}

// Cache is the current state of a server's cache.
type Cache struct {
	// Bytes is the configured size. UsedBytes is the part that is in use.
	Bytes, UsedBytes int64
	// TouchedBytes is the part of the cache that the server has ever used. It is 0 if the cache cannot
	// be distinguished from the server's other memory.
	TouchedBytes int64
	// Unit is the granularity of sizes. It is at least 1.
	Unit int64
	// MaxBytes is the largest size that needs no restart. 0 means no limit.
	MaxBytes int64
	// Changing is true while a resize is in progress.
	Changing bool
	// GaveUp is the server's message about a failed resize. It may be from an old attempt.
	GaveUp string
	// Held is the reason why the cache temporarily cannot shrink, or "".
	Held string
	// Keeps is the reason why the server cannot evict data, or "". With a size below UsedBytes, such a
	// server would reject writes or keep using the memory.
	Keeps string
}

const (
	// queryTimeout limits the time for reading a server's settings.
	queryTimeout = 10 * time.Second
	// pollInterval is the interval between checks of a resize in progress.
	pollInterval = 250 * time.Millisecond
	// startTimeout is how long a server may take to start a resize.
	startTimeout = 5 * time.Second
)

// ErrHeld means that a cache temporarily cannot shrink. See Cache.Held.
var ErrHeld = errors.New("the cache cannot shrink now")

// errRetry means that the server may accept the size on a retry.
var errRetry = errors.New("not now")

// resizer contains the functions that read and resize one kind of cache.
type resizer struct {
	read func(s Server) (Cache, error)
	// set requests a size. It returns when the server has accepted or completed the resize.
	set func(s Server, bytes int64) error
}

// resizers has an entry for each value of state.EngineTraits.Cache.
func resizers() map[state.Engine]resizer {
	return map[state.Engine]resizer{
		state.MySQL:     {readInnoDB, setInnoDB},
		state.Redis:     {readRedis, setRedis},
		state.MongoDB:   {readWiredTiger, setWiredTiger},
		state.OceanBase: {readOceanBase, setOceanBase},
		state.TiKV:      {readTiKV, setTiKV},
	}
}

// Able returns an error if the engine's cache cannot be resized online.
func Able(e state.Engine) error {
	if _, ok := resizers()[e.Traits().Cache]; ok {
		return nil
	}
	switch e {
	case state.PostgreSQL:
		return errors.New("PostgreSQL cannot resize shared_buffers without a restart: resize the instance without its cache, which then affects only the page cache")
	case state.TiDB:
		return errors.New("TiDB has one tidb_server_memory_limit for the whole cluster: set it to a percentage, which applies to each server's own memory limit, and resize the instance without its cache")
	}
	return fmt.Errorf("the cache of %s cannot be resized online", e)
}

// CheckLimit rejects a memory limit that conflicts with a cluster-wide setting, which the agent cannot
// adjust for one instance. Only TiDB has such a setting.
func CheckLimit(s Server, e state.Engine, limit int64) error {
	if e != state.TiDB {
		return nil
	}
	if err := s.Within(queryTimeout); err != nil {
		return err
	}
	return checkTiDB(s, limit)
}

// Read returns the cache of a server.
func Read(s Server, e state.Engine) (Cache, error) {
	if err := Able(e); err != nil {
		return Cache{}, err
	}
	if err := s.Within(queryTimeout); err != nil {
		return Cache{}, err
	}

	c, err := resizers()[e.Traits().Cache].read(s)
	if err != nil {
		return Cache{}, fmt.Errorf("read the cache size: %w", err)
	}

	c.Unit = max(c.Unit, 1)
	return c, nil
}

// Full estimates the server's memory usage with a full cache of the given size. inUse is its current
// usage.
func (c Cache) Full(inUse, size int64) int64 {
	if touched := c.TouchedBytes; touched > 0 {
		if touched > inUse { // pages that were loaded repeatedly were counted each time
			touched = c.UsedBytes
		}
		return max(0, inUse-touched) + size
	}
	// The allocator may still have freed memory, which it can reuse for the cache.
	return max(inUse-max(0, min(c.UsedBytes, c.Bytes)-size), size)
}

// Fit rounds a size down to a multiple of Unit, so that the cache never exceeds the requested size.
func (c Cache) Fit(bytes int64) int64 { return bytes / c.Unit * c.Unit }

// Check returns an error if the server would reject the size or could not operate with it.
func (c Cache) Check(bytes int64) error {
	switch to := c.Fit(bytes); {
	case to <= 0:
		return fmt.Errorf("a cache of %dMi is smaller than the server's chunk size of %dMi", bytes>>20, max(c.Unit>>20, 1))
	case c.MaxBytes > 0 && to > c.MaxBytes:
		return fmt.Errorf("a cache of %dMi exceeds the %dMi that the server accepts without a restart", to>>20, c.MaxBytes>>20)
	case to < c.Bytes && c.Held != "":
		return fmt.Errorf("%w: %s", ErrHeld, c.Held)
	case to < c.Bytes && c.Keeps != "" && to < c.UsedBytes+c.UsedBytes/10:
		return fmt.Errorf("the server uses %dMi, which does not fit in %dMi: %s", c.UsedBytes>>20, to>>20, c.Keeps)
	}
	return nil
}

// Set resizes a server's cache and waits until the resize completes or ctx ends. It first waits for
// temporary obstacles, such as an earlier resize. After an error, the resize may still be in progress.
// Call Read to find out.
func Set(ctx context.Context, s Server, e state.Engine, bytes int64) (Cache, error) {
	c, err := Read(s, e)
	for err == nil && (c.Changing || c.Held != "" && c.Fit(bytes) < c.Bytes) {
		if err = waitToPoll(ctx, "the server is already resizing its cache"); err == nil {
			c, err = Read(s, e)
		}
	}
	if err != nil {
		return c, err
	}

	if err := c.Check(bytes); err != nil {
		return c, err
	}

	to := c.Fit(bytes)
	oldFailure := c.GaveUp
	if to == c.Bytes {
		return c, nil
	}

	limit := 10 * time.Minute
	if d, ok := ctx.Deadline(); ok {
		limit = time.Until(d)
	}

	for err = s.Within(limit); err == nil; {
		if err = resizers()[e.Traits().Cache].set(s, to); !errors.Is(err, errRetry) {
			break
		}
		err = waitToPoll(ctx, "too much of the server's cache is in use to shrink it")
	}
	if err != nil {
		return c, fmt.Errorf("set the cache to %dMi: %w", to>>20, err)
	}

	// Some servers report the new size immediately, others only when the resize completes. The server's
	// background thread may also take a moment to start.
	for asked := time.Now(); ; {
		c, err = Read(s, e)
		switch {
		case err != nil:
			return c, err
		case c.Bytes == to && !c.Changing && (c.GaveUp == "" || c.GaveUp == oldFailure && time.Since(asked) > startTimeout):
			return c, nil
		case c.GaveUp != oldFailure && c.GaveUp != "":
			return c, fmt.Errorf("the server failed to resize its cache to %dMi: %s", to>>20, c.GaveUp)
		case !c.Changing && time.Since(asked) > startTimeout:
			return c, fmt.Errorf("the server's cache is %dMi instead of the requested %dMi", c.Bytes>>20, to>>20)
		}

		if err := waitToPoll(ctx, fmt.Sprintf("the server is still resizing its cache to %dMi", to>>20)); err != nil {
			return c, err
		}
	}
}

// waitToPoll sleeps for one poll interval. If ctx ends first, it returns an error that starts with what.
func waitToPoll(ctx context.Context, what string) error {
	select {
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", what, context.Cause(ctx))
	case <-time.After(pollInterval):
		return nil
	}
}
