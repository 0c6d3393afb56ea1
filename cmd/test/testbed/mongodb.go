package testbed

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
)

const (
	mongoPort   = 27017
	mongoShards = 2
	mongod      = "mongod --dbpath /data"
	mongoTLS    = " --tlsMode requireTLS --tlsCertificateKeyFile " + keyFile + " --tlsCAFile " + certFile +
		" --tlsAllowConnectionsWithoutCertificates --tlsAllowInvalidHostnames"
)

var mongoRelease = software{"servers/mongodb-7.0", "engines"}

// MongoDB starts MongoDB 7.0 with its data in /data, and without authentication or accounts.
func (b *Bed) MongoDB(name string, s Spec) *Database {
	b.T.Helper()
	return b.startMongo(name, mongod, s).AwaitUp()
}

func (b *Bed) startMongo(name, command string, s Spec) *Database {
	script := fmt.Sprintf("exec %s/bin/%s --quiet --bind_ip_all --port %d", mongoRelease.dir(), command, mongoPort)
	return b.startDatabase(name, resolveOwnName+script+s.ifTLS(mongoTLS), b.withSoftware(s, mongoRelease), mongoDriver, mongoPort)
}

// ShardedMongoDB starts the shards rs0 and rs1, the config server NAME-cfg-0 and mongos, with the labels of Percona
// Operator for MongoDB.
func (b *Bed) ShardedMongoDB(name string, l Layout) *Sharded {
	b.T.Helper()
	common := labels.Set{
		nameLabel: "percona-server-mongodb", instanceLabel: name, managedByLabel: "percona-server-mongodb-operator",
		"app.kubernetes.io/part-of": "percona-server-mongodb",
	}
	start := func(component, role, set string, index int, s Spec) *Database {
		s = s.managed("mongod", labels.Merge(common, labels.Set{componentLabel: component, "app.kubernetes.io/replset": set}))
		return b.startMongo(fmt.Sprintf("%s-%s-%d", name, set, index), mongod+" --replSet "+set+" "+role, s)
	}
	config := start("cfg", "--configsvr", "cfg", 0, l.auxiliary(Spec{}))
	d := b.startShards(name, l, mongoShards, func(shard, index int, s Spec) *Database {
		return start("mongod", "--shardsvr", fmt.Sprint("rs", shard), index, s)
	})
	s := l.auxiliary(l.Gateway).managed("mongos", labels.Merge(common, labels.Set{componentLabel: "mongos"}))
	d.Gateway = b.startMongo(name+"-mongos-0", "mongos --configdb "+initiateReplicaSet("cfg", config), s).AwaitUp()
	for shard, copies := range d.Shards {
		d.Gateway.Await("shardAdded", fmt.Sprintf(`{"addShard": %q}`, initiateReplicaSet(fmt.Sprint("rs", shard), copies...)))
	}
	return d
}

// initiateReplicaSet returns the address of the new set. The first copy starts alone, which makes it the primary.
func initiateReplicaSet(set string, copies ...*Database) string {
	primary := copies[0]
	var members []string
	for i, db := range copies {
		members = append(members, fmt.Sprintf(`{"_id": %d, "host": %q}`, i, db.AwaitUp().Address()))
		// The server raises the version too, when a new member gets its vote.
		config := fmt.Sprintf(`{"_id": %q, "version": %d, "members": [%s]}`, set, 1+10*i, strings.Join(members, ","))
		if db == primary {
			primary.Query(`{"replSetInitiate": ` + config + `}`)
			primary.Await(`"isWritablePrimary":true`, `{"hello": 1}`)
		} else {
			primary.Await(`"ok":1`, `{"replSetReconfig": `+config+`}`)
			db.Await(`"secondary":true`, `{"hello": 1}`)
		}
	}
	return set + "/" + primary.Address()
}
