package testbed

import (
	"fmt"

	"k8s.io/apimachinery/pkg/labels"
)

const (
	redisPort   = 6379
	redisSlots  = 16384
	redisShards = 3 // the minimum for a failover
)

var redisCLI = databaseClient{
	command: "redis-cli -c %s -h %s -p %d", secure: "--tls --cacert " + certFile, ping: "EVAL 'return 1' 0", pong: "1",
}

// Redis starts Redis 7.0, which saves its data in /data/db only on request.
func (b *Bed) Redis(name string, s Spec) *Database {
	b.T.Helper()
	secure := fmt.Sprintf(" --port 0 --tls-port %d --tls-key-file %s --tls-cert-file %s --tls-ca-cert-file %[3]s "+
		"--tls-auth-clients no --tls-replication yes --tls-cluster yes", redisPort, keyFile, certFile)
	script := "mkdir -p /data/db; exec redis-server --dir /data/db --save '' --protected-mode no" + s.ifTLS(secure)
	return b.startDatabase(name, script, s, redisCLI, redisPort).AwaitUp()
}

// RedisCluster starts three shards with the labels of Bitnami's redis-cluster chart. NAME-0 to NAME-2 are the
// primaries, and own the hash tags {b}, {c} and {a}. Each member's client follows redirections.
func (b *Bed) RedisCluster(name string, l Layout) *Sharded {
	b.T.Helper()
	d := b.startShards(name, l, redisShards, func(shard, index int, s Spec) *Database {
		return b.RedisClusterMember(name, fmt.Sprint(name, "-", index*redisShards+shard), s)
	})
	for shard, copies := range d.Shards {
		first := shard * redisSlots / redisShards
		next := (shard + 1) * redisSlots / redisShards
		copies[0].Await("^OK", fmt.Sprintf("CLUSTER ADDSLOTSRANGE %d %d", first, next-1))
	}

	members := d.Members()
	for _, db := range members[1:] {
		db.Await("^OK", fmt.Sprintf("CLUSTER MEET %s %d", members[0].IP(), redisPort))
	}

	for _, copies := range d.Shards {
		for _, replica := range copies[1:] {
			replica.Await("^OK", "CLUSTER REPLICATE "+copies[0].Query("CLUSTER MYID"))
			replica.Await("master_link_status:up", "INFO replication")
		}
	}

	for _, db := range members {
		db.Await(fmt.Sprintf(`(?s)cluster_state:ok.*cluster_known_nodes:%d\b`, len(members)), "CLUSTER INFO")
	}
	return d
}

// RedisClusterMember starts a server for a RedisCluster. It has no slots, and knows no other member.
func (b *Bed) RedisClusterMember(cluster, name string, s Spec) *Database {
	b.T.Helper()
	s.Args = "--cluster-enabled yes --repl-diskless-sync-delay 0 " + s.Args
	return b.Redis(name, s.managed("redis-cluster",
		labels.Set{nameLabel: "redis-cluster", instanceLabel: cluster, managedByLabel: "Helm"}))
}
