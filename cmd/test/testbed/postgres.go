package testbed

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

const (
	postgresPort   = 5432
	pgBouncerPort  = 6432
	postgresShards = 2
	// With TLS, libpq fails unless it can search the home directory.
	asPostgres = "env HOME=/var/lib/postgresql setpriv --reuid postgres --regid postgres --clear-groups "
)

const pgBouncerSettings = `[pgbouncer]
listen_addr = *
unix_socket_dir =
user = postgres
admin_users = postgres
auth_type = trust
auth_file = /data/users
pool_mode = transaction
`

const pgBouncerTLS = `client_tls_sslmode = require
client_tls_cert_file = ` + certFile + `
client_tls_key_file = ` + keyFile + `
client_tls_ca_file = ` + certFile + `
server_tls_sslmode = prefer
`

var (
	poolers = software{"gateways", "gateways"}
	psql    = databaseClient{
		command: "%s psql -XAtq -v ON_ERROR_STOP=1 -h %s -p %d", ping: "SELECT 1", pong: "1",
		plain: "PGSSLMODE=disable", secure: "PGSSLMODE=verify-ca PGSSLROOTCERT=" + certFile,
	}
)

// Postgres starts PostgreSQL 15 with its data in /data/db. The administrator is "postgres".
func (b *Bed) Postgres(name string, s Spec) *Database {
	b.T.Helper()
	const access = "local all all trust\n%s all all all trust\n%[1]s replication all all trust\n"
	b.check(writeFiles(b.seed(name, "postgresql/15/main"), map[string][]byte{
		"pg_hba.conf":     fmt.Appendf(nil, access, cmp.Or(s.ifTLS("hostssl"), "host")),
		"pg_ident.conf":   nil,
		"postgresql.conf": []byte("listen_addresses = '*'\nunix_socket_directories = '/tmp'\nshared_buffers = 32MB\njit = off\n"),
	}))
	return b.startDatabase(name, postgresScript(s), s, psql, postgresPort).AwaitUp()
}

// PostgresReplica starts a server that streams from a primary's current address. It has TLS if the primary has.
func (b *Bed) PostgresReplica(name string, primary *Database, s Spec) *Database {
	b.T.Helper()
	s.TLS = primary.TLS
	clone := "chown postgres /data; [ -d /data/db ] || " + asPostgres + "pg_basebackup -D /data/db -R -N -c fast -h " + primary.IP()
	return b.startDatabase(name, clone+"; "+postgresScript(s), s, psql, postgresPort).AwaitUp()
}

func postgresScript(s Spec) string {
	// The server rejects a key that others can read.
	return s.ifTLS("install -o postgres -m 600 "+keyFile+" /tmp/key; ") + "exec " + asPostgres + "postgres -D /data/db" +
		s.ifTLS(" -c ssl=on -c ssl_key_file=/tmp/key -c ssl_cert_file="+certFile)
}

// ShardedPostgres starts two shards, labelled as the CloudNativePG clusters NAME-shard0 and NAME-shard1, behind
// PgBouncer in transaction mode. Its databases are "shard0" and "shard1"; "postgres" also leads to the first.
func (b *Bed) ShardedPostgres(name string, l Layout) *Sharded {
	b.T.Helper()
	var primary *Database
	d := b.startShards(name, l, postgresShards, func(shard, index int, s Spec) *Database {
		cluster := fmt.Sprint(name, "-shard", shard)
		pod := fmt.Sprint(cluster, "-", 1+index)
		as := func(role string) Spec {
			return s.managed("postgres", labels.Set{
				"cnpg.io/cluster": cluster, "cnpg.io/instanceName": pod,
				"cnpg.io/podRole": "instance", "cnpg.io/instanceRole": role,
			})
		}
		if index > 0 {
			return b.PostgresReplica(pod, primary, as("replica"))
		}

		primary = b.Postgres(pod, as("primary"))
		return primary
	})
	s := l.auxiliary(l.Gateway).managed("pgbouncer", labels.Set{nameLabel: "pgbouncer", instanceLabel: name})
	d.Gateway = b.pgBouncer(name+"-pgbouncer-0", d.Shards, s)
	return d
}

func (b *Bed) pgBouncer(name string, shards [][]*Database, s Spec) *Database {
	databases := "[databases]\npostgres = host=" + shards[0][0].IP() + "\n"
	for shard, copies := range shards {
		databases += fmt.Sprintf("shard%d = host=%s dbname=postgres\n", shard, copies[0].IP())
	}
	b.check(writeFiles(b.Volume(name), map[string][]byte{
		"users":         []byte(`"postgres" ""` + "\n"),
		"pgbouncer.ini": []byte(databases + pgBouncerSettings + s.ifTLS(pgBouncerTLS)),
	}))
	const script = "LD_LIBRARY_PATH=%s/usr/lib/x86_64-linux-gnu exec %[1]s/usr/sbin/pgbouncer /data/pgbouncer.ini"
	return b.startDatabase(name, fmt.Sprintf(script, poolers.dir()), b.withSoftware(s, poolers), psql, pgBouncerPort).AwaitUp()
}

// WithHypoPG lets a PostgreSQL server create the extension hypopg.
func (b *Bed) WithHypoPG(s Spec) Spec { return b.withExtension(s, software{"hypopg", "hypopg"}) }

// WithPgAudit lets a PostgreSQL server load pgaudit.
func (b *Bed) WithPgAudit(s Spec) Spec { return b.withExtension(s, software{"pgaudit", "pgaudit"}) }

func (b *Bed) withExtension(s Spec, extension software) Spec {
	return b.withSoftware(s, extension).withEdit(func(p *corev1.Pod) {
		script := &p.Spec.Containers[0].Command[2]
		*script = "cp -a " + extension.dir() + "/usr /; " + *script
	})
}
