//go:build scenario

package scenarios

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// tlsEvidence is a statement with which a server confirms encryption, and the error of a client without it.
type tlsEvidence struct{ statement, answer, refusal string }

var (
	postgresOverTLS = tlsEvidence{"SELECT DISTINCT ssl FROM pg_stat_ssl", "^t$", "no encryption"}
	mysqlOverTLS    = tlsEvidence{"SHOW STATUS LIKE 'Ssl_version'", `TLSv1\.[23]`, "insecure transport"}
	mariaDBOverTLS  = tlsEvidence{mysqlOverTLS.statement, mysqlOverTLS.answer, "Access denied"}
	tidbOverTLS     = tlsEvidence{mysqlOverTLS.statement, mysqlOverTLS.answer, "insecure transport|Access denied"}
	mongoOverTLS    = tlsEvidence{`{"serverStatus": 1}`, `"transportSecurity":\{[^}]*"1\.[23]":[1-9]`, "closed|reset|EOF"}
	// Redis does not report the transport of a client, but it has no port without TLS.
	redisOverTLS = tlsEvidence{"CONFIG GET port\nCONFIG GET tls-port", `^port\s0\stls-port\s6379$`, "closed|reset"}
)

func (e tlsEvidence) require(b *testbed.Bed, servers ...*testbed.Database) {
	b.T.Helper()
	for _, db := range servers {
		require.Regexp(b.T, e.answer, db.Query(e.statement), db.Name)
	}
	requirePlaintextRefused(b, servers[0], e.refusal)
}

func requirePlaintextRefused(b *testbed.Bed, db *testbed.Database, refusal string) {
	b.T.Helper()
	plain := *db
	plain.TLS = false
	require.Regexp(b.T, refusal, plain.Ping(), db.Name)
}

// Scenarios with TLS rely on this: the option encrypts every connection, so none passes in plaintext by accident.
func TestServersRequireTLS(t *testing.T) {
	s := testbed.Spec{TLS: true, Memory: "1Gi"}
	testbed.Run(t, testbed.Options{NoInstall: true}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"postgresql": func(b *testbed.Bed) { postgresOverTLS.require(b, b.Postgres("postgresql-0", s)) },
			"mariadb":    func(b *testbed.Bed) { mariaDBOverTLS.require(b, b.MariaDB("mariadb-0", s)) },
			"mysql":      func(b *testbed.Bed) { mysqlOverTLS.require(b, b.MySQL("mysql-0", s)) },
			"redis":      func(b *testbed.Bed) { redisOverTLS.require(b, b.Redis("redis-0", s)) },
			"mongodb":    func(b *testbed.Bed) { mongoOverTLS.require(b, b.MongoDB("mongodb-0", s)) },
		})
	})
}

// The same holds for gateways, for their connections to shards, and for replication, also after a restart.
func TestDistributedDatabasesRequireTLS(t *testing.T) {
	l := testbed.Layout{Spec: testbed.Spec{TLS: true}, Replicas: 1}
	testbed.Run(t, testbed.Options{NoInstall: true, Alone: true}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"tidb":      func(b *testbed.Bed) { tidbOverTLS.require(b, b.TiDB("bank", l.Spec)) },
			"vitess":    func(b *testbed.Bed) { requireVitessTLS(b, b.Vitess("cards", l)) },
			"redis":     func(b *testbed.Bed) { requireRedisClusterTLS(b, b.RedisCluster("cache", l)) },
			"pgbouncer": func(b *testbed.Bed) { requirePgBouncerTLS(b, b.ShardedPostgres("ledger", l)) },
			"mongodb": func(b *testbed.Bed) {
				d := b.ShardedMongoDB("orders", l)
				restartReplica(d).Await(`"secondary":true`, `{"hello": 1}`)
				mongoOverTLS.require(b, append(d.Members(), d.Gateway)...)
			},
		})
	})
}

func restartReplica(d *testbed.Sharded) *testbed.Database {
	replica := d.Shards[0][1]
	replica.Crash()
	replica.Resume()
	return replica.AwaitUp()
}

func requireRedisClusterTLS(b *testbed.Bed, d *testbed.Sharded) {
	restartReplica(d).Await("master_link_status:up", "INFO replication")
	redisOverTLS.require(b, d.Members()...)
}

func requirePgBouncerTLS(b *testbed.Bed, d *testbed.Sharded) {
	restartReplica(d).Await("^streaming$", "SELECT status FROM pg_stat_wal_receiver")
	tlsEvidence{"\\c pgbouncer\nSHOW CLIENTS", `TLSv1\.[23]`, "SSL required"}.require(b, d.Gateway)
	require.Equal(b.T, "t", d.Gateway.Query("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"))
	for _, copies := range d.Shards {
		copies[0].Await("^t$", "SELECT ssl FROM pg_stat_ssl JOIN pg_stat_replication USING (pid)")
	}
	postgresOverTLS.require(b, d.Members()...)
}

func requireVitessTLS(b *testbed.Bed, v *testbed.Vitess) {
	restartReplica(v.Sharded).Await("^ON$", "SELECT service_state FROM performance_schema.replication_connection_status")
	v.Gateway.Session("", "SELECT 1;")
	b.Eventually("vtgate has an encrypted client", func(c *assert.CollectT) {
		vars, err := rig.Get(b.T.Context(), "http://"+v.Gateway.IP()+":"+testbed.VitessWebPort+"/debug/vars")
		require.NoError(c, err)
		assert.Regexp(c, `"MysqlServerConnCountByTLSVer": \{"TLS1[23]": 1\}`, vars)
	})
	requirePlaintextRefused(b, v.Gateway, "insecure connections")
	for _, copies := range v.Shards {
		copies[0].Await("^SSL/TLS$",
			"SELECT DISTINCT connection_type FROM performance_schema.threads WHERE processlist_user = 'vt_repl'")
	}
	mysqlOverTLS.require(b, v.Members()...)
}

func TestAnUpgradeLeavesTLSUnread(t *testing.T) {
	testbed.Run(t, testbed.Options{InstallFlags: []string{"--tls-text=false"}}, func(b *testbed.Bed) {
		b.Install()
		db := b.Postgres("ledger-0", testbed.Spec{TLS: true})
		b.Policy("ledger", "engine: postgresql")
		db.Pgbench("select 1 as withheld", "-R 20")
		b.Admin().Await(`(?s)Switched off:.*install --tls-text`, "mooring", "doctor", testbed.NodeName)
		assert.NotContains(t, b.Metrics(), "as withheld")
	})
}
