package state

import (
	"fmt"
	"time"
)

// EngineSizing describes how a running server follows its limits. The zero value means that it can use all of them.
type EngineSizing struct {
	// StatusPort is the default port of the server's HTTP interface, and StatusFlag the option that changes it.
	StatusPort, StatusFlag string
	// CPUMetric is the metric on that port with the number of CPUs that the server can use. CPUSetting is the name
	// by which users know that number, and CPUAdvice says how to raise it.
	CPUMetric, CPUSetting, CPUAdvice string
	// A server with a MemoryDelay limits itself to a share of its memory limit, by default MemoryPercent. It notices
	// a new limit only after up to that delay.
	MemoryDelay   time.Duration
	MemoryPercent int64

	// cpuNote and memoryNote say what growth does not change. cpuNote applies above cpuNoteAbove millicores.
	cpuNote, memoryNote string
	cpuNoteAbove        int64
}

const (
	oneCPU       = 1000
	notTested    = " (from its documentation, not tested)"
	maxProcsStep = "set performance.max-procs in its configuration to the most CPUs that it may get, " +
		"such as spec.autoscale.cpu.max, and restart it once"
)

var singleThreadedCommands = EngineSizing{
	cpuNoteAbove: oneCPU,
	cpuNote:      "the server runs commands on one thread, so more than one CPU helps only io-threads and background saves",
}

var engineSizing = map[Engine]EngineSizing{
	TiDB: {
		StatusPort: "10080", StatusFlag: "status",
		// tidb_server_maxprocs follows the quota although the runtime does not (pkg/util/cgmon in TiDB).
		CPUMetric: "go_sched_gomaxprocs_threads", CPUSetting: "GOMAXPROCS", CPUAdvice: maxProcsStep,
		// TiDB caches the limit for 60 seconds, and recomputes tidb_server_memory_limit every 30.
		MemoryDelay: 90 * time.Second, MemoryPercent: 80,
		cpuNoteAbove: oneCPU,
		cpuNote: "it is unknown whether the server can use more CPUs before a restart, because its status port " +
			"does not report GOMAXPROCS over plain HTTP: " + maxProcsStep,
	},
	TiKV: {
		StatusPort: "20180", StatusFlag: "status-addr",
		cpuNote: "Mooring does not change TiKV's thread pools, such as readpool.unified.max-thread-count, " +
			"which it sizes at startup" + notTested,
		memoryNote: "Mooring does not change TiKV's memory-usage-limit and coprocessor memory quota, " +
			"which it sizes at startup" + notTested,
	},
	PD: {StatusPort: "2379", StatusFlag: "client-urls"},
	OceanBase: {
		cpuNote: "Mooring does not change OceanBase's cpu_count, or the MAX_CPU that tenants get from " +
			"ALTER RESOURCE UNIT" + notTested,
		memoryNote: "Mooring does not change the MEMORY_SIZE that OceanBase's tenants get from " +
			"ALTER RESOURCE UNIT" + notTested,
	},
	Redis:     singleThreadedCommands,
	Valkey:    singleThreadedCommands,
	PgBouncer: {cpuNoteAbove: oneCPU, cpuNote: "a PgBouncer process cannot use more than one CPU: run more of them"},
}

// Sizing returns how the engine follows its limits.
func (e Engine) Sizing() EngineSizing { return engineSizing[e] }

// CPUCeiling describes Resources.UsableMillicores.
func (s EngineSizing) CPUCeiling(usable int64) string {
	return fmt.Sprintf("the server cannot use more than %dm until it restarts (%s is %d)",
		usable, s.CPUSetting, usable/oneCPU)
}

// Unused says which parts of new limits a server with the resources has will not follow. A limit of 0 is unchanged.
func (s EngineSizing) Unused(has Resources, millicores, memoryBytes int64) (notes []string) {
	switch usable := has.UsableMillicores; {
	case millicores <= has.CPUMillicores || has.CPUMillicores == 0:
	case usable > 0 && millicores > usable:
		notes = append(notes, s.CPUCeiling(usable)+", so a higher limit has no effect: "+s.CPUAdvice)
	case usable == 0 && s.cpuNote != "" && millicores > s.cpuNoteAbove:
		notes = append(notes, s.cpuNote)
	}
	if memoryBytes > 0 && memoryBytes != has.MemoryLimitBytes && s.memoryNote != "" {
		notes = append(notes, s.memoryNote)
	}
	return notes
}

// cacheSettings has an entry for each value of EngineTraits.Cache.
var cacheSettings = map[Engine]string{
	MySQL: "innodb_buffer_pool_size", Redis: "maxmemory", MongoDB: "wiredTigerCacheSizeGB",
	OceanBase: "memory_limit", TiKV: "storage.block-cache.capacity",
}

// CacheSetting returns the setting that bounds the server's own cache, or "" if Mooring cannot resize that.
func (e Engine) CacheSetting() string { return cacheSettings[e.Traits().Cache] }

// FixedCache says that a server's cache will not use a higher memory limit, for a resize that leaves it alone.
func (e Engine) FixedCache(has Resources, memoryBytes int64) (notes []string) {
	const advice = ": raise it too, or resize with --cache (cache: Follow)"
	switch setting, size := e.CacheSetting(), has.CacheBytes; {
	case setting == "" || has.MemoryLimitBytes == 0 || memoryBytes <= has.MemoryLimitBytes:
	case size == nil:
		notes = append(notes, fmt.Sprintf("the server's cache cannot use the added memory if %s limits it%s", setting, advice))
	case *size > 0 && *size < has.MemoryLimitBytes:
		notes = append(notes, fmt.Sprintf("the server's cache cannot use the added memory, because %s stays at %dMi%s",
			setting, *size>>20, advice))
	}
	return notes
}
