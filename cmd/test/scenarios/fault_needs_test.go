//go:build scenario

package scenarios

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// What real servers report decides whether a fault may remove one of them.
func TestFaultNeeds(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "32", Memory: "64Gi", Long: true}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"postgresql": postgresNeeds,
			"redis":      redisNeedsAReplica,
			"mariadb":    mariaDBNeedsAReplica,
		})
	})
}

// awaitFreezePlan waits until the dry run of a freeze has a result. The agents read the evidence every few seconds.
func awaitFreezePlan(b *testbed.Bed, policy, pod, pattern string) {
	b.T.Helper()
	var out string
	b.Eventually(fmt.Sprintf("the plan for %s shows %s", pod, pattern), func(c *assert.CollectT) {
		out, _ = planFreeze(b, policy, []string{pod})
		assert.Regexp(c, pattern, out)
	})
	b.T.Log(out)
}

const planned = "targets were checked and planned"

func withRole(role, args string) testbed.Spec {
	return testbed.Spec{CPU: "500m", Labels: map[string]string{"role": role}, Args: args}
}

func postgresNeeds(b *testbed.Bed) {
	primary := b.Postgres("ledger-0", withRole("primary", "-c wal_sender_timeout=0"))
	near := b.PostgresReplica("ledger-1", primary, withRole("replica", "-c cluster_name=near"))
	far := b.PostgresReplica("ledger-2", primary, withRole("replica", "-c wal_receiver_timeout=0"))
	const policy = "engine: postgresql, role: {label: role}, chaos: {allow: true}"
	b.Policy("ledger", policy)
	awaitFreezePlan(b, "ledger", near.Name, planned)
	primary.Query("ALTER SYSTEM SET synchronous_standby_names = near")
	primary.Query("SELECT pg_reload_conf()")
	awaitFreezePlan(b, "ledger", near.Name, "synchronous_standby_names.*spec.probe")

	b.Policy("ledger", policy+", "+b.Probe("postgres"))
	awaitFreezePlan(b, "ledger", primary.Name, planned)
	awaitFreezePlan(b, "ledger", far.Name, planned)
	awaitFreezePlan(b, "ledger", near.Name, "synchronous_standby_names.*blocked-commits")

	// A backup stops a fault that is already active, and excludes the next.
	b.Declare("ChaosExperiment", "drill", "target: {policy: ledger, pods: [ledger-2]}, fault: {cpuThrottle: {cpu: 400m}}, duration: 10m")
	phase := func() v1alpha1.ExperimentPhase { return testbed.Get[v1alpha1.ChaosExperiment](b, "drill").Status.Phase }
	b.Until("the fault is active", func() bool { return phase() == v1alpha1.ExperimentActive })
	b.Background("pg_basebackup -D - -F t -X none -c fast -r 32k -h " + near.IP() + " >/dev/null")
	b.Until("the fault is stopped", func() bool { return phase() == v1alpha1.ExperimentAborted })
	awaitFreezePlan(b, "ledger", far.Name, `a backup of pod "ledger-1" is running`)

	// The standby still believes that it has everything.
	receiver := far.Query("SELECT pid FROM pg_stat_wal_receiver")
	far.Query("COPY (SELECT 1 WHERE false) TO PROGRAM 'kill -STOP " + receiver + "'")
	primary.Query("CREATE TABLE entry AS SELECT generate_series(1, 1000)")
	awaitCopies(b, "ledger", "current current behind")
	b.Admin().Await("(?m)^WARNING.*ledger-2 does not receive", "mooring", "diagnose", "--policy=ledger")
	far.Query("COPY (SELECT 1 WHERE false) TO PROGRAM 'kill -CONT " + receiver + "'")
	awaitCopies(b, "ledger", "current current current")
}

// The failover drill of a primary with one replica needs only a login.
func redisNeedsAReplica(b *testbed.Bed) {
	primary := b.Redis("cart-0", testbed.Spec{Args: "--repl-diskless-sync-delay 0 --min-replicas-to-write 1"})
	replica := b.Redis("cart-1", testbed.Spec{Args: "--replicaof " + primary.IP() + " 6379"})
	b.Policy("cart", "engine: redis, "+b.Probe("default")+", chaos: {allow: true}")
	awaitCopies(b, "cart", "current current")
	awaitFreezePlan(b, "cart", primary.Name, planned)
	awaitFreezePlan(b, "cart", replica.Name, `need 1 of its replicas \(min-replicas-to-write\)`)
	primary.Query("CONFIG SET min-replicas-to-write 0")
	awaitFreezePlan(b, "cart", replica.Name, planned)
}

func mariaDBNeedsAReplica(b *testbed.Bed) {
	primary := b.MariaDB("orders-0", testbed.Spec{Args: "--log-bin --server-id=1 --rpl-semi-sync-master-enabled"})
	replica := b.MariaDB("orders-1", testbed.Spec{Args: "--read-only --server-id=2 --rpl-semi-sync-slave-enabled"})
	replica.Query("CHANGE MASTER TO MASTER_HOST='" + primary.IP() + "', MASTER_USER='root'; START SLAVE")
	primary.Query("CREATE DATABASE entries")
	b.Policy("orders", "engine: mariadb, chaos: {allow: true}, "+b.Probe("root"))
	awaitFreezePlan(b, "orders", primary.Name, planned)
	awaitFreezePlan(b, "orders", replica.Name, `need 1 of its replicas \(semisynchronous replication\)`)
	primary.Query("SET GLOBAL rpl_semi_sync_master_enabled = OFF")
	awaitFreezePlan(b, "orders", replica.Name, planned)
}

func TestDistributedFaultNeeds(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "32", Memory: "64Gi"}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){"mysql": mySQLNeedsAReplica, "mongodb": mongoDBNeedsAMajority})
	})
}

func mySQLNeedsAReplica(b *testbed.Bed) {
	const source = "--plugin-load-add=semisync_source.so --rpl-semi-sync-source-enabled"
	const follower = "--plugin-load-add=semisync_replica.so --rpl-semi-sync-replica-enabled --read-only"
	primary := b.MySQL("cards-0", testbed.Spec{Memory: "1Gi", Args: "--log-bin=binlog --server-id=1 " + source})
	replica := b.MySQL("cards-1", testbed.Spec{Memory: "1Gi", Args: "--log-bin=binlog --server-id=2 " + follower})
	replica.Query("CHANGE REPLICATION SOURCE TO SOURCE_HOST='" + primary.IP() + "', SOURCE_USER='root', SOURCE_PASSWORD='any', " +
		"GET_SOURCE_PUBLIC_KEY=1; START REPLICA")
	primary.Query("CREATE DATABASE positions")
	b.Policy("cards", "engine: mysql, chaos: {allow: true, maxAffected: 1}, "+b.Probe("root"))
	awaitFreezePlan(b, "cards", primary.Name, planned)
	awaitFreezePlan(b, "cards", replica.Name, "semisynchronous replication")

	replica.Query("STOP REPLICA")
	awaitCopies(b, "cards", "current stopped")
	for _, db := range []*testbed.Database{primary, replica} {
		db.Query("SET GLOBAL enforce_gtid_consistency = ON; SET GLOBAL gtid_mode = OFF_PERMISSIVE; " +
			"SET GLOBAL gtid_mode = ON_PERMISSIVE; SET GLOBAL gtid_mode = ON")
	}
	replica.Query("CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=1; START REPLICA")
	primary.Query("CREATE DATABASE gtids")
	awaitFreezePlan(b, "cards", primary.Name, planned)
}

// The arbiter keeps the quorum, but acknowledges nothing.
func mongoDBNeedsAMajority(b *testbed.Bed) {
	var all []*testbed.Database
	for i := range 3 {
		all = append(all, b.MongoDB(fmt.Sprint("carts-", i), testbed.Spec{Args: "--replSet carts"}))
	}

	const members = `{"_id": 0, "host": %q, "priority": 2}, {"_id": 1, "host": %q}, {"_id": 2, "host": %q, "arbiterOnly": true}`
	all[0].Query(fmt.Sprintf(`{"replSetInitiate": {"_id": "carts", "members": [`+members+`]}}`, all[0].Address(), all[1].Address(),
		all[2].Address()))
	all[0].Await(`"isWritablePrimary":true`, `{"hello": 1}`)
	all[0].Query(`{"createUser": "mooring", "pwd": "any", "roles": ["clusterMonitor"], "writeConcern": {"w": 2}}`)
	b.Policy("carts", "engine: mongodb, chaos: {allow: true}, "+b.Probe("mooring"))
	awaitFreezePlan(b, "carts", "carts-0", planned)
	awaitFreezePlan(b, "carts", "carts-1", `need 1 of its replicas \(the write concern`)
	awaitFreezePlan(b, "carts", "carts-2", planned)
}

// The administrator has permissions only through a group, and the tester only in one namespace.
func TestNodeFaultNeedsEveryDatabase(t *testing.T) {
	testbed.Run(t, testbed.Options{InstallFlags: []string{"--node-faults=node-isolate"}}, func(b *testbed.Bed) {
		const limits = "engine: redis, chaos: {allow: true, allowNode: true, maxAffected: 1}"
		b.Kubectl("create", "namespace", "other-team")
		b.Redis("sandbox-0", testbed.Spec{})
		b.Redis("payments-0", testbed.Spec{Namespace: "other-team"})
		b.Policy("sandbox", limits)
		b.Admin().Await("payments-0", "mooring", "instances", "-n", "other-team")
		isolate := []string{"mooring", "chaos", "run", "--policy=sandbox", "--fault=node-isolate", "--duration=15s", "--dry-run"}
		out, err := b.Admin().Try(isolate...)
		require.Error(t, err, out)
		assert.Contains(t, out, `"other-team/payments-0"`)

		b.Apply(`{apiVersion: mooring.dev/v1alpha1, kind: DatabasePolicy, metadata: {name: payments, namespace: other-team},
			spec: {selector: {matchLabels: {app: payments}}, ` + limits + `}}`)
		b.Admin().Await(planned, isolate...)
		out, err = b.User("tester", "mooring-chaos").Try(isolate...)
		require.Error(t, err, out)
		assert.Contains(t, out, "tester has no permission")
	})
}
