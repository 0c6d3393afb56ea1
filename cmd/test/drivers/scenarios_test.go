//go:build drivers

package drivers

// Each list ends with the scenario that fills the agent's list of digests, if it has one.

func postgresScenarios() []scenario {
	const (
		python = "postgres_client.py"
		node   = "client.js"
		java   = "Client.java"
	)
	return []scenario{
		{client: python, name: "long_statements", check: longSQL("plain_0000")},
		{client: python, name: "long_django_queries", check: calls{
			`^select "customer"\."id".* from "customer" where "customer"\."id" = `:           {20},
			`^select "customer"\."id".* from "customer" where "customer"\."attribute_07" = `: {5},
		}.check},
		{client: python, name: "long_inserts", check: calls{`^insert into bulk`: {4}}.check},
		{client: python, name: "abandoned", check: abandoned("as abandoned", 1)},
		{client: python, name: "running", whileRunning: "as waiting", check: finished("as waiting")},
		{client: node, name: "postgres_sync_per_statement", check: exactPipeline(
			"^update item set stock", "^insert into item", "^select note from item", "23505")},
		{client: python, name: "one_sync", check: batchPipeline("select stock", "select pg_sleep", "delete from bulk")},
		{client: java, name: "postgres_batch", check: calls{`^update item set note = \? where id`: {100}}.check},
		{client: python, name: "comments", check: taggedStatements("as tagged", 6000)},
		{client: python, name: "traceparent", check: traced},
		{client: python, name: "django_savepoints", check: calls{
			"^savepoint": {30}, "^release savepoint": {30}, "^rollback to savepoint": {10},
		}.check},
		{client: python, name: "sqlalchemy_in_lists", check: calls{
			`^select item\.name from item where item\.id in .* order by`: {30},
			`^select item\.note from item where item\.name in .* limit`:  {30},
		}.check},
		{client: python, name: "in_lists", check: calls{"as followed .* and stock": {30}, "as with_casts": {30}}.check},
		{client: python, name: "escaped_quotes", check: calls{"as quoted .* and id = ": {6}, "as quoted .* and stock = ": {9}}.check},
		{client: python, name: "chinese_names", check: calls{`^select "名称" from "订单"`: {6}, `^select "数量" from "订单"`: {9}}.check},
		{client: python, name: "named_cursors", check: all(fetched("as declared", 300, 0.6), calls{"^close": {3}}.check)},
		{client: java, name: "postgres_fetch_size", check: fetched("as portal", 300, 0.6)},
		{client: python, name: "long_errors", check: codes{"23502": 5, "22P02": 5, "22012": 5}.check},
		{client: python, name: "dominant", check: dominant},
	}
}

// mysqlScenarios run on both MySQL and MariaDB.
func mysqlScenarios() []scenario {
	const (
		python = "mysql_client.py"
		node   = "client.js"
		java   = "Client.java"
	)
	return []scenario{
		{client: python, name: "long_statements", check: longSQL("plain_0000")},
		{client: node, name: "mysql_long_prepared_statements", check: longSQL("prepared_0000")},
		{client: python, name: "long_inserts", check: calls{`^insert into bulk`: {4}}.check},
		{client: python, name: "abandoned", check: abandoned("as abandoned", 1)},
		{client: python, name: "running", whileRunning: "as waiting", check: finished("as waiting")},
		{client: java, name: "mysql_pipeline", check: exactPipeline("^do sleep", "^insert into item", "^delete from bulk", "1062")},
		{client: python, name: "comments", check: taggedStatements("as tagged", 6000)},
		{client: python, name: "traceparent", check: traced},
		{client: python, name: "savepoints", check: calls{
			"^savepoint": {30}, "^release savepoint": {30}, "^rollback to savepoint": {10},
		}.check},
		{client: python, name: "in_lists", check: calls{"as followed .* and stock": {30}, "as with_casts": {30}}.check},
		{client: python, name: "escaped_quotes", check: calls{"as quoted .* and id = ": {6}, "as quoted .* and stock = ": {9}}.check},
		{client: python, name: "chinese_names", check: calls{"^select `名称` from `订单`": {6}, "^select `数量` from `订单`": {9}}.check},
		{client: python, name: "cursor_fetch", check: fetched("as fetched", 300, 0)},
		{client: python, name: "long_errors", check: codes{"1644": 5, "1242": 5}.check},
		{client: python, name: "dominant", check: dominant},
	}
}

func redisScenarios() []scenario {
	const (
		python = "redis_client.py"
		node   = "client.js"
	)
	return []scenario{
		{client: python, name: "abandoned", check: abandoned("^debug", 1)},
		{client: python, name: "idle_worker", check: idle},
		{client: python, name: "running", whileRunning: "^append", check: finished("^append")},
		{client: node, name: "redis_pipeline", check: all(
			batchPipeline("get", "debug", "lpush"), errorsOf("^batch: ", rounds), errorsOf("^get", 0), codes{"WRONGTYPE": rounds}.check)},
		{client: node, name: "redis_pipeline_behind_a_large_value", check: batchPipeline("set", "debug", "incr")},
		{client: python, name: "uniform_pipeline", check: calls{"^hset": {500}}.check},
		// Redis 7.0 rejects the two CLIENT SETINFO commands that the driver sends when it connects.
		{client: python, name: "long_errors", check: codes{"WRONGTYPE": 5, "BUSYGROUP": 5, "NOPERM": 5, "ERR": 2}.check},
	}
}

func mongoScenarios() []scenario {
	const python = "mongo_client.py"
	return []scenario{
		{client: python, name: "long_statements", check: calls{
			"^find long_600": {7, 11}, "^find long_9216": {7, 11}, "^find long_15360": {7, 11},
		}.check},
		// The server stops when it notices that the client has left, which is after a second.
		{client: python, name: "abandoned", check: abandoned("^find abandoned", 0.5)},
		{client: python, name: "idle_monitors", check: idle},
		{client: python, name: "running", whileRunning: "^insert waiting", check: finished("^insert waiting")},
		{client: python, name: "comments", check: taggedStatements("^find tagged", 500)},
		{client: python, name: "document_sequences", check: calls{
			"^update item.*sku": {6}, "^update item.*shelf": {9}, "^delete item.*sku": {6}, "^delete item.*shelf": {9}, "^insert item": {3},
		}.check},
		{client: python, name: "get_more", check: fetched("^find fetched", 300, 0.6)},
		{client: python, name: "long_errors", check: codes{"11000": 5, "241": 5}.check},
	}
}
