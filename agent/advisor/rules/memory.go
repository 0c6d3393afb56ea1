package rules

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const mebibyte = 1 << 20

// memoryModel names the settings that decide a server's memory. It has no product with the connection limit, because
// that worst case condemns servers which have run for years.
type memoryModel struct {
	cache string
	// usual is the part of the limit that a remedy gives the cache.
	usual float64
	// operations has the buffers that one statement can allocate, with their usual sizes.
	operations map[string]int64
}

var (
	mysqlMemory = memoryModel{"innodb_buffer_pool_size", 0.5, map[string]int64{
		"sort_buffer_size": 2 * mebibyte, "join_buffer_size": mebibyte, "read_buffer_size": mebibyte, "read_rnd_buffer_size": mebibyte,
	}}
	postgresMemory = memoryModel{"shared_buffers", 0.25, map[string]int64{
		"work_mem": 4 * mebibyte, "maintenance_work_mem": 64 * mebibyte, "autovacuum_work_mem": 64 * mebibyte,
	}}
)

const mongoCache = "storage.wiredTiger.engineConfig.cacheSizeGB"

var memoryModels = map[state.Engine]memoryModel{
	state.PostgreSQL: postgresMemory,
	state.MySQL:      mysqlMemory,
	state.MariaDB:    mysqlMemory,
	state.TiDB:       {cache: "tidb_server_memory_limit", usual: 0.8},
	state.Redis:      {cache: "maxmemory", usual: 0.6},
	state.MongoDB:    {cache: mongoCache, usual: 0.4},
}

// CacheSetting names the setting of a family's main cache.
func CacheSetting(e state.Engine) string { return memoryModels[e].cache }

// cacheBytes returns 0 for no limit.
func (in *Input) cacheBytes(name string) int64 {
	s := in.Settings[name]
	if percent, ok := strings.CutSuffix(s.Value, "%"); ok { // TiDB takes it from its cgroup
		n, _ := strconv.ParseInt(percent, 10, 64)
		return in.MemoryLimit * n / 100
	}
	if name == mongoCache {
		n, _ := parseSize(s.Native)
		return n
	}
	return in.bytes(name)
}

func (in *Input) setSize(name string, bytes int64) string {
	// InnoDB rounds its size up to whole chunks, and WiredTiger has a minimum.
	const (
		chunk      = 128 * mebibyte
		minMongoGB = 0.25
	)
	switch {
	case name == mongoCache:
		return in.set(name, fmt.Sprintf("%.2f", max(minMongoGB, float64(bytes)/(1<<30))))
	case in.Engine == state.TiDB:
		return in.set(name, fmt.Sprintf("%d%%", (100*bytes+in.MemoryLimit/2)/in.MemoryLimit))
	case name == mysqlMemory.cache && bytes < chunk:
		return "raise the container's memory limit to at least 256Mi, because the buffer pool has chunks of 128Mi"
	case name == mysqlMemory.cache:
		bytes -= bytes % chunk
	}
	return in.set(name, fmt.Sprintf("%dMB", max(1, bytes/mebibyte)))
}

func memorySettings(in *Input, r *result) {
	if in.MemoryLimit == 0 {
		r.notApplicable("the container has no memory limit")
		return
	}

	m := memoryModels[in.Engine]
	percent := int64(in.Policy.GetCachePercent())
	_, read := in.Settings[m.cache]
	if !read || in.Engine != state.Redis { // INFO has all that matters of Redis
		r.needs(catalog.Settings)
	}
	if !read {
		if !r.Incomplete {
			r.notApplicable("the server has no setting " + m.cache)
		}
		return
	}

	cache := in.cacheBytes(m.cache)
	r.describe(in.settingsRemedy()+", or raise the limit", "%s is %s, and the container's limit is %s",
		m.cache, size(cache), size(in.MemoryLimit))
	allowed := in.MemoryLimit * percent / 100
	remedy := in.setSize(m.cache, min(int64(m.usual*float64(in.MemoryLimit)), allowed))
	switch {
	case cache == 0:
		r.add(m.cache, remedy, "sets no limit, so the kernel kills the server at %s", size(in.MemoryLimit))
	case cache > allowed:
		r.add(m.cache, remedy, "is %s, which is more than %d%% of %s", size(cache), percent, size(in.MemoryLimit))
	default:
		for name, usual := range m.operations {
			if left := in.MemoryLimit - cache; in.bytes(name) > left {
				r.add(name, in.setSize(name, min(usual, left/2)), "lets one operation take %s, and the cache leaves %s",
					size(in.bytes(name)), size(left))
			}
		}
	}
}
