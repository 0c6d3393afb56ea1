package testbed

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
	"github.com/mooring-dev/mooring/cmd/internal/rig"
)

const (
	asPostgres  = "setpriv --reuid postgres --regid postgres --clear-groups "
	runPostgres = "exec " + asPostgres + "postgres -D /data/db"
	psql        = "psql -XAtq -v ON_ERROR_STOP=1"
)

// Database is a pod with a server that accepts every password. Its data is in /data/db.
type Database struct {
	*Pod
	client, ping string
}

// Postgres starts PostgreSQL 15. The administrator is "postgres".
func (b *Bed) Postgres(name string, s Spec) *Database {
	b.T.Helper()
	b.check(writeFiles(b.seed(name, "postgresql/15/main"), map[string][]byte{
		"pg_hba.conf":     []byte("local all all trust\nhost all all all trust\nhost replication all all trust\n"),
		"pg_ident.conf":   nil,
		"postgresql.conf": []byte("listen_addresses = '*'\nunix_socket_directories = '/tmp'\nshared_buffers = 32MB\njit = off\n"),
	}))
	return (&Database{b.StartPod(name, runPostgres, s), psql, "SELECT 1"}).AwaitUp()
}

// PostgresReplica starts a server that streams from a primary's current address.
func (b *Bed) PostgresReplica(name string, primary *Database, s Spec) *Database {
	b.T.Helper()
	clone := "chown postgres /data; [ -d /data/db ] || " + asPostgres + "pg_basebackup -D /data/db -R -N -c fast -h " + primary.IP()
	return (&Database{b.StartPod(name, clone+"; "+runPostgres, s), psql, "SELECT 1"}).AwaitUp()
}

// MariaDB starts MariaDB 10.11. The administrator is "root".
func (b *Bed) MariaDB(name string, s Spec) *Database {
	b.T.Helper()
	b.seed(name, "mysql")
	pod := b.StartPod(name, "exec mariadbd --no-defaults --user=mysql --datadir=/data/db --socket=/tmp/mysql.sock "+
		"--skip-grant-tables --skip-name-resolve --innodb-buffer-pool-size=64M", s)
	return (&Database{pod, "mariadb --no-defaults --unbuffered -BN -u root", "SELECT 1"}).AwaitUp()
}

// Redis starts Redis 7.0, which saves its data only on request.
func (b *Bed) Redis(name string, s Spec) *Database {
	b.T.Helper()
	pod := b.StartPod(name, "mkdir -p /data/db; exec redis-server --dir /data/db --save '' --protected-mode no", s)
	return (&Database{pod, "redis-cli", "EVAL 'return 1' 0"}).AwaitUp()
}

// seed unpacks a data directory that Debian's package has initialized, unless the volume has one.
func (b *Bed) seed(claim, archive string) string {
	dir := b.Volume(claim) + "/db"
	if _, err := os.Stat(dir); err != nil {
		b.check(os.MkdirAll(dir, 0o755))
		_, err := rig.Run(exec.Command("tar", "--numeric-owner", "-C", dir, "-xf", rig.Cached("rootfs/var/lib", archive+".tar")))
		b.check(err)
	}
	return dir
}

// AwaitUp waits until the server answers.
func (d *Database) AwaitUp() *Database {
	d.bed.T.Helper()
	d.bed.Eventually(d.Name+" answers", func(c *assert.CollectT) {
		out, _ := d.Try(d.ping) // the output includes any error
		assert.Equal(c, "1", out)
	})
	return d
}

// Try sends statements with the engine's own client, and returns its output.
func (d *Database) Try(statements string) (string, error) {
	cmd := d.bed.Command(d.client + " -h " + d.IP())
	cmd.Stdin = strings.NewReader(statements + "\n")
	out, err := rig.Run(cmd)
	return strings.TrimSpace(out), err
}

// Query is Try for statements that must succeed.
func (d *Database) Query(statements string) string {
	d.bed.T.Helper()
	out, err := d.Try(statements)
	d.bed.check(err)
	return out
}

// Session sends statements, which must end with a semicolon in SQL, on a connection that stays open until Close.
// It does not wait for the answers. Only PostgreSQL uses the application name.
func (d *Database) Session(application, statements string) io.WriteCloser {
	cmd := d.bed.Command(d.client + " -h " + d.IP())
	cmd.Env = append(cmd.Env, "PGAPPNAME="+application)
	input, err := cmd.StdinPipe()
	d.bed.check(err)
	d.bed.start(cmd)
	_, err = fmt.Fprintln(input, statements)
	d.bed.check(err)
	return input
}

// Pgbench repeats a script until it is stopped. flags are those of pgbench, such as "-c 4 -R 100".
func (d *Database) Pgbench(script, flags string) *rig.Process {
	cmd := d.bed.Command(fmt.Sprintf("pgbench -n -f - -T 86400 -h %s %s", d.IP(), flags))
	cmd.Stdin = strings.NewReader(script)
	return d.bed.start(cmd)
}

// Command returns a shell script that runs on the node, in a Debian tree with the databases' clients and sysbench.
func (b *Bed) Command(script string) *exec.Cmd {
	cmd, err := dbserver.Command(b.T.Context(), b.Tree, "", "bash", "-c", script)
	b.check(err)
	cmd.Env = append(cmd.Env, "PGUSER=postgres")
	return cmd
}

// Background starts Command.
func (b *Bed) Background(script string) *rig.Process { return b.start(b.Command(script)) }

func (b *Bed) start(cmd *exec.Cmd) *rig.Process {
	name := fmt.Sprint("client-", time.Since(b.started).Microseconds())
	p, err := rig.Start(name, b.logFile(name), cmd, nil)
	b.check(err)
	return p
}
