package activeprobe

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func (s *redis) readSupplies(v *inventory) error {
	info, err := s.r.do("INFO") // servers before Redis 7 accept only one section
	if err != nil {
		return err
	}

	fields := redisFields(string(info.text))
	v.cache = redisCache(fields)
	v.addWithOverflows(state.SupplyConnections, fields["connected_clients"], amountOf(fields["maxclients"]),
		fields["rejected_connections"])
	memory := state.Supply{Kind: state.SupplyMemory, Used: v.cache.UsedBytes, Limit: v.cache.Bytes}
	if !v.cache.RejectsWrites {
		memory.Kind = state.SupplyKeyCache
		memory.Overflows = countOf(fields["evicted_keys"])
	}

	if fields["role"] == "slave" {
		memory.Limit = 0 // replica-ignore-maxmemory is the default
	}

	v.supplies = append(v.supplies, memory)
	if buffers := amountOf(fields["mem_clients_normal"]); 2*buffers > memory.Used && v.halfUsed(memory.Kind) {
		v.hold(state.Holder{Of: state.HeldMemory, Kind: state.HolderClients, Amount: buffers})
	}
	if fields["rdb_bgsave_in_progress"] == "1" {
		v.tasks = append(v.tasks, state.TaskSave)
	}
	if fields["aof_rewrite_in_progress"] == "1" {
		v.tasks = append(v.tasks, state.TaskRewrite)
	}
	return nil
}

func redisFields(info string) map[string]string {
	fields := map[string]string{}
	for line := range strings.FieldsSeq(info) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] = value
	}
	return fields
}

func redisCache(fields map[string]string) *state.ServerCache {
	expiring := false
	for _, value := range fields {
		expiring = expiring || strings.HasPrefix(value, "keys=") && !strings.Contains(value, ",expires=0,")
	}

	size := func(name string) int64 { return amountOf(fields[name]) }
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
