package servercache

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// ErrUnlimited means that the cache has no maximum.
var ErrUnlimited = errors.New("maxmemory is not set, so the server's memory is unlimited: set it first")

// readRedis reads maxmemory, which limits the whole dataset. Above it, the server evicts keys or, with
// the noeviction policy, rejects writes.
func readRedis(s Server) (Cache, error) {
	memory, err := info(s, "memory")
	if err != nil {
		return Cache{}, err
	}
	if memory["maxmemory"] == "" {
		return Cache{}, errors.New("the server does not report maxmemory")
	}
	c := Cache{Unit: 1}

	c.Bytes, err = strconv.ParseInt(memory["maxmemory"], 10, 64)
	if err != nil || c.Bytes < 0 {
		return Cache{}, errors.New("the server's maxmemory is not a number")
	}

	if c.Bytes == 0 {
		return c, ErrUnlimited
	}
	saving, err := info(s, "persistence")
	if err != nil {
		return c, err
	}
	c.UsedBytes = number(memory, "used_memory")

	c.Keeps, err = evictionBlocker(s, memory["maxmemory_policy"])
	if err != nil {
		return c, err
	}

	// Replication and AOF buffers do not cause eviction (getMaxmemoryState in src/evict.c).
	c.Changing = c.UsedBytes-number(memory, "mem_not_counted_for_evict") > c.Bytes && c.Keeps == ""
	if saving["rdb_bgsave_in_progress"] == "1" || saving["aof_rewrite_in_progress"] == "1" {
		c.Held = "a background save is running and needs additional memory until it finishes"
	}
	return c, nil
}

// evictionBlocker returns the reason why the server cannot evict keys, or "".
func evictionBlocker(s Server, policy string) (string, error) {
	replication, err := info(s, "replication")
	if err != nil {
		return "", err
	}
	if replication["role"] == "slave" {
		// The setting is on by default. An account should lack CONFIG GET, which also returns passwords.
		own, err := reply.QueryRow[[]string](s, "CONFIG", "GET", "replica-ignore-maxmemory")
		if err != nil || slices.Contains(own, "yes") {
			return "it is a replica and evicts only what its primary evicts: resize the primary first", nil
		}
	}

	if !strings.HasPrefix(policy, "allkeys-") {
		return "its eviction policy " + policy + " cannot evict every key, so the server would reject writes", nil
	}
	return "", nil
}

func setRedis(s Server, bytes int64) error {
	// The server evicts at least part of the excess before it replies.
	if _, err := s.Ask("CONFIG", "SET", "maxmemory", strconv.FormatInt(bytes, 10)); err != nil {
		return err
	}
	// The allocator keeps freed memory until it is purged. The account may lack permission for that.
	_, _ = s.Ask("MEMORY", "PURGE")
	return nil
}

// info reads one section of INFO.
func info(s Server, section string) (map[string]string, error) {
	text, err := reply.QueryRow[string](s, "INFO", section)
	if err != nil {
		return nil, err
	}

	out := map[string]string{}
	for line := range strings.Lines(text) {
		if k, v, ok := strings.Cut(strings.TrimRight(line, "\r\n"), ":"); ok {
			out[k] = v
		}
	}
	return out, nil
}
