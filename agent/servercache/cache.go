package servercache

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/state"
)

// Server is a session with a server.
type Server interface {
	// Ask has it carry out one statement, or one command of Redis in words, and returns the
	// rows of its answer; a list of Redis' is one row. TiKV is asked by a method of HTTP, a
	// path, and the body or what the lines that are wanted begin with; its row is status and body.
	Ask(words ...string) ([][]string, error)
	// Within gives it so long to answer what it is asked from then on.
	Within(limit time.Duration) error
}

// Cache is the cache of a server as it is now.
type Cache struct {
	// Bytes is the size that was set, UsedBytes what of it is taken.
	Bytes, UsedBytes int64
	// TouchedBytes is what of it the server has ever used, where it is told apart from all else
	// that the server has; 0 where it is not.
	TouchedBytes int64
	// Unit is what sizes are multiples of; at least 1.
	Unit int64
	// MaxBytes is the most that the server takes without a restart; 0 is any size.
	MaxBytes int64
	// Changing says that the server is still on its way to another size.
	Changing bool
	// GaveUp is what the server said when it gave up a change, however long ago.
	GaveUp string
	// Held says why it cannot be made smaller now; empty where it can. That passes.
	Held string
	// Keeps says why it does not let go of anything; empty where it does. With less than
	// UsedBytes such a server would refuse writes, or have no less.
	Keeps string
}

const (
	// answer is how long a server has for a question.
	answer = 10 * time.Second
	// pace is how often a change under way is looked at.
	pace = 250 * time.Millisecond
	// begins is how long a server may take to begin with one.
	begins = 5 * time.Second
)

// ErrHeld is wrapped where a cache cannot be made smaller for the moment, see Cache.Held.
var ErrHeld = errors.New("the cache cannot shrink now")

// errNotNow is of a server that may take a size when it is asked again.
var errNotNow = errors.New("not now")

// lever is how the cache of one engine is read and set.
type lever struct {
	read func(s Server) (Cache, error)
	// set asks for a size, and returns when the server has taken it on or done it.
	set func(s Server, bytes int64) error
}

// levers has an entry for each value of state.EngineTraits.Cache.
func levers() map[state.Engine]lever {
	return map[state.Engine]lever{
		state.MySQL:     {readInnoDB, setInnoDB},
		state.Redis:     {readRedis, setRedis},
		state.MongoDB:   {readWiredTiger, setWiredTiger},
		state.OceanBase: {readOceanBase, setOceanBase},
		state.TiKV:      {readTiKV, setTiKV},
	}
}

// Able says why the cache of an engine cannot be sized while it serves; nil where it
// can.
func Able(e state.Engine) error {
	if _, ok := levers()[e.Traits().Cache]; ok {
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

// CheckLimit refuses a memory limit that a setting of the server's is in the way of which is not the
// instance's own, and so cannot follow. Of most engines it asks nothing.
func CheckLimit(s Server, e state.Engine, limit int64) error {
	if e != state.TiDB {
		return nil
	}
	if err := s.Within(answer); err != nil {
		return err
	}
	return checkTiDB(s, limit)
}

// Read returns the cache of a server.
func Read(s Server, e state.Engine) (Cache, error) {
	if err := Able(e); err != nil {
		return Cache{}, err
	}
	if err := s.Within(answer); err != nil {
		return Cache{}, err
	}
	c, err := levers()[e.Traits().Cache].read(s)
	if err != nil {
		return Cache{}, fmt.Errorf("read the cache size: %w", err)
	}
	c.Unit = max(c.Unit, 1)
	return c, nil
}

// Full is what a server will have in use once its cache has a size and is full, by what it has
// in use now.
func (c Cache) Full(inUse, size int64) int64 {
	if touched := c.TouchedBytes; touched > 0 {
		if touched > inUse { // pages that came again and again were counted each time
			touched = c.UsedBytes
		}
		return max(0, inUse-touched) + size
	}
	// An allocator may still have what was let go of, and fill the cache with that.
	return max(inUse-max(0, min(c.UsedBytes, c.Bytes)-size), size)
}

// Fit returns the size that a wish comes to: whole units, rounded down, so that a cache
// never takes more than it was given.
func (c Cache) Fit(bytes int64) int64 { return bytes / c.Unit * c.Unit }

// Check refuses a size that the server would not take or not survive.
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

// Set gives a server's cache a size and waits until the server has it, or ctx ends. What
// is in the way for a while, such as a change that was asked for before, is waited for. An
// error after the beginning leaves the server on its way or where it was; Read tells.
func Set(ctx context.Context, s Server, e state.Engine, bytes int64) (Cache, error) {
	c, err := Read(s, e)
	for err == nil && (c.Changing || c.Held != "" && c.Fit(bytes) < c.Bytes) {
		if err = rest(ctx, "the server is already resizing its cache"); err == nil {
			c, err = Read(s, e)
		}
	}
	if err != nil {
		return c, err
	}
	if err := c.Check(bytes); err != nil {
		return c, err
	}
	to, said := c.Fit(bytes), c.GaveUp
	if to == c.Bytes {
		return c, nil
	}
	limit := 10 * time.Minute
	if d, ok := ctx.Deadline(); ok {
		limit = time.Until(d)
	}
	for err = s.Within(limit); err == nil; {
		if err = levers()[e.Traits().Cache].set(s, to); !errors.Is(err, errNotNow) {
			break
		}
		err = rest(ctx, "too much of the server's cache is in use to shrink it")
	}
	if err != nil {
		return c, fmt.Errorf("set the cache to %dMi: %w", to>>20, err)
	}
	// Some say the new size at once, others when it is there, and a thread of the server's
	// may need a moment to begin.
	for asked := time.Now(); ; {
		c, err = Read(s, e)
		switch {
		case err != nil:
			return c, err
		case c.Bytes == to && !c.Changing && (c.GaveUp == "" || c.GaveUp == said && time.Since(asked) > begins):
			return c, nil
		case c.GaveUp != said && c.GaveUp != "":
			return c, fmt.Errorf("the server failed to resize its cache to %dMi: %s", to>>20, c.GaveUp)
		case !c.Changing && time.Since(asked) > begins:
			return c, fmt.Errorf("the server's cache is %dMi instead of the requested %dMi", c.Bytes>>20, to>>20)
		}
		if err := rest(ctx, fmt.Sprintf("the server is still resizing its cache to %dMi", to>>20)); err != nil {
			return c, err
		}
	}
}

// rest waits for the pace; its error says what was waited for.
func rest(ctx context.Context, what string) error {
	select {
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", what, context.Cause(ctx))
	case <-time.After(pace):
		return nil
	}
}
