package active

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/state"
)

func TestRedisCache(t *testing.T) {
	const info = "# Memory\r\nused_memory:900\r\nmem_not_counted_for_evict:100\r\nmaxmemory:1000\r\n" +
		"rdb_last_cow_size:30\r\naof_last_cow_size:9223372036854775807\r\nmaxmemory_policy:"
	for policy, rejects := range map[string]bool{
		"noeviction":  true,
		"allkeys-lru": false,
		"volatile-lru\r\ndb0:keys=9,expires=0,avg_ttl=0":                                   true,
		"volatile-lru\r\ndb0:keys=9,expires=5,avg_ttl=9\r\ndb1:keys=9,expires=0,avg_ttl=0": false,
	} {
		want := &state.ServerCache{Bytes: 1000, UsedBytes: 800, ForkBytes: 30, RejectsWrites: rejects}
		require.Equal(t, want, redisCache(info+policy), policy)
	}
}
