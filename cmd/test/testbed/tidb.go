package testbed

import (
	"cmp"
	"fmt"

	"k8s.io/apimachinery/pkg/labels"
)

const tidbPort = 4000

var tidbRelease = software{"servers/tidb", "tidb"}

// TiDB starts the pod NAME-tidb-0, with the labels of TiDB Operator v1 and app=NAME. The server has embedded storage
// in /data/db instead of TiKV and PD. The administrator is "root", and the default memory is 2Gi.
func (b *Bed) TiDB(name string, s Spec) *Database {
	b.T.Helper()
	pod := name + "-tidb-0"
	security := fmt.Sprintf("[security]\nssl-cert = %q\nssl-key = %q\n", certFile, keyFile)
	b.check(writeFiles(b.Volume(pod), map[string][]byte{
		"tidb.toml": []byte("enable-telemetry = false\n" + s.ifTLS(security)),
		// ALTER USER fails at this stage, because the accounts are not loaded yet.
		"init.sql": []byte("UPDATE mysql.user SET authentication_string = PASSWORD('any'); FLUSH PRIVILEGES;"),
	}))
	s.Memory = cmp.Or(s.Memory, "2Gi")
	s = s.withHostPath("/sys/fs/cgroup", "/sys/fs/cgroup") // the server exits unless it can read its limits
	s = b.withSoftware(s, tidbRelease, mysqlRelease).managed("tidb", labels.Set{
		"app": name, nameLabel: "tidb-cluster", instanceLabel: name, componentLabel: "tidb", managedByLabel: "tidb-operator",
	})
	script := resolveOwnName + "exec " + tidbRelease.dir() + "/bin/tidb-server --store=unistore --path=/data/db " +
		"--advertise-address=$POD_IP --host=0.0.0.0 --config=/data/tidb.toml --initialize-sql-file=/data/init.sql " +
		"--log-slow-query=/data/slow.log"
	db := b.startDatabase(pod, script, s, mysqlClient, tidbPort).AwaitUp()
	if s.TLS {
		// TiDB sometimes turns the variable off when it reloads its variables. The account's requirement always holds.
		db.Query("SET GLOBAL require_secure_transport = ON; ALTER USER root REQUIRE SSL")
	}
	return db
}
