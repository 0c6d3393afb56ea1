package active

import (
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/state"
)

// A cacheReader returns the state of the server's cache, or nil if the server does not report it.
type cacheReader interface {
	readCache() (*state.ServerCache, error)
}

func (w *worker) updateCache(s cacheReader) error {
	cache, err := s.readCache()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active.Cache = cache
	return err
}

func (s *mysqlSession) readCache() (*state.ServerCache, error) {
	rows, err := s.query("/* mooring */ SELECT @@innodb_buffer_pool_size AS bytes")
	for _, r := range rows {
		if n, err := strconv.ParseInt(r["bytes"], 10, 64); err == nil && n > 0 {
			return &state.ServerCache{Bytes: n}, nil
		}
	}
	return nil, err
}

func (s *redis) readCache() (*state.ServerCache, error) {
	info, err := s.r.do("INFO") // servers before Redis 7 accept only one section
	if err != nil {
		return nil, err
	}
	return redisCache(string(info.text)), nil
}

func redisCache(info string) *state.ServerCache {
	fields, expiring := map[string]string{}, false
	for line := range strings.FieldsSeq(info) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] = value
		expiring = expiring || strings.HasPrefix(value, "keys=") && !strings.Contains(value, ",expires=0,")
	}
	size := func(name string) int64 {
		const maxBits = 50 // arithmetic on a server's answer must not overflow
		n, err := strconv.ParseUint(fields[name], 10, maxBits)
		if err != nil {
			return 0
		}
		return int64(n)
	}
	policy := fields["maxmemory_policy"]
	return &state.ServerCache{
		Bytes: size("maxmemory"),
		// Replication and AOF buffers do not count toward maxmemory (getMaxmemoryState in src/evict.c).
		UsedBytes: max(0, size("used_memory")-size("mem_not_counted_for_evict")),
		ForkBytes: max(size("rdb_last_cow_size"), size("aof_last_cow_size")),
		// The volatile policies evict only keys that expire.
		RejectsWrites: policy == "noeviction" || strings.HasPrefix(policy, "volatile-") && !expiring,
	}
}
