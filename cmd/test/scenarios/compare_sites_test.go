//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// changeSite is a database with two applications, on which one change is made.
type changeSite struct {
	*testbed.Bed
	name    string
	engine  string
	members []*testbed.Database
	// streams are read, write and report of the teller, and poll of the batch.
	streams map[string]*stream
	teller  *clientPod
	batch   *clientPod
}

// siteLayout describes the servers of a site.
type siteLayout struct {
	engine string
	// replica has the arguments of a replica. It is nil if there is none.
	replica *string
	// shards is the number of Redis primaries, if there are several.
	shards int
	// login adds the probe "mooring" to PostgreSQL, with plans and inspection.
	login bool
}

const (
	postgresAccounts = `CREATE TABLE account AS SELECT g AS id, 0::bigint AS balance, repeat('x', 40) AS note FROM generate_series(1, 40000) g;
ALTER TABLE account ADD PRIMARY KEY (id);
CREATE TABLE payment AS SELECT g AS id, g % 50 AS branch FROM generate_series(1, 15000) g;
CREATE TABLE rate AS SELECT 1 AS id, 1 AS value;
VACUUM ANALYZE`
	mysqlAccountsTable = `CREATE DATABASE shop; USE shop; SET GLOBAL innodb_flush_log_at_trx_commit = 0;
CREATE TABLE digit (d int); INSERT INTO digit VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9);
CREATE TABLE account (id int, balance bigint, note varchar(40), KEY by_id (id));
INSERT INTO account SELECT 1 + a.d + 10 * b.d + 100 * c.d + 1000 * e.d, 0, 'x' FROM digit a, digit b, digit c, digit e WHERE e.d < 4;
CREATE TABLE payment AS SELECT id, id % 50 AS branch FROM account;
CREATE TABLE rate AS SELECT 1 AS id, 1 AS value`
	redisPayments = `EVAL "for i = 1, 20000 do redis.call('rpush', KEYS[1], 'item') end" 1 payment`
)

func openSite(b *testbed.Bed, name string, l siteLayout) *changeSite {
	s := &changeSite{Bed: b, name: name, engine: l.engine}
	s.startServers(l)

	policy := "engine: " + l.engine + ", role: {label: role}"
	if l.shards > 0 {
		policy += ", shardLabel: shard"
	}
	if l.login {
		policy += ", " + strings.TrimSuffix(withPlans("mooring"), "}") + ", inspect: true}"
	}
	b.Policy(name, policy)

	s.teller = startClientPod(b, name+"-teller-0")
	s.batch = startClientPod(b, name+"-batch-0")
	return s
}

func (s *changeSite) startServers(l siteLayout) {
	spec := func(role, args string) testbed.Spec {
		return testbed.Spec{CPU: "1", Labels: map[string]string{"role": role}, Args: args}
	}
	const postgresArgs = "-c fsync=off -c autovacuum=off -c max_parallel_workers_per_gather=0 "

	switch l.engine {
	case "postgresql":
		primary := s.Postgres(s.name+"-0", spec("primary", postgresArgs))
		primary.Query(postgresAccounts)
		if l.login {
			inspection, err := os.ReadFile("../../../deploy/probes/inspection/postgresql.sql")
			require.NoError(s.T, err)
			primary.Query(grantScripts(s.Bed, "postgresql.sql") + string(inspection))
		}
		s.members = append(s.members, primary)
		if l.replica != nil {
			s.members = append(s.members, s.PostgresReplica(s.name+"-1", primary, spec("replica", postgresArgs+*l.replica)))
		}
	case "mysql", "mariadb":
		start := map[string]func(string, testbed.Spec) *testbed.Database{"mysql": s.MySQL, "mariadb": s.MariaDB}[l.engine]
		server := spec("primary", "--performance-schema=OFF --innodb-flush-log-at-trx-commit=0")
		server.Memory = "1Gi"
		s.members = append(s.members, start(s.name+"-0", server))
		s.members[0].Query(mysqlAccountsTable)
	case "redis":
		for i := range max(1, l.shards) {
			server := spec("primary", "--repl-diskless-sync-delay 0")
			server.Labels["shard"] = fmt.Sprint("s", i)
			s.members = append(s.members, s.Redis(fmt.Sprint(s.name, "-", i), server))
			s.members[i].Query(redisPayments)
		}
		if l.replica != nil {
			s.members = append(s.members, s.Redis(s.name+"-1", spec("replica", "--replicaof "+s.members[0].IP()+" 6379")))
			s.members[1].Await("master_link_status:up", "INFO replication")
		}
	}
}

// startTraffic sends about 20 statements a second.
func (s *changeSite) startTraffic(l siteLayout) {
	texts := []string{
		"SELECT balance FROM account WHERE id = ID",
		"UPDATE account SET balance = balance + 1 WHERE id = ID",
		"SELECT count(*) FROM payment WHERE branch = 7",
		"SELECT value FROM rate",
	}
	if s.engine == "redis" {
		texts = []string{"GET account:ID", "INCR account:ID", "LREM payment 1 itemID", "EXISTS rate"}
	}

	s.streams = map[string]*stream{
		"read":   {statement: withID(texts[0]), period: 100 * time.Millisecond},
		"write":  {statement: withID(texts[1]), period: 200 * time.Millisecond},
		"report": {statement: withID(texts[2]), period: 400 * time.Millisecond},
		"poll":   {statement: withID(texts[3]), period: 400 * time.Millisecond},
	}
	s.startTeller()
	go s.batch.run(s.Bed, s.members[0], s.engine, s.streams["poll"])

	for i := 1; i < l.shards; i++ {
		s.addStream(fmt.Sprint("report-", i), s.members[i], texts[2], 150*time.Millisecond)
	}
}

func (s *changeSite) startTeller() {
	for _, name := range []string{"read", "write", "report"} {
		go s.teller.run(s.Bed, s.members[0], s.engine, s.streams[name])
	}
}

func (s *changeSite) addStream(name string, db *testbed.Database, statement string, period time.Duration) {
	s.streams[name] = &stream{statement: withID(statement), period: period}
	go s.teller.run(s.Bed, db, s.engine, s.streams[name])
}

// sql runs statements on the first member, as its administrator.
func (s *changeSite) sql(statements string) {
	if s.engine == "mysql" || s.engine == "mariadb" {
		statements = "USE shop; " + statements
	}
	s.members[0].Query(statements)
}

// scale multiplies the rates of some streams, or of all.
func (s *changeSite) scale(factor float64, names ...string) {
	if len(names) == 0 {
		names = slices.Collect(maps.Keys(s.streams))
	}
	for _, name := range names {
		s.streams[name].edit(func(x *stream) { x.period = time.Duration(float64(x.period) / factor) })
	}
}

// release replaces the statement of a stream.
func (s *changeSite) release(name, statement string) {
	s.streams[name].edit(func(x *stream) { x.statement = withID(statement) })
}

// cutOffBatch leads the batch to a port of the server on which nothing listens, as a wrong Service would.
func (s *changeSite) cutOffBatch() {
	s.batch.target.Store(new(net.JoinHostPort(s.members[0].IP(), "1")))
}

// restart shuts a server down cleanly, and waits until the kubelet has started it again.
func (s *changeSite) restart(db *testbed.Database) {
	restarts := db.Status().RestartCount
	signal := "TERM"
	if s.engine == "postgresql" {
		signal = "INT"
	}

	db.Exec("kill -" + signal + " 1")
	s.Until(db.Name+" has restarted", func() bool { return db.Status().RestartCount > restarts })
	db.AwaitUp()
}

// rollingRestart restarts the replicas first.
func (s *changeSite) rollingRestart() {
	for _, db := range slices.Backward(s.members) {
		s.restart(db)
	}
}

// switchOver makes the replica the primary, and the primary its replica.
func (s *changeSite) switchOver() {
	old := s.members[0]
	next := s.members[1]
	s.Kubectl("label", "--overwrite", "pod", old.Name, "role=replica")

	if s.engine == "redis" {
		next.Query("REPLICAOF NO ONE")
		old.Query("REPLICAOF " + next.IP() + " 6379")
	} else {
		require.NoError(s.T, os.WriteFile(s.Volume(old.Name)+"/db/standby.signal", nil, 0o644))
		old.Query("ALTER SYSTEM SET primary_conninfo = 'host=" + next.IP() + " user=postgres'")
		s.restart(old)
		next.Query("SELECT pg_promote()")
	}

	s.Kubectl("label", "--overwrite", "pod", next.Name, "role=primary")
	s.teller.target.Store(new(next.Address()))
	s.batch.target.Store(new(next.Address()))
	if s.engine == "redis" {
		old.Query("CLIENT KILL TYPE normal")
	}
}

// compare runs the command. passed is true if its exit status is 0.
func (s *changeSite) compare(flags ...string) (out string, passed bool) {
	out, err := s.Admin().Try(append([]string{"mooring", "compare", s.name}, flags...)...)
	return out, err == nil
}

// report returns the JSON of the command.
func (s *changeSite) report(flags ...string) *query.Comparison {
	file := s.T.TempDir() + "/report.json"
	out, _ := s.compare(append(flags, "-o", "json", "--out", file)...)

	data, err := os.ReadFile(file)
	require.NoError(s.T, err, out)

	r := &query.Comparison{}
	require.NoError(s.T, json.Unmarshal(data, r))
	return r
}
