//go:build scenario

package scenarios

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// This is the evidence for the kills in state.EngineDescription.RecoversFrom.
func TestRecoveryFromKills(t *testing.T) {
	const (
		createTable = "CREATE TABLE kept (n int); INSERT INTO kept VALUES (4711)"
		sum         = "SELECT sum(n) FROM kept"
	)
	const (
		createSchema = "CREATE DATABASE shop; USE shop; "
		useSchema    = "USE shop; "
	)
	engines := map[state.Engine]struct {
		start       func(*testbed.Bed, string, testbed.Spec) *testbed.Database
		write, read string
	}{
		state.PostgreSQL: {(*testbed.Bed).Postgres, createTable, sum},
		state.MariaDB:    {(*testbed.Bed).MariaDB, createSchema + createTable, useSchema + sum},
		state.MySQL:      {(*testbed.Bed).MySQL, createSchema + createTable, useSchema + sum},
		state.Redis:      {appendOnlyRedis, "SET kept 4711", "GET kept"},
		state.MongoDB: {
			(*testbed.Bed).MongoDB,
			`{"insert": "kept", "documents": [{"n": 4711}], "writeConcern": {"j": true}}`, `{"find": "kept"}`,
		},
	}
	for _, f := range state.Engines() {
		_, tested := engines[f.Engine]
		require.Equal(t, tested, len(f.Engine.Description().RecoversFrom) > 0, f.Engine)
	}

	testbed.Run(t, testbed.Options{CPU: "32", Memory: "64Gi"}, func(b *testbed.Bed) {
		cases := map[string]func(*testbed.Bed){"unverified": unverifiedKill}
		for engine, e := range engines {
			cases[string(engine)] = func(b *testbed.Bed) {
				db := e.start(b, string(engine)+"-0", testbed.Spec{Memory: "1Gi"})
				b.Policy(string(engine), "engine: "+string(engine)) // so that the agent can read the pod's command
				db.Query(e.write)
				for restarts, kind := range []string{"process-kill", "container-kill"} {
					killServer(b, db, kind)
					b.Until("the container has restarted", func() bool { return int(db.Status().RestartCount) > restarts })
					db.Await("4711", e.read)
				}
			}
		}
		b.Together(cases)
	})
}

func appendOnlyRedis(b *testbed.Bed, name string, s testbed.Spec) *testbed.Database {
	s.Args += " --appendonly yes"
	return b.Redis(name, s)
}

// killServer repeats the request until the agent has found the server's current process.
func killServer(b *testbed.Bed, db *testbed.Database, kind string) {
	b.Eventually(kind+" has run on "+db.Name, func(c *assert.CollectT) {
		out, err := b.Ctl("fault", "start", kind, db.Name, "--duration=1m")
		assert.NoError(c, err, out)
	})
}

func unverifiedKill(b *testbed.Bed) {
	db := b.Redis("cache-0", testbed.Spec{})
	b.Policy("cache", "engine: redis, chaos: {allow: true, maxAffected: 1}")
	const reason = "it is not verified that redis recovers from process-kill"
	experiment := []string{"mooring", "chaos", "run", "--policy=cache", "--fault=process-kill", "--duration=1m"}
	out, err := b.Admin().Try(append(experiment, "--dry-run")...)
	require.Error(b.T, err, out)
	assert.Contains(b.T, out, reason)
	out, err = b.Ctl("fault", "start", "process-kill", db.Name, "--duration=1m")
	require.Error(b.T, err, out)
	assert.Contains(b.T, out+err.Error(), reason)
	assert.Zero(b.T, db.Status().RestartCount)

	b.Kubectl(append(experiment, "--set=accept=damage")...)
	b.Until("the accepted kill has run", func() bool { return db.Status().RestartCount > 0 })
}
