package servercache

import (
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// readWiredTiger reads the state of MongoDB's cache. Usage may exceed the size until the eviction
// threads catch up.
func readWiredTiger(s Server) (Cache, error) {
	type cacheRow struct {
		Bytes     *int64
		UsedBytes *int64
	}
	cache, err := reply.QueryRow[cacheRow](s, `{"serverStatus": 1, "repl": 0, "metrics": 0, "locks": 0}`,
		"wiredTiger/cache/maximum bytes configured", "wiredTiger/cache/bytes currently in the cache")
	if err != nil {
		return Cache{}, err
	}
	if cache.Bytes == nil {
		return Cache{}, errors.New("the server has no WiredTiger cache")
	}
	if *cache.Bytes <= 0 || cache.UsedBytes == nil {
		return Cache{}, errors.New("the size or the usage of the WiredTiger cache is not a number")
	}

	c := Cache{
		Bytes:     *cache.Bytes,
		UsedBytes: *cache.UsedBytes,
		Unit:      1 << 20,
	}
	c.TouchedBytes = min(c.UsedBytes, c.Bytes)
	return c, nil
}

// aggressiveDecommit is the parameter that makes the allocator release freed memory immediately instead of keeping it
// for reuse. MongoDB 8 ignores it and releases memory after minutes or never. A lower limit may then be
// rejected because the memory is still in use.
const aggressiveDecommit = "tcmallocAggressiveMemoryDecommit"

// setWiredTiger sets the cache size. For a shrink, it temporarily enables aggressive decommit and waits
// until usage fits the new size. If it times out or the agent is killed, that setting stays enabled
// until the server restarts. This costs some performance but no data.
func setWiredTiger(s Server, bytes int64) error {
	size := fmt.Sprintf(`{"setParameter": 1, "wiredTigerEngineRuntimeConfig": "cache_size=%dM"}`, bytes>>20)
	c, err := readWiredTiger(s)
	if err != nil {
		return err
	}
	if bytes >= c.Bytes {
		_, err = s.Ask(size)
		return err
	}

	// Leave the parameter unchanged if it is already enabled or the server uses another allocator.
	was, err := reply.QueryRow[string](s, `{"getParameter": 1, "`+aggressiveDecommit+`": 1}`, aggressiveDecommit)
	if err == nil && was == "0" {
		if _, err := s.Ask(`{"setParameter": 1, "` + aggressiveDecommit + `": 1}`); err == nil {
			defer func() { _, _ = s.Ask(`{"setParameter": 1, "` + aggressiveDecommit + `": 0}`) }()
		}
	}

	for _, err = s.Ask(size); err == nil; time.Sleep(pollInterval) {
		c, err = readWiredTiger(s)
		if c.UsedBytes <= bytes {
			break
		}
	}
	return err
}
