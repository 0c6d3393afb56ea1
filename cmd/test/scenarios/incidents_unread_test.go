//go:build scenario

package scenarios

// unreadIncidents have a login, with which the server supplies what unread TLS hides.
func unreadIncidents() map[string]incident {
	const slowFind = `{"find": "entry", "filter": {"$where": "sleep(100) || false"}}`
	dropColumn := func(k *ledger) { k.must("migration", "alter table entry drop column memo") }
	all := map[string]incident{
		// PostgreSQL withholds the rollbacks of a session whose statements reach no table.
		"postgresql-dropped-column": {cause: []string{`\A.*transactions fail`}, trigger: dropColumn},
		"postgresql-errors": {
			cause:   []string{`\A.*transactions fail`},
			trigger: func(k *ledger) { k.must("migration", "alter table entry add check (amount > 1) not valid") },
		},
		"mysql-errors": {engine: "mysql", cause: []string{`\A.*1054`}, trigger: dropColumn},
		"redis-errors": {
			engine: "redis", cause: []string{`\A.*maxmemory`}, trigger: reportedIncidents["redis-maxmemory"].trigger,
		},
		"mongodb-errors": {
			engine: "mongodb", cause: []string{`\A.*statements fail`},
			trigger: func(k *ledger) { k.setWork(running(`{"find": "entry", "hint": "dropped"}`)) },
		},
		"mongodb-long-query": {
			engine: "mongodb", cause: []string{`\A.*running for`, `"report".*admin\.entry`}, happened: served,
			trigger: func(k *ledger) { k.loop("report", 1, 0, running(slowFind)) },
		},
		"ddl-queue":               incidents["ddl-queue"],
		"healthy-leader-election": incidents["healthy-leader-election"],
		"healthy-redis-workers": {
			engine: "redis", happened: served,
			trigger: func(k *ledger) {
				k.loop("worker", 4, 0, running("bzpopmin jobs 5"))
				k.loop("worker", 2, 0, running("blpop rare 0"))
			},
		},
	}
	for name, in := range all {
		in.tls = true
		in.unread = true
		all[name] = in
	}
	return all
}
