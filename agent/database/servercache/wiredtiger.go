package servercache

import (
	"errors"
	"fmt"
	"strconv"
	"time"
)

// readWiredTiger reads the state of MongoDB's cache. Usage may exceed the size until the eviction
// threads catch up.
func readWiredTiger(s Server) (Cache, error) {
	rows, err := s.Ask(`{"serverStatus": 1, "repl": 0, "metrics": 0, "locks": 0}`,
		"wiredTiger/cache/maximum bytes configured", "wiredTiger/cache/bytes currently in the cache")
	if err != nil {
		return Cache{}, err
	}
	if len(rows) != 1 || len(rows[0]) != 2 || rows[0][0] == "" {
		return Cache{}, errors.New("the server has no WiredTiger cache")
	}
	c := Cache{Unit: 1 << 20}
	c.Bytes, err = strconv.ParseInt(rows[0][0], 10, 64)
	if err != nil || c.Bytes <= 0 {
		return Cache{}, errors.New("the WiredTiger cache size is not a number")
	}

	c.UsedBytes, err = strconv.ParseInt(rows[0][1], 10, 64)
	if err != nil {
		return Cache{}, errors.New("the WiredTiger cache usage is not a number")
	}

	// The allocator may retain more freed cache memory, but connections and queries use the same
	// allocator. Counting its memory as cache would underestimate the server's needs.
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
	was, err := s.Ask(`{"getParameter": 1, "`+aggressiveDecommit+`": 1}`, aggressiveDecommit)
	if err == nil && len(was) == 1 && len(was[0]) == 1 && was[0][0] == "0" {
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
