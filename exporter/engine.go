package exporter

import "github.com/mooring-dev/mooring/agent/api/state"

// engineCounters exports the counters that the active probe reads from a server.
func engineCounters() family {
	f := family{name: "engine"}
	byName := map[state.EngineCounter]*metric{}
	add := func(name state.EngineCounter, help string) {
		byName[name] = counter("db_server_"+string(name)+"_total", help+" Requires the active probe.", instanceLabels()...)
		f.metrics = append(f.metrics, byName[name])
	}
	add(state.CacheHits, "Pages found in the server's cache. For Redis and Valkey, keys found.")
	add(state.CacheMisses, "Pages read into the server's cache. For Redis and Valkey, keys not found.")
	add(state.LogBytes, "Bytes of WAL, redo log or journal written. On a PostgreSQL replica, bytes replayed.")
	add(state.Checkpoints, "Checkpoints of MongoDB and PostgreSQL, which includes those that it skips while idle.")
	add(state.Deadlocks, "Deadlocks that PostgreSQL or InnoDB has detected.")
	reported := counter("db_server_reported_errors_total",
		"Errors that the server has counted while the agent could not read its replies. For PostgreSQL, the code "+
			"rollback counts all aborted transactions. Requires the active probe.", instanceLabels("db_response_status_code")...)
	f.metrics = append(f.metrics, reported)
	f.collect = func(s *scrape) {
		for i := range s.snap.Instances {
			if in := &s.snap.Instances[i]; in.Active != nil {
				for name, n := range in.Active.Counters {
					if m, exported := byName[name]; exported {
						s.set(m, float64(n), labelValues(&in.Instance)...)
					}
				}
				for code, n := range in.Active.Errors {
					s.set(reported, float64(n), labelValues(&in.Instance, code)...)
				}
			}
		}
	}
	return f
}
