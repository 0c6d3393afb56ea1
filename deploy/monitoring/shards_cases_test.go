package monitoring

func shardCases() []alertCase {
	// Both replicas of the controller export the metric.
	incident := func(state, values string) series {
		labels := `namespace="db",policy="shop",db_cluster="db/shop",shard="s1",state="` + state + `"`
		return join(of("mooring_controller_shard_incident", and(labels, `instance="c"`), values),
			of("mooring_controller_shard_incident", and(labels, `instance="d"`), values))
	}
	twoPrimaries := func(shards float64) series {
		return join(of(primaries, `cluster="db/shop"`, steady(2)),
			of("mooring_controller_shards", `db_cluster="db/shop"`, steady(shards)))
	}
	return []alertCase{
		// A failover has ended the incident; a replica is back after its node's restart.
		{"DBShardNoPrimary", 5, incident("no-primary", steady(1)), incident("no-primary", "_x4 1 "+mark)},
		{"DBShardNoMembers", 5, incident("no-members", steady(1)), incident("no-primary", steady(1))},
		{"DBShardUnreachable", 5, incident("unreachable", steady(1)), incident("no-primary", steady(1))},
		{"DBShardTwoPrimaries", 5, incident("two-primaries", steady(1)), incident("no-spare-copy", steady(1))},
		{"DBShardNoSpareCopy", 15, incident("no-spare-copy", steady(1)), incident("no-spare-copy", "_x7 1x7 "+mark)},
		{"DBTwoPrimaries", 10, twoPrimaries(1), twoPrimaries(2)},
	}
}
